//! The earlier names of renamed items.

use std::io;

/// The earlier name of [`AccessError`](crate::AccessError).
#[deprecated = "use `AccessError`"]
pub use crate::AccessError as Unreadable;

/// The earlier name of [`ReadError`](crate::ReadError).
#[deprecated = "use `ReadError`"]
pub type UnreadableFile = crate::ReadError;

/// The earlier name of [`OverwriteError`](crate::OverwriteError).
#[deprecated = "use `OverwriteError`"]
pub use crate::OverwriteError as NotWritten;

/// The earlier name of [`Utf8Reader`](crate::Utf8Reader).
#[deprecated = "use `Utf8Reader`"]
pub type InUtf8<R> = crate::Utf8Reader<R>;

/// The earlier name of [`WarningKind`](crate::config::WarningKind).
#[deprecated = "use `WarningKind`"]
pub use crate::config::WarningKind as Oddity;

/// The earlier name of [`os_error_text`](crate::os_error_text).
#[deprecated = "use `os_error_text`"]
#[must_use]
pub fn without_number(error: &io::Error) -> String {
    crate::os_error_text(error)
}

impl crate::Protection {
    /// Returns [`keeping_keys`](Self::keeping_keys), if `new` exists.
    ///
    /// # Errors
    ///
    /// If it does not.
    #[deprecated = "use `keeping_keys`"]
    pub fn of_files_before(new: &std::path::Path) -> io::Result<Self> {
        new.metadata().map(|_| Self::keeping_keys())
    }
}

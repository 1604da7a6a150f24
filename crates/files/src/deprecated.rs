//! The earlier names of renamed items.

use std::io;

/// The earlier name of [`AccessError`](crate::AccessError).
#[deprecated = "use `AccessError`"]
pub type Unreadable = crate::AccessError;

/// The earlier name of [`ReadError`](crate::ReadError).
#[deprecated = "use `ReadError`"]
pub type UnreadableFile = crate::ReadError;

/// The earlier name of [`OverwriteError`](crate::OverwriteError).
#[deprecated = "use `OverwriteError`"]
pub type NotWritten = crate::OverwriteError;

/// The earlier name of [`Utf8Reader`](crate::Utf8Reader).
#[deprecated = "use `Utf8Reader`"]
pub type InUtf8<R> = crate::Utf8Reader<R>;

/// The earlier name of [`WarningKind`](crate::config::WarningKind).
#[deprecated = "use `WarningKind`"]
pub type Oddity = crate::config::WarningKind;

/// The earlier name of [`os_error_text`](crate::os_error_text).
#[deprecated = "use `os_error_text`"]
#[must_use]
pub fn without_number(error: &io::Error) -> String {
    crate::os_error_text(error)
}

//! The `logging` section of the PKCS #11 library's and `cloudhsm-cli`'s configuration.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tracing_appender::rolling::{RollingFileAppender, Rotation};

/// A client's logging settings.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Log {
    /// `file` selects `log_file`, and is the default if that is set. Any other value selects standard error.
    #[serde(skip_serializing_if = "Option::is_none")]
    log_type: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    log_file: Option<PathBuf>,
    /// The verbosity: `off`, `error`, `warn`, `info`, `debug` or `trace`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_level: Option<String>,
    /// The rotation interval: `hourly`, `daily` or `weekly`. Rotated files have the date appended to their name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_interval: Option<String>,
}

impl Log {
    /// Returns the log file, or `None` if the log goes to standard error.
    #[must_use]
    pub fn file(&self) -> Option<&Path> {
        let logs_to_file = self.log_type.as_deref().is_none_or(|kind| kind.eq_ignore_ascii_case("file"));
        if logs_to_file { self.log_file.as_deref() } else { None }
    }

    /// Opens the log file. Returns `None` if none is configured, if it cannot be written, or if it is a
    /// [store](crate::is_store).
    #[must_use]
    pub fn open(&self) -> Option<RollingFileAppender> {
        let rotation = match self.log_interval.as_deref().map(str::to_ascii_lowercase).as_deref() {
            Some("hourly") => Rotation::HOURLY,
            Some("daily") => Rotation::DAILY,
            Some("weekly") => Rotation::WEEKLY,
            Some(_) | None => Rotation::NEVER,
        };
        let path = self.file().filter(|path| !crate::is_store(path))?;
        let name = path.file_name()?.to_str()?;
        let builder = RollingFileAppender::builder().rotation(rotation).filename_prefix(name);
        builder.build(crate::parent_directory(path)).ok()
    }
}

//! The `logging` section of the PKCS #11 library's and `cloudhsm-cli`'s configuration.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tracing_appender::rolling::{RollingFileAppender, Rotation};

/// Where a client writes what went wrong.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Log {
    /// `term` is standard error, and so is any other value but `file`, the default if there is a `log_file`.
    #[serde(skip_serializing_if = "Option::is_none")]
    log_type: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    log_file: Option<PathBuf>,
    /// `error`, `warn`, `info`, `debug` or `trace`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_level: Option<String>,
    /// How often a file ends, and the next one begins: `hourly`, `daily` or `weekly`. Their names end with the date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_interval: Option<String>,
}

impl Log {
    /// The file to write to; `None` is standard error.
    #[must_use]
    pub fn file(&self) -> Option<&Path> {
        self.log_file
            .as_deref()
            .filter(|_| self.log_type.as_deref().is_none_or(|kind| kind.eq_ignore_ascii_case("file")))
    }

    /// Opens that file, or the current one of a rotation. `None` if there is none, or it cannot be written.
    #[must_use]
    pub fn open(&self) -> Option<RollingFileAppender> {
        let rotation = match self.log_interval.as_deref().map(str::to_ascii_lowercase).as_deref() {
            Some("hourly") => Rotation::HOURLY,
            Some("daily") => Rotation::DAILY,
            Some("weekly") => Rotation::WEEKLY,
            Some(_) | None => Rotation::NEVER,
        };
        let path = self.file()?;
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let name = path.file_name()?.to_str()?;
        RollingFileAppender::builder().rotation(rotation).filename_prefix(name).build(folder).ok()
    }
}

//! The setting that selects when a terminal enables its interactive features.

use std::{env, io};

use clap::ValueEnum;

/// Selects when line editing, completion, paging and early validation are enabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum TerminalMode {
    /// From the first editing key, and under a shell also from a paste or a line typed by hand; safe for expect scripts
    #[default]
    Auto,
    /// From the start
    Full,
    /// Never: the output has no escape sequences
    Plain,
}

impl TerminalMode {
    const VARIABLE: &str = "CLOUDHSM_TERMINAL";

    /// Reads `CLOUDHSM_TERMINAL`. An empty value means the default.
    ///
    /// # Errors
    ///
    /// Fails if the value is not the name of a mode.
    pub(crate) fn from_env() -> io::Result<Self> {
        let Some(value) = env::var_os(Self::VARIABLE).filter(|value| !value.is_empty()) else {
            return Ok(Self::default());
        };
        Self::from_str(&value.to_string_lossy(), true).map_err(|_| {
            let message = format!("{} must be auto, full or plain", Self::VARIABLE);
            io::Error::new(io::ErrorKind::InvalidInput, message)
        })
    }
}

//! `hsmd fault`: injects a fault into running HSMs, through their control sockets.

use std::env;
use std::path::{Path, PathBuf};

use hsmd::faults::{self, CLUSTER_VARIABLE, FaultSpec};

pub(super) use crate::testbed::FAULTS;

use super::error::HsmdError;
use crate::console;
use crate::dev::{injectors_in, temporary_sockets};
use crate::sanitize::shell_argument;

#[derive(clap::Args)]
pub(super) struct FaultArguments {
    /// Cluster directory [default: $CLOUDHSM_CLUSTER_DIR, which `hsmd exec` sets]
    #[arg(long)]
    dir: Option<PathBuf>,
    /// Inject nothing, and exit with 0 only if this fault has fired since it was injected; for faults with a COUNT
    #[arg(long)]
    fired: bool,
    /// The fault, such as: server 1 is down
    #[arg(required = true, value_name = "FAULT")]
    words: Vec<String>,
}

/// Injects a fault, and returns once it is in effect; or checks that it has fired.
pub(super) fn run(arguments: FaultArguments) -> Result<(), HsmdError> {
    let fault: FaultSpec = arguments.words.join(" ").parse().map_err(|_| arguments.parse_error())?;
    let FaultArguments { dir, fired: only_check, .. } = arguments;
    let dir = dir.or_else(|| env::var_os(CLUSTER_VARIABLE).map(PathBuf::from));
    let dir = dir.ok_or(HsmdError::NoCluster)?;
    let servers = injectors_in(&dir)?;
    if !only_check {
        faults::inject_and_report_loss(&servers, &fault, None, |loss| {
            if temporary_sockets(&dir).is_none() {
                console::report(&format!("hsmd: warning: {loss}"));
            }
        })?;
        return Ok(());
    }
    if !fault.what.counts_requests() {
        return Err(HsmdError::FaultWithoutCount(fault));
    }
    match faults::has_fired(&servers, &fault) {
        Ok(true) => Ok(()),
        Ok(false) => Err(HsmdError::NeverFired(fault)),
        Err(error) => Err(HsmdError::FaultQuery(fault, Box::new(error))),
    }
}

impl FaultArguments {
    /// Returns the error for words that are not a fault.
    ///
    /// `hsmd run` takes its directory without an option, so a user may try `hsmd fault DIR server 1 is down`. If the
    /// first or last word is a directory and the rest is a fault, the error shows the command with `--dir`.
    fn parse_error(&self) -> HsmdError {
        for (word, rest) in self.words.split_first().into_iter().chain(self.words.split_last()) {
            if let Ok(fault) = rest.join(" ").parse::<FaultSpec>()
                && Path::new(word).is_dir()
            {
                let fired = if self.fired { " --fired" } else { "" };
                let command = format!("hsmd fault --dir {}{fired} {fault}", shell_argument(word));
                return HsmdError::FaultBesideDirectory { word: word.clone(), command };
            }
        }
        HsmdError::UnknownFault { words: self.words.join(" ") }
    }
}

//! `hsmd fault`: injects a fault into running HSMs, through their control sockets.

use std::env;
use std::path::PathBuf;

use clap::error::ErrorKind;
use files::layout::CLUSTER_VARIABLE;
use hsmd::faults::{self, FaultSpec};

pub(super) use crate::runner::FAULTS;

use super::error::HsmdError;
use crate::hsms::dev::{injectors_in, temporary_sockets};
use crate::ui;

#[derive(clap::Args)]
#[command(override_usage = "hsmd fault [OPTIONS] [DIR] <FAULT>...")]
pub(super) struct FaultArguments {
    /// Another way to give DIR
    #[arg(long, hide_short_help = true)]
    dir: Option<PathBuf>,
    /// Inject nothing, and exit with 0 only if this fault has fired since it was injected; for faults with a COUNT
    #[arg(long)]
    fired: bool,
    /// The fault, such as: server 1 is down. Without DIR before it, the cluster is $CLOUDHSM_CLUSTER_DIR, which
    /// `hsmd exec` sets
    #[arg(required = true, value_name = "FAULT", value_hint = clap::ValueHint::DirPath)]
    words: Vec<String>,
}

/// Injects a fault, and returns once it is in effect; or checks that it has fired.
pub(super) fn run(arguments: &FaultArguments) -> Result<(), HsmdError> {
    let (dir, fault) = arguments.directory_and_fault()?;
    let dir = dir.or_else(|| env::var_os(CLUSTER_VARIABLE).map(PathBuf::from));
    let dir = dir.ok_or(HsmdError::NoCluster)?;
    let servers = injectors_in(&dir)?;
    if !arguments.fired {
        faults::inject_and_report_loss(&servers, &fault, None, |loss| {
            if temporary_sockets(&dir).is_none() {
                ui::report(&format!("hsmd: warning: {loss}"));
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
    /// Returns the directory, if one is given, and the fault. If all words together form a fault, there is no
    /// directory among them, even if one named `server` exists.
    fn directory_and_fault(&self) -> Result<(Option<PathBuf>, FaultSpec), HsmdError> {
        if let Ok(fault) = self.words.join(" ").parse() {
            return Ok((self.dir.clone(), fault));
        }
        if let Some((first, rest)) = self.words.split_first()
            && let Ok(fault) = rest.join(" ").parse()
        {
            if self.dir.is_some() {
                let reason = format!("the directory '{first}' cannot be used with '--dir <DIR>'\n");
                ui::exit_with_usage("hsmd", &clap::Error::raw(ErrorKind::ArgumentConflict, reason));
            }
            return Ok((Some(first.into()), fault));
        }
        Err(HsmdError::UnknownFault { words: self.words.join(" ") })
    }
}

//! `hsmd fault`: injects a fault into running HSMs, through their control sockets.

use std::env;
use std::path::PathBuf;

use hsmd::faults::{self, CLUSTER_VARIABLE, FaultSpec, Injector};

pub(super) use crate::testbed::FAULTS;

use super::error::HsmdError;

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
pub(super) fn run(FaultArguments { dir, fired, words }: FaultArguments) -> Result<(), HsmdError> {
    let words = words.join(" ");
    let fault: FaultSpec = words.parse().map_err(|_| HsmdError::UnknownFault { words })?;
    let dir = dir.or_else(|| env::var_os(CLUSTER_VARIABLE).map(PathBuf::from));
    let dir = dir.ok_or(HsmdError::NoCluster)?;
    let servers = Injector::all_in(&dir)?;
    if !fired {
        return Ok(faults::inject(&servers, &fault, None).map(drop)?);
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

//! `hsmd fault`: injects a fault into running HSMs, through their control sockets.

use std::env;
use std::path::PathBuf;

use hsmd::faults::{self, CLUSTER_VARIABLE, FaultSpec, Injector};

use super::text;
pub(super) use crate::testbed::FAULTS;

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
pub(super) fn run(FaultArguments { dir, fired, words }: FaultArguments) -> Result<(), String> {
    let words = words.join(" ");
    let fault: FaultSpec = words.parse().map_err(|_| format!("{words}: not a fault\n{FAULTS}"))?;
    let dir = dir.or_else(|| env::var_os(CLUSTER_VARIABLE).map(PathBuf::from));
    let dir = dir.ok_or("no cluster: pass --dir, or run this under `hsmd exec`")?;
    let servers = Injector::all_in(&dir).map_err(text)?;
    if !fired {
        return faults::inject(&servers, &fault, None).map(drop).map_err(text);
    }
    if !fault.what.counts_requests() {
        return Err(format!("{fault}: takes effect at once; --fired is for faults with a COUNT"));
    }
    match faults::has_fired(&servers, &fault) {
        Ok(true) => Ok(()),
        Ok(false) => Err(format!("never fired: {fault}")),
        Err(error) => Err(format!("{fault}: {error}")),
    }
}

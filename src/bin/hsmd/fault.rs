//! `hsmd fault`: injects a fault into running HSMs, through their control sockets.

use std::env;
use std::path::PathBuf;

use files::without_number;
use hsmd::faults::Direction;
use hsmd::serving::control::{self, Ask};
use hsmd::storage::folder::hsm_folders;

use super::text;

/// The environment variable that names the cluster under `hsmd exec`.
const DIRECTORY: &str = "CLOUDHSM_CLUSTER_DIR";

pub(crate) const FAULTS: &str = "\
Faults, where N is an HSM's number (from 0) or `all`:
  server N is down              close all connections, and reject new ones
  server N hangs                keep connections open, and stop responding
  server N is slow by MS ms     delay every response
  server N is busy [for COUNT]  throttle all cryptographic requests, or the next COUNT (code 187)
  server N is back              clear the fault";

#[derive(clap::Args)]
pub(crate) struct Fault {
    /// Cluster directory [default: $CLOUDHSM_CLUSTER_DIR, which `hsmd exec` sets]
    #[arg(long)]
    dir: Option<PathBuf>,
    /// The fault, such as: server 1 is down
    #[arg(required = true, value_name = "FAULT")]
    words: Vec<String>,
}

/// Returns once the fault is in effect.
pub(crate) fn inject(Fault { dir, words }: Fault) -> Result<(), String> {
    let words = words.join(" ");
    let fault =
        words.parse::<Direction>().ok().and_then(|fault| Some((fault.server, fault.what.condition()?)));
    let (server, condition) =
        fault.ok_or_else(|| format!("{words}: not a fault for a running HSM\n{FAULTS}"))?;
    let dir = dir.or_else(|| env::var_os(DIRECTORY).map(PathBuf::from));
    let all =
        hsm_folders(&dir.ok_or("no cluster: pass --dir, or run this under `hsmd exec`")?).map_err(text)?;
    let hsms = match server {
        Some(number) => all
            .get(number..=number)
            .ok_or_else(|| format!("there is no server {number}; the last is {}", all.len() - 1))?,
        None => &all,
    };
    hsms.iter().try_for_each(|hsm| match control::ask::<bool>(hsm, &Ask::SetCondition(condition)) {
        Ok(Some(_)) => Ok(()),
        Ok(None) => Err(format!("{}: the HSM is not running", hsm.display())),
        Err(error) => Err(format!("{}: {}", hsm.display(), without_number(&error))),
    })
}

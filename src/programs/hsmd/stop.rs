//! `hsmd stop`: stops the HSMs of a directory through their control sockets.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use hsmd::provisioning::member_list::{MemberDefect, list_members};
use hsmd::serving::control::{self, ControlRequest};
use hsmd::serving::daemon::DaemonInfo;
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::{DirectoryError, STORE};

use super::error::HsmdError;
use super::print;
use super::running::{ControlError, find_daemon, in_parallel, wait_until_stopped};
use super::taken_address::warn_if_stopped_but_taken;
use crate::tools::advice::{belongs_to_unit, start_command, stop_command};

pub(super) const DETAILS: &str = "\
The HSMs finish the requests that they have received.
The exit code is 0 if none of DIR's HSMs runs afterwards, and otherwise 1.";

/// How long the HSMs may take to close their stores.
const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn run(dir: &Path) -> Result<(), HsmdError> {
    let members = member_directories(dir)?;
    let others = subdirectories_with_store(dir).into_iter().filter(|hsm| !members.contains(hsm));
    let hsms: Vec<_> = members.iter().cloned().chain(others).collect();

    // Look at every HSM before stopping any, because several HSMs may stop with one daemon.
    let daemons = in_parallel(&hsms, |hsm| (hsm, find_daemon(hsm)));
    // A member that is locked without a socket is not stopped. It gets an error and advice below, and so no warning.
    let possibly_stopped: Vec<_> = daemons
        .iter()
        .filter(|(hsm, daemon)| members.contains(hsm) && !matches!(daemon, Err(ControlError::Locked(_))))
        .map(|&(hsm, _)| hsm.clone())
        .collect();
    warn_if_stopped_but_taken(&possibly_stopped);

    let mut lock_errors = Vec::new();
    let mut errors = Vec::new();
    let mut awaited = Vec::new();
    for (hsm, daemon) in daemons {
        match daemon {
            Ok(Some(daemon)) => match check_scope(&daemon, hsm, dir, &members) {
                Ok(()) => {
                    // The request fails if the daemon is stopping already. The wait below tells what has happened.
                    let _ = control::request::<bool>(hsm, &ControlRequest::StopDaemon(daemon));
                    awaited.push((hsm, format!("Stopped {}\n", hsm.display())));
                }
                Err(error) => errors.push(error),
            },
            Ok(None) if members.contains(hsm) => {
                let state = if hsm.exists() { "already stopped" } else { "missing" };
                awaited.push((hsm, format!("{} is {state}\n", hsm.display())));
            }
            Ok(None) => {}
            Err(error @ ControlError::Locked(_)) => lock_errors.push(error.into()),
            Err(error) => errors.push(error.into()),
        }
    }
    if !lock_errors.is_empty() {
        lock_errors.push(HsmdError::LockedStoreAdvice);
    }

    // Wait even for an HSM that was stopped: a daemon that was still starting its HSMs may have opened it since.
    let deadline = Instant::now() + TIMEOUT;
    for (hsm, line) in awaited {
        if wait_until_stopped(hsm, deadline) {
            errors.extend(print(&line).err());
        } else {
            errors.push(HsmdError::StillRunning(hsm.clone(), TIMEOUT.as_secs()));
        }
    }
    // The advice on locked stores names the rescue, so it precedes the other errors, which may advise ending a process.
    HsmdError::of_all(lock_errors.into_iter().chain(errors).collect())
}

/// Returns the directories of the members, even of damaged or missing members, but not those with a foreign HSM.
fn member_directories(dir: &Path) -> Result<Vec<PathBuf>, HsmdError> {
    match list_members(dir) {
        Ok(listed) => {
            let own = listed.into_iter().filter(|hsm| !matches!(hsm.settings, Err(MemberDefect::Foreign(_))));
            Ok(own.map(|hsm| hsm.directory).collect())
        }
        // The directory is that of one HSM, which has lost its settings, perhaps while it was running.
        Err(DirectoryError::HalfMade(..)) => Ok(vec![dir.to_owned()]),
        Err(DirectoryError::Foreign(_)) if belongs_to_service(dir) => {
            Err(ControlError::InOtherProgram(dir.to_owned()).into())
        }
        Err(error) => Err(error.into()),
    }
}

/// Returns whether a directory without members is a running service's account, or one of that account's clusters.
fn belongs_to_service(dir: &Path) -> bool {
    let is_in_other_program =
        |hsm: &PathBuf| matches!(find_daemon(hsm), Err(ControlError::InOtherProgram(_)));
    is_served(dir).unwrap_or_default() || subdirectories_with_store(dir).iter().any(is_in_other_program)
}

/// Returns the subdirectories that have an HSM. A link does not count, because it leads to a member, or out of `dir`.
fn subdirectories_with_store(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.filter(|path| !path.is_symlink() && path.join(STORE).exists()).collect()
}

/// Fails if stopping the daemon of `hsm` would stop anything that the user has not named with `dir`.
fn check_scope(daemon: &DaemonInfo, hsm: &Path, dir: &Path, members: &[PathBuf]) -> Result<(), HsmdError> {
    if daemon.was_started_on(dir) {
        return Ok(());
    }

    if daemon.hsm_count() > 1 {
        // The cluster's directory is the HSM's parent, unless the HSM has been moved. Prefer the user's spelling.
        let parents = [hsm.parent().map(Path::to_owned), hsm.join("..").canonicalize().ok()];
        let cluster = parents.into_iter().flatten().find(|parent| daemon.was_started_on(parent));
        let remedy = match (cluster, daemon.process_id()) {
            (Some(cluster), _) if belongs_to_unit(&cluster) => format!("run `{}`", stop_command(&cluster)),
            (Some(cluster), _) => format!(
                "run `{}`. After that, `{}` gives each HSM its own process",
                stop_command(&cluster),
                start_command(&cluster)
            ),
            (None, Some(id)) => {
                format!("run `kill {id}`, because this HSM has left that cluster's directory")
            }
            (None, None) => "end that process in its own container".to_owned(),
        };
        return Err(HsmdError::SharedProcess { hsm: hsm.to_owned(), remedy });
    }
    if members.iter().any(|member| member == hsm) {
        Ok(())
    } else {
        Err(HsmdError::NotAMember(hsm.to_owned()))
    }
}

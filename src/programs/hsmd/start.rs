//! `hsmd start`: starts each stopped HSM of a directory in a background process of its own.

use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use files::shell_argument;
use hsmd::provisioning::member_list::{ListedMember, MemberDefect, list_members};
use hsmd::serving::control::speaks_other_protocol;
use hsmd::serving::daemon::DaemonInfo;
use rustix::process::geteuid;

use super::detach::{self, Spawned};
use super::drift;
use super::error::HsmdError;
use super::log::{LogFormat, report, warn};
use super::print;
use super::running::{ControlError, find_daemon, in_parallel, take_turn_to_start};
use super::taken_address::{is_address_taken, wait_for_addresses_of};
use crate::tools::advice::belongs_to_unit;
use crate::ui::Stream;

pub(super) const DETAILS: &str = "\
Each HSM gets a process of its own, and appends its log to hsmd.log in its directory.
The exit code is 0 if all HSMs run afterwards, and otherwise 1.
For systemd, containers, metrics and other options, use `hsmd run`.";

enum Outcome {
    /// The HSM was started, in the process with this ID.
    Started(u32),
    AlreadyRunning(DaemonInfo),
    /// The HSM was not started, and the reason has been reported.
    Failed,
    /// Like `Failed`, and another program listens at the HSM's address.
    AddressTaken,
    /// Like `Failed`, and a process without a control socket has locked the HSM's store.
    StoreLocked,
}

pub(super) fn run(dir: &Path, format: LogFormat) -> Result<(), HsmdError> {
    let members = list_members(dir)?;
    // The cluster may be a copy of one that has just been deleted. A new HSM would take that cluster's last daemons for
    // its fellow members, and fetch their changes of keys. So wait up to two seconds for the addresses of all members.
    // That is no protection from a cluster that keeps running: afterwards, each HSM whose own address is free starts.
    let cluster = drift::cluster_of(dir);
    wait_for_addresses_of(&cluster);

    let directories: Vec<_> = members.iter().map(|member| member.directory.clone()).collect();
    let outcomes = in_parallel(members, |member| {
        start(member, format).unwrap_or_else(|error| {
            report(&error, format, Stream::Error);
            match error {
                HsmdError::Control(ControlError::Locked(_)) => Outcome::StoreLocked,
                _ => Outcome::Failed,
            }
        })
    });
    if outcomes.iter().any(|outcome| matches!(outcome, Outcome::AddressTaken)) {
        report(&HsmdError::TakenAddressAdvice, format, Stream::Error);
    }
    if outcomes.iter().any(|outcome| matches!(outcome, Outcome::StoreLocked)) {
        report(&HsmdError::LockedStoreAdvice, format, Stream::Error);
    }

    let mut lines = String::new();
    let mut failed = Vec::new();
    let mut started = Vec::new();
    for (directory, outcome) in directories.into_iter().zip(outcomes) {
        let hsm = directory.display().to_string();
        match outcome {
            Outcome::Started(id) => {
                lines.push_str(&format!("Started {hsm} (process {id})\n"));
                started.push(directory);
            }
            Outcome::AlreadyRunning(daemon) => {
                let place = daemon.process_id().map(|id| format!("process {id}"));
                let place = place.as_deref().unwrap_or("in another container");
                lines.push_str(&format!("{hsm} is already running ({place})\n"));
            }
            Outcome::Failed | Outcome::AddressTaken | Outcome::StoreLocked => failed.push(hsm),
        }
    }
    if !started.is_empty()
        && let Some(warning) = unit_warning(dir).or_else(|| owner_warning(dir, &started))
    {
        warn(&warning, format);
    }
    print(&lines)?;
    drift::warnings(&cluster).iter().for_each(|warning| warn(warning, format));
    if failed.is_empty() { Ok(()) } else { Err(HsmdError::NotStarted(failed)) }
}

fn start(member: ListedMember, format: LogFormat) -> Result<Outcome, HsmdError> {
    let hsm = member.directory;
    match member.settings {
        // An HSM with damaged settings may still be running. If it is not, its new process reports the damage.
        Ok(_) | Err(MemberDefect::UnreadableSettings(_)) => {}
        Err(defect) => return Err(defect.into()),
    }

    let _turn = take_turn_to_start(&hsm);
    if let Some(daemon) = find_daemon(&hsm)? {
        if speaks_other_protocol(&hsm) {
            return Err(HsmdError::NeedsRestart(hsm));
        }
        return Ok(Outcome::AlreadyRunning(daemon));
    }

    let Spawned { messages, process_id } = detach::spawn(&hsm, format.name())
        .map_err(|cause| HsmdError::Spawn { program: hsm.display().to_string(), cause })?;
    // The process may have failed because a `hsmd run` has locked the store meanwhile.
    if process_id.is_none()
        && let Ok(Some(daemon)) = find_daemon(&hsm)
    {
        return Ok(Outcome::AlreadyRunning(daemon));
    }

    // If standard error is closed, the messages are lost.
    let _ = Stream::Error.write_all(messages.as_bytes());
    Ok(match process_id {
        Some(id) => Outcome::Started(id),
        None if is_address_taken(&hsm) => Outcome::AddressTaken,
        None => Outcome::Failed,
    })
}

/// Returns a warning if the HSMs that were started belong to the systemd unit.
fn unit_warning(dir: &Path) -> Option<String> {
    belongs_to_unit(dir).then(|| {
        format!(
            "{}: the systemd unit cannot start while these HSMs run outside it; run `hsmd stop {}`, and then \
             `systemctl restart hsmd`",
            dir.display(),
            shell_argument(dir)
        )
    })
}

/// Returns a warning if root has started another user's HSMs. Their control sockets then belong to root, so that user
/// cannot connect to them.
fn owner_warning(dir: &Path, started: &[PathBuf]) -> Option<String> {
    const ROOT: u32 = 0;
    if !geteuid().is_root() {
        return None;
    }
    let mut owners = started.iter().flat_map(|hsm| hsm.metadata()).map(|directory| directory.uid());
    let owner = owners.find(|owner| *owner != ROOT)?;

    let argument = shell_argument(dir);
    Some(format!(
        "{}: its owner, user {owner}, can neither stop nor back up the HSMs that root has started; run \
         `hsmd stop {argument}`, and then as that user `hsmd start {argument}`",
        dir.display()
    ))
}

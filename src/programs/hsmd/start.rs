//! `hsmd start`: starts each stopped HSM of a directory in a background process of its own.

use std::io::Write;
use std::path::Path;

use hsmd::provisioning::member_list::{ListedMember, MemberDefect, list_members};
use hsmd::serving::daemon::DaemonInfo;

use super::detach::{self, Spawned};
use super::error::HsmdError;
use super::log::{LogFormat, report};
use super::print;
use super::running::{find_daemon, in_parallel, take_turn_to_start};
use crate::console::Stream;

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
}

pub(super) fn run(dir: &Path, format: LogFormat) -> Result<(), HsmdError> {
    let members = list_members(dir)?;
    let directories: Vec<_> = members.iter().map(|member| member.directory.display().to_string()).collect();
    let outcomes = in_parallel(members, |member| {
        start(member, format).unwrap_or_else(|error| {
            report(&error, format, Stream::Error);
            Outcome::Failed
        })
    });

    let mut lines = String::new();
    let mut failed = Vec::new();
    for (hsm, outcome) in directories.into_iter().zip(outcomes) {
        match outcome {
            Outcome::Started(id) => lines.push_str(&format!("Started {hsm} (process {id})\n")),
            Outcome::AlreadyRunning(daemon) => {
                let place = daemon.process_id().map(|id| format!("process {id}"));
                let place = place.as_deref().unwrap_or("in another container");
                lines.push_str(&format!("{hsm} is already running ({place})\n"));
            }
            Outcome::Failed => failed.push(hsm),
        }
    }
    print(&lines)?;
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
    Ok(process_id.map_or(Outcome::Failed, Outcome::Started))
}

//! Tells the operator what to do after a command has failed. AWS's `cloudhsm_mgmt_util` prints no such advice, and
//! leaves that to its user guide.
//!
//! The advice depends on the error, on the servers that returned it, and on whether the console is in global mode or
//! in server mode. [`remedy`] maps each HSM error to a remedy. [`Steps`](steps::Steps) surrounds the suggested command
//! lines with the `server` and `exit` lines that switch the mode. [`repair`] builds the lines for a server that has
//! missed a change.
//!
//! Some advice depends on the HSMs' contents. Those are read with requests that the same user could send with a
//! command. Finding advice never involves a login, so it cannot use up a login attempt.
//!
//! # Example
//!
//! Server 1 has the crypto user (CU) alice, and server 0 does not. The last two lines are the advice:
//!
//! ```text
//! aws-cloudhsm>loginHSM CU alice *********
//! loginHSM failed: HSM Error: This user doesn't exist
//! loginHSM failed on server 0(127.0.1.1)
//! loginHSM success on server 1(127.0.1.2)
//! …
//! Make sure that no deletion was intended, because a copy would undo it
//! alice(CU) is missing on server 0: loginHSM CO admin -hpswd, then server 1, then syncUser alice 0, then exit
//! ```
//!
//! 1. [`FailedCommand`] parses the line again, and finds the user `CU alice`.
//! 2. [`first_failure`] reads `session.tally`, which has the command's result on each server. It finds the error
//!    `NoSuchUser` on server 0, whose remedy is [`Remedy::MissingUser`].
//! 3. [`account::for_missing_user`] lists the users of server 0, to rule out a new HSM and a wrong user type.
//! 4. [`copying::copy_users`] finds alice on server 1, and suggests `syncUser` there. That command needs a crypto
//!    officer (CO) on both servers, so a login comes first. Its `-hpswd` prompts for the password.
//! 5. `Steps` adds `server 1` and `exit`, so that the operator ends in global mode again.
//!
//! Throughout this module, a server is given by its number. `session.pinned` is the server that is selected in server
//! mode, and `session.scope()` lists the servers that a command goes to in the current mode.

mod account;
mod approvals;
mod comparison;
mod copying;
mod deletion;
pub(super) mod direction;
mod failed_command;
pub(super) mod forgotten_login;
mod login;
mod own_cluster;
mod owner;
pub(super) mod plan;
pub(super) mod refused_login;
mod remedy;
pub(super) mod repair;
pub(super) mod second_factors;
pub(super) mod sharing;
pub(super) mod steps;

pub(super) use self::account::missing_type;
pub(super) use self::comparison::{Comparison, NO_SOURCE};
pub(super) use self::owner::for_limited_server;

use self::failed_command::FailedCommand;
use self::remedy::{Remedy, remedy_for};
use super::{COMMANDS, Intent, Session};
use crate::tools::advice::{may_hide_obstacles, store_failure_hint};
use client::cluster::ServerError;
use protocol::Refusal;

/// Shows the advice for the failure that has just been printed, and then any note that the command has left in
/// `session.remark`. Returns whether anything was shown.
pub(super) fn show_advice(session: &mut Session<'_>) -> bool {
    let advice =
        for_running_command(session).map(|advice| refused_login::without_refused_login(session, advice));
    let hints: Vec<String> = advice.into_iter().chain(session.remark.take()).collect();
    hints.iter().for_each(|hint| session.console.hint(hint));
    !hints.is_empty()
}

fn for_running_command(session: &mut Session<'_>) -> Option<String> {
    // After Ctrl-C, the user does not want to wait for more requests.
    if session.interrupt.is_raised() {
        return None;
    }
    let running = session.running.clone()?;
    let failed = FailedCommand::read(COMMANDS.find(running.name).ok()?, running.arguments.expose(), session)?;
    // If no server has failed, the cause may still be a server that has not proved that it belongs to the cluster.
    let Some((failure, servers)) = first_failure(session) else { return for_limited_server(session) };
    match failure {
        ServerError::Refused(refusal) => for_refusal(session, &failed, refusal, &servers),
        ServerError::Limited => owner::for_untrusted_server(session, *servers.first()?),
        // The next command reconnects by itself.
        ServerError::NotReached(_) | ServerError::Interrupted | ServerError::NoAnswer(_) => None,
    }
}

/// Returns the failure to give advice on, with all servers that failed in that way. An error from an HSM takes
/// precedence over other failures, such as a lost connection. Otherwise the lowest server number decides.
fn first_failure(session: &Session<'_>) -> Option<(ServerError, Vec<usize>)> {
    let failure = |number: usize| Some((number, session.tally.latest_failure(number)?));
    let failures: Vec<_> = session.cluster.server_numbers().into_iter().filter_map(failure).collect();
    let first_refusal = failures.iter().find(|(_, failure)| matches!(failure, ServerError::Refused(_)));
    let (_, first) = first_refusal.or_else(|| failures.first())?;
    let same = failures.iter().filter(|(_, failure)| failure == first).map(|(number, _)| *number).collect();
    Some(((*first).clone(), same))
}

/// Returns the advice for an HSM's error. `servers` are those that returned the error.
fn for_refusal(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    refusal: Refusal,
    servers: &[usize],
) -> Option<String> {
    let remedy = remedy_for(refusal);
    let obstacles = if may_hide_obstacles(refusal) { deletion::for_obstacles(session, failed) } else { None };
    match obstacles {
        // An HSM checks the approvals first. A token expires, so it is the last thing to get.
        Some(obstacles) if remedy == Remedy::Approvals => {
            let lines = [obstacles].into_iter().chain(for_remedy(session, failed, remedy, servers));
            Some(Vec::from_iter(lines).join("\n"))
        }
        Some(obstacles) => Some(obstacles),
        None => for_remedy(session, failed, remedy, servers),
    }
}

/// Returns the text of a remedy. `servers` are those that returned the error.
fn for_remedy(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    remedy: Remedy,
    servers: &[usize],
) -> Option<String> {
    match remedy {
        Remedy::NoAdvice => None,
        Remedy::Line(line) => Some(line.to_owned()),
        // For `shareKey`, the invalid argument can be identified. Other commands refer to their help.
        Remedy::Help => sharing::diagnose(session, failed, servers)
            .or_else(|| Some(format!("help {} describes its arguments", failed.command.name))),
        Remedy::LogIn if failed.command.intent == Intent::LogOut => None,
        Remedy::LogIn => Some(login::log_in(session, failed, servers)),
        Remedy::LogInAsAnother => login::log_in_as_another(session, failed, servers),
        Remedy::Credentials => login::for_rejected_credentials(session, failed, servers),
        Remedy::MissingUser => Some(account::for_missing_user(session, failed, servers)),
        Remedy::CloseSessions => account::close_sessions(session, failed, servers),
        Remedy::MissingKey => Some(copying::missing_key(session, failed, servers)),
        Remedy::HandleTaken => Some(copying::handle_taken(session)),
        Remedy::ShareFirst if failed.source.is_some() => Some(sharing::for_ended_quorum(session, servers)),
        Remedy::ShareFirst => sharing::for_needed_user(session, failed, servers),
        Remedy::GiveUpData if failed.source.is_some() => Some(remedy::COPY_LOSES_DATA.to_owned()),
        Remedy::GiveUpData => Some(remedy::TRUST_LOSES_DATA.to_owned()),
        Remedy::Store => Some(store_failure_hint()),
        Remedy::Initialize => owner::for_untrusted_server(session, *servers.first()?),
        Remedy::Approvals => approvals::for_missing_approvals(session, failed, *servers.first()?),
    }
}

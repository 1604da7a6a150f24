//! Builds the instructions that repair a server which has missed a change.

use super::steps::{Steps, current_user, login_line, suitable_user};
use crate::cmu::{Row, Session};
use client::cluster::ServerError;
use protocol::quorum::Service;

/// Returns the lines, ready to paste, that make a change on the server `lacking`. `command` runs in the server mode of
/// `entered`, which for a copy is the source.
pub(in crate::cmu) fn repair_instructions(
    session: &Session<'_>,
    lacking: usize,
    entered: usize,
    command: &str,
) -> String {
    let mut steps = Steps::new(session);
    if let Some(login) = login_before_repair(session, [lacking, entered], command) {
        // A copy needs a login on both servers.
        steps = steps.in_mode((lacking == entered).then_some(entered), login);
    }
    let lines = steps.in_mode(Some(entered), command).lines();
    format!("To repair server {lacking}, enter these lines, one at a time:\n{}\n", lines.join("\n"))
}

/// Says that the lines of a repair have to wait, if the server did not respond to the command.
pub(in crate::cmu) fn hint_at_outage(session: &mut Session<'_>, number: usize) {
    let Some(Row::Failed(failure)) = session.tally.row(number) else { return };
    let outage = match failure {
        ServerError::NotReached(_) => format!("Server {number} is down, so"),
        // Perhaps only the response was lost.
        ServerError::NoAnswer(_) | ServerError::Interrupted => format!("If server {number} is down,"),
        ServerError::Refused(_) | ServerError::Limited => return,
    };
    session.console.hint(&format!("{outage} its lines are for when it is back."));
}

/// Returns a reminder that the repair may need approvals. Only the HSM knows whether it does, except that activation
/// never does.
pub(in crate::cmu) fn approvals_reminder(service: Service, name: &str, command: &str) -> String {
    if activated_user(command).is_some() {
        return String::new();
    }
    // A token is valid for one login, and the repair starts a new one.
    format!(
        "If approvals are needed, run getToken {} and approveToken again before {name}\n",
        service.number()
    )
}

/// Returns whether the repair of a server begins with a login.
pub(in crate::cmu) fn needs_login(session: &Session<'_>, number: usize) -> bool {
    current_user(session, number).is_none()
}

/// Returns the login line that must come first, unless both servers still have a login. The line prompts for the
/// password, which advice never shows.
fn login_before_repair(session: &Session<'_>, servers: [usize; 2], command: &str) -> Option<String> {
    if !servers.into_iter().any(|number| needs_login(session, number)) {
        return None;
    }
    // Activation turns the PRECO into a CO, but not on the server that missed it.
    if let Some(name) = activated_user(command) {
        return Some(format!("loginHSM PRECO {name} -hpswd"));
    }
    Some(login_line(session, suitable_user(session, None).as_ref(), None))
}

/// Returns the PRECO's name if the line activates an HSM.
fn activated_user(line: &str) -> Option<&str> {
    // This reads the `repeat_line` of `changePswd`. A field for it would have to pass through every change and copy.
    line.strip_prefix("changePswd PRECO ")?.split(' ').next()
}

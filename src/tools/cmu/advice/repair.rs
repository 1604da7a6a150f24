//! Builds the instructions that repair a server which has missed a change.

use super::steps::{Steps, current_user, login_line, suitable_user};
use crate::tools::cmu::Session;
use client::cluster::ServerError;
use protocol::quorum::Service;

/// Returns the lines, ready to paste, that make a change on the server `lacking`. They run `command` in the server mode
/// of `selected`. For a copy, `selected` is the copy's source; for any other change, it is `lacking` itself.
pub(in crate::tools::cmu) fn repair_instructions(
    session: &Session<'_>,
    lacking: usize,
    selected: usize,
    command: &str,
) -> String {
    let mut steps = Steps::new(session);
    if let Some(login) = login_before_repair(session, [lacking, selected], command) {
        // A copy needs a login on both servers.
        let is_copy = lacking != selected;
        steps = if is_copy { steps.in_global_mode(login) } else { steps.on_server(selected, login) };
    }
    let lines = steps.on_server(selected, command).lines();
    format!("To repair server {lacking}, enter these lines, one at a time:\n{}\n", lines.join("\n"))
}

/// If a server did not respond to the command, shows a hint that its repair has to wait until the server is back.
pub(in crate::tools::cmu) fn hint_at_outage(session: &mut Session<'_>, number: usize) {
    let Some(failure) = session.tally.latest_failure(number) else { return };
    let outage = match failure {
        ServerError::NotReached(_) => format!("Server {number} is down, so"),
        // Perhaps only the response was lost.
        ServerError::NoAnswer(_) | ServerError::Interrupted => format!("If server {number} is down,"),
        ServerError::Refused(_) | ServerError::Limited => return,
    };
    session
        .console
        .hint(&format!("{outage} wait until it is back before you enter the lines that repair it."));
}

/// Returns a reminder that the repair may need quorum approvals. `name` is the command's name, and `command` is its
/// whole line. Only the HSM knows whether approvals are needed, so the reminder is empty only for the activation of an
/// HSM, which never needs them.
pub(in crate::tools::cmu) fn approvals_reminder(service: Service, name: &str, command: &str) -> String {
    if activated_user(command).is_some() {
        return String::new();
    }
    // The approvals of the original command cannot be relied on: a quorum token is valid only during the login that got
    // it, and the repair may begin with a new login.
    format!(
        "If approvals are needed, run getToken {} and approveToken again before {name}\n",
        service.number()
    )
}

/// Returns whether the repair of a server begins with a login.
pub(in crate::tools::cmu) fn needs_login(session: &Session<'_>, number: usize) -> bool {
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

/// Returns the user's name if the line activates an HSM, by changing the password of its precrypto officer (PRECO).
fn activated_user(line: &str) -> Option<&str> {
    // The line is not what the operator typed. `changePswd` has built it for the repair, as its `repeat_line`, and this
    // prefix must match that spelling.
    line.strip_prefix("changePswd PRECO ")?.split(' ').next()
}

//! Builds the instructions that repair a server which has missed a change.

use super::Session;
use super::steps::{Steps, login_line, suitable_user};
use protocol::quorum::Service;

/// Returns the lines, ready to paste, that make a change on the server `lacking`. `command` runs in the server mode of
/// `entered`, which for a copy is the source.
pub(super) fn repair(session: &Session<'_>, lacking: usize, entered: usize, command: &str) -> String {
    let mut steps = Steps::new(session);
    if let Some(login) = login(session, [lacking, entered], command) {
        // A copy needs a login on both servers.
        steps = steps.in_mode((lacking == entered).then_some(entered), login);
    }
    let lines = steps.in_mode(Some(entered), command).lines();
    format!("To repair server {lacking}, enter these lines, one at a time:\n{}\n", lines.join("\n"))
}

/// Returns a reminder that the repair may need approvals. Only the HSM knows whether it does, except that activation
/// never does.
pub(super) fn approvals(service: Service, name: &str, command: &str) -> String {
    if activated_user(command).is_some() {
        return String::new();
    }
    // A token is valid for one login, and the repair starts a new one.
    format!(
        "If approvals are needed, run getToken {} and approveToken again before {name}\n",
        service.number()
    )
}

/// Returns the login line that must come first, unless both servers still have a login. The line prompts for the
/// password, which advice never shows.
fn login(session: &Session<'_>, servers: [usize; 2], command: &str) -> Option<String> {
    let needs_login = |number: usize| {
        session.server(number).is_none_or(|server| !server.is_connected() || server.login().is_none())
    };
    if !servers.into_iter().any(needs_login) {
        return None;
    }
    // Activation turns the PRECO into a CO, but not on the server that missed it.
    if let Some(name) = activated_user(command) {
        return Some(format!("loginHSM PRECO {name} -hpswd"));
    }
    Some(login_line(suitable_user(session, None).as_ref(), None))
}

/// Returns the PRECO's name if the line activates an HSM.
fn activated_user(line: &str) -> Option<&str> {
    line.strip_prefix("changePswd PRECO ")?.split(' ').next()
}

//! The lines that repair a server where a change is missing.

use super::Session;
use super::steps::{Steps, login_line, suitable_user};
use protocol::quorum::Service;

/// The lines that make a change on a server that lacks it, as they can be pasted. `entered` is the server in whose server
/// mode `again` makes the change.
pub(super) fn repair(session: &Session<'_>, lacking: usize, entered: usize, again: &str) -> String {
    let mut steps = Steps::new(session);
    if let Some(login) = login(session, [lacking, entered], again) {
        // A copy needs the login on both servers.
        steps = steps.in_mode((lacking == entered).then_some(entered), login);
    }
    let lines = steps.in_mode(Some(entered), again).lines();
    format!("To repair server {lacking}, enter these lines, one at a time:\n{}\n", lines.join("\n"))
}

/// Adds the approvals that a repair needs where M is set. Only the HSM knows whether approvals were needed; before it
/// is activated, it needs none.
pub(super) fn approvals(service: Service, name: &str, again: &str) -> String {
    if activated(again).is_some() {
        return String::new();
    }
    // A token is valid for one login, and the repair begins with another one.
    format!(
        "If approvals are needed, run getToken {} and approveToken again before {name}\n",
        service.number()
    )
}

/// The login that is needed first, unless somebody is logged in on these servers: a new connection has none. It asks for
/// the password, which no line shows.
fn login(session: &Session<'_>, servers: [usize; 2], again: &str) -> Option<String> {
    let needs = |number: usize| {
        session.server(number).is_none_or(|server| !server.is_connected() || server.login().is_none())
    };
    if !servers.into_iter().any(needs) {
        return None;
    }
    // The first password makes a CO of a PRECO, but not on the server that lacks the change.
    if let Some(name) = activated(again) {
        return Some(format!("loginHSM PRECO {name} -hpswd"));
    }
    Some(login_line(suitable_user(session, None).as_ref(), None))
}

/// The user whose first password this line gives.
fn activated(line: &str) -> Option<&str> {
    line.strip_prefix("changePswd PRECO ")?.split(' ').next()
}

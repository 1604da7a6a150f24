//! The `enable_e2e` command, and its messages about authenticating a server. The console also prints those messages at
//! startup and after reconnecting.
//!
//! A server is *trusted* once it has proved that it belongs to the cluster. The messages call this "E2E enabled", for
//! end-to-end encryption. A server that is connected without that proof is in *limited commands mode*.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, Tally};
use crate::ui::Console;
use client::cluster::{Limitation, OpenOutcome, Server, ServerError};
use wire::anchor::AnchorError;

pub(super) static COMMAND: Command = Command {
    name: "enable_e2e",
    intent: Intent::Read,
    arguments: &[],
    summary: "Authenticate the servers as members of the cluster",
    description: "\
Ends limited commands mode. The command rereads the CA certificate (owner_cert_path in the configuration), and
reconnects to each server that has not yet proved that it belongs to the cluster. If a connection is replaced, you
have to log in on it again.

The console does this at startup too, and repeating it is harmless.",
    example: "enable_e2e",
    successor: Successor::Gone("connections are always encrypted"),
    permission: None,
    build: |_| Ok(Box::new(EnableE2e)),
};

struct EnableE2e;

impl Action for EnableE2e {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let scope = session.scope();
        session.reconnect(&scope);

        let untrusted: Vec<usize> =
            scope.iter().copied().filter(|number| !is_connected_and_trusted(session, *number)).collect();
        let mut failures = BTreeMap::new();
        let note_failure =
            |server: &Server, opened: &OpenOutcome| failures.extend(connection_failure(server, opened));
        // Open new connections only to the untrusted servers, because a new connection ends the login.
        session.watched(async |cluster| cluster.open(&untrusted, |_| (), note_failure).await);

        let mut text = String::new();
        for number in scope {
            text.extend(failures.remove(&number).or_else(|| session.server(number).map(trusted_lines)));
        }
        session.console.print(&text);

        let are_all_trusted = untrusted.iter().all(|number| is_connected_and_trusted(session, *number));
        if are_all_trusted {
            return Ok(());
        }
        record_skipped_servers(session);
        Err(Stop::Servers)
    }
}

/// If some servers are trusted, and `--allow-unreachable` skips all others as merely unreachable, this records each
/// server's result, so that a script goes on. Otherwise it records nothing, and the command fails with exit code 1.
fn record_skipped_servers(session: &mut Session<'_>) {
    let (trusted, untrusted): (Vec<usize>, Vec<usize>) =
        session.scope().into_iter().partition(|number| is_connected_and_trusted(session, *number));
    if trusted.is_empty() || session.interrupt.is_raised() {
        return;
    }

    let mut skipped = Vec::new();
    for server in untrusted.into_iter().filter_map(|number| session.server(number)) {
        let outage = ServerError::NotReached(server.down_reason().to_owned());
        if has_failed_authentication(server) || !session.tally.can_skip(&outage) {
            return;
        }
        skipped.push((server.number(), outage));
    }

    for number in trusted {
        session.tally.record_data(number, Value::Null);
    }
    for (number, outage) in skipped {
        session.tally.failed(number, &outage);
    }
}

/// Returns whether the last attempt to connect met a certificate error or the wrong HSM, as opposed to an outage.
pub(super) fn has_failed_authentication(server: &Server) -> bool {
    server.has_certificate_error() || server.is_misdirected()
}

/// Returns the line for a server that has proved that it belongs to the cluster.
#[must_use]
pub(crate) fn trusted_lines(server: &Server) -> String {
    format!("E2E enabled on {server}\n")
}

/// Returns the lines for a server that is now in limited commands mode.
#[must_use]
pub(crate) fn limited_lines(server: &Server, limitation: &Limitation) -> String {
    let reason = match limitation {
        Limitation::NoAnchor(error @ AnchorError::Missing(path)) => format!("{},\n{error}", path.display()),
        Limitation::NoAnchor(error) => error.to_string(),
        Limitation::Distrust(reason) => format!("Certificate ERROR: [{reason}]"),
    };
    format!(
        "{reason}\nServer {}({}) is in unencrypted mode now...\nrunning in limited commands mode\n{}",
        server.number(),
        server.name(),
        setup_failure_lines(limitation),
    )
}

/// `--output json` omits the text of a successful command or start, and with it any [`limited_lines`]. In that format,
/// this function says on standard error why a server that has just connected is in limited commands mode.
pub(in crate::tools::cmu) fn warn_of_limitation_beside_json(
    console: &mut dyn Console,
    tally: &Tally,
    server: &Server,
) {
    // Replies are kept only for `--output json`.
    if tally.keeps_replies()
        && let Some(limitation) = server.limitation()
    {
        console.warn(&format!("warning: {server} is in limited commands mode: {limitation}"));
    }
}

/// If the new connection has failed or is not trusted, returns the server's number and the lines that say why.
fn connection_failure(server: &Server, opened: &OpenOutcome) -> Option<(usize, String)> {
    let text = match opened {
        OpenOutcome::Trusted(_) => return None,
        OpenOutcome::Limited(_, limitation) => limited_lines(server, limitation),
        OpenOutcome::Failed(reason) => format!("Enabling E2E failed on {server}: {reason}\n"),
    };
    Some((server.number(), text))
}

/// Returns the last part of [`limited_lines`], which gives the reason again and says that enabling E2E has failed.
fn setup_failure_lines(limitation: &Limitation) -> String {
    let reason = match limitation {
        Limitation::NoAnchor(AnchorError::Missing(_)) => {
            "Error: partition owner certificate doesn't exist at given path.\nFailed to create client ssl ctx"
                .to_owned()
        }
        Limitation::NoAnchor(error) => format!("Error: {error}\nFailed to create client ssl ctx"),
        Limitation::Distrust(reason) => format!("Error: Certificate ERROR: [{reason}]"),
    };
    format!("{reason}\nE2E Session failed: E2E setup failed\nEnabling E2E failed\n")
}

fn is_connected_and_trusted(session: &Session<'_>, number: usize) -> bool {
    session.server(number).is_some_and(|server| server.is_trusted() && server.is_connected())
}

//! Starts a session of `key_mgmt_util`: connects to the nodes (the HSMs), and prints the text before the first prompt.
//!
//! A node is *trusted* once it has proved that it belongs to the cluster. It is *limited* if it is connected, but has
//! not.

use std::fmt::Display;

use super::Session;
use super::commands::help::list;
use crate::tools::advice::{TrustAdvice, start_advice, trust_advice};
use client::cluster::{Limitation, OpenOutcome, Server};

/// The text with which AWS's tool starts. The number of the FIPS mode follows.
const INITIALIZED: &str = "
\tCfm3Initialize() returned app id : 01000000 

\tsession_handle 1000000 

\tCurrent FIPS mode is: ";

/// Connects to all nodes. Returns `false` if the session must not start, because no node is trusted, two are the same
/// HSM, or they belong to different clusters.
///
/// One trusted node is enough. An unreachable node appears in the status block of every command.
pub(crate) fn start_up(session: &mut Session<'_>) -> bool {
    let scope = session.node_numbers();
    let mut trusted = 0_usize;
    let mut problems = String::new();
    let on_opened = |server: &Server, opened: &OpenOutcome| match opened {
        OpenOutcome::Trusted(_) => trusted = trusted.saturating_add(1),
        OpenOutcome::Limited(_, Limitation::NoAnchor(error)) => problems.push_str(&problem(server, error)),
        OpenOutcome::Limited(_, Limitation::Distrust(reason)) => {
            problems.push_str(&problem(server, &format!("Certificate ERROR: [{reason}]")));
        }
        OpenOutcome::Failed(reason) => problems.push_str(&problem(server, reason)),
    };
    session.wait(async |cluster, _| cluster.open(&scope, |_| (), on_opened).await);

    session.print(&problems);
    match session.cluster.servers().iter().find_map(|server| trust_advice(&session.cluster, server)) {
        Some(TrustAdvice::CopyTo(path)) => {
            session.console.hint(&format!("copy the cluster's customerCA.crt to {}", path.display()));
        }
        Some(TrustAdvice::Reconfigure(text)) => session.console.hint(&text),
        None => {}
    }

    // If two nodes were the same HSM, a new key would be copied to the HSM that created it, and would seem to be on two
    // HSMs.
    let duplicate = session.cluster.duplicate_servers().map(|(one, other)| format!("{one} and {other}"));
    if let Some(both) = duplicate {
        session.print(&format!("\n{both} are the same HSM, exiting...\n"));
        return false;
    }

    // All nodes must belong to one cluster, now and after reconnecting, or keys would be copied between clusters.
    if let Err(mixed) = session.cluster.pin() {
        session.print(&format!("\n{mixed}, exiting...\n"));
        return false;
    }

    if trusted == 0 {
        session.print("\nConnection to every server failed, exiting...\n");
        let servers = session.cluster.servers();
        if !servers.iter().any(Server::is_connected)
            && let Some(advice) = servers
                .first()
                .and_then(|first| start_advice(&first.dial(), servers.iter().map(Server::down_reason)))
        {
            session.console.warn(&advice);
        }
        return false;
    }

    // The user knows the nodes by their numbers, so a reconnection must not lead to another node's HSM.
    session.cluster.pin_servers();

    let connected = session.cluster.servers().iter().find(|server| server.is_trusted());
    let mode = connected.map(Server::cluster_type).unwrap_or_default().fips_mode();
    session.print_unless_quiet(&format!("{INITIALIZED}{mode:08}\n"));
    true
}

/// Prints the list of commands, with which an interactive session starts.
pub(crate) fn list_commands(session: &mut Session<'_>) {
    session.print(&list());
}

fn problem(server: &Server, reason: &dyn Display) -> String {
    format!("\n\t{}\n", format_unavailable(server, reason))
}

pub(super) fn format_unavailable(server: &Server, reason: &dyn Display) -> String {
    format!("Node id {}({}) is unavailable: {reason}", server.number(), server.name())
}

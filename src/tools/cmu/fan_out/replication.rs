//! Explains that a key which was copied to one server reaches the rest of that cluster only by replication.
//!
//! A script may copy thousands of keys, so a session gives this note once for each cluster. The other servers are not
//! asked for their keys, and may be up to date already, as after the repair of a partial change. The note is worded to
//! be true in that case, too.

use std::collections::BTreeSet;

use crate::tools::cmu::Session;
use crate::tools::cmu::compare::format_servers;
use crate::tools::sdk3::format_address;
use client::cluster::{Peers, Server, peers};

/// The widest line of the note, in columns. A line with a longer list of servers gets a shorter wording.
const MAX_WIDTH: usize = 100;

/// What a session knows about replication, and has said about it.
#[derive(Default)]
pub(crate) struct ReplicationNotes {
    /// Whether the HSMs are known not to replicate keys, as under `--dev`.
    pub(crate) is_replication_off: bool,
    /// The servers whose cluster has had its note.
    noted_servers: BTreeSet<usize>,
}

/// What a copy has done on its destination.
#[derive(Clone, Copy)]
pub(in crate::tools::cmu) enum CopiedKeys {
    AllNew,
    SomeReplaced,
}

/// Gives the note after `syncKey` or `syncHSM N`. `command_for` returns the command that makes the same copy to another
/// server.
pub(in crate::tools::cmu) fn note_after_copy(
    session: &mut Session<'_>,
    destination: usize,
    copied: CopiedKeys,
    command_for: impl Fn(usize) -> String,
) {
    if !session.wants_diagnostics() || session.replication_notes.noted_servers.contains(&destination) {
        return;
    }
    let config = session.cluster.addresses();
    let Peers { mut listed, unlisted } =
        session.without_fault_count(async |cluster| peers(cluster, &config, destination).await);
    // If the request has failed, the lists are empty, which must not be remembered as a cluster of one HSM.
    if !session.server(destination).is_some_and(Server::is_connected) {
        return;
    }
    session.replication_notes.noted_servers.extend(listed.iter().chain([&destination]));

    // The selected server is the copy's source, so it is up to date even if it belongs to the same cluster.
    listed.retain(|number| Some(*number) != session.pinned);
    let mut others: Vec<String> =
        unlisted.iter().map(|dial| format_address(&dial.hostname, dial.port)).collect();
    if !listed.is_empty() {
        others.insert(0, format_servers(&listed));
    }
    if others.is_empty() {
        return;
    }

    let statement = session.replication_notes.statement(&others.join(", "));
    let advice = if unlisted.is_empty() {
        advice(copied, &listed.into_iter().map(command_for).collect::<Vec<_>>())
    } else {
        "To give every HSM a server number to copy to, start the console with --all-members".to_owned()
    };
    session.console.warn(&format!("{statement}\n{advice}"));
}

impl ReplicationNotes {
    /// Returns the first line of the note. `others` names the other HSMs of the destination's cluster.
    fn statement(&self, others: &str) -> String {
        let line = |others: &str| {
            if self.is_replication_off {
                format!(
                    "The copy does not reach {others} of the same cluster, because --dev never replicates."
                )
            } else {
                format!("The copy reaches {others} of the same cluster only later, by replication.")
            }
        };
        line_or_shorter(line(others), || line("the other HSMs"))
    }
}

/// Returns the second line of the note, which ends in the commands that complete the copy.
fn advice(copied: CopiedKeys, commands: &[String]) -> String {
    // If the copy has replaced a different version of a key, the other servers may have a different version, too. Their
    // version may be newer than the copy, so the advice gets a condition.
    let (condition, condition_for_each) = match copied {
        CopiedKeys::AllNew => ("", ""),
        CopiedKeys::SomeReplaced => (", unless that undoes a newer change", ", unless it has a newer change"),
    };
    let first = commands.first().map_or("", String::as_str);
    line_or_shorter(format!("To copy there now{condition}: {}", commands.join(", then ")), || {
        format!("Copy to each HSM{condition_for_each}, as in: {first}")
    })
}

fn line_or_shorter(line: String, shorter: impl FnOnce() -> String) -> String {
    if line.len() <= MAX_WIDTH { line } else { shorter() }
}

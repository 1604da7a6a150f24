//! Explains that a key which was copied to one server reaches the rest of that cluster only by replication.
//!
//! A script may copy thousands of keys, so a session gives this note once for each cluster. The other servers are not
//! asked for their keys, and may be up to date already, as after the repair of a partial change. The note is worded to
//! be true in that case, too.

use std::collections::BTreeSet;

use crate::tools::cmu::Session;
use crate::tools::cmu::compare::{format_ranges, format_servers};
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

/// What a copy has done on its destinations.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum CopiedKeys {
    AllNew,
    SomeReplaced,
}

/// Gives the note after `syncKey` or `syncHSM`, and returns the members that it names. `command_for` returns the command
/// that makes the same copy to a list of servers.
pub(in crate::tools::cmu) fn note_after_copy(
    session: &mut Session<'_>,
    source: usize,
    destinations: &[usize],
    copied: CopiedKeys,
    command_for: impl Fn(&str) -> String,
) -> Peers {
    let mut listed = BTreeSet::new();
    let mut unlisted = Vec::new();
    for destination in destinations.iter().copied() {
        let is_noted = session.replication_notes.noted_servers.contains(&destination);
        if !session.wants_diagnostics() || is_noted || session.tally.latest_failure(destination).is_some() {
            continue;
        }
        let config = session.cluster.addresses();
        let found = session.without_fault_count(async |cluster| peers(cluster, &config, destination).await);
        // If the request has failed, the lists are empty, which must not be remembered as a cluster of one HSM.
        if session.server(destination).is_some_and(Server::is_connected) {
            session.replication_notes.noted_servers.extend(found.listed.iter().chain([&destination]));
            listed.extend(found.listed);
            unlisted.extend(found.unlisted);
        }
    }

    // The source is up to date even if it belongs to the same cluster.
    listed.retain(|number| *number != source && !destinations.contains(number));
    let listed = Vec::from_iter(listed);
    let mut others: Vec<String> =
        unlisted.iter().map(|dial| format_address(&dial.hostname, dial.port)).collect();
    if !listed.is_empty() {
        others.insert(0, format_servers(&listed));
    }
    if others.is_empty() {
        return Peers::default();
    }

    let statement = session.replication_notes.statement(&others.join(", "));
    // If the copy has replaced a different version of a key, the other servers may have a different version, too. Their
    // version may be newer than the copy, so the advice gets a condition.
    let condition =
        if copied == CopiedKeys::SomeReplaced { ", unless that undoes a newer change" } else { "" };
    let advice = if unlisted.is_empty() {
        format!("To copy there now{condition}: {}", command_for(&format_ranges(listed.iter().copied())))
    } else {
        "To give every HSM a server number to copy to, start the console with --all-members".to_owned()
    };
    session.console.warn(&format!("{statement}\n{advice}"));
    Peers { listed, unlisted }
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
        Some(line(others)).filter(|line| line.len() <= MAX_WIDTH).unwrap_or_else(|| line("the other HSMs"))
    }
}

//! Explains that a key which was copied or shared on one server reaches the rest of that cluster only by replication.
//!
//! Until then the servers differ, and any client's change of the key can withdraw a share, as `compare::sharing`
//! describes. A script may copy thousands of keys, so a session states each of these facts once for each cluster. The
//! other servers are not asked for their keys, and may be up to date already, as after the repair of a partial change.
//! The notes are worded to be true in that case, too.

use std::collections::BTreeSet;

use super::members::{format_address, session_config};
use crate::cmu::Session;
use crate::cmu::compare::format_servers;
use client::cluster::{Peers, peers};

/// The condition of the advice to copy to further servers, whose own versions of the keys a copy would overwrite.
const UNLESS_NEWER: &str = "unless that would overwrite a newer change, such as a revocation";

/// The clusters in which a session has copied or shared keys on a single server.
#[derive(Default)]
pub(in crate::cmu) struct ReplicationNotes(Vec<NotedCluster>);

struct NotedCluster {
    servers: Vec<usize>,
    /// The addresses of the cluster's HSMs that are not in the configuration.
    unlisted: Vec<String>,
    stated: BTreeSet<Fact>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fact {
    KeysArriveLater,
    ChangeCanWithdrawShare,
}

/// What a copy has done on its destination.
#[derive(Clone, Copy)]
pub(in crate::cmu) enum CopiedKeys {
    AllNew,
    SomeReplaced,
}

/// Gives the note after `syncKey` or `syncHSM N`. `command_for` returns the command that makes the same copy to another
/// server.
pub(in crate::cmu) fn note_after_copy(
    session: &mut Session<'_>,
    destination: usize,
    copied: CopiedKeys,
    command_for: impl Fn(usize) -> String,
) {
    let facts: &[Fact] = match copied {
        CopiedKeys::AllNew => &[Fact::KeysArriveLater],
        CopiedKeys::SomeReplaced => &[Fact::KeysArriveLater, Fact::ChangeCanWithdrawShare],
    };
    let Some(Note { mut lines, others, unlisted }) = new_note(session, destination, facts) else { return };

    if !others.is_empty() {
        let commands: Vec<String> = others.into_iter().map(command_for).collect();
        lines.push(format!(
            "You can complete each copy now, {UNLESS_NEWER}. For this copy: {}",
            commands.join(", then ")
        ));
    }
    if !unlisted.is_empty() {
        lines.push(format!("You can copy to {unlisted} now, {UNLESS_NEWER}. To give every HSM a server number, start the console \
             with --all-members."));
    }
    session.console.warn(&lines.join("\n"));
}

/// Gives the note after `shareKey` has granted a share on the selected server.
///
/// The note does not advise repeating the command on the other servers. If they lack an earlier share, too, that would
/// be the very change that withdraws the earlier share.
pub(in crate::cmu) fn note_after_share(session: &mut Session<'_>, selected: usize) {
    if let Some(note) = new_note(session, selected, &[Fact::ChangeCanWithdrawShare]) {
        session.console.warn(&note.lines.join("\n"));
    }
}

/// The statement of some facts, and the other HSMs that they concern.
struct Note {
    lines: Vec<String>,
    others: Vec<usize>,
    /// The addresses of the HSMs that are not in the configuration, joined for a sentence.
    unlisted: String,
}

/// Returns the note on those `facts` that are new for the cluster of the `changed` server, and records them as stated.
/// Returns `None` if no fact is new, or if the cluster has no other HSM.
fn new_note(session: &mut Session<'_>, changed: usize, facts: &[Fact]) -> Option<Note> {
    if !session.wants_diagnostics() {
        return None;
    }
    // The selected server is a copy's source, so it is up to date even if it belongs to the same cluster.
    let selected = session.pinned;
    let cluster = cluster_of(session, changed)?;
    let mut others = cluster.servers.clone();
    others.retain(|number| *number != changed && Some(*number) != selected);
    let unlisted = cluster.unlisted.join(", ");
    let rest = match (others.is_empty(), unlisted.is_empty()) {
        (true, true) => return None,
        (true, false) => unlisted.clone(),
        (false, true) => format_servers(&others),
        (false, false) => format!("{} and {unlisted}", format_servers(&others)),
    };

    let mut lines = Vec::new();
    for fact in facts {
        if cluster.stated.insert(*fact) {
            lines.push(fact.text(changed, &rest));
        }
    }
    (!lines.is_empty()).then_some(Note { lines, others, unlisted })
}

/// Returns the session's record of a server's cluster. The members are requested only the first time.
fn cluster_of<'s>(session: &'s mut Session<'_>, number: usize) -> Option<&'s mut NotedCluster> {
    let has_server = |cluster: &NotedCluster| cluster.servers.contains(&number);
    if !session.replication_notes.0.iter().any(has_server) {
        let config = session_config(session);
        let Peers { listed: mut servers, unlisted } =
            session.without_fault_count(async |cluster| peers(cluster, &config, number).await);
        // If the request has failed, the lists are empty, which must not be remembered as a cluster of one HSM.
        if !session.server(number)?.is_connected() {
            return None;
        }
        servers.push(number);
        servers.sort_unstable();
        let unlisted = unlisted.iter().map(|dial| format_address(&dial.hostname, dial.port)).collect();
        session.replication_notes.0.push(NotedCluster { servers, unlisted, stated: BTreeSet::new() });
    }
    session.replication_notes.0.iter_mut().find(|cluster| has_server(cluster))
}

impl Fact {
    /// Returns the sentences for the `changed` server. `rest` names the other HSMs of its cluster.
    fn text(self, changed: usize, rest: &str) -> String {
        match self {
            Self::KeysArriveLater => format!(
                "The keys that you copy to server {changed} reach {rest} of the same cluster only later, and only if that \
                 cluster replicates keys. Until then, compareHSM can report differences."
            ),
            Self::ChangeCanWithdrawShare => format!(
                "Until a key has replicated from server {changed} to {rest}, a different change of that key can withdraw a \
                 share. So can deleting a user with whom the key is shared. In global mode, compareHSM shows whether the \
                 HSMs still differ."
            ),
        }
    }
}

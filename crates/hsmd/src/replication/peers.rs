//! What an HSM knows of the other members of its cluster, for scheduling and monitoring.
//!
//! An *exchange* is one contact in which this HSM pulls newer keys from another member. A *view* is a hash tree of an
//! HSM's keys at one moment, and its *root* is the digest of all those keys.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::view::{Digest, ListedKey, View};
use hsm::RecordHash;
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::search::KeyRef;

/// The state of all other members.
#[derive(Default)]
pub struct PeerTable {
    /// The cached view of this HSM's own keys.
    pub(super) view: Option<Arc<View>>,
    pub(super) last_view_number: u64,
    /// The other members, by node ID.
    pub(super) members: BTreeMap<u32, Peer>,
    /// The members that have connected to this HSM and reported different keys. Each gets an exchange ahead of the
    /// schedule.
    pub(super) hints: BTreeSet<u32>,
    replicated_keys: u64,
}

/// The state of one other member.
#[derive(Default)]
pub(super) struct Peer {
    /// The two sides' views in the last complete exchange. While both views stay the same, another exchange is
    /// pointless, unless a key waits.
    pub(super) compared: Option<ComparedViews>,
    /// The unsettled tombstones of this HSM that the member had too, at the last comparison. After a restart, the
    /// members compare again.
    pub(super) tombstones: BTreeSet<ListedKey>,
    /// The error of the last exchange.
    pub(super) failure: Option<PeerFailure>,
    /// The keys that the member has in a newer version, each with the reason why this HSM has not taken it, if known.
    pub(super) behind: BTreeMap<KeyHandle, Option<Refusal>>,
    /// The handles under which the two HSMs have different keys, which cannot be merged.
    pub(super) unordered: BTreeSet<KeyHandle>,
}

/// A failed exchange with a member.
pub(super) struct PeerFailure {
    reason: String,
    /// Whether the log has a warning about this failure.
    is_reported: bool,
}

impl Peer {
    /// Records a failed exchange, and returns whether it deserves a warning. There is no warning if the same failure
    /// was already logged. There is also none if the member is unreachable and the previous exchange did not fail,
    /// because the member is then most likely being started or restarted.
    pub(super) fn fail(&mut self, reason: String, is_unreachable: bool) -> bool {
        let previous = self.failure.take();
        let is_transient = previous.is_none() && is_unreachable;
        let is_already_logged =
            previous.is_some_and(|previous| previous.is_reported && previous.reason == reason);
        self.failure = Some(PeerFailure { reason, is_reported: !is_transient });
        !(is_transient || is_already_logged)
    }

    /// Records a successful exchange, and returns whether an earlier failure was logged.
    pub(super) fn recover(&mut self) -> bool {
        self.failure.take().is_some_and(|failure| failure.is_reported)
    }

    /// Sets the newer keys that this HSM has not taken yet. A key that was already listed keeps its recorded reason.
    pub(super) fn set_behind(&mut self, behind: &BTreeMap<KeyHandle, Option<Refusal>>) {
        self.behind.retain(|handle, _| behind.contains_key(handle));
        behind.iter().for_each(|(handle, reason)| {
            self.behind.entry(*handle).or_insert(*reason);
        });
    }
}

/// The number of this HSM's view, and the root of the other member's.
pub(super) type ComparedViews = (u64, Digest);

/// Replication statistics for monitoring.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicationStats {
    /// Keys that replication has created, changed or deleted. The count restarts with the program, and when the
    /// cluster's members change.
    pub followed: u64,
    /// Keys that another member has in a newer version.
    pub behind: usize,
    /// Keys that cannot be merged with another HSM's under the same handle.
    pub unordered: usize,
    /// Members with which the last exchange failed.
    pub unreached: usize,
}

impl PeerTable {
    pub(super) fn new(others: impl Iterator<Item = u32>) -> Self {
        Self { members: others.map(|other| (other, Peer::default())).collect(), ..Self::default() }
    }

    /// Returns the statistics for monitoring.
    #[must_use]
    pub fn stats(&self) -> ReplicationStats {
        let peers = || self.members.values();
        let behind: BTreeSet<_> = peers().flat_map(|peer| peer.behind.keys()).collect();
        ReplicationStats {
            followed: self.replicated_keys,
            behind: behind.len(),
            unordered: self.unordered().len(),
            unreached: peers().filter(|peer| peer.failure.is_some()).count(),
        }
    }

    /// Returns the keys that cannot be merged with another HSM's under the same handle, and stay as they are.
    #[must_use]
    pub fn unordered(&self) -> BTreeSet<KeyHandle> {
        self.members.values().flat_map(|peer| &peer.unordered).copied().collect()
    }

    /// Returns whether a member has been unreachable just once, so that the failure is not logged yet.
    pub(super) fn awaits_retry(&self, node_id: u32) -> bool {
        let failure = self.members.get(&node_id).and_then(|peer| peer.failure.as_ref());
        failure.is_some_and(|failure| !failure.is_reported)
    }

    /// Returns the tombstones of a view that every member has.
    pub(super) fn seen_by_all(&self, view: &View) -> Vec<(KeyRef, RecordHash)> {
        let seen = view
            .tombstones()
            .filter(|listed| self.members.values().all(|peer| peer.tombstones.contains(listed)));
        seen.map(|listed| (listed.key, listed.hash)).collect()
    }

    pub(super) fn count_replicated(&mut self, keys: usize) {
        self.replicated_keys = self.replicated_keys.saturating_add(keys as u64);
    }

    pub(super) fn peer(&mut self, node_id: u32) -> &mut Peer {
        self.members.entry(node_id).or_default()
    }

    /// Returns whether nothing has changed on either side since the last comparison with this member.
    pub(super) fn is_compared(&self, node_id: u32, view: &View, root: Digest) -> bool {
        self.members.get(&node_id).is_some_and(|peer| peer.compared == Some((view.number, root)))
    }

    /// Schedules an exchange with a member that has reported different keys, unless the exchange would bring nothing
    /// new. Returns whether the exchange was newly scheduled.
    pub(super) fn hint(&mut self, node_id: u32, view: &View, root: Digest) -> bool {
        !self.is_compared(node_id, view, root) && self.hints.insert(node_id)
    }
}

#[cfg(test)]
mod tests {
    use super::Peer;

    #[test]
    fn a_member_that_is_unreachable_once_causes_no_warning() {
        let mut peer = Peer::default();
        let mut fail = |reason: &str, is_unreachable| peer.fail(reason.to_owned(), is_unreachable);
        assert!(!fail("refused", true));
        assert!(fail("refused", true), "it is still away");
        assert!(!fail("refused", true), "the log has it");
        assert!(fail("another key", false));
        assert!(peer.recover());
        assert!(!peer.fail("refused".to_owned(), true) && !peer.recover());
        assert!(peer.fail("another key".to_owned(), false), "it does not pass by itself");
    }
}

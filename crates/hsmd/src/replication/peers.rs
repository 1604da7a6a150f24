//! The other members, as this HSM knows them and monitoring shows them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::tombstones::{Collected, Tombstones};
use super::view::{Digest, View};
use protocol::Refusal;
use protocol::key::KeyHandle;

/// The state of all other members.
pub struct PeerTable {
    pub(super) view: Option<Arc<View>>,
    pub(super) views: u64,
    pub(super) deletions: Tombstones,
    /// Tombstones to remember again before the next exchange.
    pub(super) recalled: Collected,
    pub(super) members: BTreeMap<u32, Peer>,
    /// Members that have said that they have other keys.
    pub(super) hints: BTreeSet<u32>,
    followed: u64,
}

/// The state of one other member.
#[derive(Default)]
pub(super) struct Peer {
    /// The views that were compared when nothing was taken: as long as both are the same, there is no news.
    pub(super) compared: Option<Compared>,
    /// Why no keys followed from it last time.
    pub(super) trouble: Option<Trouble>,
    /// Newer keys there that this HSM does not have.
    pub(super) behind: BTreeMap<KeyHandle, Option<Refusal>>,
    /// Keys that both have changed since they were the same.
    pub(super) unordered: BTreeSet<KeyHandle>,
}

/// Why no keys followed from a member.
pub(super) struct Trouble {
    reason: String,
    is_reported: bool,
}

impl Peer {
    /// Notes why no keys followed, and returns whether that is worth a warning. A member that is silent once is most likely
    /// being started or restarted.
    pub(super) fn fail(&mut self, reason: String, is_silent: bool) -> bool {
        let before = self.trouble.take();
        let is_passing = before.is_none() && is_silent;
        let is_known = before.is_some_and(|before| before.is_reported && before.reason == reason);
        self.trouble = Some(Trouble { reason, is_reported: !is_passing });
        !(is_passing || is_known)
    }

    /// Notes that keys follow, and returns whether a warning said otherwise.
    pub(super) fn recover(&mut self) -> bool {
        self.trouble.take().is_some_and(|trouble| trouble.is_reported)
    }

    /// Sets the keys that are not taken yet. The reason why one was not taken last time stays known.
    pub(super) fn progress(&mut self, behind: &BTreeMap<KeyHandle, Option<Refusal>>) {
        self.behind.retain(|handle, _| behind.contains_key(handle));
        behind.iter().for_each(|(handle, reason)| {
            self.behind.entry(*handle).or_insert(*reason);
        });
    }
}

/// The number of the own view, and the root of the other's.
pub(super) type Compared = (u64, Digest);

/// Numbers for monitoring.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Figures {
    /// Keys that came, changed or went as another member has them, since the program started.
    pub followed: u64,
    /// Keys that another member has in a newer version.
    pub behind: usize,
    /// Keys that cannot be merged with another HSM's under the same handle.
    pub unordered: usize,
    /// Members that did not answer last time.
    pub unreached: usize,
}

impl PeerTable {
    pub(super) fn new(node_id: u32, others: impl Iterator<Item = u32> + Clone) -> Self {
        Self {
            view: None,
            views: 0,
            deletions: Tombstones::new(node_id, others.clone()),
            recalled: Collected::default(),
            members: others.map(|other| (other, Peer::default())).collect(),
            hints: BTreeSet::new(),
            followed: 0,
        }
    }

    /// Numbers for monitoring.
    #[must_use]
    pub fn figures(&self) -> Figures {
        let peers = || self.members.values();
        let behind: BTreeSet<_> = peers().flat_map(|peer| peer.behind.keys()).collect();
        Figures {
            followed: self.followed,
            behind: behind.len(),
            unordered: self.unordered().len(),
            unreached: peers().filter(|peer| peer.trouble.is_some()).count(),
        }
    }

    /// Keys that cannot be merged with another HSM's under the same handle, and stay as they are.
    #[must_use]
    pub fn unordered(&self) -> BTreeSet<KeyHandle> {
        self.members.values().flat_map(|peer| &peer.unordered).copied().collect()
    }

    /// Whether a member did not answer, and the log does not have it yet.
    pub(super) fn is_missed(&self, node_id: u32) -> bool {
        let trouble = self.members.get(&node_id).and_then(|peer| peer.trouble.as_ref());
        trouble.is_some_and(|trouble| !trouble.is_reported)
    }

    pub(super) fn count_followed(&mut self, keys: usize) {
        self.followed = self.followed.saturating_add(keys as u64);
    }

    pub(super) fn peer(&mut self, node_id: u32) -> &mut Peer {
        self.members.entry(node_id).or_default()
    }

    /// Whether nothing is new since all keys were compared with this member's.
    pub(super) fn is_compared(&self, node_id: u32, view: &View, root: Digest) -> bool {
        self.members.get(&node_id).is_some_and(|peer| peer.compared == Some((view.number, root)))
    }

    /// Another member called and has other keys: it is to be asked, unless that would bring no news.
    pub(super) fn hint(&mut self, node_id: u32, view: &View, root: Digest) -> bool {
        !self.is_compared(node_id, view, root) && self.hints.insert(node_id)
    }
}

#[cfg(test)]
mod tests {
    use super::Peer;

    #[test]
    fn a_member_that_is_a_moment_away_is_worth_no_warning() {
        let mut peer = Peer::default();
        let mut fail = |reason: &str, is_silent| peer.fail(reason.to_owned(), is_silent);
        assert!(!fail("refused", true));
        assert!(fail("refused", true), "it is still away");
        assert!(!fail("refused", true), "the log has it");
        assert!(fail("another key", false));
        assert!(peer.recover());
        assert!(!peer.fail("refused".to_owned(), true) && !peer.recover());
        assert!(peer.fail("another key".to_owned(), false), "it does not pass by itself");
    }
}

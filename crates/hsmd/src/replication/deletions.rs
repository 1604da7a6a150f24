//! Tracks which members have seen a deletion.
//!
//! A deletion replicates as a version of the key's handle. Once every member has seen it, it is *settled*, and the HSM
//! drops that version, so that comparisons do not grow with every key ever deleted. A settled deletion that the HSM has
//! dropped is called *forgotten*.
//!
//! The HSM also has a tombstone, a separate record of the deleted key's identity. The tombstone outlasts the dropped
//! version, and keeps a copy from an old backup from bringing the key back.

use std::collections::{BTreeMap, BTreeSet};

pub use super::message::Deletion;
use hsm::{CopiedKey, History, KeyState, OfferedKey, Version};
use protocol::key::KeyHandle;

/// The members that have seen each deletion. This is not stored: after a restart the members tell each other again.
pub struct DeletionTracker {
    node_id: u32,
    members: BTreeSet<u32>,
    seen: BTreeMap<KeyHandle, Deletion>,
    forgotten: SettledDeletions,
}

/// Deletions that every member has seen.
///
/// The HSM keeps them in memory for two reasons. Another member may still mention a deletion, because it does not know
/// yet that the deletion is settled. And a member that joins later may have the deleted keys from an older backup.
#[derive(Clone, Default)]
pub struct SettledDeletions(BTreeMap<KeyHandle, (Version, History)>);

/// The maximum number of settled deletions that are remembered. A deletion that is no longer remembered is merely
/// replicated once more.
const MAX_SETTLED: usize = 16_384;

impl DeletionTracker {
    /// Creates the tracker of one member, which has seen no deletion yet.
    #[must_use]
    pub fn new(node_id: u32, members: impl IntoIterator<Item = u32>) -> Self {
        let members = members.into_iter().chain([node_id]).collect();
        Self { node_id, members, seen: BTreeMap::new(), forgotten: SettledDeletions::default() }
    }

    /// Picks the deletions from this HSM's own `versions` of keys, and returns each with the members that have seen it.
    #[must_use]
    pub fn of(&self, versions: impl Iterator<Item = (KeyHandle, Version)>) -> Vec<Deletion> {
        versions.filter(is_deletion).map(|(handle, version)| self.known_deletion(handle, version)).collect()
    }

    /// Takes the deletions that another member has `listed`, and returns those that this HSM has already forgotten,
    /// each marked as seen by every member.
    #[must_use]
    pub fn settled(&self, listed: &[Deletion]) -> Vec<Deletion> {
        let settled = listed.iter().filter(|listed| self.is_forgotten(listed.handle, listed.version));
        settled.map(|listed| Deletion { seen_by: self.members.clone(), ..listed.clone() }).collect()
    }

    /// Records who has seen the deletions that the member `from` has reported. `own` returns this HSM's version of a
    /// key. A deletion is ignored unless this HSM has the same version.
    pub fn learn(&mut self, reported: &[Deletion], from: u32, own: impl Fn(KeyHandle) -> Option<Version>) {
        for Deletion { handle, version, seen_by } in reported {
            if own(*handle) == Some(*version) {
                let mut known = self.known_deletion(*handle, *version);
                known.seen_by.extend(seen_by.iter().copied().chain([from]));
                self.seen.insert(*handle, known);
            }
        }
    }

    /// Records that another member has exactly these versions of keys, and so has seen the deletions among them.
    pub fn all_seen_by(&mut self, member: u32, versions: impl Iterator<Item = (KeyHandle, Version)>) {
        for (handle, version) in versions.filter(is_deletion) {
            let mut known = self.known_deletion(handle, version);
            known.seen_by.insert(member);
            self.seen.insert(handle, known);
        }
    }

    /// Returns the deletions that every member has seen, which the HSM may drop.
    #[must_use]
    pub fn to_forget(&self) -> Vec<(KeyHandle, Version)> {
        let done = self.seen.values().filter(|known| self.members.is_subset(&known.seen_by));
        done.map(|known| (known.handle, known.version)).collect()
    }

    /// Records that the HSM has dropped these deletions.
    pub fn forget(&mut self, settled: Vec<OfferedKey<CopiedKey>>) {
        settled.iter().for_each(|settled| drop(self.seen.remove(&settled.handle)));
        self.forgotten.add(settled);
    }

    /// Returns whether this is a settled deletion that the HSM has dropped.
    #[must_use]
    pub fn is_forgotten(&self, handle: KeyHandle, version: Version) -> bool {
        self.forgotten.0.get(&handle).is_some_and(|(forgotten, _)| *forgotten == version)
    }

    /// Returns the settled deletions that the HSM has dropped.
    #[must_use]
    pub fn forgotten(&self) -> &SettledDeletions {
        &self.forgotten
    }

    /// Takes over the settled deletions from before a change of members.
    pub fn set_forgotten(&mut self, forgotten: SettledDeletions) {
        self.forgotten = forgotten;
    }

    /// Returns what is known of this deletion. Without a record of this version, only this HSM has seen the deletion.
    fn known_deletion(&self, handle: KeyHandle, version: Version) -> Deletion {
        let known = self.seen.get(&handle).filter(|known| known.version == version);
        let new = || Deletion { handle, version, seen_by: BTreeSet::from([self.node_id]) };
        known.cloned().unwrap_or_else(new)
    }
}

impl SettledDeletions {
    /// Returns the `count` deletions with the lowest handles, in the form in which an HSM offers keys to another
    /// member.
    #[must_use]
    pub fn first(&self, count: usize) -> Vec<OfferedKey<CopiedKey>> {
        let offer = |(handle, (version, past)): (&KeyHandle, &(Version, History))| OfferedKey {
            handle: *handle,
            version: *version,
            past: past.clone(),
            performed: None,
            key: None,
        };
        self.0.iter().take(count).map(offer).collect()
    }

    /// Removes the first `count` deletions.
    pub fn drop_first(&mut self, count: usize) {
        (0..count).for_each(|_| drop(self.0.pop_first()));
    }

    /// Returns whether there are no deletions.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds deletions that an HSM offers.
    pub fn add(&mut self, offered: Vec<OfferedKey<CopiedKey>>) {
        self.extend(Self(
            offered.into_iter().map(|offer| (offer.handle, (offer.version, offer.past))).collect(),
        ));
    }

    /// Adds the deletions of another set. If there are then too many, those with the lowest handles are dropped.
    pub fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
        self.drop_first(self.0.len().saturating_sub(MAX_SETTLED));
    }
}

fn is_deletion((_, version): &(KeyHandle, Version)) -> bool {
    version.state == KeyState::DELETED
}

//! Tombstones, which keep a deleted key from coming back.
//!
//! A deletion spreads through the cluster as a version in the history of the key's handle. That history is dropped once
//! all HSMs have seen the deletion, but the tombstone remains. It is for one key, identified by a [`KeyRef`], and has
//! two uses:
//!
//! * If the request that commits the key's creation arrives late, the HSM rejects it.
//! * If another HSM offers an old copy of the key, the HSM turns the offer into a new deletion.
//!
//! A deleted key is *restored* only when a user copies it on purpose, for example with `syncKey`. The module
//! `timestamp` decides whether the deletion or the restoration was later.
//!
//! A *fence* is like a tombstone for a key that this HSM does not have yet, and that was changed or deleted on the
//! other HSMs. A fence also rejects a late commit, but does not turn an offer into a deletion.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::history::{Fate, History, Timestamp};
use super::offer::OfferedKey;
use super::version::{KeyState, Version};
use crate::{Accepted, Context, CopiedKey, Decide, Event, Hsm, Key, RuleResult, SessionId};
use protocol::fence::{FenceKey, Fenced};
use protocol::key::KeyHandle;
use protocol::search::KeyRef;

/// The maximum number of deleted keys that an HSM remembers.
pub const MAX_TOMBSTONES: usize = 65_536;

/// The tombstones of the last [`MAX_TOMBSTONES`] deleted keys.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub(crate) struct Tombstones {
    by_age: Stored,
    /// The time under which each key is found in `by_age`.
    by_key: OrdMap<KeyRef, u64>,
}

/// The tombstones by the time of their deletions. Each has the key, and the number of changes in the version that
/// deleted the key.
///
/// The times must be unique, so a tombstone whose time is taken gets the next free microsecond. A deletion without a
/// recorded time is placed right after the latest tombstone.
type Stored = OrdMap<u64, (KeyRef, u32)>;

/// A deletion that an HSM knows of.
#[derive(Clone, Copy)]
struct Deletion {
    /// The number of changes in the version that deleted the key.
    changes: u32,
    /// The time, in microseconds since the Unix epoch.
    at: u64,
}

impl Tombstones {
    /// Returns the time of the last deletion under a handle, or 0 if there is none.
    pub(super) fn last_deleted_at(&self, handle: KeyHandle) -> u64 {
        self.of_handle(handle).map(|(_, deletion)| deletion.at).max().unwrap_or_default()
    }

    pub(crate) fn has_handle(&self, handle: KeyHandle) -> bool {
        self.of_handle(handle).next().is_some()
    }

    pub(crate) fn handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.by_key.keys().map(|key| key.handle)
    }

    fn changes_of(&self, key: KeyRef) -> Option<u32> {
        self.deletion(key).map(|deletion| deletion.changes)
    }

    fn deletion(&self, key: KeyRef) -> Option<Deletion> {
        let at = *self.by_key.get(&key)?;
        self.by_age.get(&at).map(|(_, changes)| Deletion { changes: *changes, at })
    }

    fn of_handle(&self, handle: KeyHandle) -> impl Iterator<Item = (KeyRef, Deletion)> {
        let all = KeyRef { handle, identity: [0; 16] }..=KeyRef { handle, identity: [u8::MAX; 16] };
        self.by_key.range(all).filter_map(|(key, _)| Some((*key, self.deletion(*key)?)))
    }

    /// Adds a tombstone for a deletion whose time is not known.
    fn insert(&mut self, key: KeyRef, changes: u32) {
        self.remove(key);
        let at = self.by_age.get_max().map_or(0, |(last, _)| last.saturating_add(1));
        self.insert_at(key, Deletion { changes, at });
    }

    fn insert_at(&mut self, key: KeyRef, Deletion { changes, at }: Deletion) {
        self.remove(key);
        if self.by_age.len() >= MAX_TOMBSTONES
            && let Some((_, (oldest, _))) = self.by_age.get_min().copied()
        {
            self.remove(oldest);
        }
        let free_time = (at..u64::MAX).find(|time| !self.by_age.contains_key(time)).unwrap_or(at);
        self.by_age.insert(free_time, (key, changes));
        self.by_key.insert(key, free_time);
    }

    /// Removes a key's tombstone, and returns its number of changes.
    fn remove(&mut self, key: KeyRef) -> Option<u32> {
        self.by_age.remove(&self.by_key.remove(&key)?).map(|(_, changes)| changes)
    }

    /// Raises the change count and the time of a handle's tombstones to at least those of `to`. The HSMs of a cluster
    /// may have counted different numbers of changes before a deletion, and a restored key must be newer than the
    /// deletion on all of them.
    fn raise(&mut self, handle: KeyHandle, to: Deletion) {
        for (key, known) in self.of_handle(handle).collect::<Vec<_>>() {
            self.insert_at(key, Deletion { changes: known.changes.max(to.changes), at: known.at.max(to.at) });
        }
    }
}

impl Deletion {
    fn version(self) -> Version {
        Version { changes: self.changes, state: KeyState::DELETED }
    }

    fn is_in(self, past: &History) -> bool {
        past.earlier_versions().any(|version| version == self.version())
    }
}

impl From<Stored> for Tombstones {
    fn from(by_age: Stored) -> Self {
        Self { by_key: by_age.iter().map(|(time, (key, _))| (*key, *time)).collect(), by_age }
    }
}

impl From<Tombstones> for Stored {
    fn from(tombstones: Tombstones) -> Self {
        tombstones.by_age
    }
}

/// Any user who knows a key's identity may fence the key. That does no harm, because this HSM still gets the key by
/// replication.
impl Decide for FenceKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Fenced> {
        let handle = self.key.handle;
        let has_key = context.hsm.keys.token(handle).is_ok() && context.hsm.key_ref(handle) == Ok(self.key);
        let events = if has_key { Vec::new() } else { vec![Event::KeyFenced(self.key)] };
        Ok(Accepted::new(Fenced { has_key }, events))
    }
}

impl Hsm {
    /// Returns whether the commit of a key's creation comes too late, because the key was already deleted, or was
    /// changed on other HSMs.
    pub(crate) fn is_superseded(&self, handle: KeyHandle, key: &Key) -> bool {
        let key = self.reference(handle, key);
        self.tombstones.changes_of(key).or(self.fences.changes_of(key)).is_some()
    }

    /// Decides between a key and its deletion, when another HSM offers one of the two and this HSM has the other.
    ///
    /// Returns a new version that succeeds both: the key if it was restored after the deletion, or else a deletion.
    /// Returns `None` if there is no such conflict, or if the ordinary comparison of the histories is to decide it.
    pub(super) fn resolve_deletion(&self, offered: &OfferedKey<CopiedKey>) -> Option<OfferedKey<CopiedKey>> {
        let Some(key) = &offered.key else {
            // A deletion is offered. This HSM's key survives it if the key was restored later.
            let own = self.offer(&[offered.handle]).pop().filter(|own| own.key.is_some())?;
            let deletion = Deletion { changes: offered.version.changes, at: offered.past.decided_at() };
            return OfferedKey { past: own.past.joined(&offered.past), ..own }.restored_after(deletion);
        };

        // A key is offered. This HSM may know of a deletion from the key's tombstone, or from the handle's history.
        if self.keys.token(offered.handle).is_ok() {
            return None;
        }
        let tombstone = self.tombstones.deletion(key.reference());
        let in_history = self.histories.get(offered.handle).map(|past| Deletion {
            changes: past.changes,
            at: past.decided_at().max(tombstone.map_or(0, |tombstone| tombstone.at)),
        });
        let deletion = in_history.or(tombstone)?;

        let is_known_deletion = |version: Version| {
            version.state == KeyState::DELETED
                && tombstone.is_some_and(|known| version.changes >= known.changes)
        };
        let is_deleted = match offered.past.restored_at() {
            Some(at) if at > deletion.at => return offered.clone().restored_after(deletion),
            // The deletion is later than the restoration, but may be that of another key with this handle. It applies
            // only if this key has a tombstone, or has the deletion in its own history.
            Some(_) => tombstone.is_some() || deletion.is_in(&offered.past),
            // No time of restoration is recorded. The offer is an old copy, unless its history shows that the key came
            // back after the deletion.
            None => tombstone.is_some() && !offered.past.earlier_versions().any(is_known_deletion),
        };

        let changes = deletion.changes.max(tombstone.map_or(0, |tombstone| tombstone.changes));
        is_deleted.then(|| offered.deleted_again(Deletion { changes, ..deletion }))
    }

    /// Fences a key, and deletes it if this HSM has it only provisionally, that is, not yet committed. A fence is not
    /// stored, because a restart closes the connections on which a late message could arrive.
    pub(crate) fn fence(&mut self, key: KeyRef) {
        self.fences.insert(key, 0);
        if self.keys.provisional(key.handle).is_some() && self.key_ref(key.handle) == Ok(key) {
            self.delete_key(key.handle);
        }
    }

    pub(crate) fn apply_creation(&mut self, handle: KeyHandle, key: &Key, session: Option<SessionId>) {
        self.with_tombstone(handle, |hsm| {
            hsm.track_changes(&[handle], |hsm| hsm.insert_key(handle, key, session));
        });
    }

    pub(crate) fn apply_deletion(&mut self, handle: KeyHandle) {
        self.with_tombstone(handle, |hsm| hsm.track_changes(&[handle], |hsm| hsm.delete_key(handle)));
    }

    pub(crate) fn apply_replicated(&mut self, handle: KeyHandle, key: Option<&Key>, past: &History) {
        self.with_tombstone(handle, |hsm| hsm.apply_replicated_key(handle, key, past));
    }

    /// Applies an event that may create or delete the token key under a handle, and updates its tombstone.
    pub(super) fn with_tombstone(&mut self, handle: KeyHandle, apply: impl FnOnce(&mut Self)) {
        let key_before = self.keys.token(handle).ok().cloned();
        apply(self);
        // A key that was lost through an injected fault leaves no history. It then has no version, and gets no
        // tombstone.
        let deleted = self.version(handle).filter(|version| version.state == KeyState::DELETED);
        if let Some(Version { changes, .. }) = deleted {
            let deletion =
                Deletion { changes, at: self.histories.get(handle).map_or(0, History::decided_at) };
            self.tombstones.raise(handle, deletion);
            match key_before.map(|key| self.reference(handle, &key)) {
                Some(key) if deletion.at == 0 => self.tombstones.insert(key, changes),
                Some(key) => self.tombstones.insert_at(key, deletion),
                None => {}
            }
        } else if let (None, Ok(key)) = (key_before, self.keys.token(handle)) {
            self.note_restored(self.reference(handle, key));
        }
    }

    /// Removes the tombstone of a restored key. If the key has no history, it gets a history that has the deletion.
    /// Otherwise the other HSMs would mistake the key for an old copy.
    fn note_restored(&mut self, key: KeyRef) {
        if let Some(changes) = self.tombstones.remove(key)
            && self.histories.get(key.handle).is_none()
        {
            let mut past = History { changes: changes.saturating_add(1), ..History::default() };
            past.add_version(Version { changes, state: KeyState::DELETED });
            self.histories.set(key.handle, past);
        }
    }
}

impl OfferedKey<CopiedKey> {
    /// Returns the key in a new version that succeeds the deletion. Returns `None` if the key was not restored after
    /// the deletion, or if its history already has the deletion.
    fn restored_after(mut self, deletion: Deletion) -> Option<Self> {
        if self.past.restored_at()? <= deletion.at || deletion.is_in(&self.past) {
            return None;
        }
        self.past.add_version(deletion.version());
        let (version, past) = self.successor(deletion, self.version.state);
        Some(Self { version, past, performed: None, ..self })
    }

    /// Returns a new deletion that succeeds both this version of the key and the earlier deletion.
    fn deleted_again(&self, deletion: Deletion) -> Self {
        let (version, mut past) = self.successor(deletion, KeyState::DELETED);
        past.set_timestamp(Timestamp { at: deletion.at, fate: Fate::Deleted });
        Self { handle: self.handle, version, past, performed: None, key: None }
    }

    /// Returns a version with this state that has more changes than both this offer and the deletion, and that
    /// version's history.
    fn successor(&self, deletion: Deletion, state: KeyState) -> (Version, History) {
        let changes = deletion.changes.max(self.version.changes).saturating_add(1);
        let mut past = History { changes, operation: None, ..self.past.clone() };
        past.add_version(self.version);
        (Version { changes, state }, past)
    }
}

#[cfg(test)]
mod tests {
    use super::{KeyHandle, KeyRef, MAX_TOMBSTONES, Tombstones};

    #[test]
    fn only_the_oldest_tombstone_makes_room() {
        let key = |number| KeyRef { handle: KeyHandle(u32::MAX - number), identity: [0; 16] };
        let last = u32::try_from(MAX_TOMBSTONES).unwrap();
        let mut tombstones = Tombstones::default();
        (0..=last).for_each(|number| tombstones.insert(key(number), number));
        assert_eq!(
            [0, 1, last].map(|number| tombstones.changes_of(key(number))),
            [None, Some(1), Some(last)]
        );
    }
}

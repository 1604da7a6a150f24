//! Keys that must not return, by identity.
//!
//! A deletion spreads as a version of the key's handle, which is dropped once all members have seen it. The tombstone here
//! outlasts that. It stops a creation that arrives late, and turns an old copy that a member offers into a deletion again.
//! Only a deliberate copy, such as by syncKey, restores a deleted key.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::{
    Accepted, Context, CopiedKey, Decide, Event, History, Hsm, Key, KeyState, OfferedKey, RuleResult,
    SessionId, Version,
};
use protocol::fence::{FenceKey, Fenced};
use protocol::key::KeyHandle;
use protocol::search::KeyRef;

/// The maximum number of deleted keys that an HSM remembers.
pub const MAX_TOMBSTONES: usize = 65_536;

/// The latest [`MAX_TOMBSTONES`] keys, each with the number of changes in the version that deleted it.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub(super) struct Tombstones {
    by_age: Stored,
    by_key: OrdMap<KeyRef, u64>,
}

type Stored = OrdMap<u64, (KeyRef, u32)>;

impl Tombstones {
    fn get(&self, key: KeyRef) -> Option<u32> {
        self.by_age.get(self.by_key.get(&key)?).map(|(_, changes)| *changes)
    }

    fn insert(&mut self, key: KeyRef, changes: u32) {
        self.remove(key);
        if self.by_age.len() >= MAX_TOMBSTONES
            && let Some((_, (oldest, _))) = self.by_age.get_min().copied()
        {
            self.remove(oldest);
        }
        let age = self.by_age.get_max().map_or(0, |(last, _)| last.saturating_add(1));
        self.by_age.insert(age, (key, changes));
        self.by_key.insert(key, age);
    }

    fn remove(&mut self, key: KeyRef) -> Option<u32> {
        self.by_age.remove(&self.by_key.remove(&key)?).map(|(_, changes)| changes)
    }

    /// Raises the change count of a handle's tombstones. Members may have counted different changes before a
    /// deletion, and a restored key must be newer for all of them.
    fn raise(&mut self, handle: KeyHandle, changes: u32) {
        let of_handle = KeyRef { handle, identity: [0; 16] }..=KeyRef { handle, identity: [u8::MAX; 16] };
        for (_, age) in self.by_key.range(of_handle) {
            if let Some((_, known)) = self.by_age.get_mut(age) {
                *known = changes.max(*known);
            }
        }
    }
}

impl From<Stored> for Tombstones {
    fn from(by_age: Stored) -> Self {
        Self { by_key: by_age.iter().map(|(age, (key, _))| (*key, *age)).collect(), by_age }
    }
}

impl From<Tombstones> for Stored {
    fn from(tombstones: Tombstones) -> Self {
        tombstones.by_age
    }
}

/// Any user who knows a key's identity may fence it, because a fence only leaves the key to replication.
impl Decide for FenceKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Fenced> {
        let handle = self.key.handle;
        let has_key = context.hsm.keys.token(handle).is_ok() && context.hsm.key_ref(handle) == Ok(self.key);
        let events = if has_key { Vec::new() } else { vec![Event::KeyFenced(self.key)] };
        Ok(Accepted::new(Fenced { has_key }, events))
    }
}

impl Hsm {
    /// Returns whether a key was deleted, or changed elsewhere, so that its creation comes too late.
    pub(super) fn is_superseded(&self, handle: KeyHandle, key: &Key) -> bool {
        let key = self.reference(handle, key);
        self.tombstones.get(key).or(self.fences.get(key)).is_some()
    }

    /// Returns the deletion that succeeds an offered key, if the key was deleted here and not restored since.
    pub(super) fn deleted_again(&self, offered: &OfferedKey<CopiedKey>) -> Option<OfferedKey<CopiedKey>> {
        let deleted = self.tombstones.get(offered.key.as_ref()?.reference())?;
        let is_restored = |past: &Version| past.state == KeyState::DELETED && past.changes >= deleted;
        if offered.past.versions.iter().any(is_restored) || self.keys.token(offered.handle).is_ok() {
            return None;
        }
        let changes = deleted.max(offered.version.changes).saturating_add(1);
        let mut past = History { changes, operation: None, ..offered.past.clone() };
        past.add(offered.version);
        let version = Version { changes, state: KeyState::DELETED };
        Some(OfferedKey { handle: offered.handle, version, past, performed: None, key: None })
    }

    /// Fences a key. A fence is not stored, because the messages that it stops end with their connections.
    pub(super) fn fence(&mut self, key: KeyRef) {
        self.fences.insert(key, 0);
        if self.keys.provisional(key.handle).is_some() && self.key_ref(key.handle) == Ok(key) {
            self.delete_key(key.handle);
        }
    }

    pub(super) fn apply_creation(&mut self, handle: KeyHandle, key: &Key, session: Option<SessionId>) {
        self.with_tombstone(handle, |hsm| {
            hsm.track_changes(&[handle], |hsm| hsm.insert_key(handle, key, session));
        });
    }

    pub(super) fn apply_deletion(&mut self, handle: KeyHandle) {
        self.with_tombstone(handle, |hsm| hsm.track_changes(&[handle], |hsm| hsm.delete_key(handle)));
    }

    pub(super) fn apply_replicated(&mut self, handle: KeyHandle, key: Option<&Key>, past: &History) {
        self.with_tombstone(handle, |hsm| hsm.apply_replicated_key(handle, key, past));
    }

    /// Applies an event that may create or delete the token key under a handle, and updates its tombstone.
    fn with_tombstone(&mut self, handle: KeyHandle, apply: impl FnOnce(&mut Self)) {
        let before = self.keys.token(handle).ok().cloned();
        apply(self);
        // Without a history, the key was lost on purpose and not deleted.
        let deleted = self.version(handle).filter(|version| version.state == KeyState::DELETED);
        if let Some(Version { changes, .. }) = deleted {
            self.tombstones.raise(handle, changes);
            if let Some(key) = before {
                self.tombstones.insert(self.reference(handle, &key), changes);
            }
        } else if let (None, Ok(key)) = (before, self.keys.token(handle)) {
            self.note_restored(self.reference(handle, key));
        }
    }

    /// Adds the deletion to the history of a restored key. Otherwise other members would mistake the key for
    /// an old copy.
    fn note_restored(&mut self, key: KeyRef) {
        if let Some(changes) = self.tombstones.remove(key)
            && self.histories.get(key.handle).is_none()
        {
            let versions = vec![Version { changes, state: KeyState::DELETED }];
            self.histories
                .set(key.handle, History { changes: changes.saturating_add(1), versions, operation: None });
        }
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
        assert_eq!([0, 1, last].map(|number| tombstones.get(key(number))), [None, Some(1), Some(last)]);
    }
}

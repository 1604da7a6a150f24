//! Keys that must not return, by identity.
//!
//! A deletion spreads as a version of the key's handle, which is dropped once all members have seen it. The tombstone here
//! outlasts that. It stops a creation that arrives late, and turns an old copy that a member offers into a deletion again.
//! Only a deliberate copy, such as by syncKey, restores a deleted key; `timestamp` orders the two.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::timestamp::{Fate, Timestamp};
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

/// The tombstones by the time of their deletions. One without a time comes right after the latest before it.
type Stored = OrdMap<u64, (KeyRef, u32)>;

/// A deletion that an HSM knows of.
#[derive(Clone, Copy)]
struct Deletion {
    changes: u32,
    /// The time, in microseconds since the Unix epoch.
    at: u64,
}

impl Tombstones {
    /// Returns the time of the last deletion under a handle, or 0 if there is none.
    pub(super) fn latest(&self, handle: KeyHandle) -> u64 {
        self.of_handle(handle).map(|(_, deletion)| deletion.at).max().unwrap_or_default()
    }

    pub(super) fn has_handle(&self, handle: KeyHandle) -> bool {
        self.of_handle(handle).next().is_some()
    }

    pub(super) fn handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.by_key.keys().map(|key| key.handle)
    }

    fn get(&self, key: KeyRef) -> Option<u32> {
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
        let age = (at..u64::MAX).find(|age| !self.by_age.contains_key(age)).unwrap_or(at);
        self.by_age.insert(age, (key, changes));
        self.by_key.insert(key, age);
    }

    fn remove(&mut self, key: KeyRef) -> Option<u32> {
        self.by_age.remove(&self.by_key.remove(&key)?).map(|(_, changes)| changes)
    }

    /// Raises the change count and the time of a handle's tombstones. Members may have counted different changes
    /// before a deletion, and a restored key must be newer for all of them.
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

    /// Returns a version that succeeds both a key and its deletion, if one is offered, this HSM has the other, and
    /// their histories alone would not give the right result.
    pub(super) fn resolve_deletion(&self, offered: &OfferedKey<CopiedKey>) -> Option<OfferedKey<CopiedKey>> {
        let Some(key) = &offered.key else {
            let own = self.offer(&[offered.handle]).pop().filter(|own| own.key.is_some())?;
            let deletion = Deletion { changes: offered.version.changes, at: offered.past.decided_at() };
            return OfferedKey { past: own.past.joined(&offered.past), ..own }.restored_after(deletion);
        };

        if self.keys.token(offered.handle).is_ok() {
            return None;
        }
        let tombstone = self.tombstones.deletion(key.reference());
        let listed = self.histories.get(offered.handle).map(|past| Deletion {
            changes: past.changes,
            at: past.decided_at().max(tombstone.map_or(0, |tombstone| tombstone.at)),
        });
        let deletion = listed.or(tombstone)?;

        let is_restored = |past: &Version| {
            past.state == KeyState::DELETED && tombstone.is_some_and(|known| past.changes >= known.changes)
        };
        let is_deleted = match offered.past.restored_at() {
            Some(at) if at > deletion.at => return offered.clone().restored_after(deletion),
            // Without a tombstone or an entry in the key's history, the deletion may be that of another key with this
            // handle.
            Some(_) => tombstone.is_some() || offered.past.versions.contains(&deletion.version()),
            None => tombstone.is_some() && !offered.past.versions.iter().any(is_restored),
        };

        let changes = deletion.changes.max(tombstone.map_or(0, |tombstone| tombstone.changes));
        is_deleted.then(|| offered.deleted_again(Deletion { changes, ..deletion }))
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
    pub(super) fn with_tombstone(&mut self, handle: KeyHandle, apply: impl FnOnce(&mut Self)) {
        let before = self.keys.token(handle).ok().cloned();
        apply(self);
        // Without a history, the key was lost on purpose and not deleted.
        let deleted = self.version(handle).filter(|version| version.state == KeyState::DELETED);
        if let Some(Version { changes, .. }) = deleted {
            let deletion =
                Deletion { changes, at: self.histories.get(handle).map_or(0, History::decided_at) };
            self.tombstones.raise(handle, deletion);
            match before.map(|key| self.reference(handle, &key)) {
                Some(key) if deletion.at == 0 => self.tombstones.insert(key, changes),
                Some(key) => self.tombstones.insert_at(key, deletion),
                None => {}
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

impl OfferedKey<CopiedKey> {
    /// Returns the key in a version that succeeds a deletion, if it was restored later and is not in such a version yet.
    fn restored_after(mut self, deletion: Deletion) -> Option<Self> {
        if self.past.restored_at()? <= deletion.at || self.past.versions.contains(&deletion.version()) {
            return None;
        }
        self.past.add(deletion.version());
        let (version, past) = self.successor(deletion, self.version.state);
        Some(Self { version, past, performed: None, ..self })
    }

    fn deleted_again(&self, deletion: Deletion) -> Self {
        let (version, mut past) = self.successor(deletion, KeyState::DELETED);
        past.set_timestamp(Timestamp { at: deletion.at, fate: Fate::Deleted });
        Self { handle: self.handle, version, past, performed: None, key: None }
    }

    fn successor(&self, deletion: Deletion, state: KeyState) -> (Version, History) {
        let changes = deletion.changes.max(self.version.changes).saturating_add(1);
        let mut past = History { changes, operation: None, ..self.past.clone() };
        past.add(self.version);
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
        assert_eq!([0, 1, last].map(|number| tombstones.get(key(number))), [None, Some(1), Some(last)]);
    }
}

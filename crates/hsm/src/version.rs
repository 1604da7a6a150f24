//! The versions of keys, which tell replication which of two HSMs has the newer copy of a key. Versions are ordered by
//! each key's own history instead of a clock.
//!
//! A *state* is a hash of everything that the command `syncKey` copies. The hash identifies users by name instead of by
//! ID, so equal keys have equal states on all HSMs of a cluster. A *version* is a state and the number of changes
//! before it. Each key remembers its recent versions, and one HSM's version is newer than another's if its history
//! contains the other's. A deleted key keeps its history, which this module then calls its *tombstone*. The module
//! `tombstones` keeps a separate record of the deletion, which outlasts that history.
//!
//! A client makes a change on every HSM, so all get the same new version. Changes on different sides of a
//! network partition are concurrent, and are merged, with the help of their recorded `causes`. Only a deletion and a
//! restoration are ordered by a `timestamp`.

use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::causes::{Access, OperationHash, Step, is_operation_record};
use super::hash::sha256_of;
use super::timestamp::Fate;
use super::{Hsm, Key, UserName};
use protocol::key::KeyHandle;
use protocol::message::OperationId;
use protocol::user::{UserId, UserType};

/// A hash of a key with its attributes, owner, sharing and quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyState(pub(super) [u8; 16]);

impl KeyState {
    /// The state of a deleted key.
    pub const DELETED: Self = Self([0; 16]);
}

/// One version of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Version {
    /// The number of changes before this version.
    pub changes: u32,
    /// The key's state in this version.
    pub state: KeyState,
}

/// The earlier versions of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The number of changes so far.
    pub changes: u32,
    /// The first version and the most recent ones, oldest first. An entry may be no real version, but the encoded time
    /// of the last deletion or restoration, or the record of an operation: see the modules `timestamp` and `causes`.
    pub versions: Vec<Version>,
    /// The client's operation that made the last change, if that operation changed no other key and deleted no user.
    pub operation: Option<OperationId>,
}

/// How another HSM's version of a key compares with this HSM's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VersionOrder {
    /// The other version is this HSM's current one, or an earlier one.
    Known,
    /// The other version is newer.
    Newer,
    /// The versions are concurrent: both have changed since they were equal.
    Unordered,
}

/// The history of every key that was changed or deleted. A key without one is as it was created.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Histories {
    of: OrdMap<KeyHandle, Arc<History>>,
    /// The keys that the events of the current request have changed so far, for [`Self::attribute_to`].
    #[serde(skip)]
    touched: Vec<KeyHandle>,
    /// What those events have done to each key that they were applied to, for the records of the module `causes`.
    #[serde(skip)]
    steps: Vec<KeyStep>,
}

/// A step of one key, whose operation is not known yet.
#[derive(Clone, PartialEq, Eq)]
struct KeyStep {
    handle: KeyHandle,
    fingerprint: [u8; 32],
    step: Step,
    access: Access,
}

/// The number of versions that a key remembers, including its first. If another HSM's version is so old that the
/// history has dropped it, the two HSMs' versions cannot be ordered.
const MAX_VERSIONS: usize = 256;

impl History {
    /// Appends an entry, or moves it to the end if the history has it already.
    pub(super) fn add(&mut self, entry: Version) {
        self.versions.retain(|known| *known != entry);
        self.versions.push(entry);
        if is_operation_record(&entry) { self.limit_records(entry) } else { self.limit_versions() }
    }

    /// Drops the second oldest version if there is one too many. The oldest must stay, because it identifies the key
    /// that a tombstone belongs to.
    fn limit_versions(&mut self) {
        if self.versions.len() <= MAX_VERSIONS {
            return;
        }
        let mut versions = self.versions.iter().enumerate().filter(|(_, entry)| !is_operation_record(entry));
        if versions.clone().count() > MAX_VERSIONS
            && let Some((second_oldest, _)) = versions.nth(1)
        {
            self.versions.remove(second_oldest);
        }
    }

    /// Combines two histories that led to the same state.
    pub(super) fn joined(&self, other: &Self) -> Self {
        let mut past = Self { changes: self.changes, operation: self.operation, versions: Vec::new() };
        let mut versions: Vec<_> = self.versions.iter().chain(&other.versions).copied().collect();
        versions.sort();
        versions.into_iter().for_each(|version| past.add(version));
        past
    }
}

impl Histories {
    pub(super) fn get(&self, handle: KeyHandle) -> Option<&History> {
        self.of.get(&handle).map(Arc::as_ref)
    }

    pub(super) fn set(&mut self, handle: KeyHandle, past: History) {
        if past == History::default() {
            self.forget(handle);
        } else {
            self.of.insert(handle, Arc::new(past));
        }
    }

    pub(super) fn forget(&mut self, handle: KeyHandle) {
        self.of.remove(&handle);
    }

    pub(super) fn handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.of.keys().copied()
    }

    /// Like [`handles`](Self::handles), but only for keys that have changed at least once. A key that has never changed
    /// can have a history, too, which holds a timestamp.
    pub(super) fn changed_handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.of.iter().filter(|(_, past)| past.changes > 0).map(|(handle, _)| *handle)
    }

    /// Returns whether both values share their memory, as they do after `clone` until either is modified.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.of.ptr_eq(&other.of)
    }

    /// Records that a key has changed.
    fn record_change(&mut self, handle: KeyHandle, step: Step) {
        let past = Arc::make_mut(self.of.entry(handle).or_default());
        past.add(step.from);
        past.carry_records_over(step);
        past.changes = step.to.changes;
        past.operation = None;
        self.touched.push(handle);
    }

    /// Records which operation of a client the events since the last call belong to.
    ///
    /// If the operation has changed only one key, it also becomes that key's [`History::operation`]. If the client
    /// retries the operation on an HSM that received the change by replication, that HSM can then replay the reply.
    pub(super) fn attribute_to(&mut self, operation: OperationId) {
        for KeyStep { handle, fingerprint, step, access } in &self.steps {
            // A key without a history has never changed. It can cover no other version, so it needs no record.
            if let Some(past) = self.of.get_mut(handle) {
                Arc::make_mut(past).record_operation(
                    OperationHash::new(operation, *fingerprint),
                    *step,
                    *access,
                );
            }
        }
        if let [handle] = *self.touched.as_slice()
            && let Some(past) = self.of.get_mut(&handle)
        {
            Arc::make_mut(past).operation = Some(operation);
        }
        self.end_request();
    }

    /// Keeps [`Self::attribute_to`] from setting [`History::operation`] for the keys that have changed so far, so that
    /// no other HSM answers a retry as done. The keys still get their records for the module `causes`.
    pub(super) fn withhold_operation(&mut self) {
        self.touched.clear();
    }

    /// Keeps the changes so far from being attributed to a later operation.
    pub(super) fn end_request(&mut self) {
        self.touched.clear();
        self.steps.clear();
    }
}

impl Hsm {
    /// Runs `apply`, which may change the keys with these handles, and adds a version to each key that it changed.
    pub(super) fn track_changes(&mut self, handles: &[KeyHandle], apply: impl FnOnce(&mut Self)) {
        let before = |handle: &KeyHandle| {
            Some((*handle, self.version(*handle)?, self.keys.token(*handle).ok().cloned()))
        };
        let before: Vec<_> = handles.iter().filter_map(before).collect();
        apply(self);
        for (handle, from, key_before) in before {
            let state = self.state(handle).unwrap_or(KeyState::DELETED);
            let mut step = Step { from, to: from };
            if state != from.state {
                step.to = Version { changes: from.changes.saturating_add(1), state };
                self.histories.record_change(handle, step);
            }
            // A deletion and a restoration are ordered by their timestamps, and so get no record of their operation.
            if let (Some(key_before), Ok(key)) = (key_before, self.keys.token(handle)) {
                let access = Access::between(&key_before, key);
                self.histories.steps.push(KeyStep {
                    handle,
                    fingerprint: key.material.fingerprint,
                    step,
                    access,
                });
            }
        }
    }

    /// Returns the version of a token key or of its tombstone, or `None` if the HSM has neither.
    #[must_use]
    pub fn version(&self, handle: KeyHandle) -> Option<Version> {
        let changes = self.histories.get(handle).map(|past| past.changes).unwrap_or_default();
        self.state(handle).map(|state| Version { changes, state })
    }

    /// Returns the versions of all token keys and tombstones.
    pub fn versions(&self) -> impl Iterator<Item = (KeyHandle, Version)> {
        self.versions_where(|_| true)
    }

    /// Like [`versions`](Self::versions), but only for the handles that `is_wanted` accepts. This is cheaper than
    /// filtering the result, because each version costs a hash of its key.
    pub fn versions_where(
        &self,
        is_wanted: impl Fn(&KeyHandle) -> bool,
    ) -> impl Iterator<Item = (KeyHandle, Version)> {
        let alive = self.keys.tokens().map(|(handle, _)| *handle);
        let handles = alive.chain(self.deleted_handles()).filter(is_wanted);
        handles.filter_map(|handle| Some((handle, self.version(handle)?)))
    }

    /// Returns the versions of all tombstones.
    pub fn deletions(&self) -> impl Iterator<Item = (KeyHandle, Version)> {
        self.deleted_handles().filter_map(|handle| Some((handle, self.version(handle)?)))
    }

    /// Compares another HSM's version of a key with this HSM's. `past` is the other's history, if it is known.
    #[must_use]
    pub fn order(&self, handle: KeyHandle, theirs: Version, past: Option<&History>) -> VersionOrder {
        let Some(own) = self.version(handle) else { return VersionOrder::Newer };
        if own.state == theirs.state {
            return if own.changes >= theirs.changes { VersionOrder::Known } else { VersionOrder::Newer };
        }
        // A copy from `syncKey` or a backup counts its changes from 0 again. A version with 0 changes therefore matches
        // any entry of a history that has the same state.
        let is_match = |known: &Version, version: Version| {
            *known == version || (version.changes == 0 && known.state == version.state)
        };
        let contains = |past: Option<&History>, version| {
            past.is_some_and(|past| past.versions.iter().any(|known| is_match(known, version)))
        };
        if contains(self.histories.get(handle), theirs) {
            VersionOrder::Known
        } else if contains(past, own) {
            VersionOrder::Newer
        } else {
            VersionOrder::Unordered
        }
    }

    /// Returns whether another member has a key, a change of a key or a deletion that this HSM has missed. A member
    /// that is merely behind has none, even if it still has a key whose deletion has left the histories.
    #[must_use]
    pub fn lacks_key_changes_of(&self, other: &Self) -> bool {
        // The other member may know of a deletion only by its lasting tombstone, and then has no version of that key.
        let only_here = self.keys.tokens().map(|(handle, _)| *handle).filter(|it| !other.has_token(*it));
        let mut handles = other.keys.tokens().map(|(handle, _)| *handle).chain(only_here);
        handles.any(|handle| self.lacks_change_of(other, handle))
    }

    /// Returns whether one HSM was made from the other by [`Clone::clone`], and the keys, certificates and users of
    /// neither have been modified since. This only compares pointers, so it takes constant time.
    #[must_use]
    pub fn has_keys_and_users_of(&self, other: &Self) -> bool {
        self.histories.is_same(&other.histories)
            && self.keys.is_same(&other.keys)
            && self.users.ptr_eq(&other.users)
            && self.certificates.changes.ptr_eq(&other.certificates.changes)
    }

    /// Returns whether another member has a version of one key that this HSM has missed.
    fn lacks_change_of(&self, other: &Self, handle: KeyHandle) -> bool {
        // If one member has deleted a key that the other has, the member that did not act last has missed a change.
        if let Some(fate) = self.resolve_own_deletion(handle, other) {
            return fate == Fate::Restored;
        }
        if let Some(fate) = other.resolve_own_deletion(handle, self) {
            return fate == Fate::Deleted;
        }

        other.version(handle).is_some_and(|theirs| {
            self.state(handle) != Some(theirs.state)
                && self.order(handle, theirs, None) != VersionOrder::Known
        })
    }

    /// If this HSM has deleted a key that `holder` has, returns what replication would make of the key. Returns `None`
    /// if there is no such conflict, or if the histories are to decide it.
    fn resolve_own_deletion(&self, handle: KeyHandle, holder: &Self) -> Option<Fate> {
        if self.has_token(handle) {
            return None;
        }
        let resolved = self.resolve_deletion(&holder.offer(&[handle]).pop()?)?;
        Some(if resolved.key.is_some() { Fate::Restored } else { Fate::Deleted })
    }

    fn has_token(&self, handle: KeyHandle) -> bool {
        self.keys.token(handle).is_ok()
    }

    fn deleted_handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.histories.handles().filter(|handle| !self.has_token(*handle))
    }

    fn state(&self, handle: KeyHandle) -> Option<KeyState> {
        match (self.keys.token(handle), self.histories.get(handle)) {
            (Ok(key), _) => Some(self.state_of(key, self.lost_shares.of(handle))),
            (Err(_), Some(_)) => Some(KeyState::DELETED),
            (Err(_), None) => None,
        }
    }

    /// Computes the state of a key. `lost_shares` names the users that the key was shared with until a test removed
    /// them from this HSM alone. They still count, or the other HSMs would replicate the loss as a revocation.
    pub(super) fn state_of(&self, key: &Key, lost_shares: &[UserName]) -> KeyState {
        let name = |id: &UserId| self.users.get(id).map(|user| (user.user_type, user.name.folded()));
        let lost = lost_shares.iter().map(|name| Some((UserType::Cu, name.folded())));
        let mut shared_with_names: Vec<_> = key.shared_with.iter().map(name).chain(lost).collect();
        shared_with_names.sort();
        let fields = (
            &key.attributes,
            key.material.fingerprint,
            name(&key.owner),
            shared_with_names,
            key.m_value,
            key.approved,
        );
        // Hash optional properties only if they are present, so that states still match those of earlier
        // releases. Encoding these types cannot fail.
        let properties = &key.properties;
        let mut hash = properties
            .templates
            .as_ref()
            .map_or_else(|| sha256_of(&fields), |templates| sha256_of(&(&fields, templates)));
        if properties.unmodifiable {
            // Hashing once more is enough to give an unmodifiable key a different state.
            hash = sha256_of(&hash);
        }
        if let Some(other_properties) = properties.of_list_only() {
            hash = sha256_of(&(hash, other_properties));
        }
        let hash = hash.unwrap_or_default();
        KeyState(hash.first_chunk().copied().unwrap_or_default())
    }
}

//! The versions of keys.
//!
//! A *state* is a hash of everything that the command `syncKey` copies. The hash identifies users by name instead of by
//! ID, so equal keys have equal states on all HSMs of a cluster. A *version* is a state and the number of changes
//! before it. A client makes a change on every HSM, so all get the same new version.
//!
//! A deletion is a version, too, for as long as the HSM keeps the deleted key's history. The module `tombstones`
//! remembers the deletion for longer.

use serde::{Deserialize, Serialize};

use crate::hash::sha256_of;
use crate::{Hsm, Key, UserName};
use protocol::key::KeyHandle;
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

impl Version {
    /// Returns whether this version, if a history has it, shows that the key has had the version `other`.
    ///
    /// A copy from `syncKey` or a backup counts its changes from 0 again, so if `other` has 0 changes, only the states
    /// are compared. Otherwise the change counts must match, too, because a revocation can return a key to an earlier
    /// state, and is a change all the same.
    pub(super) fn counts_as(self, other: Self) -> bool {
        self == other || (other.changes == 0 && self.state == other.state)
    }
}

impl Hsm {
    /// Returns the version of a token key or of its deletion, or `None` if the HSM has neither.
    #[must_use]
    pub fn version(&self, handle: KeyHandle) -> Option<Version> {
        let changes = self.histories.get(handle).map(|past| past.changes).unwrap_or_default();
        self.state(handle).map(|state| Version { changes, state })
    }

    /// Returns the versions of all token keys and deletions.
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

    /// Returns the versions of all deletions.
    pub fn deletions(&self) -> impl Iterator<Item = (KeyHandle, Version)> {
        self.deleted_handles().filter_map(|handle| Some((handle, self.version(handle)?)))
    }

    pub(super) fn has_token(&self, handle: KeyHandle) -> bool {
        self.keys.token(handle).is_ok()
    }

    fn deleted_handles(&self) -> impl Iterator<Item = KeyHandle> {
        self.histories.handles().filter(|handle| !self.has_token(*handle))
    }

    pub(super) fn state(&self, handle: KeyHandle) -> Option<KeyState> {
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

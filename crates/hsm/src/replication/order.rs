//! Tells which of two HSMs has the newer version of a key, by the key's own history instead of a clock. A version is
//! newer than another if its history has the other version.

use super::history::{Fate, History};
use super::version::Version;
use crate::Hsm;
use protocol::key::KeyHandle;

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

impl Hsm {
    /// Compares another HSM's version of a key with this HSM's. `past` is the other's history, if it is known.
    #[must_use]
    pub fn order(&self, handle: KeyHandle, theirs: Version, past: Option<&History>) -> VersionOrder {
        let Some(own) = self.version(handle) else { return VersionOrder::Newer };
        if own.state == theirs.state {
            return if own.changes >= theirs.changes { VersionOrder::Known } else { VersionOrder::Newer };
        }
        if self.histories.get(handle).is_some_and(|own_past| own_past.has_had(theirs)) {
            VersionOrder::Known
        } else if past.is_some_and(|their_past| their_past.has_had(own)) {
            VersionOrder::Newer
        } else {
            VersionOrder::Unordered
        }
    }

    /// Returns whether another member has a key, a change of a key or a deletion that this HSM has missed. A member
    /// that is merely behind has none, even if it still has a key whose deletion has left the histories.
    #[must_use]
    pub fn lacks_key_changes_of(&self, other: &Self) -> bool {
        // The other member may know of a deletion only by its tombstone, and then has no version of that key.
        let only_here = self.keys.tokens().map(|(handle, _)| *handle).filter(|it| !other.has_token(*it));
        let mut handles = other.keys.tokens().map(|(handle, _)| *handle).chain(only_here);
        handles.any(|handle| self.lacks_change_of(other, handle))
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
}

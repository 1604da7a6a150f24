//! Merges two concurrent versions of a key, which arise when HSMs change the key independently, for example during a
//! network partition.
//!
//! If one HSM has applied all the operations that have changed the key on the other, its version *covers* the other's,
//! and wins; see the module `causes`. Otherwise the stricter version wins: a deletion beats a change, and the merged
//! key allows only what both versions allow, except that templates are not combined. The result is the same on either
//! HSM, and is newer than both versions, so all HSMs converge.

use std::collections::BTreeSet;

use super::history::{Access, History, OperationHash, Step};
use super::offer::OfferedKey;
use super::version::{KeyState, Version};
use crate::{CopiedKey, Hsm, key_mark};

impl Hsm {
    /// Returns the version to accept for an offer that [`Self::order`] finds newer. That is normally the offer itself.
    /// But if a merge in the offer's history may hide that the offer has missed a revocation of this HSM, the two
    /// versions are concurrent after all, and are merged.
    pub(super) fn successor_of_own(&self, theirs: OfferedKey<CopiedKey>) -> Option<OfferedKey<CopiedKey>> {
        let is_concurrent = self.offer(&[theirs.handle]).pop().is_some_and(|own| {
            own.key.is_some()
                && theirs.key.is_some()
                && own.version.state != theirs.version.state
                && own.has_revocation_hidden_from(&theirs)
        });
        if is_concurrent { self.merged(theirs.clone()).or(Some(theirs)) } else { Some(theirs) }
    }

    /// Merges the version that another HSM offers with this HSM's version. Returns `None` if the two are different keys
    /// with the same handle, or if this HSM has lost a user with whom the stricter version is shared.
    pub(super) fn merged(&self, theirs: OfferedKey<CopiedKey>) -> Option<OfferedKey<CopiedKey>> {
        let handle = theirs.handle;
        let own = self.offer(&[handle]).pop()?;
        // Concurrent versions have no order in time. Here the one with more changes counts as later, on either HSM.
        let (later, earlier) = if own.version > theirs.version { (own, theirs) } else { (theirs, own) };
        // A key of `None` is a deleted key.
        let strict_key = match (&later.key, &earlier.key) {
            (Some(later), Some(earlier)) => Some(restricted(later.clone(), earlier)?),
            _ if deletes(&later, &earlier) || deletes(&earlier, &later) => None,
            _ => return None,
        };

        let changes = later.version.changes.saturating_add(1);
        let mut past = History { changes, operation: None, ..later.past.joined(&earlier.past) };
        past.add_version(earlier.version);
        past.add_version(later.version);

        let (key, state) = match strict_key {
            None => (None, KeyState::DELETED),
            Some(_) if let Some((winner, operations)) = covering(&later, &earlier) => {
                // The winner's HSM may change the key again before it receives the merged version. Its key must then
                // cover the merged version, which needs known causes for that. So record the covered operations as the
                // causes of the step from the winner's version to the merged version.
                let step = Step { from: winner.version, to: Version { changes, ..winner.version } };
                for operation in operations {
                    past.record_operation(operation, step, Access::Kept);
                }
                (winner.key.clone(), winner.version.state)
            }
            Some(key) => {
                let state = self.state_of(&self.resolve(&key).ok()?, &[]);
                (Some(key), state)
            }
        };
        Some(OfferedKey { handle, version: Version { changes, state }, past, performed: None, key })
    }
}

/// Returns the version that covers the other one, and the operations that have made the other's changes.
fn covering<'a>(
    one: &'a OfferedKey<CopiedKey>,
    other: &'a OfferedKey<CopiedKey>,
) -> Option<(&'a OfferedKey<CopiedKey>, BTreeSet<OperationHash>)> {
    match (one.operations_covered_by(other), other.operations_covered_by(one)) {
        (Some(operations), None) => Some((other, operations)),
        (None, Some(operations)) => Some((one, operations)),
        // If each version covers the other, the HSMs have applied the same operations in different orders.
        (Some(_), Some(_)) => None,
        (None, None) => None,
    }
}

/// Returns whether `deletion` is a deletion, and applies to `key`.
///
/// The deletion may be that of another key with the same handle, so the two histories must have a state in common. The
/// key may also have been deleted before, and then restored. In that case, only the versions with more changes than
/// that earlier deletion count.
///
/// A timestamp that both histories have counts like a common state. HSMs of earlier releases compare it like one, and a
/// merge must have the same result on either HSM.
fn deletes(deletion: &OfferedKey<CopiedKey>, key: &OfferedKey<CopiedKey>) -> bool {
    let earlier_deletions = key.past.earlier_versions().filter(|version| version.state == KeyState::DELETED);
    let restored_from = earlier_deletions.map(|version| version.changes).max();
    let is_after_restoration =
        |version: &Version| restored_from.is_none_or(|changes| version.changes > changes);
    if deletion.key.is_some() || !is_after_restoration(&deletion.version) {
        return false;
    }

    let has_common_state = key
        .all_versions()
        .filter(is_after_restoration)
        .any(|version| deletion.past.earlier_versions().any(|other| other.state == version.state));
    let has_common_timestamp =
        key.past.timestamps().any(|timestamp| deletion.past.timestamps().any(|other| other == timestamp));
    has_common_state || has_common_timestamp
}

/// Returns a key that allows only what both versions allow, or `None` if their values or owners differ. The label is
/// that of `key`. So are the templates, unless only `other` has any.
fn restricted(mut key: CopiedKey, other: &CopiedKey) -> Option<CopiedKey> {
    let (_, owner_name) = &key.owner;
    let (_, other_owner_name) = &other.owner;
    if key.material.fingerprint != other.material.fingerprint
        || !owner_name.eq_ignore_ascii_case(other_owner_name)
    {
        return None;
    }

    key.shared_with.retain(|(_, name)| {
        other.shared_with.iter().any(|(_, other_name)| other_name.eq_ignore_ascii_case(name))
    });
    key.m_value = key.m_value.max(other.m_value);
    key.approved = key_mark::merged(key.approved, other.approved);
    key.properties.restrict(&other.properties);

    let own = &mut key.attributes;
    let other = &other.attributes;
    own.encrypt &= other.encrypt;
    own.decrypt &= other.decrypt;
    own.wrap &= other.wrap;
    own.unwrap &= other.unwrap;
    own.sign &= other.sign;
    own.verify &= other.verify;
    own.derive &= other.derive;
    own.extractable &= other.extractable;
    own.destroyable &= other.destroyable;
    own.trusted &= other.trusted;
    own.wrap_with_trusted |= other.wrap_with_trusted;

    Some(key)
}

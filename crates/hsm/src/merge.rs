//! Merges two concurrent versions of a key. Deletion and revocation win.
//!
//! The result is the same on either HSM, and newer than both versions, so all HSMs converge.

use super::{CopiedKey, History, Hsm, KeyState, OfferedKey, Version, key_mark};

impl Hsm {
    /// Merges an offered version with this HSM's. Returns `None` if they are different keys with the same
    /// handle.
    pub(super) fn merged(&self, theirs: OfferedKey<CopiedKey>) -> Option<OfferedKey<CopiedKey>> {
        let handle = theirs.handle;
        let own = self.offer(&[handle]).pop()?;
        let (later, earlier) = if own.version > theirs.version { (own, theirs) } else { (theirs, own) };
        let key = match (&later.key, &earlier.key) {
            (Some(later), Some(earlier)) => Some(restricted(later.clone(), earlier)?),
            _ if deletes(&later, &earlier) || deletes(&earlier, &later) => None,
            _ => return None,
        };
        let state = key
            .as_ref()
            .map_or(Some(KeyState::DELETED), |key| Some(self.state_of(&self.resolve(key).ok()?, &[])))?;
        let changes = later.version.changes.saturating_add(1);
        let mut past = History { changes, operation: None, ..later.past.joined(&earlier.past) };
        past.add(earlier.version);
        past.add(later.version);
        Some(OfferedKey { handle, version: Version { changes, state }, past, performed: None, key })
    }
}

/// Returns whether a tombstone belongs to this key, and is not older than a deletion after which the key was
/// restored.
fn deletes(tombstone: &OfferedKey<CopiedKey>, key: &OfferedKey<CopiedKey>) -> bool {
    let restored = key
        .past
        .versions
        .iter()
        .filter(|past| past.state == KeyState::DELETED)
        .map(|past| past.changes)
        .max();
    let is_since = |version: &&Version| Some(version.changes) > restored;
    let is_common =
        |version: &Version| tombstone.past.versions.iter().any(|past| past.state == version.state);
    tombstone.key.is_none()
        && is_since(&&tombstone.version)
        && key.past.versions.iter().chain([&key.version]).filter(is_since).any(is_common)
}

/// Returns a key that allows only what both versions allow.
fn restricted(mut key: CopiedKey, other: &CopiedKey) -> Option<CopiedKey> {
    if key.material.fingerprint != other.material.fingerprint
        || !key.owner.1.eq_ignore_ascii_case(&other.owner.1)
    {
        return None;
    }

    key.shared_with
        .retain(|(_, name)| other.shared_with.iter().any(|(_, also)| also.eq_ignore_ascii_case(name)));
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

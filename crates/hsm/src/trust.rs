//! The restrictions that keep the value of a key that only trusted keys may wrap inside HSMs.
//!
//! A *guarded* key can be wrapped only by trusted keys, and so can whatever it unwraps or derives. Most such keys
//! are data keys, which are otherwise unrestricted.
//!
//! A guarded key that *protects keys* could decrypt a wrapped one, so it decrypts nothing for a caller. A CO can
//! withdraw trust, and a copy of a trusted key is not trusted, but what the key has wrapped still exists. Such a
//! key therefore has a permanent mark: see `key_mark`.

use std::collections::BTreeSet;

use super::key_mark::TRUSTED;
use super::keys::Keys;
use super::{Event, Hsm, Key};
use protocol::attribute::{Attribute, Value};
use protocol::key::KeyHandle;

impl Keys {
    /// Returns whether only trusted keys may wrap a key.
    pub(super) fn is_guarded(&self, key: &Key) -> bool {
        key.attributes.trusted
            || key.attributes.wrap_with_trusted
            || self.related_to(key).any(|related| related.attributes.trusted)
    }

    /// Returns whether a key may be able to decrypt keys whose values not even their owners may know.
    pub(super) fn protects_keys(&self, key: &Key) -> bool {
        self.is_guarded(key) && (key.marks() != 0 || self.was_trusted(key))
    }

    /// Returns whether a copy, which may be older, must be guarded because the key is, or was before it was
    /// deleted.
    pub(super) fn must_guard(&self, copy: &Key) -> bool {
        let fingerprint = &copy.material.fingerprint;
        self.is_guarded(copy)
            || self.is_value_marked(fingerprint)
            || self.decided(fingerprint).any(|key| key.attributes.wrap_with_trusted)
    }

    /// Marks a new key if it is a copy of one that is or was trusted.
    pub(super) fn inherit_mark(&self, copy: &mut Key) {
        if self.is_guarded(copy) && self.was_trusted(copy) {
            copy.approved |= TRUSTED;
        }
    }

    /// Returns the events that guard and mark every key that can decrypt what `trusted` encrypts, so that none of
    /// them can leak it. This also applies when trust is withdrawn.
    pub(super) fn guard_related(&self, trusted: &Key) -> Vec<Event> {
        let related = || self.all().filter(|(_, key)| key.is_related_to(trusted));
        let guard = |(handle, _): (KeyHandle, &Key)| Event::AttributeSet {
            handle,
            attribute: Attribute::WrapWithTrusted,
            value: Value::Byte(1),
        };
        let unguarded = related().filter(|(_, key)| !key.attributes.wrap_with_trusted);
        unguarded.map(guard).chain(marking(related().map(|(_, key)| key))).collect()
    }

    /// Returns the event that marks the value of a key that is being wrapped, because a wrapped key has no place
    /// for a mark. A value that is also a data key's stays usable.
    pub(super) fn mark_before_wrapping(&self, key: &Key) -> Option<Event> {
        let fingerprint = key.material.fingerprint;
        let is_needed = self.protects_keys(key)
            && !self.is_value_marked(&fingerprint)
            && self.decided(&fingerprint).all(|twin| self.protects_keys(twin));
        is_needed.then_some(Event::ValueMarked(fingerprint))
    }

    fn was_trusted(&self, key: &Key) -> bool {
        key.shows_trust()
            || self.is_value_marked(&key.material.fingerprint)
            || self.related_to(key).any(Key::shows_trust)
    }
}

impl Hsm {
    /// Returns the events that mark the keys that were trusted under an earlier release, so that their copies
    /// are marked, too.
    #[must_use]
    pub fn missing_marks(&self) -> Vec<Event> {
        let keys = self.keys.tokens().map(|(_, key)| key.as_ref());
        marking(keys.filter(|key| can_be_marked(key) && self.keys.was_trusted(key))).collect()
    }

    pub(super) fn mark_value(&mut self, fingerprint: [u8; 32]) {
        let mut handles = self.keys.mark_value(fingerprint);
        handles.retain(|handle| self.keys.get(*handle).is_ok_and(|key| can_be_marked(key)));
        self.track_changes(&handles, |hsm| {
            for handle in &handles {
                hsm.keys.change(*handle, |key| key.approved |= TRUSTED);
            }
        });
    }
}

fn can_be_marked(key: &Key) -> bool {
    key.attributes.trusted || key.attributes.wrap_with_trusted
}

/// Returns an event for the value of each key that lacks the mark.
fn marking<'a>(keys: impl Iterator<Item = &'a Key>) -> impl Iterator<Item = Event> {
    let unmarked = keys.filter(|key| key.marks() & TRUSTED == 0).map(|key| key.material.fingerprint);
    unmarked.collect::<BTreeSet<_>>().into_iter().map(Event::ValueMarked)
}

//! The rules around trusted keys. If only trusted keys may wrap a key, then not even the key's owner may learn its
//! value. These rules close the indirect ways to that value.
//!
//! A *trusted* key has `CKA_TRUSTED`, which a crypto officer (CO) sets. Two keys are *related* if they have the same
//! value or form a pair, so that one can decrypt what the other encrypts.
//!
//! A *guarded* key can be wrapped only by trusted keys, and so can whatever it unwraps or derives. Most guarded keys
//! are data keys, which an application uses on its own data, and have no other restriction.
//!
//! A guarded key *protects keys* if it may be able to decrypt a guarded key that was wrapped. The HSM refuses to
//! decrypt data with a key that protects keys.
//!
//! `CKA_TRUSTED` alone does not show which keys protect keys. A CO can withdraw trust, and a copy of a trusted key is
//! not trusted, but what the key has wrapped still exists. The HSM therefore sets a permanent *mark*, which is a high
//! bit of `Key::approved`. It also remembers marked values by their fingerprints, so that a mark outlives its key. See
//! `key_mark`.

use std::collections::BTreeSet;

use super::key_mark::TRUSTED;
use super::keys::Keys;
use super::{Event, Hsm, Key};
use protocol::Refusal;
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

    /// Returns whether a copy of a key must be guarded when it is inserted. The copy may date from before the key
    /// became guarded, so this also looks at the keys with the same value, and at the value's mark, which remains after
    /// a deletion.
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

    /// Returns the events that guard and mark every key that can decrypt what `trusted` encrypts, so that none of those
    /// keys can leak a wrapped key. Call this when a CO grants trust, and also when a CO withdraws it.
    pub(super) fn guard_related(&self, trusted: &Key) -> Vec<Event> {
        let related = || self.all().filter(|(_, key)| key.is_related_to(trusted));
        let guard = |(handle, _): (KeyHandle, &Key)| Event::AttributeSet {
            handle,
            attribute: Attribute::WrapWithTrusted,
            value: Value::Byte(1),
        };
        // A key that is guarded already gets the event too, or a concurrent copy on another HSM could lift its guard.
        related().map(guard).chain(marking_events(related().map(|(_, key)| key))).collect()
    }

    /// Rejects trusting a key if that would make data unreadable: a related key has encrypted data, and a related key
    /// can still decrypt. An owner who has turned `decrypt` off on all of them has given up that data.
    ///
    /// `key` may be a copy that is about to replace a key of this HSM. `is_exempt` says whether the key with a handle
    /// loses nothing by the trust, for example because the request itself turns its `decrypt` off.
    pub(super) fn check_trustable(
        &self,
        key: &Key,
        is_exempt: impl Fn(KeyHandle) -> bool,
    ) -> Result<(), Refusal> {
        let related = || self.all().filter(|(_, other)| other.is_related_to(key));
        let has_encrypted = key.has_encrypted || related().any(|(_, other)| other.has_encrypted);
        let decrypts = |(handle, other): (KeyHandle, &Key)| {
            other.attributes.can_decrypt() && !self.protects_keys(other) && !is_exempt(handle)
        };
        if has_encrypted && related().any(decrypts) { Err(Refusal::KeyHasEncrypted) } else { Ok(()) }
    }

    /// Rejects a copy that replaces no key, but would make the data of a related key unreadable. A trusted copy stops
    /// every related key from decrypting. A copy that only has the mark of trust stops those that are guarded.
    pub(super) fn check_addable(
        &self,
        copy: &Key,
        loses_decrypt: impl Fn(KeyHandle) -> bool,
    ) -> Result<(), Refusal> {
        if !copy.shows_trust() {
            return Ok(());
        }
        let still_decrypts =
            |handle| !copy.attributes.trusted && self.get(handle).is_ok_and(|key| !self.is_guarded(key));
        self.check_trustable(copy, |handle| loses_decrypt(handle) || still_decrypts(handle))
    }

    /// Returns the event that marks the value of a key that is being wrapped, if the key protects keys. The wrapped
    /// bytes cannot hold a mark, so the HSM must recognize the value when it is unwrapped again.
    ///
    /// If [`decided`](Self::decided) finds a key with the same value that does not protect keys, the value is not
    /// marked. That key is a data key, and the mark could stop it from decrypting.
    pub(super) fn mark_before_wrapping(&self, key: &Key) -> Option<Event> {
        let fingerprint = key.material.fingerprint;
        let is_needed = self.protects_keys(key)
            && !self.is_value_marked(&fingerprint)
            && self.decided(&fingerprint).all(|same_value| self.protects_keys(same_value));
        is_needed.then_some(Event::ValueMarked(fingerprint))
    }

    /// Returns whether the key, its value or a related key is or was trusted.
    fn was_trusted(&self, key: &Key) -> bool {
        key.shows_trust()
            || self.is_value_marked(&key.material.fingerprint)
            || self.related_to(key).any(Key::shows_trust)
    }

    /// Returns the events that record a key's first encryption of data. The related keys get the mark too, because they
    /// may outlive the key. Only for a token key are all keys searched, since session keys come and go by thousands.
    pub(super) fn encryption_events(&self, handle: KeyHandle, key: &Key) -> Vec<Event> {
        if key.has_encrypted {
            return Vec::new();
        }
        let mut related: BTreeSet<_> = self.handles_related_to(key).chain([handle]).collect();
        if key.attributes.token {
            related.extend(self.all().filter(|(_, other)| other.has_value_of(key)).map(|(handle, _)| handle));
        }
        related.into_iter().map(Event::KeyHasEncrypted).collect()
    }
}

impl Hsm {
    /// Returns the events that mark the keys that an earlier release trusted without marking them, so that copies of
    /// those keys are marked, too. The daemon applies these events when it starts.
    #[must_use]
    pub fn missing_marks(&self) -> Vec<Event> {
        let keys = self.keys.tokens().map(|(_, key)| key.as_ref());
        marking_events(keys.filter(|key| can_be_marked(key) && self.keys.was_trusted(key))).collect()
    }

    /// Remembers that a value is or was trusted, and marks the keys with that value that can be marked.
    pub(super) fn mark_value(&mut self, fingerprint: [u8; 32]) {
        let mut handles = self.keys.mark_value(fingerprint);
        handles.retain(|handle| self.keys.get(*handle).is_ok_and(|key| can_be_marked(key)));
        handles.into_iter().for_each(|handle| self.restrict_key(handle, |key| key.approved |= TRUSTED));
    }
}

fn can_be_marked(key: &Key) -> bool {
    key.attributes.trusted || key.attributes.wrap_with_trusted
}

/// Returns one event that marks the value for each distinct value among the keys that lack the mark `TRUSTED`.
fn marking_events<'a>(keys: impl Iterator<Item = &'a Key>) -> impl Iterator<Item = Event> {
    let unmarked = keys.filter(|key| key.marks() & TRUSTED == 0).map(|key| key.material.fingerprint);
    unmarked.collect::<BTreeSet<_>>().into_iter().map(Event::ValueMarked)
}

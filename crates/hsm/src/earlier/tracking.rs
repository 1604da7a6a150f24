//! Applies the events of releases before 2.0.0, and derives the histories and tombstones as those releases did.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::history::{DELETED, History, Timestamp};
use crate::hash::sha256_of;
use crate::replication::Recent;
use crate::{Event, Hsm, Key, User, UserName};
use protocol::key::KeyHandle;
use protocol::key_templates::KeyTemplates;
use protocol::migrated::Version;
use protocol::user::{UserId, UserType};

/// What an earlier release knew of the past of its keys.
#[derive(Default)]
pub(super) struct Tracking {
    /// The history of each key that was changed, and of each deletion that some member had not seen yet.
    pub(super) histories: BTreeMap<KeyHandle, History>,
    /// The deleted keys, each with the number of changes in the version that deleted it. The age of an entry is the
    /// time of the deletion, or else just above that of the entry before.
    pub(super) tombstones: Recent<u32>,
    /// For each key, the users that it was shared with when a test removed those users from this HSM alone.
    pub(super) lost_shares: BTreeMap<KeyHandle, Vec<UserName>>,
}

impl Tracking {
    pub(super) fn apply(&mut self, hsm: &mut Hsm, event: &Event) {
        match event {
            Event::KeyCreated { handle, key, session } => self.replace(hsm, *handle, |tracking, hsm| {
                tracking.track(hsm, &[*handle], |tracking, hsm| {
                    tracking.lost_shares.remove(handle);
                    hsm.insert_key(*handle, key, *session);
                });
            }),
            Event::KeyDeleted(handle) => self.replace(hsm, *handle, |tracking, hsm| {
                tracking.track(hsm, &[*handle], |_, hsm| hsm.delete_key(*handle));
                tracking.lost_shares.remove(handle);
            }),
            Event::KeyReplicated { handle, key, past } => {
                self.replace(hsm, *handle, |tracking, hsm| {
                    tracking.take_replicated(hsm, *handle, key.as_ref(), past);
                });
            }
            Event::KeyTimestamped { handle, at } => self.replace(hsm, *handle, |tracking, hsm| {
                let timestamp = Timestamp { at: *at, is_deletion: hsm.keys.token(*handle).is_err() };
                tracking.histories.entry(*handle).or_default().set_timestamp(timestamp);
            }),
            Event::DeletionsForgotten(handles) => {
                handles.iter().for_each(|handle| drop(self.histories.remove(handle)));
            }
            Event::KeyShared { handle, .. }
            | Event::AttributeSet { handle, .. }
            | Event::KeyPropertiesSet { handle, .. } => {
                self.track(hsm, &[*handle], |_, hsm| hsm.apply(event));
            }
            Event::UserDeleted(id) => self.track(hsm, &hsm.keys.shared_with(*id), |_, hsm| hsm.apply(event)),
            Event::ValueMarked(fingerprint) => {
                let with_value =
                    hsm.keys.tokens().filter(|(_, key)| key.material.fingerprint == *fingerprint);
                let handles: Vec<_> = with_value.map(|(handle, _)| *handle).collect();
                self.track(hsm, &handles, |_, hsm| hsm.apply(event));
            }
            Event::UserLost(id) => {
                self.lose_shares(hsm, *id);
                hsm.apply(event);
            }
            Event::UserCreated { id, user } => {
                self.restore_shares(hsm, *id, user);
                hsm.apply(event);
            }
            _ => self.apply_without_properties(hsm, event),
        }
    }

    /// Returns the version of a token key or of its deletion, or `None` if the HSM has neither.
    pub(super) fn version(&self, hsm: &Hsm, handle: KeyHandle) -> Option<Version> {
        let history = self.histories.get(&handle);
        let state = match hsm.keys.token(handle) {
            Ok(key) => state_of(hsm, key, self.lost_shares.get(&handle).map_or(&[], Vec::as_slice)),
            Err(_) => history.map(|_| DELETED)?,
        };
        Some(Version { changes: history.map_or(0, |history| history.changes), state })
    }

    /// Applies an event of the releases that stored a *bare* key, and then its properties in `KeyCameFrozen` and
    /// `KeyTemplatesCopied`. Those two events only complete the key, so they add no version. A *frozen* key is
    /// unmodifiable.
    fn apply_without_properties(&mut self, hsm: &mut Hsm, event: &Event) {
        match event {
            Event::BareKeyCreated { handle, key, session } => {
                let key = with_existing_properties(hsm, *handle, key);
                self.apply(hsm, &Event::KeyCreated { handle: *handle, key, session: *session });
            }
            Event::BareKeyFollowed { handle, key, past } => {
                let key = key.as_ref().map(|key| with_existing_properties(hsm, *handle, key));
                self.apply(hsm, &Event::KeyReplicated { handle: *handle, key, past: past.clone() });
            }
            Event::KeyCameFrozen(handle) => freeze(hsm, *handle),
            Event::KeyFrozen(handle) => self.track(hsm, &[*handle], |_, hsm| freeze(hsm, *handle)),
            Event::KeyTemplatesCopied { handle, templates } => give_templates(hsm, *handle, templates),
            Event::KeyTemplatesSet { handle, templates } => {
                self.track(hsm, &[*handle], |_, hsm| give_templates(hsm, *handle, templates));
            }
            _ => hsm.apply(event),
        }
    }

    /// Runs `apply`, and adds a version to each of these keys that it has changed.
    fn track(&mut self, hsm: &mut Hsm, handles: &[KeyHandle], apply: impl FnOnce(&mut Self, &mut Hsm)) {
        let before: Vec<_> =
            handles.iter().filter_map(|handle| Some((*handle, self.version(hsm, *handle)?))).collect();
        apply(self, hsm);
        for (handle, from) in before {
            if self.version(hsm, handle).map_or(DELETED, |version| version.state) != from.state {
                self.histories.entry(handle).or_default().add_change(from);
            }
        }
    }

    /// Runs `apply`, which may create or delete the token key under a handle, and updates the tombstones.
    fn replace(&mut self, hsm: &mut Hsm, handle: KeyHandle, apply: impl FnOnce(&mut Self, &mut Hsm)) {
        let token_key = |hsm: &Hsm| hsm.keys.token(handle).ok().map(|key| hsm.reference(handle, key));
        let before = token_key(hsm);
        apply(self, hsm);
        match (before, token_key(hsm), self.histories.get(&handle)) {
            (_, None, Some(History { changes, .. })) => {
                let changes = *changes;
                let time =
                    self.histories.get(&handle).and_then(History::timestamp).map(|timestamp| timestamp.at);
                // The members may have counted different numbers of changes, and each kept the greatest that it saw.
                for key in Vec::from_iter(self.tombstones.keys_under(handle)) {
                    let Some((age, known)) = self.tombstones.get(key) else { continue };
                    self.tombstones.insert(key, age.max(time.unwrap_or_default()), changes.max(*known));
                }
                match (before, time) {
                    (Some(key), Some(at)) => self.tombstones.insert(key, at, changes),
                    (Some(key), None) => self.tombstones.push(key, changes),
                    (None, _) => {}
                }
            }
            // A restored key needed its deletion in its history, or the others would have taken it for an old copy.
            (None, Some(key), history) => {
                if let (Some(changes), None) = (self.tombstones.remove(key), history) {
                    self.histories.entry(handle).or_default().add_change(Version { changes, state: DELETED });
                }
            }
            (Some(_), Some(_), _) | (_, None, None) => {}
        }
    }

    fn take_replicated(&mut self, hsm: &mut Hsm, handle: KeyHandle, key: Option<&Key>, past: &History) {
        match key {
            Some(key) => hsm.insert_key(handle, key, None),
            None => hsm.delete_key(handle),
        }
        self.lost_shares.remove(&handle);
        if *past == History::default() {
            self.histories.remove(&handle);
        } else {
            self.histories.insert(handle, past.clone());
        }
    }

    fn lose_shares(&mut self, hsm: &Hsm, id: UserId) {
        let Some(user) = hsm.users.get(&id) else { return };
        for handle in hsm.keys.shared_with(id) {
            self.lost_shares.entry(handle).or_default().push(user.name.clone());
        }
    }

    fn restore_shares(&mut self, hsm: &mut Hsm, id: UserId, user: &User) {
        for (handle, names) in &mut self.lost_shares {
            if names.extract_if(.., |name| user.has_name(UserType::Cu, name.as_str())).count() > 0 {
                hsm.keys.set_share(*handle, id, true);
            }
        }
    }
}

pub(super) fn freeze(hsm: &mut Hsm, handle: KeyHandle) {
    hsm.keys.change(handle, |key| key.properties.unmodifiable = true);
}

pub(super) fn give_templates(hsm: &mut Hsm, handle: KeyHandle, templates: &KeyTemplates) {
    let templates = (!templates.is_empty()).then(|| Arc::new(templates.clone()));
    hsm.keys.change(handle, |key| key.properties.templates = templates);
}

/// Returns a bare key with the properties of the key that it replaces, if the handle has a key with the same value.
fn with_existing_properties(hsm: &Hsm, handle: KeyHandle, key: &Key) -> Key {
    let present = hsm.keys.get(handle).ok().filter(|present| present.has_value_of(key));
    Key { properties: present.map_or(key, Arc::as_ref).properties.clone(), ..key.clone() }
}

/// Computes the state of a key, which stored histories have. Users are hashed by name, so that equal keys have equal
/// states on all HSMs. `lost` names the users whose shares still count although a test has removed them.
fn state_of(hsm: &Hsm, key: &Key, lost: &[UserName]) -> [u8; 16] {
    let name = |id: &UserId| hsm.users.get(id).map(|user| (user.user_type, user.name.folded()));
    let lost = lost.iter().map(|name| Some((UserType::Cu, name.folded())));
    let mut shares: Vec<_> = key.shared_with.iter().map(name).chain(lost).collect();
    shares.sort();
    let fields =
        (&key.attributes, key.material.fingerprint, name(&key.owner), shares, key.m_value, key.approved);
    // Each property is hashed only if the key has it, in the way of the release that introduced it.
    let mut hash = match &key.properties.templates {
        Some(templates) => sha256_of(&(&fields, templates)),
        None => sha256_of(&fields),
    };
    if key.properties.unmodifiable {
        hash = sha256_of(&hash);
    }
    if let Some(other_properties) = key.properties.of_list_only() {
        hash = sha256_of(&(hash, other_properties));
    }
    hash.and_then(|hash| hash.first_chunk().copied()).unwrap_or_default()
}

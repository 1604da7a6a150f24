//! Reads and sets a key's [`KeyProperties`], such as its wrap templates and whether it is unmodifiable.
//!
//! This module also applies the events with which earlier releases stored these properties. In those events, a *bare*
//! key is a key without its properties, and a *frozen* key is an unmodifiable key.

use std::sync::Arc;

use super::{Accepted, Context, Decide, Event, Hsm, Key, RuleResult};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::key_properties::{KeyProperties, ReadKeyProperties};
use protocol::key_templates::KeyTemplates;

impl Decide for ReadKeyProperties {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyProperties> {
        Ok(Accepted::read(context.inspectable_key(self.handle)?.properties.clone()))
    }
}

impl Context<'_> {
    /// Returns the key, if the caller may read its details. A crypto officer or the appliance user may inspect any
    /// token key, because they copy keys between HSMs. Other users may inspect the keys that they may use.
    pub(super) fn inspectable_key(&self, handle: KeyHandle) -> Result<&Arc<Key>, Refusal> {
        if self.is_co_or_au() { self.hsm.keys.token(handle) } else { self.usable_key(handle) }
    }
}

impl Hsm {
    pub(super) fn set_properties(&mut self, handle: KeyHandle, properties: &KeyProperties) {
        self.track_changes(&[handle], |hsm| {
            hsm.keys.change(handle, |key| key.properties = properties.clone());
        });
    }

    /// Applies an event that only earlier releases wrote.
    ///
    /// Those releases stored a bare key, and then its properties in `KeyCameFrozen` and `KeyTemplatesCopied`. These two
    /// events only complete the key, so they add no version to its history. `KeyFrozen` and `KeyTemplatesSet` are later
    /// changes to the key, and do add a version.
    pub(super) fn apply_earlier(&mut self, event: &Event) {
        match event {
            Event::BareKeyCreated { handle, key, session } => {
                let key = self.with_existing_properties(*handle, key);
                self.apply(&Event::KeyCreated { handle: *handle, key, session: *session });
            }
            Event::BareKeyFollowed { handle, key, past } => {
                let key = key.as_ref().map(|key| self.with_existing_properties(*handle, key));
                self.apply(&Event::KeyReplicated { handle: *handle, key, past: past.clone() });
            }
            Event::KeyCameFrozen(handle) => self.freeze(*handle),
            Event::KeyFrozen(handle) => self.track_changes(&[*handle], |hsm| hsm.freeze(*handle)),
            Event::KeyTemplatesCopied { handle, templates } => self.give_templates(*handle, templates),
            Event::KeyTemplatesSet { handle, templates } => {
                self.track_changes(&[*handle], |hsm| hsm.give_templates(*handle, templates));
            }
            _ => {}
        }
    }

    pub(super) fn freeze(&mut self, handle: KeyHandle) {
        self.keys.change(handle, |key| key.properties.unmodifiable = true);
    }

    pub(super) fn give_templates(&mut self, handle: KeyHandle, templates: &KeyTemplates) {
        let templates = (!templates.is_empty()).then(|| Arc::new(templates.clone()));
        self.keys.change(handle, |key| key.properties.templates = templates);
    }

    /// Returns a bare key with the properties of the key that it replaces, if the handle has a key with the same value.
    /// Otherwise returns the bare key unchanged.
    fn with_existing_properties(&self, handle: KeyHandle, key: &Key) -> Key {
        let present = self.keys.get(handle).ok().filter(|present| present.has_value_of(key));
        Key { properties: present.map_or(key, Arc::as_ref).properties.clone(), ..key.clone() }
    }
}

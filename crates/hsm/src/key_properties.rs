//! Key properties, and the events with which earlier releases stored them.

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
    /// Returns the key if the caller may use it, or is a CO or the AU, who copy keys.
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

    /// Applies an event of an earlier release. Those stored a key without its properties, which followed in
    /// separate events that do not count as changes.
    pub(super) fn apply_earlier(&mut self, event: &Event) {
        match event {
            Event::BareKeyCreated { handle, key, session } => {
                let key = self.with_existing_properties(*handle, key);
                self.apply(&Event::KeyCreated { handle: *handle, key, session: *session });
            }
            Event::BareKeyFollowed { handle, key, past } => {
                let key = key.as_ref().map(|key| self.with_existing_properties(*handle, key));
                self.apply(&Event::KeyFollowed { handle: *handle, key, past: past.clone() });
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

    /// Gives a bare key the properties of the copy that it replaces.
    fn with_existing_properties(&self, handle: KeyHandle, key: &Key) -> Key {
        let present = self.keys.get(handle).ok().filter(|present| present.has_value_of(key));
        Key { properties: present.map_or(key, Arc::as_ref).properties.clone(), ..key.clone() }
    }
}

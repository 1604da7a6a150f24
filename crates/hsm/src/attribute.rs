//! The rules for reading and changing the attributes of keys.

use super::{Accepted, Context, Decide, Event, Key, RuleResult};
use protocol::Refusal;
use protocol::amendment::{AmendKey, Amendment, InspectKey, KeyDetails};
use protocol::attribute::{Attribute, Attributes, ReadAttributes, SetAttribute, SetBy, Value};
use protocol::key::{KeyClass, MAX_ID, MAX_TEXT};
use protocol::key_properties::KeyProperties;

impl Decide for ReadAttributes {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Attributes> {
        Ok(Accepted::read(context.usable_key(self.handle)?.attributes.clone()))
    }
}

impl Decide for InspectKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyDetails> {
        Ok(Accepted::read(context.inspectable_key(self.handle)?.details()))
    }
}

impl Key {
    pub(super) fn details(&self) -> KeyDetails {
        let attributes = Attributes { unmodifiable: self.properties.unmodifiable, ..self.attributes.clone() };
        KeyDetails::new(self.description(), attributes)
    }
}

impl Decide for AmendKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let handle = self.handle;
        let key = context.own_key(handle)?;
        let Some((attribute, value)) = self.amendment.attribute() else {
            let properties = KeyProperties { unmodifiable: true, ..key.properties.clone() };
            return Ok(Accepted::with_event(Event::KeyPropertiesSet { handle, properties }));
        };
        match &self.amendment {
            _ if key.properties.unmodifiable => Err(Refusal::AttributeReadOnly.into()),
            Amendment::Id(id) if id.len() > MAX_ID => Err(Refusal::InvalidInput.into()),
            Amendment::Unextractable if key.attributes.class == KeyClass::Public => {
                Err(Refusal::InvalidInput.into())
            }
            _ => Ok(Accepted::with_event(Event::AttributeSet { handle, attribute, value })),
        }
    }
}

impl Decide for SetAttribute {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let key = match self.attribute.set_by() {
            SetBy::Officer => context.hsm.keys.get(self.handle)?,
            SetBy::Owner => context.own_key(self.handle)?,
            SetBy::Nobody => return Err(Refusal::AttributeReadOnly.into()),
        };

        // Two attributes can be changed even on an unmodifiable key. A CO must be able to withdraw trust, and a client
        // that closes a session must be able to make its session keys destroyable, in order to delete them.
        let is_exempt = self.attribute == Attribute::Trusted
            || (self.attribute == Attribute::Destroyable && !key.attributes.token);
        if key.properties.unmodifiable && !is_exempt {
            return Err(Refusal::AttributeReadOnly.into());
        }

        let after = attributes_after(self, &key.attributes).ok_or(Refusal::InvalidInput)?;
        if after.trusted && !key.attributes.trusted {
            context.hsm.keys.check_trustable(key, |_| false)?;
        }
        let handle = self.handle;
        let attribute = self.attribute;
        let value = self.value.clone();

        let becomes_token = after.token && !key.attributes.token;
        let is_about_trust = attribute == Attribute::Trusted && (key.attributes.trusted || after.trusted);
        let change = if becomes_token {
            // The store keeps no session keys, so the event must carry the whole key and not only the change.
            Event::KeyCreated { handle, key: Key { attributes: after, ..Key::clone(key) }, session: None }
        } else {
            Event::AttributeSet { handle, attribute, value }
        };
        // When a key gains or loses trust, every key that can decrypt what it encrypts is restricted too; see `trust`.
        let guards = if is_about_trust { context.hsm.keys.guard_related(key) } else { Vec::new() };
        Ok(Accepted::new((), [change].into_iter().chain(guards).collect()))
    }
}

/// Returns the attributes after the change, or `None` if the value is invalid or would undo a one-way change. `Token`
/// can never be set to false, and `WrapWithTrusted` cannot be set to false once it is true.
fn attributes_after(set: &SetAttribute, before: &Attributes) -> Option<Attributes> {
    let is_too_long = matches!(&set.value, Value::Text(text) if text.len() > MAX_TEXT);
    let is_one_way = set.attribute == Attribute::Token
        || (set.attribute == Attribute::WrapWithTrusted && before.wrap_with_trusted);
    if is_too_long || (is_one_way && set.value == Value::Byte(0)) {
        return None;
    }
    let mut after = before.clone();
    after.set(set.attribute, &set.value)?;
    Some(after)
}

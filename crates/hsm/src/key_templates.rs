//! The rules for wrap and unwrap templates.

use std::sync::Arc;

use super::{Accepted, Context, Decide, Event, Key, RuleResult};
use protocol::Refusal;
use protocol::attribute::{Attribute, Value};
use protocol::key::{KeyClass, MAX_ID};
use protocol::key_properties::KeyProperties;
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates};

/// The maximum length of a byte string value, which is that of an RSA modulus.
const MAX_BYTES: usize = 512;

impl Decide for SetKeyTemplates {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let key = context.own_key(self.handle)?;
        if key.properties.unmodifiable {
            return Err(Refusal::AttributeReadOnly.into());
        }
        check_templates(&self.templates, key)?;
        let templates = Some(Arc::new(self.templates.clone()));
        let properties = KeyProperties { templates, ..key.properties.clone() };
        Ok(Accepted::with_event(Event::KeyPropertiesSet { handle: self.handle, properties }))
    }
}

impl Decide for ReadKeyTemplates {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyTemplates> {
        Ok(Accepted::read(templates_of(context.usable_key(self.handle)?)))
    }
}

pub(super) fn check_templates(templates: &KeyTemplates, key: &Key) -> Result<(), Refusal> {
    let KeyTemplates { wrap, unwrap } = templates;
    let is_for_class = match key.attributes.class {
        KeyClass::Public => unwrap.is_empty(),
        KeyClass::Private => wrap.is_empty(),
        KeyClass::Secret => true,
    };
    let is_valid = is_for_class && !templates.is_empty() && is_template(wrap) && is_template(unwrap);
    if is_valid && key.properties.templates.is_none() { Ok(()) } else { Err(Refusal::InvalidInput) }
}

fn templates_of(key: &Key) -> KeyTemplates {
    key.properties.templates.as_deref().cloned().unwrap_or_default()
}

/// Returns whether each attribute occurs once, with a value that a key could have.
fn is_template(values: &[(Attribute, Value)]) -> bool {
    let is_short = |value: &Value| match value {
        Value::Byte(_) | Value::Number(_) => true,
        Value::Text(text) => text.len() <= MAX_ID,
        Value::Bytes(bytes) => bytes.len() <= MAX_BYTES,
    };
    values.iter().enumerate().all(|(index, (attribute, value))| {
        is_short(value) && !values.iter().take(index).any(|(earlier, _)| earlier == attribute)
    })
}

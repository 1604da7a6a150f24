//! The rules for a key's wrap and unwrap templates, which are `CKA_WRAP_TEMPLATE` and `CKA_UNWRAP_TEMPLATE`.

use super::{Accepted, Context, Decide, Key, RuleResult};
use protocol::Refusal;
use protocol::attribute::{Attribute, Value};
use protocol::key::{KeyClass, MAX_ID};
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates};

/// The maximum length of a byte string in a template. The longest such attribute is the modulus of a 4096-bit RSA key.
const MAX_BYTES: usize = 512;

impl Decide for SetKeyTemplates {
    fn decide(&self, _: &Context<'_>) -> RuleResult<()> {
        Err(Refusal::ServiceNotOffered.into())
    }
}

impl Decide for ReadKeyTemplates {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyTemplates> {
        let key = context.usable_key(self.handle)?;
        Ok(Accepted::read(key.properties.templates.as_deref().cloned().unwrap_or_default()))
    }
}

/// Checks that a key can be given these templates. A public key cannot have an unwrap template, and a private key
/// cannot have a wrap template. A key's templates can be set only once.
pub(super) fn check_templates(templates: &KeyTemplates, key: &Key) -> Result<(), Refusal> {
    let KeyTemplates { wrap, unwrap } = templates;
    let suits_class = match key.attributes.class {
        KeyClass::Public => unwrap.is_empty(),
        KeyClass::Private => wrap.is_empty(),
        KeyClass::Secret => true,
    };
    let is_valid =
        suits_class && !templates.is_empty() && is_valid_template(wrap) && is_valid_template(unwrap);
    if is_valid && key.properties.templates.is_none() { Ok(()) } else { Err(Refusal::InvalidInput) }
}

/// Returns whether each attribute occurs only once, and no value is longer than a key's attribute can be.
fn is_valid_template(values: &[(Attribute, Value)]) -> bool {
    let is_within_limit = |value: &Value| match value {
        Value::Byte(_) | Value::Number(_) => true,
        // The longest text attribute is the ID.
        Value::Text(text) => text.len() <= MAX_ID,
        Value::Bytes(bytes) => bytes.len() <= MAX_BYTES,
    };
    values.iter().enumerate().all(|(index, (attribute, value))| {
        is_within_limit(value) && !values.iter().take(index).any(|(earlier, _)| earlier == attribute)
    })
}

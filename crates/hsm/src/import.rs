//! The rule for importing a key in plaintext.

use std::slice;

use super::template::with_template;
use super::wrap::check_unwrappable;
use super::{Accepted, Computation, ComputationOutput, Context, Decide, RuleResult};
use protocol::Refusal;
use protocol::cipher::MAX_DATA;
use protocol::import::{ImportKey, ImportedKey};

impl Decide for ImportKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<ImportedKey> {
        let Self { class, key_type, value, template, properties } = self;
        check_unwrappable(*class, *key_type)?;
        context.check_key_templates(slice::from_ref(template))?;
        if value.expose().len() > MAX_DATA {
            return Err(Refusal::InvalidInput.into());
        }
        let import = Computation::Import { value: value.clone(), class: *class, key_type: *key_type };
        let (new_key, template) = with_template(context.computed(import, ComputationOutput::key)?, template);
        let without_properties = context.import_key(&template, new_key)?.events;
        let (reference, key) = context
            .with_properties(without_properties, slice::from_ref(properties))?
            .pop()
            .ok_or(Refusal::OutOfResources)?;
        let reply = ImportedKey { key: reference, details: key.details() };
        // Even a token key ends with the session at first. It lasts only once the client has inserted it on the
        // cluster's HSMs.
        let events = vec![context.created_in_session(reference, key)];
        Ok(Accepted { key: Some(reference.handle), ..Accepted::new(reply, events) })
    }
}

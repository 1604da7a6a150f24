//! The rules for wrapping and unwrapping.
//!
//! The owner of an extractable key can obtain its value, and so can anyone who can decrypt with a key that
//! the owner wraps it with. Two kinds of keys are protected even from their owners. Unextractable keys never
//! leave an HSM. Keys that only trusted keys may wrap leave it in a form that cannot be decrypted outside an
//! HSM. Whatever a trusted key has wrapped must therefore come back as a key of the second kind: see `trust`.

use std::slice;

use super::key_mark::TEMPORARY;
use super::{
    Accepted, Computation, ComputationOutput, Context, Decide, Event, Key, NewKey, RuleError, RuleResult,
};
use protocol::Refusal;
use protocol::attribute::{Attribute, Attributes, SetBy, Value};
use protocol::key::{KeyClass, KeyHandle, KeyType, Template};
use protocol::wrap::{
    MAX_HOST_DATA, SealedBytes, UnwrapByTemplate, UnwrapHost, UnwrapKey, WrapHost, WrapKey, WrappedBytes,
};
use protocol::wrapping::WrapMechanism;

impl Decide for WrapKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<WrappedBytes> {
        let key = context.own_key(self.handle)?;
        if key.attributes.class == KeyClass::Public || key.attributes.key_type == KeyType::MlDsa {
            return Err(Refusal::KeyUnfit.into());
        }
        if !key.attributes.extractable {
            return Err(Refusal::KeyNotExtractable.into());
        }

        let wrapping = context.wrapping_key(self.wrapping, Direction::Wrap, &self.mechanism)?;
        if !wrapping.attributes.wrap {
            return Err(Refusal::KeyUnfit.into());
        }

        // Wrapping a key with itself or its pair is useless, and would let a user that it is shared with
        // decrypt its value.
        if key.is_related_to(wrapping) {
            return Err(Refusal::KeyUnfit.into());
        }
        if context.hsm.keys.is_guarded(key) && !wrapping.attributes.trusted {
            return Err(Refusal::TrustedKeyNeeded.into());
        }
        if let Some(templates) = &wrapping.properties.templates
            && !key.attributes.matches_template(&templates.wrap)
        {
            return Err(Refusal::TemplateExcludesKey.into());
        }

        let marked = Vec::from_iter(context.hsm.keys.mark_before_wrapping(key));
        let key = key.material.clone();
        let wrapping = wrapping.material.clone();
        let mechanism = self.mechanism.clone();
        let computation = Computation::Wrap { key, wrapping, mechanism };
        Ok(Accepted::new(context.computed(computation, ComputationOutput::wrapped)?.clone(), marked))
    }
}

impl Decide for UnwrapKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyHandle> {
        check_unwrappable(self.class, self.key_type)?;
        context.check_template(&self.template, &[self.class])?;
        context.unwrap(self)
    }
}

impl Decide for UnwrapByTemplate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyHandle> {
        check_unwrappable(self.class, self.key_type)?;
        context.check_key_templates(slice::from_ref(&self.template))?;
        let Self { wrapping, mechanism, wrapped, class, key_type, template } = self.clone();
        let flags = Some(template.flags);
        let template = Template::from(template);
        context.unwrap(&UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags, template })
    }
}

impl Context<'_> {
    /// Unwraps a key for the caller, if the unwrapping key's template allows it.
    fn unwrap(&self, operation: &UnwrapKey) -> RuleResult<KeyHandle> {
        let wrapping = self.wrapping_key(operation.wrapping, Direction::Unwrap, &operation.mechanism)?;
        if !wrapping.attributes.unwrap {
            return Err(Refusal::KeyUnfit.into());
        }
        let required =
            wrapping.properties.templates.as_ref().map_or(&[][..], |templates| templates.unwrap.as_slice());
        let mut imported =
            self.import_key(&operation.template, self.unwrapped(operation, wrapping, required)?)?;
        for event in &mut imported.events {
            let Event::KeyCreated { key, .. } = event else { continue };
            if !key.attributes.matches_template(required) {
                return Err(Refusal::TemplateExcludesKey.into());
            }
            self.hsm.keys.inherit_mark(key);
            if self.hsm.keys.protects_keys(wrapping) && self.may_be_temporary(operation, wrapping) {
                key.approved |= TEMPORARY;
            }
        }
        Ok(imported)
    }

    /// Returns whether the unwrapped key may be the temporary AES key of an RSA-AES wrap, which opens the rest of
    /// that wrap. Plain OAEP unwraps such a key, and any mechanism does once it has been wrapped again.
    fn may_be_temporary(&self, operation: &UnwrapKey, wrapping: &Key) -> bool {
        matches!(operation.mechanism, WrapMechanism::RsaOaep(_))
            || self.computed(unwrap_with(operation, wrapping), ComputationOutput::temporary_key).is_ok()
    }

    /// Returns the unwrapped key, with the caller's flags or else those of the unwrap template.
    fn unwrapped(
        &self,
        operation: &UnwrapKey,
        wrapping: &Key,
        required: &[(Attribute, Value)],
    ) -> Result<NewKey, RuleError> {
        let new = self.computed(unwrap_with(operation, wrapping), ComputationOutput::key)?;
        let mut attributes = new.attributes.clone();
        match operation.flags {
            Some(flags) => attributes = flags.apply_to(attributes),
            None => {
                // A template cannot set what the key's owner could not.
                for (attribute, value) in
                    required.iter().filter(|(attribute, _)| attribute.set_by() == SetBy::Owner)
                {
                    // Values that cannot be set here are checked against the template afterwards.
                    let _ = attributes.set(*attribute, value);
                }
            }
        }
        // Otherwise the owner of a key that only trusted keys may wrap could create a weaker copy of it.
        let wrap_with_trusted = attributes.wrap_with_trusted || self.hsm.keys.is_guarded(wrapping);
        let attributes = Attributes { wrap_with_trusted, ..attributes };
        Ok(NewKey { attributes, material: new.material.clone() })
    }
}

fn unwrap_with(operation: &UnwrapKey, wrapping: &Key) -> Computation {
    Computation::Unwrap {
        wrapping: wrapping.material.clone(),
        mechanism: operation.mechanism.clone(),
        wrapped: operation.wrapped.clone(),
        class: operation.class,
        key_type: operation.key_type,
    }
}

impl Decide for WrapHost {
    fn decide(&self, context: &Context<'_>) -> RuleResult<WrappedBytes> {
        if !(1..MAX_HOST_DATA).contains(&self.data.expose().len()) {
            return Err(Refusal::InvalidInput.into());
        }
        let wrapping = context.wrapping_key(self.wrapping, Direction::Wrap, &self.mechanism)?;
        if !wrapping.attributes.encrypt {
            return Err(Refusal::KeyUnfit.into());
        }
        let wrapping = wrapping.material.clone();
        let mechanism = self.mechanism.clone();
        let data = self.data.clone();
        let computation = Computation::WrapHost { wrapping, mechanism, data };
        Ok(Accepted::read(context.computed(computation, ComputationOutput::wrapped)?.clone()))
    }
}

impl Decide for UnwrapHost {
    fn decide(&self, context: &Context<'_>) -> RuleResult<SealedBytes> {
        let wrapping = context.wrapping_key(self.wrapping, Direction::Unwrap, &self.mechanism)?;
        if context.hsm.keys.protects_keys(wrapping) {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        if !wrapping.attributes.decrypt {
            return Err(Refusal::KeyUnfit.into());
        }
        let wrapping = wrapping.material.clone();
        let mechanism = self.mechanism.clone();
        let wrapped = self.wrapped.clone();
        let recipient = self.recipient.clone();
        let computation = Computation::UnwrapHost { wrapping, mechanism, wrapped, recipient };
        Ok(Accepted::read(context.computed(computation, ComputationOutput::sealed)?.clone()))
    }
}

/// The direction of an operation, which selects the key of an RSA pair.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    /// Unwrapping, with the private key.
    Unwrap,
    /// Wrapping, with the public key.
    Wrap,
}

impl Context<'_> {
    /// Returns a key that the caller may use and that matches the mechanism.
    fn wrapping_key(
        &self,
        handle: KeyHandle,
        direction: Direction,
        mechanism: &WrapMechanism,
    ) -> Result<&Key, Refusal> {
        let key = self.usable_key(handle)?;
        // Whether the padding was valid is an oracle that reveals the plaintext (Bleichenbacher's attack).
        if *mechanism == WrapMechanism::RsaPkcs && self.hsm.keys.is_guarded(key) {
            return Err(Refusal::KeyUnfit);
        }
        let key_type = mechanism.key_type();
        let class = match direction {
            Direction::Unwrap | Direction::Wrap if key_type != KeyType::Rsa => KeyClass::Secret,
            Direction::Unwrap => KeyClass::Private,
            Direction::Wrap => KeyClass::Public,
        };
        let fits = (key.attributes.class, key.attributes.key_type) == (class, key_type);
        if fits { Ok(key) } else { Err(Refusal::KeyUnfit) }
    }
}

/// Rejects combinations of class and type that cannot be unwrapped.
pub(super) fn check_unwrappable(class: KeyClass, key_type: KeyType) -> Result<(), Refusal> {
    match (class, key_type) {
        (KeyClass::Secret, KeyType::Aes | KeyType::TripleDes | KeyType::GenericSecret)
        | (KeyClass::Private, KeyType::Rsa | KeyType::Ec | KeyType::Dsa) => Ok(()),
        // ML-DSA keys leave an HSM only as masked objects.
        (KeyClass::Secret | KeyClass::Private, KeyType::MlDsa)
        | (KeyClass::Secret, KeyType::Rsa | KeyType::Ec | KeyType::Dsa)
        | (KeyClass::Private, KeyType::Aes | KeyType::TripleDes | KeyType::GenericSecret)
        | (KeyClass::Public, _) => Err(Refusal::InvalidInput),
    }
}

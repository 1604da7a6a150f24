//! The rules for wrapping and unwrapping.
//!
//! The owner of an extractable key can obtain its value, and so can anyone who can decrypt with a key that the owner
//! wraps it with. Two kinds of keys are protected even from their owners:
//!
//! * An unextractable key cannot be wrapped at all.
//! * A *guarded* key can be wrapped only by trusted keys, so the result cannot be decrypted outside an HSM. Whatever a
//!   trusted key has wrapped must therefore be guarded again when it is unwrapped.
//!
//! The module `trust` defines which keys are guarded, and which keys *protect keys*: those that may be able to decrypt
//! a wrapped guarded key, and so must not decrypt data for a caller.

use std::slice;

use super::cipher::Direction;
use super::key_mark::TEMPORARY;
use super::{
    Accepted, Computation, ComputationOutput, Context, Decide, Event, Key, NewKey, RuleError, RuleResult,
};
use protocol::Refusal;
use protocol::attribute::{Attribute, Attributes, SetBy, Value};
use protocol::key::{KeyClass, KeyHandle, KeyType, Template};
use protocol::wrap::{
    MAX_HOST_DATA, SealedBytes, UnwrapByTemplate, UnwrapHost, UnwrapKey, WrapForImport, WrapHost, WrapKey,
    WrappedBytes,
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

        let wrapping = context.wrapping_key(self.wrapping, &self.mechanism, Direction::Encrypting)?;
        if !wrapping.attributes.wrap {
            return Err(Refusal::KeyUnfit.into());
        }

        // Wrapping a key with itself, or with the other key of its pair, is useless. It would also let a user with whom
        // the key is shared decrypt the key's value.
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

        let mark_events = Vec::from_iter(context.hsm.keys.mark_before_wrapping(key));
        let key = key.material.clone();
        let wrapping = wrapping.material.clone();
        let mechanism = self.mechanism.clone();
        let computation = Computation::Wrap { key, wrapping, mechanism };
        Ok(Accepted::new(context.computed(computation, ComputationOutput::wrapped)?.clone(), mark_events))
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
        let wrapping = self.wrapping_key(operation.wrapping, &operation.mechanism, Direction::Decrypting)?;
        if !wrapping.attributes.unwrap {
            return Err(Refusal::KeyUnfit.into());
        }
        let unwrap_template =
            wrapping.properties.templates.as_ref().map_or(&[][..], |templates| templates.unwrap.as_slice());
        let mut imported =
            self.import_key(&operation.template, self.unwrapped(operation, wrapping, unwrap_template)?)?;
        for event in &mut imported.events {
            let Event::KeyCreated { key, .. } = event else { continue };
            if !key.attributes.matches_template(unwrap_template) {
                return Err(Refusal::TemplateExcludesKey.into());
            }
            self.hsm.keys.inherit_mark(key);
            if self.hsm.keys.protects_keys(wrapping) && self.may_be_temporary(operation, wrapping) {
                key.approved |= TEMPORARY;
            }
        }
        Ok(imported)
    }

    /// Returns whether the unwrapped key may be the temporary AES key of an RSA-AES wrap.
    ///
    /// An RSA-AES wrap is a temporary AES key encrypted with RSA-OAEP, followed by the real key wrapped under that AES
    /// key. A caller could unwrap the first part alone, and decrypt the second part with the result. So any key that
    /// plain OAEP unwraps may be a temporary key. The caller could also wrap the temporary key again and unwrap it with
    /// another mechanism, so the computation reports whether an HSM generated the value as a temporary key.
    fn may_be_temporary(&self, operation: &UnwrapKey, wrapping: &Key) -> bool {
        matches!(operation.mechanism, WrapMechanism::RsaOaep(_))
            || self
                .computed(unwrap_computation(operation, wrapping), ComputationOutput::temporary_key)
                .is_ok()
    }

    /// Returns the unwrapped key, with the caller's flags or else those of the unwrap template.
    fn unwrapped(
        &self,
        operation: &UnwrapKey,
        wrapping: &Key,
        unwrap_template: &[(Attribute, Value)],
    ) -> Result<NewKey, RuleError> {
        let new = self.computed(unwrap_computation(operation, wrapping), ComputationOutput::key)?;
        let mut attributes = new.attributes.clone();
        match operation.flags {
            Some(flags) => attributes = flags.apply_to(attributes),
            None => {
                // Apply only the attributes that the key's owner could set, too.
                for (attribute, value) in
                    unwrap_template.iter().filter(|(attribute, _)| attribute.set_by() == SetBy::Owner)
                {
                    // A failure can be ignored, because `unwrap` then compares the new key with the whole template.
                    let _ = attributes.set(*attribute, value);
                }
            }
        }
        // What a guarded key unwraps is guarded, too. Otherwise the owner of a guarded key could wrap it, and unwrap it
        // as a copy that any key may wrap.
        let wrap_with_trusted = attributes.wrap_with_trusted || self.hsm.keys.is_guarded(wrapping);
        let attributes = Attributes { wrap_with_trusted, ..attributes };
        Ok(NewKey { attributes, material: new.material.clone() })
    }
}

fn unwrap_computation(operation: &UnwrapKey, wrapping: &Key) -> Computation {
    Computation::Unwrap {
        wrapping: wrapping.material.clone(),
        mechanism: operation.mechanism.clone(),
        wrapped: operation.wrapped.clone(),
        class: operation.class,
        key_type: operation.key_type,
    }
}

// `WrapHost` and `UnwrapHost` apply a wrapping mechanism to the caller's own data instead of a key in the HSM. They
// therefore need a key that may encrypt or decrypt.
impl Decide for WrapHost {
    fn decide(&self, context: &Context<'_>) -> RuleResult<WrappedBytes> {
        let wrapping = context.wrapping_key(self.wrapping, &self.mechanism, Direction::Encrypting)?;
        if context.hsm.keys.protects_keys(wrapping) {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        let events = context.hsm.keys.encryption_events(self.wrapping, wrapping);
        Ok(Accepted { events, ..wrap_host(self, context)? })
    }
}

impl Decide for WrapForImport {
    fn decide(&self, context: &Context<'_>) -> RuleResult<WrappedBytes> {
        wrap_host(&self.0, context)
    }
}

fn wrap_host(wrap: &WrapHost, context: &Context<'_>) -> RuleResult<WrappedBytes> {
    if !(1..MAX_HOST_DATA).contains(&wrap.data.expose().len()) {
        return Err(Refusal::InvalidInput.into());
    }
    let wrapping = context.wrapping_key(wrap.wrapping, &wrap.mechanism, Direction::Encrypting)?;
    if !wrapping.attributes.encrypt {
        return Err(Refusal::KeyUnfit.into());
    }
    let wrapping = wrapping.material.clone();
    let WrapHost { mechanism, data, .. } = wrap.clone();
    let computation = Computation::WrapHost { wrapping, mechanism, data };
    Ok(Accepted::read(context.computed(computation, ComputationOutput::wrapped)?.clone()))
}

impl Decide for UnwrapHost {
    fn decide(&self, context: &Context<'_>) -> RuleResult<SealedBytes> {
        let wrapping = context.wrapping_key(self.wrapping, &self.mechanism, Direction::Decrypting)?;
        if context.hsm.keys.protects_keys(wrapping) {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        if !wrapping.attributes.decrypt {
            return Err(Refusal::KeyUnfit.into());
        }
        let wrapping = wrapping.material.clone();
        let Self { mechanism, wrapped, recipient, .. } = self.clone();
        let computation = Computation::UnwrapHost { wrapping, mechanism, wrapped, recipient };
        Ok(Accepted::read(context.computed(computation, ComputationOutput::sealed)?.clone()))
    }
}

impl Context<'_> {
    /// Returns a key that the caller may use and that matches the mechanism and the direction.
    fn wrapping_key(
        &self,
        handle: KeyHandle,
        mechanism: &WrapMechanism,
        direction: Direction,
    ) -> Result<&Key, Refusal> {
        let key = self.cipher_key(handle, mechanism.key_type(), direction)?;
        // Unwrapping with PKCS #1 v1.5 tells the caller whether the padding was valid, which is enough to recover a
        // plaintext (Bleichenbacher's attack). A guarded key therefore cannot use that mechanism.
        if *mechanism == WrapMechanism::RsaPkcs && self.hsm.keys.is_guarded(key) {
            return Err(Refusal::KeyUnfit);
        }
        Ok(key)
    }
}

/// Rejects combinations of class and type that cannot be unwrapped.
pub(super) fn check_unwrappable(class: KeyClass, key_type: KeyType) -> Result<(), Refusal> {
    match (class, key_type) {
        (KeyClass::Secret, KeyType::Aes | KeyType::TripleDes | KeyType::GenericSecret)
        | (KeyClass::Private, KeyType::Rsa | KeyType::Ec | KeyType::Dsa) => Ok(()),
        // ML-DSA keys cannot be wrapped or unwrapped. They leave an HSM only as masked objects, the encrypted copies
        // that only this cluster and its clones can read.
        (KeyClass::Secret | KeyClass::Private, KeyType::MlDsa)
        | (KeyClass::Secret, KeyType::Rsa | KeyType::Ec | KeyType::Dsa)
        | (KeyClass::Private, KeyType::Aes | KeyType::TripleDes | KeyType::GenericSecret)
        | (KeyClass::Public, _) => Err(Refusal::InvalidInput),
    }
}

//! The rules for wrapping and unwrapping.
//!
//! The owner of an extractable key can obtain its value, and so can anyone who can decrypt with a key that
//! the owner wraps it with. Two kinds of keys are protected even from their owners. Unextractable keys never
//! leave an HSM. Keys that only trusted keys may wrap leave it in a form that cannot be decrypted outside an
//! HSM. Whatever a trusted key has wrapped must therefore come back as a key of the second kind: see
//! `Keys::is_guarded`.

use std::slice;

use super::{Case, Computation, Computed, Decide, Decided, Event, Key, NewKey, No, Ruling};
use protocol::Refusal;
use protocol::attribute::{Attribute, Attributes, SetBy, Value};
use protocol::key::{KeyClass, KeyHandle, KeyType, Template};
use protocol::wrap::{
    MAX_HOST_DATA, Sealed, UnwrapByTemplate, UnwrapHost, UnwrapKey, WrapHost, WrapKey, WrappedBytes,
};
use protocol::wrapping::WrapMechanism;

impl Decide for WrapKey {
    fn decide(&self, case: &Case<'_>) -> Ruling<WrappedBytes> {
        let key = case.own_key(self.handle)?;
        if key.attributes.class == KeyClass::Public || key.attributes.key_type == KeyType::MlDsa {
            return Err(Refusal::KeyUnfit.into());
        }
        if !key.attributes.extractable {
            return Err(Refusal::KeyNotExtractable.into());
        }
        let wrapping = case.wrapping_key(self.wrapping, Way::Out, &self.mechanism)?;
        if !wrapping.attributes.wrap {
            return Err(Refusal::KeyUnfit.into());
        }
        // Wrapping a key with itself or its pair is useless, and would let a user that it is shared with
        // decrypt its value.
        if key.is_twin_of(wrapping) {
            return Err(Refusal::KeyUnfit.into());
        }
        if case.hsm.keys.is_guarded(key) && !wrapping.attributes.trusted {
            return Err(Refusal::TrustedKeyNeeded.into());
        }
        if let Some(templates) = &wrapping.properties.templates
            && !key.attributes.have(&templates.wrap)
        {
            return Err(Refusal::TemplateExcludesKey.into());
        }
        let (key, wrapping, mechanism) =
            (key.material.clone(), wrapping.material.clone(), self.mechanism.clone());
        let what = Computation::Wrap { key, wrapping, mechanism };
        Ok(Decided::read(case.computed(what, Computed::wrapped)?.clone()))
    }
}

impl Decide for UnwrapKey {
    fn decide(&self, case: &Case<'_>) -> Ruling<KeyHandle> {
        must_have_value(self.class, self.key_type)?;
        case.check(&self.template, &[self.class])?;
        case.unwrap(self)
    }
}

impl Decide for UnwrapByTemplate {
    fn decide(&self, case: &Case<'_>) -> Ruling<KeyHandle> {
        must_have_value(self.class, self.key_type)?;
        case.check_each(slice::from_ref(&self.template))?;
        let Self { wrapping, mechanism, wrapped, class, key_type, template } = self.clone();
        let flags = Some(template.flags);
        let template = Template::from(template);
        case.unwrap(&UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags, template })
    }
}

impl Case<'_> {
    /// Unwraps a key for the caller, if the unwrapping key's template allows it.
    fn unwrap(&self, operation: &UnwrapKey) -> Ruling<KeyHandle> {
        let wrapping = self.wrapping_key(operation.wrapping, Way::In, &operation.mechanism)?;
        if !wrapping.attributes.unwrap {
            return Err(Refusal::KeyUnfit.into());
        }
        let wanted =
            wrapping.properties.templates.as_ref().map_or(&[][..], |templates| templates.unwrap.as_slice());
        let taken = self.take_in(&operation.template, self.unwrapped(operation, wrapping, wanted)?)?;
        let is_excluded =
            |event: &Event| matches!(event, Event::KeyCreated { key, .. } if !key.attributes.have(wanted));
        if taken.events.iter().any(is_excluded) {
            Err(Refusal::TemplateExcludesKey.into())
        } else {
            Ok(taken)
        }
    }

    /// Returns the unwrapped key, with the caller's flags or else those of the unwrap template.
    fn unwrapped(
        &self,
        operation: &UnwrapKey,
        wrapping: &Key,
        wanted: &[(Attribute, Value)],
    ) -> Result<NewKey, No> {
        let new = self.computed(unwrap_with(operation, wrapping), Computed::key)?;
        let mut attributes = new.attributes.clone();
        match operation.flags {
            Some(flags) => attributes = flags.given_to(attributes),
            None => {
                // A template cannot set what the key's owner could not.
                for (attribute, value) in
                    wanted.iter().filter(|(attribute, _)| attribute.set_by() == SetBy::Owner)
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
    fn decide(&self, case: &Case<'_>) -> Ruling<WrappedBytes> {
        if !(1..MAX_HOST_DATA).contains(&self.data.expose().len()) {
            return Err(Refusal::InvalidInput.into());
        }
        let wrapping = case.wrapping_key(self.wrapping, Way::Out, &self.mechanism)?;
        if !wrapping.attributes.encrypt {
            return Err(Refusal::KeyUnfit.into());
        }
        let (wrapping, mechanism, data) =
            (wrapping.material.clone(), self.mechanism.clone(), self.data.clone());
        let what = Computation::WrapHost { wrapping, mechanism, data };
        Ok(Decided::read(case.computed(what, Computed::wrapped)?.clone()))
    }
}

impl Decide for UnwrapHost {
    fn decide(&self, case: &Case<'_>) -> Ruling<Sealed> {
        let wrapping = case.wrapping_key(self.wrapping, Way::In, &self.mechanism)?;
        if case.hsm.keys.is_guarded(wrapping) {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        if !wrapping.attributes.decrypt {
            return Err(Refusal::KeyUnfit.into());
        }
        let (wrapping, mechanism) = (wrapping.material.clone(), self.mechanism.clone());
        let (wrapped, recipient) = (self.wrapped.clone(), self.recipient.clone());
        let what = Computation::UnwrapHost { wrapping, mechanism, wrapped, recipient };
        Ok(Decided::read(case.computed(what, Computed::sealed)?.clone()))
    }
}

/// The direction of an operation, which selects the key of an RSA pair.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    /// Unwrapping, with the private key.
    In,
    /// Wrapping, with the public key.
    Out,
}

impl Case<'_> {
    /// Returns a key that the caller may use and that matches the mechanism.
    fn wrapping_key(&self, handle: KeyHandle, way: Way, mechanism: &WrapMechanism) -> Result<&Key, Refusal> {
        let key = self.usable_key(handle)?;
        // Whether the padding was valid is an oracle that reveals the plaintext (Bleichenbacher's attack).
        if *mechanism == WrapMechanism::RsaPkcs && self.hsm.keys.is_guarded(key) {
            return Err(Refusal::KeyUnfit);
        }
        let key_type = mechanism.key_type();
        let class = match way {
            Way::In | Way::Out if key_type != KeyType::Rsa => KeyClass::Secret,
            Way::In => KeyClass::Private,
            Way::Out => KeyClass::Public,
        };
        let fits = (key.attributes.class, key.attributes.key_type) == (class, key_type);
        if fits { Ok(key) } else { Err(Refusal::KeyUnfit) }
    }
}

/// Rejects combinations of class and type that cannot be unwrapped.
fn must_have_value(class: KeyClass, key_type: KeyType) -> Result<(), Refusal> {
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

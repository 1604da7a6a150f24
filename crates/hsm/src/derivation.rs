//! The rule for key derivation.
//!
//! Only a key's owner may derive from it, so that a user who may merely use it cannot obtain keys of their
//! own.

use std::slice;

use super::{Case, Computation, Computed, Decide, NewKey, Ruling};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::derivation::{Derivation, DeriveKey, MAX_INFO};
use protocol::key::{KeyClass, KeyHandle, Template};

/// The minimum length of a key derived from a guarded one. A shorter key could be found by brute force, a
/// byte at a time, because a derived key often begins like a shorter one.
const SHORTEST_GUARDED: u32 = 16;

impl Decide for DeriveKey {
    fn decide(&self, case: &Case<'_>) -> Ruling<KeyHandle> {
        must_fit(&self.derivation)?;
        case.check_each(slice::from_ref(&self.template))?;
        let base = case.own_key(self.base)?;
        let is_guarded = case.hsm.keys.is_guarded(base);
        if !base.attributes.derive
            || base.attributes.class == KeyClass::Public
            || !self.derivation.accepts(base.attributes.key_type)
            || (is_guarded && self.bytes < SHORTEST_GUARDED)
        {
            return Err(Refusal::KeyUnfit.into());
        }
        let what = Computation::Derive {
            base: base.material.clone(),
            derivation: self.derivation.clone(),
            key_type: self.key_type,
            bytes: self.bytes,
        };
        let new = case.computed(what, Computed::key)?;
        let attributes = self.template.flags.given_to(new.attributes.clone());
        let attributes = Attributes {
            // Otherwise the owner of a guarded key could extract a secret that it shares with others.
            wrap_with_trusted: attributes.wrap_with_trusted || is_guarded,
            always_sensitive: base.attributes.always_sensitive,
            never_extractable: base.attributes.never_extractable,
            ..attributes
        };
        let new = NewKey { attributes, material: new.material.clone() };
        case.create_one(&Template::from(self.template.clone()), &new)
    }
}

/// Rejects parameters that are too long.
fn must_fit(derivation: &Derivation) -> Result<(), Refusal> {
    let parts = match derivation {
        Derivation::Agreement { public, kdf } => {
            [public.len(), kdf.as_ref().map_or(0, |kdf| kdf.shared_info.len())]
        }
        Derivation::Counter { before, after, .. } => [before.len(), after.len()],
    };
    if parts.iter().all(|length| *length <= MAX_INFO) { Ok(()) } else { Err(Refusal::InvalidInput) }
}

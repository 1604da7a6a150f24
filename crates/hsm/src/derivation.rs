//! The rule for key derivation.
//!
//! Only a key's owner may derive from it. Otherwise a user with whom the key is merely shared could derive keys from
//! it, and would own them.
//!
//! A *guarded* key is one that only trusted keys may wrap (see `trust`). A key that is derived from it is guarded too.

use std::slice;

use super::{Computation, ComputationOutput, Context, Decide, NewKey, RuleResult};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::derivation::{Derivation, DeriveKey, MAX_INFO};
use protocol::key::{KeyClass, KeyHandle, Template};

/// The minimum length, in bytes, of a key that is derived from a guarded key. A derived key often begins with the bytes
/// of a shorter key from the same derivation. Without a minimum, a caller could derive keys of 1, 2, 3 and more bytes,
/// and find each new byte by brute force.
const MIN_GUARDED_LEN: u32 = 16;

impl Decide for DeriveKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyHandle> {
        check_lengths(&self.derivation)?;
        context.check_key_templates(slice::from_ref(&self.template))?;

        let base = context.own_key(self.base)?;
        let is_guarded = context.hsm.keys.is_guarded(base);
        if !base.attributes.derive
            || base.attributes.class == KeyClass::Public
            || !self.derivation.accepts(base.attributes.key_type)
            || (is_guarded && self.bytes < MIN_GUARDED_LEN)
        {
            return Err(Refusal::KeyUnfit.into());
        }

        let computation = Computation::Derive {
            base: base.material.clone(),
            derivation: self.derivation.clone(),
            key_type: self.key_type,
            bytes: self.bytes,
        };
        let new = context.computed(computation, ComputationOutput::key)?;

        let attributes = self.template.flags.apply_to(new.attributes.clone());
        let attributes = Attributes {
            // If a key derived from a guarded key were not guarded, its owner could extract a secret that the base key
            // shares with others, such as the result of ECDH.
            wrap_with_trusted: attributes.wrap_with_trusted || is_guarded,
            always_sensitive: base.attributes.always_sensitive,
            never_extractable: base.attributes.never_extractable,
            ..attributes
        };
        let new = NewKey { attributes, material: new.material.clone() };
        context.create_one(&Template::from(self.template.clone()), &new)
    }
}

/// Rejects parameters that are too long.
fn check_lengths(derivation: &Derivation) -> Result<(), Refusal> {
    let parts = match derivation {
        Derivation::Agreement { public, kdf } => {
            [public.len(), kdf.as_ref().map_or(0, |kdf| kdf.shared_info.len())]
        }
        Derivation::Counter { before, after, .. } => [before.len(), after.len()],
    };
    if parts.iter().all(|length| *length <= MAX_INFO) { Ok(()) } else { Err(Refusal::InvalidInput) }
}

//! The rule for key derivation.
//!
//! Only a key's owner may derive from it, so that a user who may merely use it cannot obtain keys of their
//! own.

use std::slice;

use super::{Computation, ComputationOutput, Context, Decide, NewKey, RuleResult};
use protocol::Refusal;
use protocol::attribute::Attributes;
use protocol::derivation::{Derivation, DeriveKey, MAX_INFO};
use protocol::key::{KeyClass, KeyHandle, Template};

/// The minimum length of a key derived from a guarded one. A shorter key could be found by brute force, a
/// byte at a time, because a derived key often begins like a shorter one.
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
            // Otherwise the owner of a guarded key could extract a secret that it shares with others.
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

//! The rules for signatures.

use super::{Accepted, Computation, ComputationOutput, Context, Decide, Key, RuleResult};
use protocol::Refusal;
use protocol::key::{Hash, KeyClass, MAX_MESSAGE, Sign, SignMechanism, SignScheme, Signature, Verify};

impl Decide for Sign {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Signature> {
        let key = context.usable_key(self.handle)?;
        if !key.attributes.sign {
            return Err(Refusal::KeyUnfit.into());
        }
        check_input(key, KeyClass::Private, self.mechanism, &self.hash)?;
        // A raw RSA signature is the same computation as a decryption. If the key protects other keys, the caller could
        // use it to decrypt a wrapped key.
        if self.mechanism.scheme == SignScheme::RsaRaw && context.hsm.keys.protects_keys(key) {
            return Err(Refusal::KeyUnfit.into());
        }
        let key = key.material.clone();
        let Self { mechanism, hash, .. } = self.clone();
        let signature =
            context.computed(Computation::Sign { key, mechanism, hash }, ComputationOutput::bytes)?;
        Ok(Accepted::read(Signature(signature.clone())))
    }
}

impl Decide for Verify {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let key = context.usable_key(self.handle)?;
        if !key.attributes.verify {
            return Err(Refusal::KeyUnfit.into());
        }
        check_input(key, KeyClass::Public, self.mechanism, &self.hash)?;
        let key = key.material.clone();
        let Self { mechanism, hash, signature, .. } = self.clone();
        context
            .computed(Computation::Verify { key, mechanism, hash, signature }, ComputationOutput::bytes)?;
        Ok(Accepted::read(()))
    }
}

/// Rejects a key that does not match the mechanism, and input of a length that the mechanism cannot sign. Depending on
/// the scheme, the request's `hash` is a hash or the message itself.
fn check_input(key: &Key, class: KeyClass, mechanism: SignMechanism, hash: &[u8]) -> Result<(), Refusal> {
    if (key.attributes.class, key.attributes.key_type) != (class, mechanism.scheme.key_type()) {
        return Err(Refusal::KeyUnfit);
    }
    if key.attributes.is_ed25519() != mechanism.scheme.is_ed25519() {
        return Err(Refusal::KeyUnfit);
    }
    let modulus_len = key.attributes.modulus.as_ref().map_or(0, Vec::len);
    let fits = match mechanism.scheme {
        SignScheme::RsaPkcsAny => hash.len().saturating_add(PKCS1_PADDING) <= modulus_len,
        SignScheme::RsaRaw => hash.len() == modulus_len,
        SignScheme::Ed25519 | SignScheme::MlDsa => hash.len() <= MAX_MESSAGE,
        SignScheme::Ed25519ph => mechanism.hash == Hash::Sha512 && hash.len() == mechanism.hash.bytes(),
        SignScheme::MlDsaMu => hash.len() == ML_DSA_MU_LEN,
        SignScheme::RsaPss
        | SignScheme::RsaPssWithSalt(_)
        | SignScheme::RsaPkcs
        | SignScheme::Ecdsa
        | SignScheme::Dsa => hash.len() == mechanism.hash.bytes(),
    };
    if fits { Ok(()) } else { Err(Refusal::InvalidInput) }
}

/// The minimum length of PKCS #1 v1.5 padding.
const PKCS1_PADDING: usize = 11;

/// The length of µ, the hash of the message and the public key that ML-DSA signs (FIPS 204).
const ML_DSA_MU_LEN: usize = 64;

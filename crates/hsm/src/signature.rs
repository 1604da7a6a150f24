//! The rules for signatures.

use super::{Case, Computation, Computed, Decide, Decided, Key, Ruling};
use protocol::Refusal;
use protocol::key::{Hash, KeyClass, MAX_MESSAGE, Sign, SignMechanism, SignScheme, Signature, Verify};

impl Decide for Sign {
    fn decide(&self, case: &Case<'_>) -> Ruling<Signature> {
        let key = case.usable_key(self.handle)?;
        if !key.attributes.sign {
            return Err(Refusal::KeyUnfit.into());
        }
        must_fit(key, KeyClass::Private, self.mechanism, &self.hash)?;
        // A raw RSA signature would decrypt what was encrypted to the key.
        if self.mechanism.scheme == SignScheme::RsaRaw && case.hsm.keys.is_guarded(key) {
            return Err(Refusal::KeyUnfit.into());
        }
        let (key, mechanism, hash) = (key.material.clone(), self.mechanism, self.hash.clone());
        let signature = case.computed(Computation::Sign { key, mechanism, hash }, Computed::bytes)?;
        Ok(Decided::read(Signature(signature.clone())))
    }
}

impl Decide for Verify {
    fn decide(&self, case: &Case<'_>) -> Ruling<()> {
        let key = case.usable_key(self.handle)?;
        if !key.attributes.verify {
            return Err(Refusal::KeyUnfit.into());
        }
        must_fit(key, KeyClass::Public, self.mechanism, &self.hash)?;
        let (key, mechanism, hash) = (key.material.clone(), self.mechanism, self.hash.clone());
        let signature = self.signature.clone();
        case.computed(Computation::Verify { key, mechanism, hash, signature }, Computed::bytes)?;
        Ok(Decided::read(()))
    }
}

/// Rejects a key that does not match the mechanism, and input that it cannot sign.
fn must_fit(key: &Key, class: KeyClass, mechanism: SignMechanism, hash: &[u8]) -> Result<(), Refusal> {
    if (key.attributes.class, key.attributes.key_type) != (class, mechanism.scheme.key_type()) {
        return Err(Refusal::KeyUnfit);
    }
    if key.attributes.is_ed25519() != mechanism.scheme.is_ed25519() {
        return Err(Refusal::KeyUnfit);
    }
    let modulus = key.attributes.modulus.as_ref().map_or(0, Vec::len);
    let fits = match mechanism.scheme {
        SignScheme::RsaPkcsAny => hash.len().saturating_add(PKCS1_PADDING) <= modulus,
        SignScheme::RsaRaw => hash.len() == modulus,
        SignScheme::Ed25519 | SignScheme::MlDsa => hash.len() <= MAX_MESSAGE,
        SignScheme::Ed25519ph => mechanism.hash == Hash::Sha512 && hash.len() == mechanism.hash.bytes(),
        SignScheme::MlDsaMu => hash.len() == 64,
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

//! The rules for encryption and MACs of application data.
//!
//! A key that protects other keys (see `trust`) never decrypts for a caller. Nor does it encrypt raw blocks:
//! AES-GCM ciphertext is the data combined with encrypted counters, so anyone who can encrypt counters can
//! decrypt it.

use super::{Accepted, Computation, ComputationOutput, Context, Decide, Key, RuleResult};
use protocol::cipher::{
    Authenticate, CipherMechanism, Decrypt, DecryptMore, Encrypt, EncryptMore, MAX_DATA, MAX_MORE_DATA,
    MacMechanism, VerifyCode,
};
use protocol::key::{KeyClass, KeyHandle, KeyType, Signature};
use protocol::wrap::{SealedBytes, WrappedBytes};
use protocol::{Refusal, SecretBytes};

impl Decide for Encrypt {
    fn decide(&self, context: &Context<'_>) -> RuleResult<WrappedBytes> {
        check_length(self.data.expose())?;
        context.encrypt(self)
    }
}

impl Decide for EncryptMore {
    fn decide(&self, context: &Context<'_>) -> RuleResult<WrappedBytes> {
        check_more_blocks(&self.0.mechanism, self.0.data.expose())?;
        context.encrypt(&self.0)
    }
}

impl Decide for Decrypt {
    fn decide(&self, context: &Context<'_>) -> RuleResult<SealedBytes> {
        let tag = if let CipherMechanism::AesGcm(gcm) = &self.mechanism { gcm.tag.bytes() } else { 0 };
        check_length(self.encrypted.bytes.get(tag..).unwrap_or_default())?;
        context.decrypt(self)
    }
}

impl Decide for DecryptMore {
    fn decide(&self, context: &Context<'_>) -> RuleResult<SealedBytes> {
        check_more_blocks(&self.0.mechanism, &self.0.encrypted.bytes)?;
        context.decrypt(&self.0)
    }
}

impl Decide for Authenticate {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Signature> {
        let key = context.mac_key(self.key, self.mechanism, &self.data)?;
        if !key.attributes.sign {
            return Err(Refusal::KeyUnfit.into());
        }
        let key = key.material.clone();
        let mechanism = self.mechanism;
        let data = self.data.clone();
        let code =
            context.computed(Computation::Authenticate { key, mechanism, data }, ComputationOutput::bytes)?;
        Ok(Accepted::read(Signature(code.clone())))
    }
}

impl Decide for VerifyCode {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let key = context.mac_key(self.key, self.mechanism, &self.data)?;
        if !key.attributes.verify {
            return Err(Refusal::KeyUnfit.into());
        }
        let key = key.material.clone();
        let mechanism = self.mechanism;
        let data = self.data.clone();
        let code = self.code.clone();
        context.computed(Computation::VerifyCode { key, mechanism, data, code }, ComputationOutput::bytes)?;
        Ok(Accepted::read(()))
    }
}

impl Context<'_> {
    fn encrypt(&self, Encrypt { key, mechanism, data }: &Encrypt) -> RuleResult<WrappedBytes> {
        let key = self.cipher_key(*key, mechanism, KeyClass::Public)?;
        let protects_keys = self.hsm.keys.protects_keys(key);
        if !key.attributes.encrypt || (protects_keys && mechanism.reveals_blocks()) {
            return Err(Refusal::KeyUnfit.into());
        }
        // The key's attributes promise that the data can be decrypted, but that would always be rejected.
        if key.attributes.decrypt && key.attributes.class == KeyClass::Secret && protects_keys {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        let computation = Computation::Encrypt {
            key: key.material.clone(),
            mechanism: mechanism.clone(),
            data: data.clone(),
        };
        Ok(Accepted::read(self.computed(computation, ComputationOutput::wrapped)?.clone()))
    }

    fn decrypt(&self, decrypt: &Decrypt) -> RuleResult<SealedBytes> {
        let key = self.cipher_key(decrypt.key, &decrypt.mechanism, KeyClass::Private)?;
        if self.hsm.keys.protects_keys(key) {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        if !key.attributes.decrypt {
            return Err(Refusal::KeyUnfit.into());
        }
        let Decrypt { mechanism, encrypted, recipient, .. } = decrypt.clone();
        let computation = Computation::Decrypt { key: key.material.clone(), mechanism, encrypted, recipient };
        Ok(Accepted::read(self.computed(computation, ComputationOutput::sealed)?.clone()))
    }

    /// Returns a key that the caller may use and that matches the mechanism. For RSA, it must be of class
    /// `pair_class`.
    fn cipher_key(
        &self,
        handle: KeyHandle,
        mechanism: &CipherMechanism,
        pair_class: KeyClass,
    ) -> Result<&Key, Refusal> {
        let key = self.usable_key(handle)?;
        let key_type = mechanism.key_type();
        let class = if key_type == KeyType::Rsa { pair_class } else { KeyClass::Secret };
        let fits = (key.attributes.class, key.attributes.key_type) == (class, key_type);
        if fits { Ok(key) } else { Err(Refusal::KeyUnfit) }
    }

    fn mac_key(
        &self,
        handle: KeyHandle,
        mechanism: MacMechanism,
        data: &SecretBytes,
    ) -> Result<&Key, Refusal> {
        let key = self.usable_key(handle)?;
        if key.attributes.class != KeyClass::Secret || !mechanism.accepts(key.attributes.key_type) {
            return Err(Refusal::KeyUnfit);
        }
        check_length(data.expose())?;
        Ok(key)
    }
}

fn check_length(data: &[u8]) -> Result<(), Refusal> {
    if data.len() <= MAX_DATA { Ok(()) } else { Err(Refusal::InvalidInput) }
}

/// Only the block modes can continue a call.
fn check_more_blocks(mechanism: &CipherMechanism, data: &[u8]) -> Result<(), Refusal> {
    if mechanism.reveals_blocks() && data.len() <= MAX_MORE_DATA {
        Ok(())
    } else {
        Err(Refusal::InvalidInput)
    }
}

//! The rules for encryption and MACs of application data.
//!
//! A guarded key (see `Keys::is_guarded`) may protect other users' secrets, so it never decrypts for a
//! caller. Nor does it encrypt raw blocks: AES-GCM ciphertext is the data combined with encrypted counters,
//! so anyone who can encrypt counters can decrypt it.

use super::{Accepted, Computation, ComputationOutput, Context, Decide, Key, RuleResult};
use protocol::cipher::{Authenticate, CipherMechanism, Decrypt, Encrypt, MAX_DATA, MacMechanism, VerifyCode};
use protocol::key::{KeyClass, KeyHandle, KeyType, Signature};
use protocol::wrap::{SealedBytes, WrappedBytes};
use protocol::{Refusal, SecretBytes};

impl Decide for Encrypt {
    fn decide(&self, context: &Context<'_>) -> RuleResult<WrappedBytes> {
        check_length(self.data.expose())?;
        let key = context.cipher_key(self.key, &self.mechanism, KeyClass::Public)?;
        let reveals = self.mechanism.reveals_blocks() && context.hsm.keys.is_guarded(key);
        if !key.attributes.encrypt || reveals {
            return Err(Refusal::KeyUnfit.into());
        }
        // The key's attributes promise that the data can be decrypted, but that would always be rejected.
        if key.attributes.decrypt
            && key.attributes.class == KeyClass::Secret
            && context.hsm.keys.is_guarded(key)
        {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        let key = key.material.clone();
        let mechanism = self.mechanism.clone();
        let data = self.data.clone();
        Ok(Accepted::read(
            context
                .computed(Computation::Encrypt { key, mechanism, data }, ComputationOutput::wrapped)?
                .clone(),
        ))
    }
}

impl Decide for Decrypt {
    fn decide(&self, context: &Context<'_>) -> RuleResult<SealedBytes> {
        let tag = if let CipherMechanism::AesGcm(gcm) = &self.mechanism { gcm.tag.bytes() } else { 0 };
        check_length(self.encrypted.bytes.get(tag..).unwrap_or_default())?;
        let key = context.cipher_key(self.key, &self.mechanism, KeyClass::Private)?;
        if context.hsm.keys.is_guarded(key) {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        if !key.attributes.decrypt {
            return Err(Refusal::KeyUnfit.into());
        }
        let key = key.material.clone();
        let mechanism = self.mechanism.clone();
        let encrypted = self.encrypted.clone();
        let recipient = self.recipient.clone();
        let computation = Computation::Decrypt { key, mechanism, encrypted, recipient };
        Ok(Accepted::read(context.computed(computation, ComputationOutput::sealed)?.clone()))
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
        if (key.attributes.class, key.attributes.key_type) != (KeyClass::Secret, mechanism.key_type()) {
            return Err(Refusal::KeyUnfit);
        }
        check_length(data.expose())?;
        Ok(key)
    }
}

fn check_length(data: &[u8]) -> Result<(), Refusal> {
    if data.len() <= MAX_DATA { Ok(()) } else { Err(Refusal::InvalidInput) }
}

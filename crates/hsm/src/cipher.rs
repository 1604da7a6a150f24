//! The rules for encryption and MACs of application data.
//!
//! A guarded key (see `Keys::is_guarded`) may protect other users' secrets, so it never decrypts for a
//! caller. Nor does it encrypt raw blocks: AES-GCM ciphertext is the data combined with encrypted counters,
//! so anyone who can encrypt counters can decrypt it.

use super::{Case, Computation, Computed, Decide, Decided, Key, Ruling};
use protocol::cipher::{Authenticate, CipherMechanism, Decrypt, Encrypt, MAX_DATA, MacMechanism, VerifyCode};
use protocol::key::{KeyClass, KeyHandle, KeyType, Signature};
use protocol::wrap::{Sealed, WrappedBytes};
use protocol::{Refusal, SecretBytes};

impl Decide for Encrypt {
    fn decide(&self, case: &Case<'_>) -> Ruling<WrappedBytes> {
        must_fit(self.data.expose())?;
        let key = case.cipher_key(self.key, &self.mechanism, KeyClass::Public)?;
        let reveals = self.mechanism.reveals_blocks() && case.hsm.keys.is_guarded(key);
        if !key.attributes.encrypt || reveals {
            return Err(Refusal::KeyUnfit.into());
        }
        // The key's attributes promise that the data can be decrypted, but that would always be rejected.
        if key.attributes.decrypt && key.attributes.class == KeyClass::Secret && case.hsm.keys.is_guarded(key)
        {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        let (key, mechanism, data) = (key.material.clone(), self.mechanism.clone(), self.data.clone());
        Ok(Decided::read(
            case.computed(Computation::Encrypt { key, mechanism, data }, Computed::wrapped)?.clone(),
        ))
    }
}

impl Decide for Decrypt {
    fn decide(&self, case: &Case<'_>) -> Ruling<Sealed> {
        let tag = if let CipherMechanism::AesGcm(gcm) = &self.mechanism { gcm.tag.bytes() } else { 0 };
        must_fit(self.encrypted.bytes.get(tag..).unwrap_or_default())?;
        let key = case.cipher_key(self.key, &self.mechanism, KeyClass::Private)?;
        if case.hsm.keys.is_guarded(key) {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        if !key.attributes.decrypt {
            return Err(Refusal::KeyUnfit.into());
        }
        let (key, mechanism) = (key.material.clone(), self.mechanism.clone());
        let (encrypted, recipient) = (self.encrypted.clone(), self.recipient.clone());
        let what = Computation::Decrypt { key, mechanism, encrypted, recipient };
        Ok(Decided::read(case.computed(what, Computed::sealed)?.clone()))
    }
}

impl Decide for Authenticate {
    fn decide(&self, case: &Case<'_>) -> Ruling<Signature> {
        let key = case.mac_key(self.key, self.mechanism, &self.data)?;
        if !key.attributes.sign {
            return Err(Refusal::KeyUnfit.into());
        }
        let (key, mechanism, data) = (key.material.clone(), self.mechanism, self.data.clone());
        let code = case.computed(Computation::Authenticate { key, mechanism, data }, Computed::bytes)?;
        Ok(Decided::read(Signature(code.clone())))
    }
}

impl Decide for VerifyCode {
    fn decide(&self, case: &Case<'_>) -> Ruling<()> {
        let key = case.mac_key(self.key, self.mechanism, &self.data)?;
        if !key.attributes.verify {
            return Err(Refusal::KeyUnfit.into());
        }
        let (key, mechanism, data, code) =
            (key.material.clone(), self.mechanism, self.data.clone(), self.code.clone());
        case.computed(Computation::VerifyCode { key, mechanism, data, code }, Computed::bytes)?;
        Ok(Decided::read(()))
    }
}

impl Case<'_> {
    /// Returns a key that the caller may use and that matches the mechanism. For RSA, it must be of class
    /// `pair_class`.
    fn cipher_key(
        &self,
        handle: KeyHandle,
        mechanism: &CipherMechanism,
        half: KeyClass,
    ) -> Result<&Key, Refusal> {
        let key = self.usable_key(handle)?;
        let key_type = mechanism.key_type();
        let class = if key_type == KeyType::Rsa { half } else { KeyClass::Secret };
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
        must_fit(data.expose())?;
        Ok(key)
    }
}

fn must_fit(data: &[u8]) -> Result<(), Refusal> {
    if data.len() <= MAX_DATA { Ok(()) } else { Err(Refusal::InvalidInput) }
}

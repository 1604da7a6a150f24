//! The rules for encryption and MACs of application data.
//!
//! A key *protects other keys* if it could decrypt wrapped keys whose values must stay secret, as a trusted wrapping
//! key could (see `trust`). Such a key never decrypts for a caller. Nor does it encrypt in ECB, CBC or CTR mode:
//! AES-GCM ciphertext is the data combined with encrypted counter blocks, so anyone who can encrypt arbitrary blocks
//! can decrypt a key that was wrapped with AES-GCM.

use super::{Accepted, Computation, ComputationOutput, Context, Decide, Key, RuleResult};
use protocol::cipher::{
    Authenticate, CipherMechanism, Decrypt, DecryptMore, Encrypt, EncryptMore, MAX_DATA, MAX_MORE_DATA,
    MacMechanism, VerifyCode,
};
use protocol::key::{KeyClass, KeyHandle, KeyType, Signature};
use protocol::wrap::{SealedBytes, WrappedBytes};
use protocol::{Refusal, SecretBytes};

/// What a key is used for. Wrapping is a kind of encrypting, and unwrapping of decrypting.
#[derive(Clone, Copy)]
pub(super) enum Direction {
    Encrypting,
    Decrypting,
}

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
        // The limit applies to the ciphertext without its GCM tag.
        let tag_len = if let CipherMechanism::AesGcm(gcm) = &self.mechanism { gcm.tag.bytes() } else { 0 };
        check_length(self.encrypted.bytes.get(tag_len..).unwrap_or_default())?;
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
        let Self { mechanism, data, .. } = self.clone();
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
        let Self { mechanism, data, code, .. } = self.clone();
        context.computed(Computation::VerifyCode { key, mechanism, data, code }, ComputationOutput::bytes)?;
        Ok(Accepted::read(()))
    }
}

impl Context<'_> {
    fn encrypt(&self, Encrypt { key: handle, mechanism, data }: &Encrypt) -> RuleResult<WrappedBytes> {
        let key = self.cipher_key(*handle, mechanism.key_type(), Direction::Encrypting)?;
        let protects_keys = self.hsm.keys.protects_keys(key);
        if !key.attributes.encrypt || (protects_keys && mechanism.reveals_blocks()) {
            return Err(Refusal::KeyUnfit.into());
        }
        // This key's `decrypt` attribute suggests that it can decrypt the data again, but the HSM would always refuse
        // that. Refusing now keeps the caller from producing ciphertext that it cannot read.
        if key.attributes.decrypt && key.attributes.class == KeyClass::Secret && protects_keys {
            return Err(Refusal::TrustedKeyDecrypts.into());
        }
        let computation = Computation::Encrypt {
            key: key.material.clone(),
            mechanism: mechanism.clone(),
            data: data.clone(),
        };
        let encrypted = self.computed(computation, ComputationOutput::wrapped)?.clone();
        Ok(Accepted::new(encrypted, self.hsm.keys.encryption_events(*handle, key)))
    }

    fn decrypt(&self, decrypt: &Decrypt) -> RuleResult<SealedBytes> {
        let key = self.cipher_key(decrypt.key, decrypt.mechanism.key_type(), Direction::Decrypting)?;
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

    /// Returns a key that the caller may use and that has a mechanism's key type. It must be a secret key, or the
    /// key of an RSA pair that works in this direction.
    pub(super) fn cipher_key(
        &self,
        handle: KeyHandle,
        key_type: KeyType,
        direction: Direction,
    ) -> Result<&Key, Refusal> {
        let key = self.usable_key(handle)?;
        let class = match (key_type, direction) {
            (KeyType::Rsa, Direction::Encrypting) => KeyClass::Public,
            (KeyType::Rsa, Direction::Decrypting) => KeyClass::Private,
            _ => KeyClass::Secret,
        };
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

/// Checks an [`EncryptMore`] or [`DecryptMore`], which continues data that was too long for one request. Only ECB, CBC
/// and CTR can be continued, and those are the modes for which `reveals_blocks` is true.
fn check_more_blocks(mechanism: &CipherMechanism, data: &[u8]) -> Result<(), Refusal> {
    if mechanism.reveals_blocks() && data.len() <= MAX_MORE_DATA {
        Ok(())
    } else {
        Err(Refusal::InvalidInput)
    }
}

//! Encryption, decryption and MACs of application data.

use aws_lc_rs::cipher::{DecryptingKey, DecryptionContext, EncryptingKey, EncryptionContext};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::iv::FixedLength;
use aws_lc_rs::{cmac, hmac};
use zeroize::Zeroizing;

use super::keys::symmetric::cipher_key;
use super::signing::raw;
use super::wrapping::{self, WrappingKey};
use protocol::cipher::{CipherMechanism, MacMechanism};
use protocol::key::Hash;
use protocol::wrap::WrappedBytes;
use protocol::wrapping::WrapMechanism;

/// The error for a key, mechanism and data that do not match, or for altered data. It deliberately does not say which
/// of these was the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the data does not fit the key and the mechanism")]
pub struct CipherError;

impl From<Unspecified> for CipherError {
    fn from(_: Unspecified) -> Self {
        Self
    }
}

/// Encrypts with a secret key, or with a public key in SubjectPublicKeyInfo form.
///
/// # Errors
///
/// Fails if the key, mechanism and data do not match.
pub fn encrypt(mechanism: &CipherMechanism, key: &[u8], data: &[u8]) -> Result<WrappedBytes, CipherError> {
    let cipher_key = || cipher_key(mechanism.key_type(), key);
    // Some mechanisms also wrap keys. For those, the data is passed to `wrapping` in place of a key's value.
    let wrap = |mechanism, key| wrapping::wrap(&mechanism, key, data).map_err(|_| CipherError);
    let (cipher, context) = match mechanism {
        CipherMechanism::AesGcm(gcm) => {
            return wrap(WrapMechanism::AesGcm(gcm.clone()), WrappingKey::Aes(key));
        }
        CipherMechanism::RsaPkcs => return wrap(WrapMechanism::RsaPkcs, WrappingKey::RsaPublic(key)),
        CipherMechanism::RsaOaep(hash) => {
            return wrap(WrapMechanism::RsaOaep(*hash), WrappingKey::RsaPublic(key));
        }
        CipherMechanism::RsaRaw => {
            return Ok(WrappedBytes {
                bytes: raw::encrypt(key, data).map_err(|_| CipherError)?,
                iv: Vec::new(),
            });
        }
        CipherMechanism::AesCbc(iv) => {
            (EncryptingKey::cbc(cipher_key()?)?, EncryptionContext::Iv128(FixedLength::from(*iv)))
        }
        CipherMechanism::AesCtr(counter) => {
            (EncryptingKey::ctr(cipher_key()?)?, EncryptionContext::Iv128(FixedLength::from(*counter)))
        }
        CipherMechanism::AesEcb | CipherMechanism::TripleDesEcb => {
            (EncryptingKey::ecb(cipher_key()?)?, EncryptionContext::None)
        }
        CipherMechanism::TripleDesCbc(iv) => {
            (EncryptingKey::cbc(cipher_key()?)?, EncryptionContext::Iv64(FixedLength::from(*iv)))
        }
    };

    check_block_alignment(mechanism, data)?;
    let mut bytes = data.to_vec();
    if !bytes.is_empty() {
        cipher.less_safe_encrypt(&mut bytes, context)?;
    }
    Ok(WrappedBytes { bytes, iv: Vec::new() })
}

/// Decrypts with a secret key, or with a private key in PKCS #8.
///
/// # Errors
///
/// Returns the same error for every cause.
pub fn decrypt(
    mechanism: &CipherMechanism,
    key: &[u8],
    encrypted: &WrappedBytes,
) -> Result<Zeroizing<Vec<u8>>, CipherError> {
    let cipher_key = || cipher_key(mechanism.key_type(), key);
    let unwrap = |mechanism, key| wrapping::unwrap(&mechanism, key, encrypted).map_err(|_| CipherError);
    let (cipher, context) = match mechanism {
        CipherMechanism::AesGcm(gcm) => {
            return unwrap(WrapMechanism::AesGcm(gcm.clone()), WrappingKey::Aes(key));
        }
        CipherMechanism::RsaPkcs => return unwrap(WrapMechanism::RsaPkcs, WrappingKey::RsaPrivate(key)),
        CipherMechanism::RsaOaep(hash) => {
            return unwrap(WrapMechanism::RsaOaep(*hash), WrappingKey::RsaPrivate(key));
        }
        CipherMechanism::RsaRaw => {
            return raw::decrypt(key, &encrypted.bytes).map(Zeroizing::new).map_err(|_| CipherError);
        }
        CipherMechanism::AesCbc(iv) => {
            (DecryptingKey::cbc(cipher_key()?)?, DecryptionContext::Iv128(FixedLength::from(*iv)))
        }
        CipherMechanism::AesCtr(counter) => {
            (DecryptingKey::ctr(cipher_key()?)?, DecryptionContext::Iv128(FixedLength::from(*counter)))
        }
        CipherMechanism::AesEcb | CipherMechanism::TripleDesEcb => {
            (DecryptingKey::ecb(cipher_key()?)?, DecryptionContext::None)
        }
        CipherMechanism::TripleDesCbc(iv) => {
            (DecryptingKey::cbc(cipher_key()?)?, DecryptionContext::Iv64(FixedLength::from(*iv)))
        }
    };

    check_block_alignment(mechanism, &encrypted.bytes)?;
    let mut data = Zeroizing::new(encrypted.bytes.clone());
    if !data.is_empty() {
        cipher.decrypt(&mut data, context)?;
    }
    Ok(data)
}

/// Computes a MAC.
///
/// # Errors
///
/// Fails if the key is not valid for the mechanism.
pub fn compute_mac(mechanism: MacMechanism, key: &[u8], data: &[u8]) -> Result<Vec<u8>, CipherError> {
    match mechanism {
        MacMechanism::Hmac(hash) => Ok(hmac::sign(&hmac_key(hash, key), data).as_ref().to_vec()),
        MacMechanism::AesCmac => Ok(cmac::sign(&cmac_key(key)?, data)?.as_ref().to_vec()),
    }
}

/// Verifies a MAC in constant time.
///
/// # Errors
///
/// Fails if the MAC is wrong, or the key is not valid for the mechanism.
pub fn verify(mechanism: MacMechanism, key: &[u8], data: &[u8], tag: &[u8]) -> Result<(), CipherError> {
    match mechanism {
        MacMechanism::Hmac(hash) => Ok(hmac::verify(&hmac_key(hash, key), data, tag)?),
        MacMechanism::AesCmac => Ok(cmac::verify(&cmac_key(key)?, data, tag)?),
    }
}

fn check_block_alignment(mechanism: &CipherMechanism, data: &[u8]) -> Result<(), CipherError> {
    let is_stream = matches!(mechanism, CipherMechanism::AesCtr(_));
    if is_stream || data.len().is_multiple_of(mechanism.block()) { Ok(()) } else { Err(CipherError) }
}

fn hmac_key(hash: Hash, key: &[u8]) -> hmac::Key {
    let algorithm = match hash {
        Hash::Sha1 => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        Hash::Sha224 => hmac::HMAC_SHA224,
        Hash::Sha256 => hmac::HMAC_SHA256,
        Hash::Sha384 => hmac::HMAC_SHA384,
        Hash::Sha512 => hmac::HMAC_SHA512,
    };
    hmac::Key::new(algorithm, key)
}

fn cmac_key(key: &[u8]) -> Result<cmac::Key, CipherError> {
    let algorithm = match key.len() {
        16 => cmac::AES_128,
        24 => cmac::AES_192,
        32 => cmac::AES_256,
        _ => return Err(CipherError),
    };
    Ok(cmac::Key::new(algorithm, key)?)
}

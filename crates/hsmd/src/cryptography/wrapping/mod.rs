//! Wraps and unwraps keys with every mechanism of the HSM: AES key wrap, AES-GCM and RSA.

mod gcm;
mod rsa;

use zeroize::Zeroizing;

pub(crate) use self::rsa::is_temporary_key;
use super::keys::{self, PlaintextKey};
use crypto::key_wrap::{self, UnsuitableKeyError};
pub use crypto::key_wrap::{KeyUnwrapError, KeyWrapError};
use protocol::key::{KeyClass, KeyType};
use protocol::wrap::WrappedBytes;
use protocol::wrapping::WrapMechanism;

/// The value of a wrapping or unwrapping key.
#[derive(Clone, Copy)]
pub enum WrappingKey<'a> {
    /// An AES key of 16, 24 or 32 bytes, for both directions.
    Aes(&'a [u8]),
    /// An RSA public key in SubjectPublicKeyInfo form, for wrapping.
    RsaPublic(&'a [u8]),
    /// An RSA private key in PKCS #8, for unwrapping.
    RsaPrivate(&'a [u8]),
}

impl<'a> WrappingKey<'a> {
    fn aes(self) -> Result<&'a [u8], UnsuitableKeyError> {
        if let Self::Aes(key) = self { Ok(key) } else { Err(UnsuitableKeyError) }
    }

    fn rsa_public(self) -> Result<&'a [u8], UnsuitableKeyError> {
        if let Self::RsaPublic(key) = self { Ok(key) } else { Err(UnsuitableKeyError) }
    }

    fn rsa_private(self) -> Result<&'a [u8], UnsuitableKeyError> {
        if let Self::RsaPrivate(key) = self { Ok(key) } else { Err(UnsuitableKeyError) }
    }
}

/// Wraps a value. The AES-GCM IV is always random: a repeated IV would reveal the value, so callers cannot
/// choose it.
///
/// # Errors
///
/// Fails if the key does not suit the mechanism, or the mechanism cannot wrap a value of this length.
pub fn wrap(
    mechanism: &WrapMechanism,
    key: WrappingKey<'_>,
    value: &[u8],
) -> Result<WrappedBytes, KeyWrapError> {
    let bytes = match mechanism {
        WrapMechanism::AesWrapPkcs5 => key_wrap::wrap_pkcs5(key.aes()?, value),
        WrapMechanism::AesWrap => key_wrap::wrap(key.aes()?, value),
        WrapMechanism::AesWrapPad => key_wrap::wrap_with_padding(key.aes()?, value),
        WrapMechanism::AesGcm(gcm) => {
            let (iv, bytes) = gcm::seal(key.aes()?, gcm, value)?;
            return Ok(WrappedBytes { bytes, iv: iv.to_vec() });
        }
        WrapMechanism::CloudHsmAesGcm(gcm) => {
            gcm::seal(key.aes()?, gcm, value).map(|(iv, bytes)| [iv.as_slice(), &bytes].concat())
        }
        WrapMechanism::RsaAes(hash) => rsa::wrap_with_aes(key.rsa_public()?, *hash, value),
        WrapMechanism::RsaOaep(hash) => rsa::encrypt_oaep(key.rsa_public()?, *hash, value),
        WrapMechanism::RsaPkcs => rsa::encrypt_pkcs1(key.rsa_public()?, value),
    };
    Ok(WrappedBytes { bytes: bytes?, iv: Vec::new() })
}

/// Unwraps a value.
///
/// Every failure gives the same error, and no step is skipped that would reveal how far decryption got. That
/// is enough for every mechanism except [`RsaPkcs`](WrapMechanism::RsaPkcs).
///
/// PKCS #1 v1.5 is inherently weak: whether an altered ciphertext decrypts is the oracle of Bleichenbacher's attack. A
/// user who may unwrap with this mechanism can decrypt what others wrapped for the same key, in ten thousand to a
/// million calls. [`unwrap_key`] makes that harder, because it succeeds only if the plaintext is a key of the requested
/// type. However, any bytes are a valid generic secret. So the mechanism must not be allowed for a key whose users are
/// not meant to learn the values that are wrapped for that key.
///
/// # Errors
///
/// Returns the same error for every cause.
pub fn unwrap(
    mechanism: &WrapMechanism,
    key: WrappingKey<'_>,
    wrapped: &WrappedBytes,
) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    let WrappedBytes { bytes, iv } = wrapped;
    let needs_separate_iv = matches!(mechanism, WrapMechanism::AesGcm(_));
    let has_separate_iv = !iv.is_empty();
    if has_separate_iv != needs_separate_iv {
        return Err(KeyUnwrapError);
    }
    match mechanism {
        WrapMechanism::AesWrapPkcs5 => key_wrap::unwrap_pkcs5(key.aes()?, bytes),
        WrapMechanism::AesWrap => key_wrap::unwrap(key.aes()?, bytes),
        WrapMechanism::AesWrapPad => key_wrap::unwrap_with_padding(key.aes()?, bytes),
        WrapMechanism::AesGcm(gcm) => gcm::open(key.aes()?, gcm, iv, bytes),
        WrapMechanism::CloudHsmAesGcm(gcm) => {
            let (iv, bytes) = bytes.split_at_checked(gcm::IV_LEN).ok_or(KeyUnwrapError)?;
            gcm::open(key.aes()?, gcm, iv, bytes)
        }
        WrapMechanism::RsaAes(hash) => rsa::unwrap_with_aes(key.rsa_private()?, *hash, bytes),
        WrapMechanism::RsaOaep(hash) => rsa::decrypt_oaep(key.rsa_private()?, *hash, bytes),
        WrapMechanism::RsaPkcs => rsa::decrypt_pkcs1(key.rsa_private()?, bytes),
    }
}

/// Unwraps a key, and gives it the attributes of an imported key.
///
/// # Errors
///
/// Returns the same error whether decryption fails or the value is not a key of this class and type.
pub fn unwrap_key(
    mechanism: &WrapMechanism,
    key: WrappingKey<'_>,
    wrapped: &WrappedBytes,
    (class, key_type): (KeyClass, KeyType),
) -> Result<PlaintextKey, KeyUnwrapError> {
    let value = unwrap(mechanism, key, wrapped)?;
    keys::of_class(class, key_type, &value).map_err(|_| KeyUnwrapError)
}

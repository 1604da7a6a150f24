//! Key import: validates and normalizes key values from outside the HSM.

use aws_lc_rs::error::{KeyRejected, Unspecified};
use der::Decode;
use pkcs8::spki::SubjectPublicKeyInfoRef;

use super::{PlaintextKey, dsa, ec, ed25519, encoding, rsa, symmetric};
use protocol::key::{KeyClass, KeyType};

/// The error for bytes that are not a key of a supported type and size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not a key of a kind and size that an HSM holds")]
pub struct InvalidKeyError;

impl From<Unspecified> for InvalidKeyError {
    fn from(_: Unspecified) -> Self {
        Self
    }
}

impl From<KeyRejected> for InvalidKeyError {
    fn from(_: KeyRejected) -> Self {
        Self
    }
}

impl From<der::Error> for InvalidKeyError {
    fn from(_: der::Error) -> Self {
        Self
    }
}

/// Imports a [secret] or a [private] key.
pub(crate) fn of_class(
    class: KeyClass,
    key_type: KeyType,
    value: &[u8],
) -> Result<PlaintextKey, InvalidKeyError> {
    match class {
        KeyClass::Secret => secret(key_type, value),
        KeyClass::Private => private(key_type, value),
        KeyClass::Public => Err(InvalidKeyError),
    }
}

/// Imports a secret key: AES of 16, 24 or 32 bytes, 3DES of 24 bytes, or a generic secret of 1 to 3584 bytes.
///
/// The parity bits of a 3DES key are ignored, but its three parts must differ, and none may be a weak DES
/// key.
///
/// # Errors
///
/// Fails if the type is not a secret key type, or the length is not valid for it.
pub fn secret(key_type: KeyType, value: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    symmetric::key(key_type, value)
}

/// Imports a private key in PKCS #8. The supported keys are:
///
/// * RSA of 2048 to 4096 bits, with an odd public exponent from 65537 to 2147483647;
/// * EC on P-224, P-256, P-384, P-521, secp256k1 or Ed25519;
/// * DSA with a prime of 2048 or 3072 bits.
///
/// Any valid DER is accepted, and re-encoded as the HSM would have written the key.
///
/// # Errors
///
/// Fails if the bytes are not a valid key of `key_type`.
pub fn private(key_type: KeyType, pkcs8: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    let (actual_type, bare) = encoding::bare_private_key(pkcs8)?;
    match actual_type {
        _ if actual_type != key_type => Err(InvalidKeyError),
        KeyType::Rsa => rsa::private(&bare),
        KeyType::Ec => ed25519::private(&bare).or_else(|_| ec::private(&bare)),
        KeyType::Dsa => dsa::private(&bare),
        KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes | KeyType::MlDsa => Err(InvalidKeyError),
    }
}

/// Imports a public key in SubjectPublicKeyInfo form.
///
/// Supports the same keys as [`private`]. An EC point must be uncompressed, because none of the libraries decompresses
/// points on all curves.
///
/// # Errors
///
/// Fails if the bytes are not a valid key of a supported type, or if other bytes follow the key.
pub fn public(spki: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    let key = SubjectPublicKeyInfoRef::from_der(spki)?;
    match encoding::key_type_of(key.algorithm.oid)? {
        KeyType::Rsa => rsa::public(spki),
        KeyType::Ec => ed25519::public(spki).or_else(|_| ec::public(spki, &key)),
        KeyType::Dsa => dsa::public(&key),
        KeyType::GenericSecret | KeyType::TripleDes | KeyType::Aes | KeyType::MlDsa => Err(InvalidKeyError),
    }
}

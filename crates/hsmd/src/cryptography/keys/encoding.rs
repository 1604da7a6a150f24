//! Parses and normalizes DER before it is passed to the cryptographic libraries.

use crypto::oid::{DSA, EC, RSA};
use der::{Decode, Encode};
use pkcs8::spki::SubjectPublicKeyInfoRef;
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use zeroize::Zeroizing;

use super::{InvalidKeyError, ed25519};
use protocol::key::KeyType;

/// Returns the key type that an algorithm identifier denotes.
pub(super) fn kind(oid: ObjectIdentifier) -> Result<KeyType, InvalidKeyError> {
    match oid {
        RSA => Ok(KeyType::Rsa),
        EC | ed25519::OID => Ok(KeyType::Ec),
        DSA => Ok(KeyType::Dsa),
        _ => Err(InvalidKeyError),
    }
}

/// Strips PKCS #8 of its attributes and of the optional public key, which might belong to another key.
pub(super) fn bare_private_key(pkcs8: &[u8]) -> Result<(KeyType, Zeroizing<Vec<u8>>), InvalidKeyError> {
    let key = PrivateKeyInfoRef::from_der(pkcs8)?;
    let bare = PrivateKeyInfoRef::new(key.algorithm, key.private_key).to_der()?;
    Ok((kind(key.algorithm.oid)?, Zeroizing::new(bare)))
}

/// Parses a SubjectPublicKeyInfo. Trailing bytes are an error.
pub(super) fn public_key(spki: &[u8]) -> Result<SubjectPublicKeyInfoRef<'_>, InvalidKeyError> {
    Ok(SubjectPublicKeyInfoRef::from_der(spki)?)
}

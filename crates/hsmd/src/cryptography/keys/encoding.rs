//! Parses and normalizes DER before it is passed to the cryptographic libraries.

use crypto::oid::{DSA, EC, RSA};
use der::{Decode, Encode};
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use zeroize::Zeroizing;

use super::{InvalidKeyError, ed25519};
use protocol::key::KeyType;

/// Returns the key type that an algorithm identifier denotes.
pub(super) fn key_type_of(oid: ObjectIdentifier) -> Result<KeyType, InvalidKeyError> {
    match oid {
        RSA => Ok(KeyType::Rsa),
        EC | ed25519::OID => Ok(KeyType::Ec),
        DSA => Ok(KeyType::Dsa),
        _ => Err(InvalidKeyError),
    }
}

/// Returns the type of a private key in PKCS #8, and the key without its optional fields: the PKCS #8 attributes, and
/// the public key, which might belong to another private key.
pub(super) fn bare_private_key(pkcs8: &[u8]) -> Result<(KeyType, Zeroizing<Vec<u8>>), InvalidKeyError> {
    let key = PrivateKeyInfoRef::from_der(pkcs8)?;
    let bare = PrivateKeyInfoRef::new(key.algorithm, key.private_key).to_der()?;
    Ok((key_type_of(key.algorithm.oid)?, Zeroizing::new(bare)))
}

//! DER, before the libraries see it.

use crypto::oid::{DSA, EC, RSA};
use der::{Decode, Encode};
use pkcs8::spki::SubjectPublicKeyInfoRef;
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use zeroize::Zeroizing;

use super::{NotAKey, ed25519};
use protocol::key::KeyType;

/// The kind of pair that an algorithm identifier names.
pub(super) fn kind(oid: ObjectIdentifier) -> Result<KeyType, NotAKey> {
    match oid {
        RSA => Ok(KeyType::Rsa),
        EC | ed25519::OID => Ok(KeyType::Ec),
        DSA => Ok(KeyType::Dsa),
        _ => Err(NotAKey),
    }
}

/// PKCS #8 and nothing beside it: no attributes, no second copy of the public key that might be another's.
pub(super) fn bare_private_key(pkcs8: &[u8]) -> Result<(KeyType, Zeroizing<Vec<u8>>), NotAKey> {
    let key = PrivateKeyInfoRef::from_der(pkcs8)?;
    let bare = PrivateKeyInfoRef::new(key.algorithm, key.private_key).to_der()?;
    Ok((kind(key.algorithm.oid)?, Zeroizing::new(bare)))
}

/// Reads a SubjectPublicKeyInfo; nothing may follow it.
pub(super) fn public_key(spki: &[u8]) -> Result<SubjectPublicKeyInfoRef<'_>, NotAKey> {
    Ok(SubjectPublicKeyInfoRef::from_der(spki)?)
}

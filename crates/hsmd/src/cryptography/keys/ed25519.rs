//! Ed25519 key pairs. These use `ed25519-dalek` throughout, because aws-lc-rs has no Ed25519ph.

use aws_lc_rs::rand;
use der::asn1::{BitStringRef, OctetStringRef};
use der::{Decode, Encode};
use ed25519_dalek::{SigningKey, VerifyingKey};
use pkcs8::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use zeroize::Zeroizing;

use super::fresh::{blank, pair_kcv};
use super::{Fresh, NotAKey};
use protocol::attribute::{Attributes, ED25519_BITS};
use protocol::key::{Curve, KeyClass, KeyType};

/// The algorithm identifier of RFC 8410.
pub(super) const OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.101.112");

const ALGORITHM: AlgorithmIdentifierRef<'static> = AlgorithmIdentifierRef { oid: OID, parameters: None };

/// Generates a key pair, the public key first.
pub(super) fn pair() -> Result<[Fresh; 2], NotAKey> {
    let mut seed = Zeroizing::new([0; 32]);
    rand::fill(seed.as_mut_slice())?;
    let key = SigningKey::from_bytes(&seed);
    Ok([public_half(&key.verifying_key())?.made_here(), private_half(&key)?.made_here()])
}

/// Imports a private key from PKCS #8 without attributes.
pub(super) fn private(pkcs8: &[u8]) -> Result<Fresh, NotAKey> {
    private_half(&signing_key(pkcs8)?)
}

/// Parses a private key in PKCS #8.
pub(in crate::cryptography) fn signing_key(pkcs8: &[u8]) -> Result<SigningKey, NotAKey> {
    let info = PrivateKeyInfoRef::from_der(pkcs8)?;
    let seed = <&OctetStringRef>::from_der(info.private_key.as_bytes())?;
    if info.algorithm != ALGORITHM {
        return Err(NotAKey);
    }
    Ok(SigningKey::from_bytes(seed.as_bytes().try_into().map_err(|_| NotAKey)?))
}

/// Parses a public key in SubjectPublicKeyInfo form.
pub(in crate::cryptography) fn verifying_key(spki: &[u8]) -> Result<VerifyingKey, NotAKey> {
    let spki = SubjectPublicKeyInfoRef::from_der(spki)?;
    let point = spki.subject_public_key.as_bytes().and_then(|point| point.try_into().ok());
    if spki.algorithm != ALGORITHM {
        return Err(NotAKey);
    }
    VerifyingKey::from_bytes(point.ok_or(NotAKey)?).map_err(|_| NotAKey)
}

fn private_half(key: &SigningKey) -> Result<Fresh, NotAKey> {
    let seed = Zeroizing::new(OctetStringRef::new(key.as_bytes())?.to_der()?);
    let pkcs8 = Zeroizing::new(PrivateKeyInfoRef::new(ALGORITHM, OctetStringRef::new(&seed)?).to_der()?);
    let common = common(KeyClass::Private, &key.verifying_key())?;
    Ok(Fresh::new(Attributes { sign: true, ..common }, &pkcs8))
}

fn public_half(key: &VerifyingKey) -> Result<Fresh, NotAKey> {
    let attributes = Attributes { verify: true, ..common(KeyClass::Public, key)? };
    Ok(Fresh::new(attributes, &info(key)?))
}

fn info(key: &VerifyingKey) -> Result<Vec<u8>, NotAKey> {
    let subject_public_key = BitStringRef::from_bytes(key.as_bytes())?;
    Ok(SubjectPublicKeyInfoRef { algorithm: ALGORITHM, subject_public_key }.to_der()?)
}

fn common(class: KeyClass, key: &VerifyingKey) -> Result<Attributes, NotAKey> {
    Ok(Attributes {
        value_len: Curve::Ed25519.key_length(),
        kcv: pair_kcv(&info(key)?),
        modulus: Some(key.as_bytes().to_vec()),
        modulus_bits: Some(ED25519_BITS),
        ..blank(class, KeyType::Ec)
    })
}

//! Ed25519 key pairs. These use `ed25519-dalek` throughout, because aws-lc-rs lacks the prehashed variant, Ed25519ph.

use aws_lc_rs::rand;
use der::asn1::{BitStringRef, OctetStringRef};
use der::{Decode, Encode};
use ed25519_dalek::{SigningKey, VerifyingKey};
use pkcs8::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use zeroize::Zeroizing;

use super::plaintext::pair_defaults;
use super::{InvalidKeyError, PlaintextKey};
use protocol::attribute::{Attributes, ED25519_BITS};
use protocol::key::{Curve, KeyClass, KeyType};

/// The algorithm identifier of RFC 8410.
pub(super) const OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.101.112");

const ALGORITHM: AlgorithmIdentifierRef<'static> = AlgorithmIdentifierRef { oid: OID, parameters: None };

/// Generates a key pair, the public key first.
pub(super) fn pair() -> Result<[PlaintextKey; 2], InvalidKeyError> {
    let mut seed = Zeroizing::new([0; 32]);
    rand::fill(seed.as_mut_slice())?;
    let key = SigningKey::from_bytes(&seed);
    Ok([public_key_of(&key.verifying_key())?.mark_generated(), private_key_of(&key)?.mark_generated()])
}

/// Imports a private key from PKCS #8 whose optional fields, such as PKCS #8 attributes, are already removed.
pub(super) fn private(pkcs8: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    private_key_of(&signing_key(pkcs8)?)
}

/// Imports a public key from a SubjectPublicKeyInfo.
pub(super) fn public(spki: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    public_key_of(&verifying_key(spki)?)
}

/// Parses a private key in PKCS #8.
pub(in crate::cryptography) fn signing_key(pkcs8: &[u8]) -> Result<SigningKey, InvalidKeyError> {
    let info = PrivateKeyInfoRef::from_der(pkcs8)?;
    // RFC 8410 puts the seed in an OCTET STRING of its own, inside that of PKCS #8.
    let seed = <&OctetStringRef>::from_der(info.private_key.as_bytes())?;
    if info.algorithm != ALGORITHM {
        return Err(InvalidKeyError);
    }
    Ok(SigningKey::from_bytes(seed.as_bytes().try_into().map_err(|_| InvalidKeyError)?))
}

/// Parses a public key in SubjectPublicKeyInfo form.
pub(in crate::cryptography) fn verifying_key(spki: &[u8]) -> Result<VerifyingKey, InvalidKeyError> {
    let spki = SubjectPublicKeyInfoRef::from_der(spki)?;
    let point = spki.subject_public_key.as_bytes().and_then(|point| point.try_into().ok());
    if spki.algorithm != ALGORITHM {
        return Err(InvalidKeyError);
    }
    VerifyingKey::from_bytes(point.ok_or(InvalidKeyError)?).map_err(|_| InvalidKeyError)
}

fn private_key_of(key: &SigningKey) -> Result<PlaintextKey, InvalidKeyError> {
    let seed = Zeroizing::new(OctetStringRef::new(key.as_bytes())?.to_der()?);
    let pkcs8 = Zeroizing::new(PrivateKeyInfoRef::new(ALGORITHM, OctetStringRef::new(&seed)?).to_der()?);
    Ok(PlaintextKey::new(pair_attributes(KeyClass::Private, &key.verifying_key())?, &pkcs8))
}

fn public_key_of(key: &VerifyingKey) -> Result<PlaintextKey, InvalidKeyError> {
    Ok(PlaintextKey::new(pair_attributes(KeyClass::Public, key)?, &encode_spki(key)?))
}

fn encode_spki(key: &VerifyingKey) -> Result<Vec<u8>, InvalidKeyError> {
    let subject_public_key = BitStringRef::from_bytes(key.as_bytes())?;
    Ok(SubjectPublicKeyInfoRef { algorithm: ALGORITHM, subject_public_key }.to_der()?)
}

/// Returns the attributes of one key of a pair. As for other EC keys, the public point is reported as the
/// attribute `modulus`.
fn pair_attributes(class: KeyClass, key: &VerifyingKey) -> Result<Attributes, InvalidKeyError> {
    Ok(Attributes {
        value_len: Curve::Ed25519.key_length(),
        modulus: Some(key.as_bytes().to_vec()),
        modulus_bits: Some(ED25519_BITS),
        ..pair_defaults(class, KeyType::Ec, &encode_spki(key)?)
    })
}

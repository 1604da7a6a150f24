//! Elliptic curve key pairs for ECDSA and ECDH.

use aws_lc_rs::agreement::{self, ECDH_P256, ECDH_P384, ECDH_P521};
use aws_lc_rs::digest::{self, SHA256, SHA384, SHA512};
use aws_lc_rs::encoding::{AsBigEndian, AsDer, EcPrivateKeyBin, PublicKeyX509Der};
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P256_SHA256_ASN1_SIGNING, ECDSA_P256K1_SHA256_ASN1,
    ECDSA_P256K1_SHA256_ASN1_SIGNING, ECDSA_P384_SHA384_ASN1, ECDSA_P384_SHA384_ASN1_SIGNING,
    ECDSA_P521_SHA512_ASN1, ECDSA_P521_SHA512_ASN1_SIGNING, EcdsaKeyPair, EcdsaSigningAlgorithm,
    EcdsaVerificationAlgorithm, KeyPair, ParsedPublicKey,
};
use der::Decode;
use pkcs8::PrivateKeyInfoRef;
use pkcs8::spki::{AlgorithmIdentifierRef, SubjectPublicKeyInfoRef};

use super::plaintext::pair_defaults;
use super::{InvalidKeyError, PlaintextKey, p224};
use protocol::attribute::Attributes;
use protocol::key::{Curve, KeyClass, KeyType};

/// The algorithms of aws-lc-rs for a curve.
pub(in crate::cryptography) struct Group {
    pub(in crate::cryptography) signing: &'static EcdsaSigningAlgorithm,
    pub(in crate::cryptography) verification: &'static EcdsaVerificationAlgorithm,
    /// The hash that `signing` and `verification` expect.
    pub(in crate::cryptography) hash: &'static digest::Algorithm,
    /// The ECDH algorithm, or `None` for secp256k1, for which aws-lc-rs has no ECDH.
    pub(in crate::cryptography) agreement: Option<&'static agreement::Algorithm>,
}

static P256: Group = Group {
    signing: &ECDSA_P256_SHA256_ASN1_SIGNING,
    verification: &ECDSA_P256_SHA256_ASN1,
    hash: &SHA256,
    agreement: Some(&ECDH_P256),
};

static P384: Group = Group {
    signing: &ECDSA_P384_SHA384_ASN1_SIGNING,
    verification: &ECDSA_P384_SHA384_ASN1,
    hash: &SHA384,
    agreement: Some(&ECDH_P384),
};

static P521: Group = Group {
    signing: &ECDSA_P521_SHA512_ASN1_SIGNING,
    verification: &ECDSA_P521_SHA512_ASN1,
    hash: &SHA512,
    agreement: Some(&ECDH_P521),
};

static SECP256K1: Group = Group {
    signing: &ECDSA_P256K1_SHA256_ASN1_SIGNING,
    verification: &ECDSA_P256K1_SHA256_ASN1,
    hash: &SHA256,
    agreement: None,
};

impl Group {
    /// Returns the algorithms for a curve. aws-lc-rs has none for P-224, and Ed25519 is not for ECDSA.
    pub(in crate::cryptography) fn of(curve: Curve) -> Result<&'static Self, InvalidKeyError> {
        match curve {
            Curve::P256 => Ok(&P256),
            Curve::P384 => Ok(&P384),
            Curve::P521 => Ok(&P521),
            Curve::Secp256k1 => Ok(&SECP256K1),
            Curve::P224 | Curve::Ed25519 => Err(InvalidKeyError),
        }
    }
}

/// Returns the curve of a private key.
pub(in crate::cryptography) fn curve_of_private(pkcs8: &[u8]) -> Result<Curve, InvalidKeyError> {
    curve_of(&PrivateKeyInfoRef::from_der(pkcs8)?.algorithm)
}

/// Returns the curve of a public key.
pub(in crate::cryptography) fn curve_of_public(spki: &[u8]) -> Result<Curve, InvalidKeyError> {
    curve_of(&SubjectPublicKeyInfoRef::from_der(spki)?.algorithm)
}

/// Generates a key pair, the public key first.
pub(super) fn pair(curve: Curve) -> Result<[PlaintextKey; 2], InvalidKeyError> {
    let keys = if curve == Curve::P224 {
        both_p224_keys(&p224::Private::generate()?)?
    } else {
        both_keys(curve, &EcdsaKeyPair::generate(Group::of(curve)?.signing)?)?
    };
    Ok(keys.map(PlaintextKey::mark_generated))
}

/// Imports a private key from PKCS #8 whose optional fields, such as PKCS #8 attributes, are already removed.
pub(super) fn private(pkcs8: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    let curve = curve_of_private(pkcs8)?;
    if curve == Curve::P224 {
        return both_p224_keys(&p224::Private::parse(pkcs8)?).map(|[_, private]| private);
    }
    let group = Group::of(curve)?;
    let pair = EcdsaKeyPair::from_pkcs8(group.signing, pkcs8)?;
    // If the input has a compressed point, aws-lc-rs would write the point compressed again. Rebuild the key from its
    // components, so that the stored key always has an uncompressed point.
    let scalar = AsBigEndian::<EcPrivateKeyBin<'_>>::as_be_bytes(&pair.private_key())?;
    let point = pair.public_key().as_ref();
    let pair = EcdsaKeyPair::from_private_key_and_public_key(group.signing, scalar.as_ref(), point)?;
    both_keys(curve, &pair).map(|[_, private]| private)
}

/// Imports a public key from a SubjectPublicKeyInfo.
pub(super) fn public(
    spki: &[u8],
    parsed: &SubjectPublicKeyInfoRef<'_>,
) -> Result<PlaintextKey, InvalidKeyError> {
    let curve = curve_of(&parsed.algorithm)?;
    let point = parsed.subject_public_key.as_bytes().ok_or(InvalidKeyError)?;
    // With an uncompressed point the DER encoding is unique, so the input can be stored as it is.
    if point.first() != Some(&UNCOMPRESSED) {
        return Err(InvalidKeyError);
    }
    if curve == Curve::P224 {
        p224::Public::from_point(point)?;
    } else {
        ParsedPublicKey::new(Group::of(curve)?.verification, spki)?;
    }
    Ok(key_of_pair(KeyClass::Public, (curve, spki, point), spki))
}

/// The first byte of an uncompressed point.
const UNCOMPRESSED: u8 = 4;

fn curve_of(algorithm: &AlgorithmIdentifierRef<'_>) -> Result<Curve, InvalidKeyError> {
    algorithm.parameters_oid().ok().and_then(crypto::curve::named).ok_or(InvalidKeyError)
}

/// Returns the public key and then the private key of a pair.
fn both_keys(curve: Curve, pair: &EcdsaKeyPair) -> Result<[PlaintextKey; 2], InvalidKeyError> {
    let spki = AsDer::<PublicKeyX509Der<'_>>::as_der(pair.public_key())?;
    let public = (curve, spki.as_ref(), pair.public_key().as_ref());
    Ok([
        key_of_pair(KeyClass::Public, public, spki.as_ref()),
        key_of_pair(KeyClass::Private, public, pair.to_pkcs8v1()?.as_ref()),
    ])
}

fn both_p224_keys(key: &p224::Private) -> Result<[PlaintextKey; 2], InvalidKeyError> {
    let spki = key.public().spki()?;
    let point = key.public().point();
    let public = (Curve::P224, spki.as_slice(), point.as_slice());
    Ok([key_of_pair(KeyClass::Public, public, &spki), key_of_pair(KeyClass::Private, public, &key.pkcs8()?)])
}

/// Returns one key of a pair, with the given value. Both keys take their attributes from the public key, which the
/// tuple describes. The public point is reported as the attribute `modulus`.
fn key_of_pair(class: KeyClass, (curve, spki, point): (Curve, &[u8], &[u8]), value: &[u8]) -> PlaintextKey {
    let attributes = Attributes {
        value_len: curve.key_length(),
        modulus: Some(point.to_vec()),
        modulus_bits: Some(curve.bits()),
        ..pair_defaults(class, KeyType::Ec, spki)
    };
    PlaintextKey::new(attributes, value)
}

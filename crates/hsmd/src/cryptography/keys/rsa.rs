//! RSA key pairs.

use std::ops::RangeInclusive;

use ::rsa::PrivateKey;
use aws_lc_rs::encoding::{AsDer, Pkcs8V1Der, PublicKeyX509Der};
use aws_lc_rs::rsa::{KeyPair, KeySize, PublicKey};
use aws_lc_rs::signature::KeyPair as _;
use pkcs8::EncodePrivateKey;

use super::plaintext::pair_defaults;
use super::{InvalidKeyError, PlaintextKey};
use crate::cryptography::random::Random;
use protocol::attribute::Attributes;
use protocol::key::{KeyClass, KeyType};

/// The default public exponent, 2¹⁶ + 1.
pub(super) const USUAL_EXPONENT: u32 = 65537;

/// The range of public exponents that AWS allows. Only the odd ones are valid.
const EXPONENTS: RangeInclusive<u32> = USUAL_EXPONENT..=i32::MAX as u32;

/// The range of modulus sizes. Generated keys use multiples of 256 bits; imported keys may have any size in
/// the range.
const BITS: RangeInclusive<u32> = 2048..=4096;

/// Generates a key pair, the public key first.
pub(super) fn pair(bits: u32, exponent: u32) -> Result<[PlaintextKey; 2], InvalidKeyError> {
    let pair = match (bits, exponent) {
        (2048, USUAL_EXPONENT) => KeyPair::generate(KeySize::Rsa2048)?,
        (3072, USUAL_EXPONENT) => KeyPair::generate(KeySize::Rsa3072)?,
        (4096, USUAL_EXPONENT) => KeyPair::generate(KeySize::Rsa4096)?,
        _ if BITS.contains(&bits) && bits.is_multiple_of(256) && is_valid_exponent(exponent) => {
            generate_with_rsa_crate(bits, exponent)?
        }
        _ => return Err(InvalidKeyError),
    };
    Ok([public_key_of(pair.public_key())?.mark_generated(), private_key_of(&pair)?.mark_generated()])
}

/// Generates a pair with a size or exponent that aws-lc-rs does not offer, using the `rsa` crate. aws-lc-rs validates
/// the new key while parsing it. The advisory RUSTSEC-2023-0071 against the `rsa` crate concerns the timing of private
/// operations, and does not affect key generation.
fn generate_with_rsa_crate(bits: u32, exponent: u32) -> Result<KeyPair, InvalidKeyError> {
    let bits = usize::try_from(bits).map_err(|_| InvalidKeyError)?;
    let key = PrivateKey::new_with_exp(&mut Random, bits, exponent.into()).map_err(|_| InvalidKeyError)?;
    let pkcs8 = key.to_pkcs8_der().map_err(|_| InvalidKeyError)?;
    Ok(KeyPair::from_pkcs8(pkcs8.as_bytes())?)
}

/// Imports a private key from PKCS #8 whose optional fields, such as PKCS #8 attributes, are already removed.
pub(super) fn private(pkcs8: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    private_key_of(&KeyPair::from_pkcs8(pkcs8)?)
}

/// Imports a public key from a SubjectPublicKeyInfo.
pub(super) fn public(spki: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    public_key_of(&PublicKey::from_der(spki)?)
}

fn private_key_of(pair: &KeyPair) -> Result<PlaintextKey, InvalidKeyError> {
    let pkcs8 = AsDer::<Pkcs8V1Der<'_>>::as_der(pair)?;
    let common = pair_attributes(KeyClass::Private, pair.public_key())?;
    Ok(PlaintextKey::new(Attributes { decrypt: true, unwrap: true, ..common }, pkcs8.as_ref()))
}

fn public_key_of(key: &PublicKey) -> Result<PlaintextKey, InvalidKeyError> {
    let spki = AsDer::<PublicKeyX509Der<'_>>::as_der(key)?;
    let common = pair_attributes(KeyClass::Public, key)?;
    Ok(PlaintextKey::new(Attributes { encrypt: true, wrap: true, ..common }, spki.as_ref()))
}

/// Returns the basic attributes of one key of a pair. Fails if the modulus or exponent is out of range.
fn pair_attributes(class: KeyClass, key: &PublicKey) -> Result<Attributes, InvalidKeyError> {
    let spki = AsDer::<PublicKeyX509Der<'_>>::as_der(key)?;
    let modulus = key.modulus();
    let modulus = modulus.big_endian_without_leading_zero();
    let exponent = key.exponent();
    let exponent = exponent.big_endian_without_leading_zero();
    let bits = bit_length(modulus)?;
    if !BITS.contains(&bits) || !is_valid_exponent(parse_u32(exponent)?) {
        return Err(InvalidKeyError);
    }
    Ok(Attributes {
        // AWS reports twice the length of the modulus in bytes: 512 for a 2048-bit key.
        value_len: bits / 4,
        modulus: Some(modulus.to_vec()),
        modulus_bits: Some(bits),
        public_exponent: Some(exponent.to_vec()),
        ..pair_defaults(class, KeyType::Rsa, spki.as_ref())
    })
}

fn is_valid_exponent(exponent: u32) -> bool {
    EXPONENTS.contains(&exponent) && !exponent.is_multiple_of(2)
}

/// Returns the bit length of a big-endian integer without leading zero bytes.
fn bit_length(number: &[u8]) -> Result<u32, InvalidKeyError> {
    let first = number.first().ok_or(InvalidKeyError)?;
    let bytes = u32::try_from(number.len()).map_err(|_| InvalidKeyError)?;
    bytes.saturating_mul(8).checked_sub(first.leading_zeros()).ok_or(InvalidKeyError)
}

/// Parses a big-endian integer. Fails if it does not fit in 32 bits.
fn parse_u32(bytes: &[u8]) -> Result<u32, InvalidKeyError> {
    let append_byte = |number: u32, byte: &u8| number.checked_mul(256)?.checked_add(u32::from(*byte));
    bytes.iter().try_fold(0, append_byte).ok_or(InvalidKeyError)
}

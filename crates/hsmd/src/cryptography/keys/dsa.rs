//! DSA key pairs. These use the `dsa` crate, because aws-lc-rs has no DSA.

use crypto_primes::{Flavor, is_prime};
use der::asn1::UintRef;
use der::{AnyRef, Decode, Reader};
use dsa::{BoxedUint, Components, SigningKey, VerifyingKey};
use pkcs8::spki::SubjectPublicKeyInfoRef;
use pkcs8::{EncodePrivateKey, EncodePublicKey, PrivateKeyInfoRef};

use super::plaintext::pair_defaults;
use super::{InvalidKeyError, PlaintextKey, dsa_domain};
use crate::cryptography::random::Random;
use protocol::attribute::Attributes;
use protocol::key::{KeyClass, KeyType};

/// Generates a key pair, the public key first. `bits` must be 2048, the size of the fixed domain parameters.
pub(super) fn pair(bits: u32) -> Result<[PlaintextKey; 2], InvalidKeyError> {
    if bits != 2048 {
        return Err(InvalidKeyError);
    }
    let components = dsa_domain::components()?;
    let key = SigningKey::try_generate_from_rng_with_components(&mut Random, components)?;
    Ok([public_key_of(key.verifying_key())?.mark_generated(), private_key_of(&key)?.mark_generated()])
}

/// Imports a private key from PKCS #8 whose optional fields, such as PKCS #8 attributes, are already removed.
pub(super) fn private(pkcs8: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    let info = PrivateKeyInfoRef::from_der(pkcs8)?;
    check(info.algorithm.parameters, None)?;
    private_key_of(&SigningKey::try_from(info).map_err(|_| InvalidKeyError)?)
}

/// Imports a public key from a SubjectPublicKeyInfo.
pub(super) fn public(spki: &SubjectPublicKeyInfoRef<'_>) -> Result<PlaintextKey, InvalidKeyError> {
    let y = spki.subject_public_key.as_bytes().ok_or(InvalidKeyError)?;
    check(spki.algorithm.parameters, Some(UintRef::from_der(y)?))?;
    public_key_of(&VerifyingKey::try_from(spki.clone()).map_err(|_| InvalidKeyError)?)
}

/// Validates the domain parameters, and the public value `y` if it is given, as FIPS 186-4 requires. The `dsa` crate
/// checks only the sizes and `y`. That is not enough, because signing with a composite `q` might never terminate.
fn check(parameters: Option<AnyRef<'_>>, y: Option<UintRef<'_>>) -> Result<(), InvalidKeyError> {
    let parameters = parameters.ok_or(InvalidKeyError)?;
    let [p, q, g] = parameters.sequence(|reader| -> der::Result<[UintRef<'_>; 3]> {
        Ok([reader.decode()?, reader.decode()?, reader.decode()?])
    })?;

    // The library's arithmetic modulo `p` expects operands with as many 64-bit words as `p` has.
    let has_width_of_p =
        |number: UintRef<'_>| number.as_bytes().len().div_ceil(8) == p.as_bytes().len().div_ceil(8);
    let sizes = (bit_length(p), bit_length(q));
    if !matches!(sizes, (2048, 224 | 256) | (3072, 256))
        || !has_width_of_p(g)
        || !y.is_none_or(has_width_of_p)
    {
        return Err(InvalidKeyError);
    }

    let [p, q, g] = [p, q, g].map(to_big_integer);
    if y.is_some_and(|y| to_big_integer(y) >= p) {
        return Err(InvalidKeyError);
    }

    // `g` must be in the subgroup of order `q`. The library checks exactly that for a public value, so pass `g` as if
    // it were one.
    let components =
        Components::from_components(p.clone(), q.clone(), g.clone()).map_err(|_| InvalidKeyError)?;
    let is_generator = VerifyingKey::from_components(components, g).is_ok();

    // The primality tests are slowest, so they come last.
    let is_group = is_generator && is_prime(Flavor::Any, &q) && is_prime(Flavor::Any, &p);
    if is_group { Ok(()) } else { Err(InvalidKeyError) }
}

fn bit_length(number: UintRef<'_>) -> usize {
    let zeros = number.as_bytes().first().map_or(0, |first| first.leading_zeros() as usize);
    (number.as_bytes().len() * 8).saturating_sub(zeros)
}

fn to_big_integer(number: UintRef<'_>) -> BoxedUint {
    BoxedUint::from_be_slice_vartime(number.as_bytes())
}

fn private_key_of(key: &SigningKey) -> Result<PlaintextKey, InvalidKeyError> {
    let pkcs8 = key.to_pkcs8_der().map_err(|_| InvalidKeyError)?;
    Ok(PlaintextKey::new(pair_attributes(KeyClass::Private, key.verifying_key())?, pkcs8.as_bytes()))
}

fn public_key_of(key: &VerifyingKey) -> Result<PlaintextKey, InvalidKeyError> {
    let spki = key.to_public_key_der().map_err(|_| InvalidKeyError)?;
    Ok(PlaintextKey::new(pair_attributes(KeyClass::Public, key)?, spki.as_bytes()))
}

/// Returns the attributes of one key of a pair. AWS does not document them for DSA; as for an EC
/// key, the public value is reported as the modulus.
fn pair_attributes(class: KeyClass, key: &VerifyingKey) -> Result<Attributes, InvalidKeyError> {
    let spki = key.to_public_key_der().map_err(|_| InvalidKeyError)?;
    let bits = key.components().p().bit_width();
    Ok(Attributes {
        value_len: bits / 8,
        modulus: Some(key.y().to_be_bytes().into_vec()),
        modulus_bits: Some(bits),
        ..pair_defaults(class, KeyType::Dsa, spki.as_bytes())
    })
}

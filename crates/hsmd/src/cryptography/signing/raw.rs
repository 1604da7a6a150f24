//! Raw RSA, for applications that do their own padding. This uses the `rsa` crate, because aws-lc-rs does not
//! offer it.

use ::rsa::hazmat::{rsa_decrypt_and_check, rsa_encrypt};
use ::rsa::pkcs8::{DecodePrivateKey, DecodePublicKey};
use ::rsa::traits::PublicKeyParts;
use ::rsa::{PrivateKey, PublicKey};
use crypto_bigint::BoxedUint;

use super::SignError;
use crate::cryptography::random::Random;

/// Applies a public key in SubjectPublicKeyInfo form to an integer as long as the modulus.
pub(in crate::cryptography) fn encrypt(spki: &[u8], number: &[u8]) -> Result<Vec<u8>, SignError> {
    let key = PublicKey::from_public_key_der(spki).map_err(|_| SignError)?;
    let result = rsa_encrypt(&key, &decode_integer(&key, number)?).map_err(|_| SignError)?;
    encode_integer(&key, &result)
}

/// Applies a private key in PKCS #8 to an integer as long as the modulus.
pub(in crate::cryptography) fn decrypt(pkcs8: &[u8], number: &[u8]) -> Result<Vec<u8>, SignError> {
    let key = PrivateKey::from_pkcs8_der(pkcs8).map_err(|_| SignError)?;
    let result = rsa_decrypt_and_check(&key, Some(&mut Random), &decode_integer(&key, number)?)
        .map_err(|_| SignError)?;
    encode_integer(&key, &result)
}

/// Reads a big-endian integer, which must have as many bytes as the modulus, and be less than the modulus.
fn decode_integer(key: &impl PublicKeyParts, number: &[u8]) -> Result<BoxedUint, SignError> {
    if number.len() != key.size() {
        return Err(SignError);
    }
    let number = BoxedUint::from_be_slice(number, key.n_bits_precision()).map_err(|_| SignError)?;
    if number < **key.n() { Ok(number) } else { Err(SignError) }
}

/// Writes a big-endian integer with exactly as many bytes as the modulus, by dropping any further leading zeros.
fn encode_integer(key: &impl PublicKeyParts, number: &BoxedUint) -> Result<Vec<u8>, SignError> {
    let bytes = number.to_be_bytes();
    let start = bytes.len().checked_sub(key.size()).ok_or(SignError)?;
    bytes.get(start..).map(<[u8]>::to_vec).ok_or(SignError)
}

//! Generates and imports secret keys: AES, 3DES and generic secrets.

use aws_lc_rs::cipher::{self, AES_128, AES_192, AES_256, EncryptingKey, UnboundCipherKey};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::rand;
use zeroize::Zeroizing;

use super::plaintext::default_attributes;
use super::{InvalidKeyError, PlaintextKey};
use protocol::attribute::Attributes;
use protocol::key::{KeyClass, KeyType};

/// Generates a random key of `bytes` bytes.
pub(super) fn random(key_type: KeyType, bytes: u32) -> Result<PlaintextKey, InvalidKeyError> {
    let length = usize::try_from(bytes).map_err(|_| InvalidKeyError)?;
    // Check the length before allocating.
    if !is_valid_length(key_type, length) {
        return Err(InvalidKeyError);
    }
    let mut value = Zeroizing::new(vec![0; length]);
    rand::fill(&mut value)?;
    if key_type == KeyType::TripleDes {
        value.iter_mut().for_each(set_odd_parity);
    }
    key(key_type, &value).map(PlaintextKey::mark_generated)
}

/// Creates a key with the given value.
pub(super) fn key(key_type: KeyType, value: &[u8]) -> Result<PlaintextKey, InvalidKeyError> {
    if !is_valid_length(key_type, value.len()) {
        return Err(InvalidKeyError);
    }
    let is_cipher = key_type != KeyType::GenericSecret;
    // As at AWS, a 3DES key cannot wrap by default, and a generic secret has no uses by default.
    let wraps = key_type == KeyType::Aes;
    let attributes = Attributes {
        encrypt: is_cipher,
        decrypt: is_cipher,
        wrap: wraps,
        unwrap: wraps,
        value_len: u32::try_from(value.len()).map_err(|_| InvalidKeyError)?,
        kcv: kcv(key_type, value)?,
        ..default_attributes(KeyClass::Secret, key_type)
    };
    Ok(PlaintextKey::new(attributes, value))
}

/// Prepares the value of an AES or 3DES key for encryption or decryption.
pub(in crate::cryptography) fn cipher_key(
    key_type: KeyType,
    value: &[u8],
) -> Result<UnboundCipherKey, Unspecified> {
    let algorithm = match (key_type, value.len()) {
        (KeyType::Aes, 16) => &AES_128,
        (KeyType::Aes, 24) => &AES_192,
        (KeyType::Aes, 32) => &AES_256,
        #[expect(deprecated, reason = "AWS supports 3DES for old data")]
        (KeyType::TripleDes, _) => &cipher::DES_EDE3_FOR_LEGACY_USE_ONLY,
        _ => return Err(Unspecified),
    };
    UnboundCipherKey::new(algorithm, value)
}

/// Sets the lowest bit of a DES key byte so that the number of ones is odd.
fn set_odd_parity(byte: &mut u8) {
    let high = *byte & 0xfe;
    *byte = high | u8::from(high.count_ones().is_multiple_of(2));
}

fn is_valid_length(key_type: KeyType, bytes: usize) -> bool {
    match key_type {
        KeyType::Aes => matches!(bytes, 16 | 24 | 32),
        KeyType::TripleDes => bytes == 24,
        KeyType::GenericSecret => matches!(bytes, 1..=3584),
        KeyType::Rsa | KeyType::Ec | KeyType::Dsa | KeyType::MlDsa => false,
    }
}

/// Returns the key check value: the first three bytes of an encrypted block of zeros. A generic secret has
/// none.
fn kcv(key_type: KeyType, value: &[u8]) -> Result<Option<[u8; 3]>, InvalidKeyError> {
    if key_type == KeyType::GenericSecret {
        return Ok(None);
    }
    let key = cipher_key(key_type, value)?;
    let mut zeros = vec![0; key.algorithm().block_len()];
    EncryptingKey::ecb(key)?.encrypt(&mut zeros)?;
    Ok(zeros.first_chunk::<3>().copied())
}

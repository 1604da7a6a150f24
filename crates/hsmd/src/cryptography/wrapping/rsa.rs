//! Wraps and unwraps with RSA. RSA encrypts either the value itself, or a temporary AES key that wraps the value.
//!
//! aws-lc-rs has no OAEP with SHA-224, so that combination uses the `rsa` crate. The advisory RUSTSEC-2023-0071
//! concerns the timing of that crate's decryption. Since version 0.10 the decryption runs in constant time, and it is
//! blinded with the random generator passed here.

use ::rsa::pkcs8::{DecodePrivateKey, DecodePublicKey};
use ::rsa::sha2::Sha224;
use ::rsa::{PrivateKey, PublicKey};
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::rsa::{
    OAEP_SHA1_MGF1SHA1, OAEP_SHA256_MGF1SHA256, OAEP_SHA384_MGF1SHA384, OAEP_SHA512_MGF1SHA512,
    OaepAlgorithm, OaepPrivateDecryptingKey, OaepPublicEncryptingKey, Pkcs1PrivateDecryptingKey,
    Pkcs1PublicEncryptingKey, PrivateDecryptingKey, PublicEncryptingKey,
};
use aws_lc_rs::{hmac, rand};
use zeroize::Zeroizing;

use super::{KeyUnwrapError, KeyWrapError, UnsuitableKeyError, key_wrap};
use crate::cryptography::random::Random;
use protocol::key::Hash;

/// The length of the temporary AES key, in bytes.
const AES_KEY_LEN: usize = 32;

/// The number of random bytes in the temporary AES key. They are enough to make it stronger than any RSA key. The other
/// bytes are a checksum of the random ones, for [`is_temporary_key`].
const RANDOM_LEN: usize = 24;

/// The minimum number of bytes that PKCS #1 v1.5 padding adds.
const PKCS1_PADDING_LEN: usize = 11;

/// Wraps a value with a random AES-256 key. Returns that key encrypted with RSA-OAEP, followed by the wrapped
/// value.
pub(super) fn wrap_with_aes(spki: &[u8], hash: Hash, value: &[u8]) -> Result<Vec<u8>, KeyWrapError> {
    let mut key = Zeroizing::new([0; AES_KEY_LEN]);
    let (random, rest) = key.split_at_mut(RANDOM_LEN);
    rand::fill(random)?;
    rest.copy_from_slice(&checksum(random));
    let encrypted = encrypt_oaep(spki, hash, key.as_slice())?;
    Ok([encrypted, key_wrap::wrap_with_padding(key.as_slice(), value)?].concat())
}

/// Returns whether a value is a temporary AES key that [`wrap_with_aes`] generated.
///
/// A user can unwrap the RSA-OAEP part of such a wrap by itself, and so get the temporary key as a key in the HSM. That
/// key decrypts the wrapped value, so the HSM must recognize the key in order to restrict its use. Once the key has
/// been wrapped again, only its checksum shows where it came from.
pub(crate) fn is_temporary_key(value: &[u8]) -> bool {
    let parts = value.split_at_checked(RANDOM_LEN);
    parts.is_some_and(|(random, rest)| verify_slices_are_equal(rest, &checksum(random)).is_ok())
}

fn checksum(random: &[u8]) -> [u8; AES_KEY_LEN - RANDOM_LEN] {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, b"hsmd temporary key"), random);
    tag.as_ref().first_chunk().copied().unwrap_or_default()
}

/// Reverses [`wrap_with_aes`]. If the AES key cannot be decrypted, a random key is used instead. A bad RSA part then
/// takes the same code path as a bad AES part, so that the two failures look alike.
pub(super) fn unwrap_with_aes(
    pkcs8: &[u8],
    hash: Hash,
    wrapped: &[u8],
) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    let length = private_key(pkcs8)?.key_size_bytes();
    let (encrypted, wrapped) = wrapped.split_at_checked(length).ok_or(KeyUnwrapError)?;
    let mut key = Zeroizing::new([0; AES_KEY_LEN]);
    rand::fill(key.as_mut_slice())?;
    if let Ok(decrypted) = decrypt_oaep(pkcs8, hash, encrypted)
        && decrypted.len() == AES_KEY_LEN
    {
        key.copy_from_slice(&decrypted);
    }
    key_wrap::unwrap_with_padding(key.as_slice(), wrapped)
}

/// Encrypts with RSA-OAEP, using `hash` for MGF1 too, and an empty label.
pub(super) fn encrypt_oaep(spki: &[u8], hash: Hash, value: &[u8]) -> Result<Vec<u8>, KeyWrapError> {
    let key = public_key(spki)?;
    // OAEP adds at least two hash lengths and two bytes (RFC 8017, 7.1.1).
    let padding_len = hash.bytes().saturating_mul(2).saturating_add(2);
    check_length(&key, padding_len, value)?;
    let Some(algorithm) = oaep(hash) else {
        let key = PublicKey::from_public_key_der(spki).map_err(|_| UnsuitableKeyError)?;
        let encrypted = key.oaep_encrypt_with_rng::<Sha224, _>(&mut Random, value);
        return encrypted.map_err(|_| KeyWrapError::LibraryFailed);
    };
    let mut encrypted = vec![0; key.key_size_bytes()];
    OaepPublicEncryptingKey::new(key)?.encrypt(algorithm, value, &mut encrypted, None)?;
    Ok(encrypted)
}

/// Reverses [`encrypt_oaep`].
pub(super) fn decrypt_oaep(
    pkcs8: &[u8],
    hash: Hash,
    encrypted: &[u8],
) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    let Some(algorithm) = oaep(hash) else {
        let key = PrivateKey::from_pkcs8_der(pkcs8).map_err(|_| UnsuitableKeyError)?;
        let value = key.oaep_decrypt_with_rng::<Sha224, _>(&mut Random, encrypted);
        return value.map(Zeroizing::new).map_err(|_| KeyUnwrapError);
    };
    let key = OaepPrivateDecryptingKey::new(private_key(pkcs8)?)?;
    let mut value = Zeroizing::new(vec![0; key.min_output_size()]);
    let length = key.decrypt(algorithm, encrypted, &mut value, None)?.len();
    value.truncate(length);
    Ok(value)
}

/// Returns the OAEP algorithm for a hash, or `None` if aws-lc-rs lacks it.
fn oaep(hash: Hash) -> Option<&'static OaepAlgorithm> {
    match hash {
        Hash::Sha1 => Some(&OAEP_SHA1_MGF1SHA1),
        Hash::Sha224 => None,
        Hash::Sha256 => Some(&OAEP_SHA256_MGF1SHA256),
        Hash::Sha384 => Some(&OAEP_SHA384_MGF1SHA384),
        Hash::Sha512 => Some(&OAEP_SHA512_MGF1SHA512),
    }
}

/// Encrypts with PKCS #1 v1.5 padding.
pub(super) fn encrypt_pkcs1(spki: &[u8], value: &[u8]) -> Result<Vec<u8>, KeyWrapError> {
    let key = public_key(spki)?;
    check_length(&key, PKCS1_PADDING_LEN, value)?;
    let mut encrypted = vec![0; key.key_size_bytes()];
    Pkcs1PublicEncryptingKey::new(key)?.encrypt(value, &mut encrypted)?;
    Ok(encrypted)
}

/// Reverses [`encrypt_pkcs1`].
pub(super) fn decrypt_pkcs1(pkcs8: &[u8], encrypted: &[u8]) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    let key = Pkcs1PrivateDecryptingKey::new(private_key(pkcs8)?)?;
    let mut value = Zeroizing::new(vec![0; key.min_output_size()]);
    let length = key.decrypt(encrypted, &mut value)?.len();
    value.truncate(length);
    Ok(value)
}

fn public_key(spki: &[u8]) -> Result<PublicEncryptingKey, UnsuitableKeyError> {
    PublicEncryptingKey::from_der(spki).map_err(|_| UnsuitableKeyError)
}

fn private_key(pkcs8: &[u8]) -> Result<PrivateDecryptingKey, UnsuitableKeyError> {
    PrivateDecryptingKey::from_pkcs8(pkcs8).map_err(|_| UnsuitableKeyError)
}

fn check_length(key: &PublicEncryptingKey, padding: usize, value: &[u8]) -> Result<(), KeyWrapError> {
    let fits = value.len().saturating_add(padding) <= key.key_size_bytes();
    if fits && !value.is_empty() { Ok(()) } else { Err(KeyWrapError::LengthUnfit) }
}

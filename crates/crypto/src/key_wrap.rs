//! AES key wrap, as in RFC 3394 and RFC 5649. In each function, `key` is the wrapping key, and `value` is the key that
//! is wrapped.
//!
//! This module uses the crate `aes-kw`, because aws-lc-rs supports neither 192-bit keys nor wrapping a single block.

use aes_kw::{KeyInit, KwAes128, KwAes192, KwAes256, KwpAes128, KwpAes192, KwpAes256};
use aws_lc_rs::error::Unspecified;
use zeroize::Zeroizing;

/// The block size of RFC 3394, in bytes. A wrapped value is one block longer than its padded plaintext.
const BLOCK: usize = 8;

/// A value cannot be wrapped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyWrapError {
    /// The mechanism needs another type of key.
    #[error("the wrapping key does not fit the mechanism")]
    KeyUnfit,
    /// The value is too long for an RSA key, or has a length that the mechanism does not accept.
    #[error("the mechanism does not wrap a value of this length")]
    LengthUnfit,
    /// The cryptographic library failed.
    #[error("the cryptographic library failed")]
    LibraryFailed,
}

/// A value cannot be unwrapped: it was altered, was wrapped by another key or mechanism, or is not a key of the
/// requested type. The error does not say which, because that would help an attacker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the key could not be unwrapped")]
pub struct KeyUnwrapError;

/// The mechanism needs another type of wrapping key, or that key's value is invalid.
pub struct UnsuitableKeyError;

impl From<UnsuitableKeyError> for KeyWrapError {
    fn from(_: UnsuitableKeyError) -> Self {
        Self::KeyUnfit
    }
}

impl From<Unspecified> for KeyWrapError {
    fn from(_: Unspecified) -> Self {
        Self::LibraryFailed
    }
}

impl From<UnsuitableKeyError> for KeyUnwrapError {
    fn from(_: UnsuitableKeyError) -> Self {
        Self
    }
}

impl From<Unspecified> for KeyUnwrapError {
    fn from(_: Unspecified) -> Self {
        Self
    }
}

/// Adds 1 to 8 bytes of PKCS #5 padding, and wraps the result as in RFC 3394.
pub fn wrap_pkcs5(key: &[u8], value: &[u8]) -> Result<Vec<u8>, KeyWrapError> {
    let padding = BLOCK - value.len() % BLOCK;
    let length = value.len().saturating_add(padding);
    let mut padded = Zeroizing::new(Vec::with_capacity(length));
    padded.extend_from_slice(value);
    padded.resize(length, u8::try_from(padding).map_err(|_| KeyWrapError::LengthUnfit)?);
    // RFC 3394 requires two blocks, but its algorithm also works for one, and short secrets must be exportable.
    wrap_as(Mode::Kw, key, &padded, BLOCK)
}

/// Reverses [`wrap_pkcs5`].
pub fn unwrap_pkcs5(key: &[u8], wrapped: &[u8]) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    let mut value = unwrap_as(Mode::Kw, key, wrapped, 2 * BLOCK)?;
    let padding = usize::from(*value.last().ok_or(KeyUnwrapError)?);
    let length = value.len().checked_sub(padding).ok_or(KeyUnwrapError)?;
    let is_padding = value.iter().skip(length).all(|byte| usize::from(*byte) == padding);
    value.truncate(length);
    if is_padding && (1..=BLOCK).contains(&padding) { Ok(value) } else { Err(KeyUnwrapError) }
}

/// Wraps two or more whole blocks as in RFC 3394.
pub fn wrap(key: &[u8], value: &[u8]) -> Result<Vec<u8>, KeyWrapError> {
    wrap_as(Mode::Kw, key, value, 2 * BLOCK)
}

/// Reverses [`wrap`].
pub fn unwrap(key: &[u8], wrapped: &[u8]) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    unwrap_as(Mode::Kw, key, wrapped, 3 * BLOCK)
}

/// Wraps a value of any length except 0 as in RFC 5649.
pub fn wrap_with_padding(key: &[u8], value: &[u8]) -> Result<Vec<u8>, KeyWrapError> {
    wrap_as(Mode::Kwp, key, value, 1)
}

/// Reverses [`wrap_with_padding`].
pub fn unwrap_with_padding(key: &[u8], wrapped: &[u8]) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    unwrap_as(Mode::Kwp, key, wrapped, 2 * BLOCK)
}

/// RFC 3394 or RFC 5649, by their names in NIST SP 800-38F.
#[derive(Clone, Copy)]
enum Mode {
    Kw,
    Kwp,
}

/// Wraps a value, which must have at least `min_len` bytes. A key of an invalid length goes to AES-256, which rejects
/// it.
fn wrap_as(mode: Mode, key: &[u8], value: &[u8], min_len: usize) -> Result<Vec<u8>, KeyWrapError> {
    let mut wrapped = vec![0; value.len().next_multiple_of(BLOCK).saturating_add(BLOCK)];
    let result = match (mode, key.len()) {
        (Mode::Kw, 16) => cipher::<KwAes128>(key)?.wrap_key(value, &mut wrapped),
        (Mode::Kw, 24) => cipher::<KwAes192>(key)?.wrap_key(value, &mut wrapped),
        (Mode::Kw, _) => cipher::<KwAes256>(key)?.wrap_key(value, &mut wrapped),
        (Mode::Kwp, 16) => cipher::<KwpAes128>(key)?.wrap_key(value, &mut wrapped),
        (Mode::Kwp, 24) => cipher::<KwpAes192>(key)?.wrap_key(value, &mut wrapped),
        (Mode::Kwp, _) => cipher::<KwpAes256>(key)?.wrap_key(value, &mut wrapped),
    };
    if result.is_ok() && value.len() >= min_len { Ok(wrapped) } else { Err(KeyWrapError::LengthUnfit) }
}

/// Reverses [`wrap_as`]. Here, `min_len` is the minimum length of the wrapped value.
fn unwrap_as(
    mode: Mode,
    key: &[u8],
    wrapped: &[u8],
    min_len: usize,
) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    if wrapped.len() < min_len {
        return Err(KeyUnwrapError);
    }
    let mut value = Zeroizing::new(vec![0; wrapped.len().saturating_sub(BLOCK)]);
    let result = match (mode, key.len()) {
        (Mode::Kw, 16) => cipher::<KwAes128>(key)?.unwrap_key(wrapped, &mut value),
        (Mode::Kw, 24) => cipher::<KwAes192>(key)?.unwrap_key(wrapped, &mut value),
        (Mode::Kw, _) => cipher::<KwAes256>(key)?.unwrap_key(wrapped, &mut value),
        (Mode::Kwp, 16) => cipher::<KwpAes128>(key)?.unwrap_key(wrapped, &mut value),
        (Mode::Kwp, 24) => cipher::<KwpAes192>(key)?.unwrap_key(wrapped, &mut value),
        (Mode::Kwp, _) => cipher::<KwpAes256>(key)?.unwrap_key(wrapped, &mut value),
    };
    let length = result.map_err(|_| KeyUnwrapError)?.len();
    value.truncate(length);
    Ok(value)
}

fn cipher<C: KeyInit>(key: &[u8]) -> Result<C, UnsuitableKeyError> {
    C::new_from_slice(key).map_err(|_| UnsuitableKeyError)
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXUPPER;

    use super::{
        KeyUnwrapError, KeyWrapError, unwrap, unwrap_pkcs5, unwrap_with_padding, wrap, wrap_pkcs5,
        wrap_with_padding,
    };

    const KEK: &str = "000102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F";
    const VALUE: &str = "00112233445566778899AABBCCDDEEFF000102030405060708090A0B0C0D0E0F";

    /// RFC 3394, 4.1 to 4.6: the lengths of key and value, and the wrapped value.
    const RFC_3394: [(usize, usize, &str); 6] = [
        (16, 16, "1FA68B0A8112B447AEF34BD8FB5A7B829D3E862371D2CFE5"),
        (24, 16, "96778B25AE6CA435F92B5B97C050AED2468AB8A17AD84E5D"),
        (32, 16, "64E8C3F9CE0F5BA263E9777905818A2A93C8191E7D6E8AE7"),
        (24, 24, "031D33264E15D33268F24EC260743EDCE1C6C7DDEE725A936BA814915C6762D2"),
        (32, 24, "A8F9BC1612C68B3FF6E6F4FBE30E71E4769C8B80A32CB8958CD5D17D6B254DA1"),
        (32, 32, "28C9F404C4B810F4CBCCB35CFB87F8263F5786E2D80ED326CBC7F0E71A99F43BFB988B9B7A02DD21"),
    ];

    /// RFC 5649, 6: the value and the wrapped value.
    const RFC_5649: [(&str, &str); 2] = [
        (
            "C37B7E6492584340BED12207808941155068F738",
            "138BDEAA9B8FA7FC61F97742E72248EE5AE6AE5360D1AE6A5F54F373FA543B6A",
        ),
        ("466F7250617369", "AFBEB0F07DFBF5419200F2CCB50BB24F"),
    ];

    #[test]
    fn the_test_vectors_of_rfc_3394_and_rfc_5649_pass() {
        for (key, value, expected) in RFC_3394 {
            let key = &bytes(KEK)[..key];
            let value = &bytes(VALUE)[..value];
            assert_eq!(wrap(key, value).unwrap(), bytes(expected));
            assert_eq!(*unwrap(key, &bytes(expected)).unwrap(), value);
        }
        let key = bytes("5840DF6E29B02AF1AB493B705BF16EA1AE8338F4DCC176A8");
        for (value, expected) in RFC_5649 {
            assert_eq!(wrap_with_padding(&key, &bytes(value)).unwrap(), bytes(expected));
            assert_eq!(*unwrap_with_padding(&key, &bytes(expected)).unwrap(), bytes(value));
        }
    }

    #[test]
    fn only_pkcs5_padding_is_accepted() {
        for key in [16, 24, 32].map(|length| bytes(KEK)[..length].to_vec()) {
            for length in 1..=32 {
                let value = &bytes(VALUE)[..length];
                let padding = 8 - length % 8;
                let padded = [value, &vec![u8::try_from(padding).unwrap(); padding]].concat();
                let wrapped = wrap_pkcs5(&key, value).unwrap();
                match padded.len() {
                    8 => assert_eq!(wrapped.len(), 16),
                    _ => assert_eq!(wrapped, wrap(&key, &padded).unwrap()),
                }
                assert_eq!(*unwrap_pkcs5(&key, &wrapped).unwrap(), value);
            }
            for end in [[8, 0], [8, 9], [8, 255], [1, 2], [3, 3]] {
                let padded = [&bytes(VALUE)[..14], &end].concat();
                assert_eq!(unwrap_pkcs5(&key, &wrap(&key, &padded).unwrap()), Err(KeyUnwrapError), "{end:?}");
            }
        }
    }

    #[test]
    fn lengths_outside_the_rfcs_are_refused() {
        let value = bytes(VALUE);
        for key in [16, 24, 32].map(|length| bytes(KEK)[..length].to_vec()) {
            for length in [0, 1, 8, 15, 17, 31] {
                assert_eq!(wrap(&key, &value[..length]), Err(KeyWrapError::LengthUnfit), "{length}");
            }
            assert_eq!(wrap_with_padding(&key, &[]), Err(KeyWrapError::LengthUnfit));
            for length in [0, 7, 8, 15, 16, 23, 25, 32] {
                assert_eq!(unwrap(&key, &value[..length]), Err(KeyUnwrapError), "{length}");
                assert_eq!(unwrap_pkcs5(&key, &value[..length]), Err(KeyUnwrapError), "{length}");
                assert_eq!(unwrap_with_padding(&key, &value[..length]), Err(KeyUnwrapError), "{length}");
            }
        }
        for length in [0, 15, 17, 33] {
            assert_eq!(wrap(&vec![1; length], &value), Err(KeyWrapError::KeyUnfit));
            assert_eq!(unwrap(&vec![1; length], &value), Err(KeyUnwrapError));
        }
    }

    fn bytes(hex: &str) -> Vec<u8> {
        HEXUPPER.decode(hex.as_bytes()).unwrap()
    }
}

//! Wraps and unwraps a value with AES-GCM. The tag may be truncated.

use aws_lc_rs::aead::{AES_128_GCM, AES_192_GCM, AES_256_GCM, Aad, LessSafeKey, Nonce, Tag, UnboundKey};
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::rand;
use zeroize::Zeroizing;

use super::{KeyUnwrapError, KeyWrapError, UnsuitableKeyError};
use protocol::wrapping::{Gcm, TagLength};

/// The IV length in bytes. GCM allows other lengths, which are less safe.
pub(super) const IV_LEN: usize = 12;

/// Encrypts with a random IV. Returns the IV, and the ciphertext with its tag.
pub(super) fn seal(key: &[u8], gcm: &Gcm, value: &[u8]) -> Result<([u8; IV_LEN], Vec<u8>), KeyWrapError> {
    let key = aes(key)?;
    let mut iv = [0; IV_LEN];
    rand::fill(&mut iv)?;
    let mut bytes = value.to_vec();
    let tag = encrypt(&key, iv, &gcm.aad, &mut bytes)?;
    bytes.extend(tag.as_ref().iter().take(gcm.tag.bytes()));
    Ok((iv, bytes))
}

/// Decrypts and authenticates the output of [`seal`].
pub(super) fn open(
    key: &[u8],
    gcm: &Gcm,
    iv: &[u8],
    bytes: &[u8],
) -> Result<Zeroizing<Vec<u8>>, KeyUnwrapError> {
    let key = aes(key)?;
    let iv = <[u8; IV_LEN]>::try_from(iv).map_err(|_| KeyUnwrapError)?;
    let length = bytes.len().checked_sub(gcm.tag.bytes()).ok_or(KeyUnwrapError)?;
    let (encrypted, tag) = bytes.split_at_checked(length).ok_or(KeyUnwrapError)?;
    let mut value = Zeroizing::new(encrypted.to_vec());
    let is_full_length_tag = gcm.tag == TagLength::default();
    if is_full_length_tag {
        key.open_in_place_separate_tag(nonce(iv), Aad::from(&gcm.aad), tag, &mut value).map(|_| ())?;
        return Ok(value);
    }
    // aws-lc-rs verifies only full-length tags, so a truncated tag is verified here. In counter mode encryption and
    // decryption are the same, so encrypting the ciphertext gives the plaintext. Encrypting a copy of that plaintext
    // gives the full tag, which must begin with the truncated tag.
    let _unused_tag = encrypt(&key, iv, &gcm.aad, &mut value)?;
    let full_tag = encrypt(&key, iv, &gcm.aad, &mut Zeroizing::new(value.to_vec()))?;
    let expected = full_tag.as_ref().get(..tag.len()).ok_or(KeyUnwrapError)?;
    verify_slices_are_equal(expected, tag)?;
    Ok(value)
}

fn aes(key: &[u8]) -> Result<LessSafeKey, UnsuitableKeyError> {
    let algorithm = match key.len() {
        16 => &AES_128_GCM,
        24 => &AES_192_GCM,
        32 => &AES_256_GCM,
        _ => return Err(UnsuitableKeyError),
    };
    UnboundKey::new(algorithm, key).map(LessSafeKey::new).map_err(|_| UnsuitableKeyError)
}

fn encrypt(key: &LessSafeKey, iv: [u8; IV_LEN], aad: &[u8], bytes: &mut [u8]) -> Result<Tag, Unspecified> {
    key.seal_in_place_separate_tag(nonce(iv), Aad::from(aad), bytes)
}

fn nonce(iv: [u8; IV_LEN]) -> Nonce {
    Nonce::assume_unique_for_key(iv)
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::open;
    use crate::cryptography::wrapping::KeyUnwrapError;
    use protocol::wrapping::{Gcm, TagLength};

    const KEY: &str = "feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308";
    const IV: &str = "cafebabefacedbaddecaf888";
    const AAD: &str = "feedfacedeadbeeffeedfacedeadbeefabaddad2";
    const VALUE: &str = "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a72\
                         1c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39";

    /// Test cases 4, 10 and 16 of McGrew and Viega, "The Galois/Counter Mode of Operation (GCM)", appendix B:
    /// key length, ciphertext and tag.
    const CASES: [(usize, &str, &str); 3] = [
        (
            16,
            "42831ec2217774244b7221b784d0d49ce3aa212f2c02a4e035c17e2329aca12e\
             21d514b25466931c7d8f6a5aac84aa051ba30b396a0aac973d58e091",
            "5bc94fbc3221a5db94fae95ae7121a47",
        ),
        (
            24,
            "3980ca0b3c00e841eb06fac4872a2757859e1ceaa6efd984628593b40ca1e19c\
             7d773d00c144c525ac619d18c84a3f4718e2448b2fe324d9ccda2710",
            "2519498e80f1478f37ba55bd6d27618c",
        ),
        (
            32,
            "522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa\
             8cb08e48590dbb3da7b08b1056828838c5f61e6393ba7a0abcc9f662",
            "76fc6ece0f4e1768cddf8853bb2d551b",
        ),
    ];

    #[test]
    fn published_vectors_decrypt_with_every_tag_length() {
        let key = bytes(KEY);
        let iv = bytes(IV);
        let value = bytes(VALUE);
        for (length, encrypted, tag) in CASES {
            for tag_length in 8..=16 {
                let gcm = Gcm { aad: bytes(AAD), tag: TagLength::try_from(tag_length).unwrap() };
                let mut wrapped = [bytes(encrypted), bytes(tag)[..usize::from(tag_length)].to_vec()].concat();
                assert_eq!(
                    *open(&key[..length], &gcm, &iv, &wrapped).unwrap(),
                    value,
                    "{length} {tag_length}"
                );
                let other = Gcm { aad: b"other".to_vec(), tag: gcm.tag };
                assert_eq!(open(&key[..length], &other, &iv, &wrapped), Err(KeyUnwrapError));
                *wrapped.last_mut().unwrap() ^= 1;
                assert_eq!(open(&key[..length], &gcm, &iv, &wrapped), Err(KeyUnwrapError));
            }
        }
    }

    fn bytes(hex: &str) -> Vec<u8> {
        HEXLOWER.decode(hex.as_bytes()).unwrap()
    }
}

//! Key wrapping mechanisms.

use serde::{Deserialize, Serialize};

use super::key::{Hash, KeyType};

/// A key wrapping mechanism. The numbers below are those by which `key_mgmt_util` selects a mechanism.
///
/// New variants must be appended: their order is the wire format, and the format of wrapped key files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WrapMechanism {
    /// Mechanism 4: PKCS #5 padding, then AES key wrap (RFC 3394).
    AesWrapPkcs5,
    /// Mechanism 5: AES key wrap (RFC 3394), without padding.
    AesWrap,
    /// Mechanism 6: AES key wrap with padding (RFC 5649).
    AesWrapPad,
    /// Mechanism 7, `CKM_RSA_AES_KEY_WRAP`: RSA-OAEP encrypts a random AES key, which wraps the value with
    /// padding.
    RsaAes(Hash),
    /// Mechanism 8: RSA-OAEP with this hash, also for MGF1.
    RsaOaep(Hash),
    /// Mechanism 10: AES-GCM, with a separate IV.
    AesGcm(Gcm),
    /// Mechanism 11: AES-GCM, with the IV before the ciphertext.
    CloudHsmAesGcm(Gcm),
    /// Mechanism 12: RSA with PKCS #1 v1.5 padding.
    RsaPkcs,
}

impl WrapMechanism {
    /// Returns the type of the wrapping key.
    #[must_use]
    pub fn key_type(&self) -> KeyType {
        match self {
            Self::AesWrapPkcs5
            | Self::AesWrap
            | Self::AesWrapPad
            | Self::AesGcm(_)
            | Self::CloudHsmAesGcm(_) => KeyType::Aes,
            Self::RsaAes(_) | Self::RsaOaep(_) | Self::RsaPkcs => KeyType::Rsa,
        }
    }
}

/// The AES-GCM parameters that both sides must know, besides the key and the IV.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gcm {
    /// The additional authenticated data, which is not part of the wrapped bytes.
    pub aad: Vec<u8>,
    /// The length of the tag that follows the ciphertext.
    pub tag: TagLength,
}

/// The length of an AES-GCM tag: 8 to 16 bytes. The default is all 16.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "u8", into = "u8")]
pub struct TagLength(u8);

/// The error for a tag length that is out of range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an AES-GCM tag has 8 to 16 bytes")]
pub struct TagLengthError;

impl TagLength {
    /// The valid lengths, in bytes.
    pub const RANGE: std::ops::RangeInclusive<u8> = 8..=16;

    /// Returns the length in bytes.
    #[must_use]
    pub fn bytes(self) -> usize {
        usize::from(self.0)
    }
}

impl Default for TagLength {
    fn default() -> Self {
        Self(*Self::RANGE.end())
    }
}

impl TryFrom<u8> for TagLength {
    type Error = TagLengthError;

    fn try_from(bytes: u8) -> Result<Self, TagLengthError> {
        if Self::RANGE.contains(&bytes) { Ok(Self(bytes)) } else { Err(TagLengthError) }
    }
}

impl From<TagLength> for u8 {
    fn from(length: TagLength) -> Self {
        length.0
    }
}

#[cfg(test)]
mod tests {
    use super::{TagLength, WrapMechanism};

    #[test]
    fn invalid_tag_lengths_are_rejected() {
        let bytes = postcard::to_vec(&WrapMechanism::AesGcm(super::Gcm::default())).unwrap();
        assert_eq!(bytes, [5, 0, 16]);
        for length in 0..=u8::MAX {
            let read = postcard::from_bytes::<WrapMechanism>(&[5, 0, length]);
            assert_eq!(read.is_ok(), (8..=16).contains(&length), "{length}");
            assert_eq!(TagLength::try_from(length).is_ok(), read.is_ok(), "{length}");
        }
    }
}

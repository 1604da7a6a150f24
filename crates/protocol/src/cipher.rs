//! Encryption and MACs of application data, with keys that stay in the HSM.
//!
//! Unlike the operations of [`wrap`](super::wrap), these are too frequent to be audited.

use serde::{Deserialize, Serialize};

use super::key::{Hash, KeyType};
use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;
use super::secret::SecretBytes;
use super::wrap::WrappedBytes;
use super::wrapping::Gcm;

/// The maximum number of data bytes in one request, except an [`EncryptMore`] or [`DecryptMore`].
pub const MAX_DATA: usize = 16 * 1024;

/// The maximum number of data bytes in an [`EncryptMore`] or [`DecryptMore`], which then still fits in a frame.
pub const MAX_MORE_DATA: usize = 63 * 1024;

/// The length of a one-time AES key, in bytes. A [`Decrypt::recipient`] of this length is such a key, and any other is
/// a public key.
pub const ONE_TIME_KEY: usize = 32;

/// Encrypts data.
#[derive(Clone, Serialize, Deserialize)]
pub struct Encrypt {
    /// A secret or public key with `OBJ_ATTR_ENCRYPT`.
    pub key: KeyHandle,
    /// The mechanism, which must match the key's type.
    pub mechanism: CipherMechanism,
    /// The data, at most [`MAX_DATA`] bytes.
    pub data: SecretBytes,
}

impl RequestMetadata for Encrypt {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.key)
    }
}

/// Decrypts data. The HSM encrypts the plaintext in its reply for [`recipient`](Self::recipient).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Decrypt {
    /// A secret or private key with `OBJ_ATTR_DECRYPT`. A key that protects other keys, such as a trusted wrapping key,
    /// is rejected.
    pub key: KeyHandle,
    /// The mechanism that was used for encryption.
    pub mechanism: CipherMechanism,
    /// The ciphertext.
    pub encrypted: WrappedBytes,
    /// The caller's key for the reply: either a one-time AES key of [`ONE_TIME_KEY`] bytes, or an ephemeral public key
    /// as an uncompressed point on P-256.
    pub recipient: Vec<u8>,
}

impl RequestMetadata for Decrypt {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.key)
    }
}

/// Encrypts further blocks in ECB, CBC or CTR mode, up to [`MAX_MORE_DATA`] bytes.
///
/// An application may pass more data in one call, such as `C_Encrypt`, than fits in one request. The client then sends
/// the first part as an [`Encrypt`], and the rest in these requests. AWS limits the length of some calls. The first
/// part is long enough for the HSM to see whether the call exceeds that limit, so these requests are exempt from it.
#[derive(Clone, Serialize, Deserialize)]
pub struct EncryptMore(pub Encrypt);

impl RequestMetadata for EncryptMore {
    fn key(&self) -> Option<KeyHandle> {
        self.0.key()
    }
}

/// Decrypts further blocks of an application's call; see [`EncryptMore`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DecryptMore(pub Decrypt);

impl RequestMetadata for DecryptMore {
    fn key(&self) -> Option<KeyHandle> {
        self.0.key()
    }
}

/// An encryption mechanism.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CipherMechanism {
    /// AES-GCM. The HSM generates the IV, and returns it separately.
    AesGcm(Gcm),
    /// AES-ECB, without padding.
    AesEcb,
    /// AES-CBC with this IV, without padding.
    AesCbc([u8; 16]),
    /// AES-CTR with this initial counter block.
    AesCtr([u8; 16]),
    /// RSA with PKCS #1 v1.5 padding.
    RsaPkcs,
    /// RSA-OAEP with this hash, also for MGF1, and an empty label.
    RsaOaep(Hash),
    /// Raw RSA. The data must be as long as the modulus.
    RsaRaw,
    /// Triple DES in ECB mode, without padding.
    TripleDesEcb,
    /// Triple DES in CBC mode with this IV, without padding.
    TripleDesCbc([u8; 8]),
}

impl CipherMechanism {
    /// Returns the key type that the mechanism requires.
    #[must_use]
    pub fn key_type(&self) -> KeyType {
        match self {
            Self::AesGcm(_) | Self::AesEcb | Self::AesCbc(_) | Self::AesCtr(_) => KeyType::Aes,
            Self::RsaPkcs | Self::RsaOaep(_) | Self::RsaRaw => KeyType::Rsa,
            Self::TripleDesEcb | Self::TripleDesCbc(_) => KeyType::TripleDes,
        }
    }

    /// Returns the block size in bytes.
    #[must_use]
    pub fn block(&self) -> usize {
        if self.key_type() == KeyType::TripleDes { 8 } else { 16 }
    }

    /// Returns whether a caller can use the mechanism to encrypt any single block, as in ECB, CBC and CTR mode. Such a
    /// caller could encrypt GCM's counter blocks, and so decrypt any GCM ciphertext under the same key.
    #[must_use]
    pub fn reveals_blocks(&self) -> bool {
        match self {
            Self::AesEcb | Self::AesCbc(_) | Self::AesCtr(_) | Self::TripleDesEcb | Self::TripleDesCbc(_) => {
                true
            }
            Self::AesGcm(_) | Self::RsaPkcs | Self::RsaOaep(_) | Self::RsaRaw => false,
        }
    }
}

/// Computes a MAC.
#[derive(Clone, Serialize, Deserialize)]
#[doc(alias("Mac", "ComputeMac"))]
pub struct Authenticate {
    /// A secret key with `OBJ_ATTR_SIGN`.
    pub key: KeyHandle,
    /// The mechanism, which must match the key's type.
    pub mechanism: MacMechanism,
    /// The data, at most [`MAX_DATA`] bytes.
    pub data: SecretBytes,
}

impl RequestMetadata for Authenticate {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.key)
    }
}

/// Verifies a MAC.
#[derive(Clone, Serialize, Deserialize)]
#[doc(alias = "VerifyMac")]
pub struct VerifyCode {
    /// A secret key with `OBJ_ATTR_VERIFY`.
    pub key: KeyHandle,
    /// The mechanism, which must match the key's type.
    pub mechanism: MacMechanism,
    /// The data, at most [`MAX_DATA`] bytes.
    pub data: SecretBytes,
    /// The MAC, which must not be truncated.
    pub code: Vec<u8>,
}

impl RequestMetadata for VerifyCode {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.key)
    }
}

/// A MAC mechanism.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MacMechanism {
    /// HMAC, with a generic secret or an AES key.
    Hmac(Hash),
    /// CMAC, with an AES key.
    AesCmac,
}

impl MacMechanism {
    /// Returns whether the mechanism takes keys of this type.
    #[must_use]
    pub fn accepts(self, key_type: KeyType) -> bool {
        key_type == self.key_type() || key_type == KeyType::Aes
    }

    /// Returns the key type that the mechanism is meant for.
    #[must_use]
    pub fn key_type(self) -> KeyType {
        match self {
            Self::Hmac(_) => KeyType::GenericSecret,
            Self::AesCmac => KeyType::Aes,
        }
    }

    /// Returns the length of a MAC in bytes.
    #[must_use]
    pub fn bytes(self) -> usize {
        match self {
            Self::Hmac(hash) => hash.bytes(),
            Self::AesCmac => 16,
        }
    }
}

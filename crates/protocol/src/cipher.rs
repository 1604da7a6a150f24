//! Data of programs, encrypted and authenticated by keys that stay inside.
//!
//! [`wrap`](super::wrap) is for keys: each use is in the audit log there. Programs use these too often for that.

use serde::{Deserialize, Serialize};

use super::about::About;
use super::key::{Hash, KeyType};
use super::key_handle::KeyHandle;
use super::secret::SecretBytes;
use super::wrap::WrappedBytes;
use super::wrapping::Gcm;

/// An HSM takes no more data than this at once.
pub const MAX_DATA: usize = 16 * 1024;

/// The length of a [`Decrypt::recipient`] that is an AES key for the one reply, and not a public key.
pub const ONE_TIME_KEY: usize = 32;

/// Encrypts data.
#[derive(Clone, Serialize, Deserialize)]
pub struct Encrypt {
    /// With OBJ_ATTR_ENCRYPT: a secret key, or the public half of a pair.
    pub key: KeyHandle,
    /// It must fit the key.
    pub mechanism: CipherMechanism,
    /// At most [`MAX_DATA`] bytes.
    pub data: SecretBytes,
}

impl About for Encrypt {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.key)
    }
}

/// Decrypts for the caller alone: what comes out is encrypted to a key that only the caller has.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Decrypt {
    /// With OBJ_ATTR_DECRYPT: a secret key, or the private half of a pair; never trusted.
    pub key: KeyHandle,
    /// The one by which it was encrypted.
    pub mechanism: CipherMechanism,
    /// The encrypted data.
    pub encrypted: WrappedBytes,
    /// The caller's public key for this answer: an uncompressed point on P-256.
    pub recipient: Vec<u8>,
}

impl About for Decrypt {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.key)
    }
}

/// How data is encrypted. New ones go to the end: the order is the wire format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CipherMechanism {
    /// The HSM draws the IV, which is apart.
    AesGcm(Gcm),
    /// Whole blocks, each for itself.
    AesEcb,
    /// Whole blocks, after this IV.
    AesCbc([u8; 16]),
    /// From this counter on.
    AesCtr([u8; 16]),
    /// PKCS #1 v1.5.
    RsaPkcs,
    /// With this hash for the mask, too, and an empty label.
    RsaOaep(Hash),
    /// Without padding: as many bytes as the modulus has.
    RsaRaw,
    /// Triple DES: whole blocks, each for itself.
    TripleDesEcb,
    /// Triple DES: whole blocks, after this IV.
    TripleDesCbc([u8; 8]),
}

impl CipherMechanism {
    /// The type of key that it needs.
    #[must_use]
    pub fn key_type(&self) -> KeyType {
        match self {
            Self::AesGcm(_) | Self::AesEcb | Self::AesCbc(_) | Self::AesCtr(_) => KeyType::Aes,
            Self::RsaPkcs | Self::RsaOaep(_) | Self::RsaRaw => KeyType::Rsa,
            Self::TripleDesEcb | Self::TripleDesCbc(_) => KeyType::TripleDes,
        }
    }

    /// The length of the blocks that it works on.
    #[must_use]
    pub fn block(&self) -> usize {
        if self.key_type() == KeyType::TripleDes { 8 } else { 16 }
    }

    /// Whether to encrypt by it helps to decrypt what another mechanism has encrypted: GCM is made of single blocks.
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

/// Makes an authentication code.
#[derive(Clone, Serialize, Deserialize)]
pub struct Authenticate {
    /// A secret key with OBJ_ATTR_SIGN.
    pub key: KeyHandle,
    /// It must fit the key.
    pub mechanism: MacMechanism,
    /// At most [`MAX_DATA`] bytes.
    pub data: SecretBytes,
}

impl About for Authenticate {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.key)
    }
}

/// Checks an authentication code.
#[derive(Clone, Serialize, Deserialize)]
pub struct VerifyCode {
    /// A secret key with OBJ_ATTR_VERIFY.
    pub key: KeyHandle,
    /// It must fit the key.
    pub mechanism: MacMechanism,
    /// At most [`MAX_DATA`] bytes.
    pub data: SecretBytes,
    /// The whole code.
    pub code: Vec<u8>,
}

impl About for VerifyCode {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.key)
    }
}

/// How data is authenticated. New ones go to the end: the order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MacMechanism {
    /// By a generic secret.
    Hmac(Hash),
    /// By an AES key.
    AesCmac,
}

impl MacMechanism {
    /// The type of key that it needs.
    #[must_use]
    pub fn key_type(self) -> KeyType {
        match self {
            Self::Hmac(_) => KeyType::GenericSecret,
            Self::AesCmac => KeyType::Aes,
        }
    }

    /// The length of a code.
    #[must_use]
    pub fn bytes(self) -> usize {
        match self {
            Self::Hmac(hash) => hash.bytes(),
            Self::AesCmac => 16,
        }
    }
}

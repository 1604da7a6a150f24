//! Key derivation.

use serde::{Deserialize, Serialize};

use super::cipher::MacMechanism;
use super::key::{Hash, KeyTemplate, KeyType};
use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;

/// Derives a secret key from another key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DeriveKey {
    /// The base key, which the caller must own, with `OBJ_ATTR_DERIVE`.
    pub base: KeyHandle,
    /// The derivation mechanism, which must match the base key.
    pub derivation: Derivation,
    /// The type of the new key: AES, triple DES or generic secret.
    pub key_type: KeyType,
    /// The length of the new key, in bytes.
    pub bytes: u32,
    /// The remaining attributes of the new key.
    pub template: KeyTemplate,
}

impl RequestMetadata for DeriveKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.base)
    }
}

/// The maximum length of each byte string in a [`Derivation`].
pub const MAX_INFO: usize = 4096;

/// A key derivation mechanism.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Derivation {
    /// ECDH between a private EC key and the peer's public key.
    Agreement {
        /// The peer's public key: an uncompressed point on the base key's curve.
        public: Vec<u8>,
        /// The KDF. Without one, the new key is the last bytes of the shared x-coordinate.
        kdf: Option<X963>,
    },
    /// The counter-mode KDF of NIST SP 800-108. Each block is the MAC of `before`, a counter that starts at
    /// 1, and `after`.
    Counter {
        /// The MAC, which must match the base key.
        mechanism: MacMechanism,
        /// The input before the counter, at most [`MAX_INFO`] bytes.
        before: Vec<u8>,
        /// The width of the big-endian counter, from 1 to 4 bytes.
        counter_bytes: u8,
        /// The input after the counter, at most [`MAX_INFO`] bytes.
        after: Vec<u8>,
    },
}

/// The key derivation function of ANSI X9.63.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct X963 {
    /// The hash function.
    pub hash: Hash,
    /// Bytes that both sides agree on, such as their names; at most [`MAX_INFO`] bytes.
    pub shared_info: Vec<u8>,
}

impl Derivation {
    /// Returns whether a base key of this type is valid. The counter-mode KDF accepts an AES key with either MAC.
    #[must_use]
    pub fn accepts(&self, key_type: KeyType) -> bool {
        key_type == self.key_type() || (key_type == KeyType::Aes && matches!(self, Self::Counter { .. }))
    }

    /// Returns the key type that the mechanism is defined for.
    #[must_use]
    pub fn key_type(&self) -> KeyType {
        match self {
            Self::Agreement { .. } => KeyType::Ec,
            Self::Counter { mechanism, .. } => mechanism.key_type(),
        }
    }
}

//! Keys that an HSM computes from other keys.

use serde::{Deserialize, Serialize};

use super::about::About;
use super::cipher::MacMechanism;
use super::key::{Hash, KeyTemplate, KeyType};
use super::key_handle::KeyHandle;

/// Makes a secret key of another key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DeriveKey {
    /// Owned by the caller, with OBJ_ATTR_DERIVE.
    pub base: KeyHandle,
    /// It must fit the key.
    pub derivation: Derivation,
    /// AES, triple DES or a generic secret.
    pub key_type: KeyType,
    /// The length of the new key.
    pub bytes: u32,
    /// All else that its maker says of it.
    pub template: KeyTemplate,
}

impl About for DeriveKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.base)
    }
}

/// The longest part of a [`Derivation`], in bytes.
pub const MAX_INFO: usize = 4096;

/// How a key is computed. New ones go to the end: the order is the wire format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Derivation {
    /// By a private EC key, as somebody else computes it who has the private key of `public` (ECDH).
    Agreement {
        /// An uncompressed point on the key's curve.
        public: Vec<u8>,
        /// Without one, the key is the end of the x-coordinate that both sides get.
        kdf: Option<X963>,
    },
    /// By a secret key, in the counter mode of NIST SP 800-108: the codes of `before`, a counter from 1, and `after`,
    /// one after the other.
    Counter {
        /// It must fit the key.
        mechanism: MacMechanism,
        /// At most [`MAX_INFO`] bytes.
        before: Vec<u8>,
        /// How many bytes the counter has: 1 to 4, the highest first.
        counter_bytes: u8,
        /// At most [`MAX_INFO`] bytes.
        after: Vec<u8>,
    },
}

/// The key derivation function of ANSI X9.63.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct X963 {
    /// Makes the bytes of the key.
    pub hash: Hash,
    /// Bytes that both sides agree on, such as their names; at most [`MAX_INFO`] bytes.
    pub shared_info: Vec<u8>,
}

impl Derivation {
    /// Whether a base key of this type fits. HMAC takes an AES key here, although it signs with none.
    #[must_use]
    pub fn accepts(&self, key_type: KeyType) -> bool {
        key_type == self.key_type() || (key_type == KeyType::Aes && matches!(self, Self::Counter { .. }))
    }

    /// The type of key that its mechanism is defined for.
    #[must_use]
    pub fn key_type(&self) -> KeyType {
        match self {
            Self::Agreement { .. } => KeyType::Ec,
            Self::Counter { mechanism, .. } => mechanism.key_type(),
        }
    }
}

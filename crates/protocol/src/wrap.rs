//! Key wrapping and unwrapping. Key values always leave an HSM encrypted: either with another key of that HSM, or
//! with a key that only the caller has.
//!
//! In [`WrapHost`] and [`UnwrapHost`], *host* means that the plaintext is data on the caller's side, and not a key in
//! the HSM.

use serde::{Deserialize, Serialize};

use super::flags::Flags;
use super::key::{KeyClass, KeyTemplate, KeyType, Template};
use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;
use super::secret::SecretBytes;
use super::wrapping::WrapMechanism;

/// Wraps a key with another key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WrapKey {
    /// The key to wrap: a secret or private key that the caller owns, with `OBJ_ATTR_EXTRACTABLE`.
    pub handle: KeyHandle,
    /// The wrapping key, with `OBJ_ATTR_WRAP`. If the key to wrap has `OBJ_ATTR_WRAP_WITH_TRUSTED`, the wrapping key
    /// also needs `OBJ_ATTR_TRUSTED`.
    pub wrapping: KeyHandle,
    /// The mechanism, which must match the wrapping key's type.
    pub mechanism: WrapMechanism,
}

impl RequestMetadata for WrapKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }

    fn other_key(&self) -> Option<KeyHandle> {
        Some(self.wrapping)
    }
}

/// Creates a key by unwrapping its value inside the HSM.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UnwrapKey {
    /// The unwrapping key: a secret or private key with `OBJ_ATTR_UNWRAP`.
    pub wrapping: KeyHandle,
    /// The mechanism that was used for encryption.
    pub mechanism: WrapMechanism,
    /// The encrypted value.
    pub wrapped: WrappedBytes,
    /// The key's class: secret or private.
    pub class: KeyClass,
    /// The key type, which must match the class and the value.
    pub key_type: KeyType,
    /// The permitted uses. `None` gives the default uses of a new key of this type.
    pub flags: Option<Flags>,
    /// The remaining attributes of the new key.
    pub template: Template,
}

impl RequestMetadata for UnwrapKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.wrapping)
    }
}

/// Like [`UnwrapKey`], with a PKCS #11 template.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UnwrapByTemplate {
    /// The unwrapping key: a secret or private key with `OBJ_ATTR_UNWRAP`.
    pub wrapping: KeyHandle,
    /// The mechanism that was used for encryption.
    pub mechanism: WrapMechanism,
    /// The encrypted value.
    pub wrapped: WrappedBytes,
    /// The key's class: secret or private.
    pub class: KeyClass,
    /// The key type, which must match the class and the value.
    pub key_type: KeyType,
    /// The remaining attributes of the new key.
    pub template: KeyTemplate,
}

impl RequestMetadata for UnwrapByTemplate {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.wrapping)
    }
}

/// Encrypts the caller's data with a wrapping mechanism.
#[derive(Clone, Serialize, Deserialize)]
pub struct WrapHost {
    /// The key, with `OBJ_ATTR_ENCRYPT`. It must not be a key that protects other keys, because [`UnwrapHost`] would
    /// never decrypt the result.
    pub wrapping: KeyHandle,
    /// The mechanism, which must match the wrapping key's type.
    pub mechanism: WrapMechanism,
    /// The data, fewer than [`MAX_HOST_DATA`] bytes.
    pub data: SecretBytes,
}

impl RequestMetadata for WrapHost {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.wrapping)
    }
}

/// Like [`WrapHost`], for the value of a key that the caller goes on to unwrap. So any key may encrypt it.
#[derive(Clone, Serialize, Deserialize)]
pub struct WrapForImport(pub WrapHost);

impl RequestMetadata for WrapForImport {
    fn key(&self) -> Option<KeyHandle> {
        self.0.key()
    }
}

/// Decrypts data with a wrapping mechanism. The plaintext is returned encrypted to a key that only the caller
/// has.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UnwrapHost {
    /// The key, with `OBJ_ATTR_DECRYPT`. This request could reveal the keys that it has wrapped, so it must not be a
    /// key that protects other keys, such as one with `OBJ_ATTR_TRUSTED`.
    pub wrapping: KeyHandle,
    /// The mechanism that was used for encryption.
    pub mechanism: WrapMechanism,
    /// The encrypted bytes.
    pub wrapped: WrappedBytes,
    /// The caller's ephemeral public key for the response: an uncompressed point on P-256.
    pub recipient: Vec<u8>,
}

impl RequestMetadata for UnwrapHost {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.wrapping)
    }
}

/// The exclusive upper limit on the data of [`WrapHost`], in bytes.
pub const MAX_HOST_DATA: usize = 4096;

/// The result of a wrapping mechanism.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrappedBytes {
    /// The encrypted value.
    #[serde(with = "serde_bytes")]
    pub bytes: Vec<u8>,
    /// The IV that the HSM generated, if the mechanism returns it separately. Otherwise empty.
    pub iv: Vec<u8>,
}

/// Bytes encrypted to the caller's ephemeral key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedBytes {
    /// The HSM's ephemeral public key for ECDH: an uncompressed point on P-256. Empty if the caller has sent a one-time
    /// AES key instead of a public key.
    pub sender: Vec<u8>,
    /// The bytes, encrypted with AES-256-GCM under the key that results from ECDH, or under the one-time key.
    #[serde(with = "serde_bytes")]
    pub sealed: Vec<u8>,
}

//! Imports a secret or private key in plaintext. TLS protects the value on its way.

use serde::{Deserialize, Serialize};

use super::amendment::KeyDetails;
use super::creation::Property;
use super::key::{KeyClass, KeyTemplate, KeyType};
use super::metadata::RequestMetadata;
use super::search::KeyRef;
use super::secret::SecretBytes;

/// Creates a key with this value, as [`CreateKeys`](super::creation::CreateKeys) would: a token key is provisional.
///
/// The audit log records an unwrap. The request is not idempotent, so no hash of the value is stored; a key whose
/// response was lost ends with its connection.
#[derive(Clone, Serialize, Deserialize)]
pub struct ImportKey {
    /// The key's class: secret or private.
    pub class: KeyClass,
    /// The key type, which must match the class and the value.
    pub key_type: KeyType,
    /// The bytes of a secret key, or a private key in PKCS #8.
    pub value: SecretBytes,
    /// The remaining attributes of the new key.
    pub template: KeyTemplate,
    /// The properties that the template cannot express.
    pub properties: Vec<Property>,
}

impl RequestMetadata for ImportKey {}

/// The reply to [`ImportKey`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedKey {
    /// The new key.
    pub key: KeyRef,
    /// The key's attributes, which save the client a request.
    pub details: KeyDetails,
}

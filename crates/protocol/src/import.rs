//! Imports a secret or private key in plaintext. TLS protects the value on its way.

use serde::{Deserialize, Serialize};

use super::amendment::KeyDetails;
use super::creation::Property;
use super::key::{KeyClass, KeyTemplate, KeyType};
use super::metadata::RequestMetadata;
use super::search::KeyRef;
use super::secret::SecretBytes;

/// Creates a key with this value. As with [`CreateKeys`](super::creation::CreateKeys), a token key is provisional: it
/// ends with the connection unless the client commits it.
///
/// The audit log records an unwrap. An HSM normally stores a hash of each change, to recognize a retry. It stores none
/// for this request, which contains the key's value. If the response is lost, the key ends with its connection.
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

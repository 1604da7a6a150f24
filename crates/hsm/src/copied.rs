//! The contents of masked objects. A *masked object* is a key or a user in encrypted form, for copying to other HSMs.

use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use super::{Material, PasswordHash, QuorumKey};
use protocol::Since;
use protocol::attribute::Attributes;
use protocol::key::KeyHandle;
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::release::{FIFTH, TENTH};
use protocol::user::UserType;

/// The plaintext of a masked object. Users are given by name, because their IDs differ between HSMs.
#[derive(Clone, Deserialize)]
#[serde(from = "Encoded")]
pub enum CopiedObject {
    /// A key with its owner, sharing and quorum.
    Key(CopiedKey),
    /// A user with credentials.
    User(CopiedUser),
}

/// A copy of a key for another HSM.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are those of a key")]
pub struct CopiedKey {
    pub handle: KeyHandle,
    pub attributes: Attributes,
    pub material: Material,
    pub owner: (UserType, String),
    pub shared_with: Vec<(UserType, String)>,
    /// The number of users who must approve the key's management and use; see [`Key::m_value`](crate::Key::m_value).
    pub m_value: u8,
    /// The number of approved changes, and the key's marks; see [`Key::approved`](crate::Key::approved).
    pub approved: u32,
    /// The key's properties. This struct's format predates them, so a [`CopiedObject`] encodes them after the struct.
    #[serde(skip)]
    pub properties: KeyProperties,
}

/// A copy of a user for another HSM.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are those of a user")]
pub struct CopiedUser {
    pub user_type: UserType,
    pub name: String,
    pub password: PasswordHash,
    pub quorum_key: Option<QuorumKey>,
}

/// The serialized form. A key is written as the oldest variant that holds its properties, so that HSMs of
/// earlier releases can read exactly the keys whose restrictions they can enforce.
#[derive(Serialize)]
enum EncodedRef<'a> {
    Key(&'a CopiedKey),
    User(&'a CopiedUser),
    KeyWithTemplates(&'a CopiedKey, &'a KeyTemplates),
    UnmodifiableKey(&'a CopiedKey, Option<&'a KeyTemplates>),
    KeyWithProperties(&'a CopiedKey, &'a KeyProperties),
}

/// The owned counterpart of [`EncodedRef`], for deserializing.
#[derive(Deserialize)]
enum Encoded {
    Key(CopiedKey),
    User(CopiedUser),
    KeyWithTemplates(CopiedKey, Arc<KeyTemplates>),
    UnmodifiableKey(CopiedKey, Option<Arc<KeyTemplates>>),
    KeyWithProperties(CopiedKey, KeyProperties),
}

impl Serialize for CopiedObject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let encoded = match self {
            // Only this variant can hold the properties that were added in protocol version 10 or later.
            Self::Key(key) if key.properties.since() >= TENTH => {
                EncodedRef::KeyWithProperties(key, &key.properties)
            }
            Self::Key(key) => match key.properties.templates.as_deref() {
                templates if key.properties.unmodifiable => EncodedRef::UnmodifiableKey(key, templates),
                Some(templates) => EncodedRef::KeyWithTemplates(key, templates),
                None => EncodedRef::Key(key),
            },
            Self::User(user) => EncodedRef::User(user),
        };
        encoded.serialize(serializer)
    }
}

impl From<Encoded> for CopiedObject {
    fn from(encoded: Encoded) -> Self {
        let (key, templates, unmodifiable) = match encoded {
            Encoded::User(user) => return Self::User(user),
            Encoded::KeyWithProperties(key, properties) => return Self::Key(CopiedKey { properties, ..key }),
            Encoded::Key(key) => (key, None, false),
            Encoded::KeyWithTemplates(key, templates) => (key, Some(templates), false),
            Encoded::UnmodifiableKey(key, templates) => (key, templates, true),
        };
        let properties =
            KeyProperties { templates, unmodifiable, ..KeyProperties::implied_by(&key.attributes) };
        Self::Key(CopiedKey { properties, ..key })
    }
}

impl CopiedKey {
    /// Returns the first protocol version whose HSMs can hold the key. Returns `None` if that is before version 5,
    /// because every release that replicates keys can hold such a key.
    #[must_use]
    pub fn since(&self) -> Option<u16> {
        Some(self.attributes.since().max(self.properties.since())).filter(|since| *since >= FIFTH)
    }
}

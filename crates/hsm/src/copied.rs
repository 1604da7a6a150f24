//! The contents of masked objects. A *masked object* is a key or a user in encrypted form, for copying to other HSMs.

use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use super::{Material, PasswordHash, QuorumKey};
use protocol::attribute::Attributes;
use protocol::key::{Curve, KeyHandle};
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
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

/// The serialized form. A key is written as the first variant that holds its properties.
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
            // Only this variant can hold a separate quorum for use, or the curve P-224.
            Self::Key(key)
                if key.properties.use_quorum.is_some() || key.properties.curve == Some(Curve::P224) =>
            {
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

//! The contents of masked objects: keys and users that are copied to other HSMs.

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
#[serde(from = "Read")]
pub enum Copied {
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
    pub m_value: u8,
    pub approved: u32,
    /// The key's properties, which are encoded after the key because its format predates them.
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
enum Written<'a> {
    Key(&'a CopiedKey),
    User(&'a CopiedUser),
    KeyWithTemplates(&'a CopiedKey, &'a KeyTemplates),
    UnmodifiableKey(&'a CopiedKey, Option<&'a KeyTemplates>),
    KeyWithProperties(&'a CopiedKey, &'a KeyProperties),
}

/// The owned counterpart of [`Written`], for deserializing.
#[derive(Deserialize)]
enum Read {
    Key(CopiedKey),
    User(CopiedUser),
    KeyWithTemplates(CopiedKey, Arc<KeyTemplates>),
    UnmodifiableKey(CopiedKey, Option<Arc<KeyTemplates>>),
    KeyWithProperties(CopiedKey, KeyProperties),
}

impl Serialize for Copied {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let written = match self {
            Self::Key(key) if key.properties.since() >= TENTH => {
                Written::KeyWithProperties(key, &key.properties)
            }
            Self::Key(key) => match key.properties.templates.as_deref() {
                templates if key.properties.unmodifiable => Written::UnmodifiableKey(key, templates),
                Some(templates) => Written::KeyWithTemplates(key, templates),
                None => Written::Key(key),
            },
            Self::User(user) => Written::User(user),
        };
        written.serialize(serializer)
    }
}

impl From<Read> for Copied {
    fn from(read: Read) -> Self {
        let (key, templates, unmodifiable) = match read {
            Read::User(user) => return Self::User(user),
            Read::KeyWithProperties(key, properties) => return Self::Key(CopiedKey { properties, ..key }),
            Read::Key(key) => (key, None, false),
            Read::KeyWithTemplates(key, templates) => (key, Some(templates), false),
            Read::UnmodifiableKey(key, templates) => (key, templates, true),
        };
        let properties =
            KeyProperties { templates, unmodifiable, ..KeyProperties::implied_by(&key.attributes) };
        Self::Key(CopiedKey { properties, ..key })
    }
}

impl CopiedKey {
    /// Returns the first protocol version whose HSMs can hold the key, or `None` if all that replicate can.
    #[must_use]
    pub fn since(&self) -> Option<u16> {
        Some(self.attributes.since().max(self.properties.since())).filter(|since| *since >= FIFTH)
    }
}

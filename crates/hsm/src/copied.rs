//! The contents of masked objects. A *masked object* is a key or a user in encrypted form, for copying to other HSMs.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Material, PasswordHash, QuorumKey};
use protocol::attribute::Attributes;
use protocol::compare::Stamps;
use protocol::key::KeyHandle;
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::right::Right;
use protocol::user::UserType;

/// The plaintext of a masked object. Users are given by name, because their IDs differ between HSMs.
#[derive(Clone, Serialize, Deserialize)]
#[serde(from = "Encoded", into = "Encoded")]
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
    /// The key's properties. This struct's format predates them and the following fields, so a [`CopiedObject`]
    /// encodes those after the struct.
    #[serde(skip)]
    pub properties: KeyProperties,
    /// The rights that were withdrawn from the key, as opposed to never having been granted. Inserting the copy
    /// withdraws them too.
    #[serde(skip)]
    pub withdrawn: Vec<Right>,
    #[serde(skip)]
    pub has_encrypted: bool,
}

/// A copy of a user for another HSM.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are those of a user")]
pub struct CopiedUser {
    pub user_type: UserType,
    pub name: String,
    pub password: PasswordHash,
    pub quorum_key: Option<QuorumKey>,
    /// The stamps of the credentials, which a [`CopiedObject`] encodes after the struct.
    #[serde(skip)]
    pub stamps: Stamps,
}

/// The serialized form. Only earlier releases wrote the variants before the last two.
#[derive(Serialize, Deserialize)]
enum Encoded {
    BareKey(CopiedKey),
    UnstampedUser(CopiedUser),
    KeyWithTemplates(CopiedKey, Arc<KeyTemplates>),
    UnmodifiableKey(CopiedKey, Option<Arc<KeyTemplates>>),
    KeyWithProperties(CopiedKey, KeyProperties),
    Key { key: CopiedKey, properties: KeyProperties, withdrawn: Vec<Right>, has_encrypted: bool },
    User(CopiedUser, Stamps),
}

impl From<CopiedObject> for Encoded {
    fn from(object: CopiedObject) -> Self {
        match object {
            CopiedObject::Key(key) => Self::Key {
                properties: key.properties.clone(),
                withdrawn: key.withdrawn.clone(),
                has_encrypted: key.has_encrypted,
                key,
            },
            CopiedObject::User(user @ CopiedUser { stamps, .. }) => Self::User(user, stamps),
        }
    }
}

impl From<Encoded> for CopiedObject {
    fn from(encoded: Encoded) -> Self {
        let implied = |key: &CopiedKey, templates, unmodifiable| KeyProperties {
            templates,
            unmodifiable,
            ..KeyProperties::implied_by(&key.attributes)
        };
        let (properties, key) = match encoded {
            Encoded::Key { key, properties, withdrawn, has_encrypted } => {
                return Self::Key(CopiedKey { properties, withdrawn, has_encrypted, ..key });
            }
            Encoded::User(user, stamps) => return Self::User(CopiedUser { stamps, ..user }),
            Encoded::UnstampedUser(user) => return Self::User(user),
            Encoded::KeyWithProperties(key, properties) => (properties, key),
            Encoded::BareKey(key) => (implied(&key, None, false), key),
            Encoded::KeyWithTemplates(key, templates) => (implied(&key, Some(templates), false), key),
            Encoded::UnmodifiableKey(key, templates) => (implied(&key, templates, true), key),
        };
        // The releases that wrote these variants did not record encryptions, so any of their keys may have encrypted.
        Self::Key(CopiedKey { properties, has_encrypted: true, ..key })
    }
}

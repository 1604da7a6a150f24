//! The contents of masked objects. A *masked object* is a key or a user in encrypted form, for copying to other HSMs.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::succession::Succession;
use super::{Material, PasswordHash, QuorumKey, Record};
use protocol::attribute::Attributes;
use protocol::compare::Stamps;
use protocol::direction::Life;
use protocol::dots::{Dot, Dots};
use protocol::key::KeyHandle;
use protocol::key_properties::KeyProperties;
use protocol::key_templates::KeyTemplates;
use protocol::right::Right;
use protocol::search::KeyRef;
use protocol::user::UserType;

/// The plaintext of a masked object. Users are given by name, because their IDs differ between HSMs.
#[derive(Clone, Serialize, Deserialize)]
#[serde(from = "Encoded", into = "Encoded")]
pub enum CopiedObject {
    /// A key with its owner, sharing and quorum.
    Key(CopiedKey),
    /// A user with credentials.
    User(CopiedUser),
    /// The tombstones of keys, as a proof that an HSM has deleted them.
    Deletions(Vec<(KeyRef, Record)>),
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
    #[serde(skip)]
    pub past: CopiedPast,
    #[serde(skip)]
    pub has_encrypted: bool,
    /// Whether a release before 2.0.0 has made the copy.
    #[serde(skip)]
    pub predates_records: bool,
}

/// What a copy carries of its key's record. Copies from before release 2.1.0 carry nothing.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct CopiedPast {
    /// The dots of each right that was ever withdrawn, open and closed.
    pub withdrawals: BTreeMap<Right, Dots>,
    /// The key's open restorations.
    pub restorations: Dots,
    /// For each user with a share, by name in lower case, the stamp of that user's creation, if it is known.
    pub sharees: BTreeMap<String, u64>,
}

impl CopiedPast {
    /// Joins the copy's dots of a right into those that an HSM has.
    pub(crate) fn joined(&self, right: &Right, dots: Dots) -> Dots {
        self.withdrawals.get(right).into_iter().fold(dots, Dots::joined)
    }

    /// Returns whether the withdrawal of a share is older than the user with whom the copy is shared.
    pub(crate) fn is_about_namesake(&self, right: &Right, withdrawal: Dot) -> bool {
        right
            .user()
            .and_then(|name| self.sharees.get(name))
            .is_some_and(|created| withdrawal.stamp <= *created)
    }
}

/// A copy of a user for another HSM.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are those of a user")]
pub struct CopiedUser {
    pub user_type: UserType,
    pub name: String,
    pub password: PasswordHash,
    pub quorum_key: Option<QuorumKey>,
    /// The stamps of the credentials. A [`CopiedObject`] encodes them and the following fields after the struct.
    #[serde(skip)]
    pub stamps: Stamps,
    #[serde(skip)]
    pub life: Life,
    #[serde(skip)]
    pub succession: Succession,
}

/// The serialized form. Only earlier releases wrote the variants before the last three.
#[derive(Serialize, Deserialize)]
enum Encoded {
    BareKey(CopiedKey),
    UnstampedUser(CopiedUser),
    KeyWithTemplates(CopiedKey, Arc<KeyTemplates>),
    UnmodifiableKey(CopiedKey, Option<Arc<KeyTemplates>>),
    KeyWithProperties(CopiedKey, KeyProperties),
    KeyWithWithdrawn { key: CopiedKey, properties: KeyProperties, withdrawn: Vec<Right>, has_encrypted: bool },
    StampedUser(CopiedUser, Stamps),
    Key { key: CopiedKey, properties: KeyProperties, past: CopiedPast, has_encrypted: bool },
    User { stamps: Stamps, life: Life, succession: Succession, user: CopiedUser },
    Deletions(Vec<(KeyRef, Record)>),
}

impl From<CopiedObject> for Encoded {
    fn from(object: CopiedObject) -> Self {
        match object {
            CopiedObject::Key(mut key) => Self::Key {
                properties: key.properties.clone(),
                past: std::mem::take(&mut key.past),
                has_encrypted: key.has_encrypted,
                key,
            },
            CopiedObject::User(user) => {
                Self::User { stamps: user.stamps, life: user.life, succession: user.succession.clone(), user }
            }
            CopiedObject::Deletions(tombstones) => Self::Deletions(tombstones),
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
            Encoded::Key { key, properties, past, has_encrypted } => {
                return Self::Key(CopiedKey { properties, past, has_encrypted, ..key });
            }
            Encoded::KeyWithWithdrawn { key, properties, has_encrypted, .. } => {
                return Self::Key(CopiedKey { properties, has_encrypted, ..key });
            }
            Encoded::Deletions(tombstones) => return Self::Deletions(tombstones),
            Encoded::User { stamps, life, succession, user } => {
                return Self::User(CopiedUser { stamps, life, succession, ..user });
            }
            Encoded::StampedUser(user, stamps) => return Self::User(CopiedUser { stamps, ..user }),
            Encoded::UnstampedUser(user) => return Self::User(user),
            Encoded::KeyWithProperties(key, properties) => (properties, key),
            Encoded::BareKey(key) => (implied(&key, None, false), key),
            Encoded::KeyWithTemplates(key, templates) => (implied(&key, Some(templates), false), key),
            Encoded::UnmodifiableKey(key, templates) => (implied(&key, templates, true), key),
        };
        // The releases that wrote these variants did not record encryptions, so any of their keys may have encrypted.
        Self::Key(CopiedKey { properties, has_encrypted: true, predates_records: true, ..key })
    }
}

//! The content of masked objects: keys and users on their way to other HSMs.

use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use super::{Material, PasswordHash, QuorumKey};
use protocol::attribute::Attributes;
use protocol::key::KeyHandle;
use protocol::key::KeyType;
use protocol::key_templates::KeyTemplates;
use protocol::release::{FIFTH, NINTH, SEVENTH};
use protocol::user::UserType;

/// The content of a masked object. Users are named, as their numbers differ from HSM to HSM.
#[derive(Clone, Deserialize)]
#[serde(from = "Read")]
pub enum Copied {
    /// A key with owner, sharing and quorum.
    Key(CopiedKey),
    /// A user with credentials.
    User(CopiedUser),
}

/// A key on its way to another HSM.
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
    /// They follow the key, whose format is older.
    #[serde(skip)]
    pub templates: Option<Arc<KeyTemplates>>,
}

/// A user on its way to another HSM.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are those of a user")]
pub struct CopiedUser {
    pub user_type: UserType,
    pub name: String,
    pub password: PasswordHash,
    pub quorum_key: Option<QuorumKey>,
}

/// The format. An HSM of an earlier release does not read a key with templates, or an unmodifiable one: it would use the
/// key without its restrictions.
#[derive(Serialize)]
enum Written<'a> {
    Key(&'a CopiedKey),
    User(&'a CopiedUser),
    KeyWithTemplates(&'a CopiedKey, &'a KeyTemplates),
    UnmodifiableKey(&'a CopiedKey, Option<&'a KeyTemplates>),
}

/// As [`Written`].
#[derive(Deserialize)]
enum Read {
    Key(CopiedKey),
    User(CopiedUser),
    KeyWithTemplates(CopiedKey, Arc<KeyTemplates>),
    UnmodifiableKey(CopiedKey, Option<Arc<KeyTemplates>>),
}

impl Serialize for Copied {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let written = match self {
            Self::Key(key) if key.attributes.unmodifiable => {
                Written::UnmodifiableKey(key, key.templates.as_deref())
            }
            Self::Key(key) => match &key.templates {
                None => Written::Key(key),
                Some(templates) => Written::KeyWithTemplates(key, templates),
            },
            Self::User(user) => Written::User(user),
        };
        written.serialize(serializer)
    }
}

impl From<Read> for Copied {
    fn from(read: Read) -> Self {
        match read {
            Read::Key(key) => Self::Key(key),
            Read::User(user) => Self::User(user),
            Read::KeyWithTemplates(key, templates) => {
                Self::Key(CopiedKey { templates: Some(templates), ..key })
            }
            Read::UnmodifiableKey(mut key, templates) => {
                key.attributes.unmodifiable = true;
                Self::Key(CopiedKey { templates, ..key })
            }
        }
    }
}

impl CopiedKey {
    /// The first version whose HSMs can hold it; `None` if all that replicate can.
    #[must_use]
    pub fn since(&self) -> Option<u16> {
        let is_of_fifth = self.attributes.key_type == KeyType::MlDsa || self.attributes.is_ed25519();
        self.attributes
            .unmodifiable
            .then_some(NINTH)
            .or(self.templates.as_ref().map(|_| SEVENTH))
            .or(is_of_fifth.then_some(FIFTH))
    }
}

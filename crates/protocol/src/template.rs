//! Templates for creating keys.

use serde::{Deserialize, Serialize};

use super::flags::Flags;
use super::user::UserId;

/// The maximum length of a key's label, and of the ID in a [`Template`], in bytes.
pub const MAX_TEXT: usize = 128;

/// The attributes of a new key of any type. Unlike a [`KeyTemplate`], one `Template` serves both keys of a pair.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Template {
    /// The label, which need not be unique. Both keys of a pair get it.
    pub label: String,
    /// The ID, or an empty string. Both keys of a pair get it, and no other key of the same class on the HSM
    /// may have it.
    pub id: String,
    /// Whether the secret or private key may be wrapped out of the HSM.
    pub extractable: bool,
    /// Whether the key is a token key or a session key.
    pub lifetime: Lifetime,
    /// The other crypto users who may use the secret or private key.
    pub shared_with: Vec<UserId>,
    /// The number of users who must approve the key's use; 0 and 1 mean no approval.
    pub m_value: u8,
}

impl Default for Template {
    /// Returns the template of an unshared, extractable token key without label or ID.
    fn default() -> Self {
        Self {
            label: String::new(),
            id: String::new(),
            extractable: true,
            lifetime: Lifetime::Token,
            shared_with: Vec::new(),
            m_value: 0,
        }
    }
}

/// The attributes of one new key. As in PKCS #11, each key of a pair has its own template.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeyTemplate {
    /// The label, which need not be unique.
    pub label: String,
    /// The ID, which need not be unique, in the text form of [`key_id`](super::key_id).
    pub id: String,
    /// The permitted uses.
    pub flags: Flags,
    /// Whether the secret or private key may be wrapped out of the HSM.
    pub extractable: bool,
    /// Whether the key is a token key or a session key.
    pub lifetime: Lifetime,
}

impl From<KeyTemplate> for Template {
    /// Drops the flags.
    fn from(template: KeyTemplate) -> Self {
        let KeyTemplate { label, id, flags: _, extractable, lifetime } = template;
        Self { label, id, extractable, lifetime, ..Self::default() }
    }
}

/// The maximum length of the ID in a [`KeyTemplate`]: `0x`, and two hexadecimal digits for each of 128 bytes.
pub const MAX_ID: usize = 2 + 2 * 128;

/// How long a key lives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lifetime {
    /// The key lasts until it is deleted.
    Token,
    /// The key exists on one HSM only, and ends with the session that created it.
    Session,
}

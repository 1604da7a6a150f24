//! The key operations that AWS's Client SDK 5 needs in addition: changes to attributes that `cloudhsm_mgmt_util` and
//! `key_mgmt_util` treat as read-only, and a key's full description in one reply.

use serde::{Deserialize, Serialize};

use super::attribute::{Attribute, Attributes, Value};
use super::key::{KeyDescription, KeyHandle};
use super::metadata::RequestMetadata;

/// Changes an attribute that is read-only for [`SetAttribute`](super::attribute::SetAttribute).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AmendKey {
    /// The key, which the caller must own.
    pub handle: KeyHandle,
    /// The change. A request for a change that was already made succeeds.
    pub amendment: Amendment,
}

impl RequestMetadata for AmendKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// A change that [`AmendKey`] makes.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Amendment {
    /// Sets a new ID, in the text form that [`key_id`](super::key_id) describes.
    Id(String),
    /// Makes a secret or private key permanently unextractable.
    Unextractable,
    /// Makes the key's attributes permanently read-only.
    Unmodifiable,
}

impl Amendment {
    /// Returns the attribute that the amendment sets, with its value. No attribute stands for `Unmodifiable`.
    #[must_use]
    pub fn attribute(&self) -> Option<(Attribute, Value)> {
        match self {
            Self::Id(id) => Some((Attribute::Id, Value::Text(id.clone()))),
            Self::Unextractable => Some((Attribute::Extractable, Value::Byte(0))),
            Self::Unmodifiable => None,
        }
    }
}

/// Requests everything about a key except its value.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InspectKey {
    /// The key. A CU may name a key that it may use. A CO or the AU may name any token key, because they copy keys.
    pub handle: KeyHandle,
}

impl RequestMetadata for InspectKey {}

/// The reply to [`InspectKey`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyDetails {
    pub(crate) description: KeyDescription,
    pub(crate) attributes: Attributes,
    /// The value of [`Attributes::unmodifiable`], which the encoding of [`Attributes`] omits.
    unmodifiable: bool,
}

impl KeyDetails {
    /// Combines a key's description and attributes.
    #[must_use]
    pub fn new(description: KeyDescription, attributes: Attributes) -> Self {
        Self { description, unmodifiable: attributes.unmodifiable, attributes }
    }

    /// Returns the key's description and all its attributes.
    #[must_use]
    pub fn into_parts(self) -> (KeyDescription, Attributes) {
        (self.description, Attributes { unmodifiable: self.unmodifiable, ..self.attributes })
    }
}

//! The operations on keys that Client SDK 5 added: changes that the old consoles reject, and a description in one reply.

use serde::{Deserialize, Serialize};

use super::about::About;
use super::attribute::Attributes;
use super::key::{KeyDescription, KeyHandle};

/// Changes an attribute that is read-only for [`SetAttribute`](super::attribute::SetAttribute).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AmendKey {
    /// The caller's own.
    pub handle: KeyHandle,
    /// Repeating it succeeds.
    pub amendment: Amendment,
}

impl About for AmendKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// The change. New variants go to the end: the order is the wire format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Amendment {
    /// A new id, in the form of [`key_id`](super::key_id).
    Id(String),
    /// A secret or private key can never be wrapped again.
    Unextractable,
    /// Its owner can never change an attribute again.
    Unmodifiable,
}

/// Asks for everything about a key except its value.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InspectKey {
    /// For a CU one that it may use; for a CO or the AU, who copy keys, any token key.
    pub handle: KeyHandle,
}

impl About for InspectKey {}

/// The reply to [`InspectKey`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyDetails {
    pub(crate) description: KeyDescription,
    pub(crate) attributes: Attributes,
    /// The encoding of the attributes is older than this one.
    unmodifiable: bool,
}

impl KeyDetails {
    /// Joins the two parts.
    #[must_use]
    pub fn new(description: KeyDescription, attributes: Attributes) -> Self {
        Self { description, unmodifiable: attributes.unmodifiable, attributes }
    }

    /// The key's users, and all its attributes.
    #[must_use]
    pub fn into_parts(self) -> (KeyDescription, Attributes) {
        (self.description, Attributes { unmodifiable: self.unmodifiable, ..self.attributes })
    }
}

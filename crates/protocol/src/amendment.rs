//! The key operations that Client SDK 5 added: changes that the older tools reject, and a full description in
//! one reply.

use serde::{Deserialize, Serialize};

use super::attribute::Attributes;
use super::key::{KeyDescription, KeyHandle};
use super::metadata::RequestMetadata;

/// Changes an attribute that is read-only for [`SetAttribute`](super::attribute::SetAttribute).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AmendKey {
    /// The key, which the caller must own.
    pub handle: KeyHandle,
    /// The change. Repeating it succeeds.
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
    /// Sets a new ID, in the form of [`key_id`](super::key_id).
    Id(String),
    /// Makes a secret or private key permanently unextractable.
    Unextractable,
    /// Makes the key's attributes permanently read-only.
    Unmodifiable,
}

/// Requests everything about a key except its value.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InspectKey {
    /// The key: for a CU, one that it may use; for a CO or the AU, who copy keys, any token key.
    pub handle: KeyHandle,
}

impl RequestMetadata for InspectKey {}

/// The reply to [`InspectKey`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyDetails {
    pub(crate) description: KeyDescription,
    pub(crate) attributes: Attributes,
    /// Sent separately, because the encoding of [`Attributes`] predates it.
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

//! The properties of a stored key that the key format of the first release has no field for.
//!
//! They are encoded as a list of tagged values wherever a key is stored, copied or described. A reader
//! rejects an unknown tag, because it would otherwise use the key without the restriction that the tag stands for.
//!
//! # Adding a property
//!
//! Add a field to [`KeyProperties`] and a variant at the end of `Tagged`. The compiler then requires its
//! conversions, and a rule for merging two values.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::attribute::Attributes;
use super::curve::Curve;
use super::key_handle::KeyHandle;
use super::key_templates::KeyTemplates;
use super::metadata::RequestMetadata;

/// The properties of one key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<Tagged>", into = "Vec<Tagged>")]
pub struct KeyProperties {
    /// The key's wrap and unwrap templates. If present, they are not empty.
    pub templates: Option<Arc<KeyTemplates>>,
    /// Whether `CKA_MODIFIABLE` is false.
    pub unmodifiable: bool,
    /// The curve of an EC key.
    pub curve: Option<Curve>,
    /// The number of users who must approve the key's use, if that differs from the key's `m_value`. The `m_value` then
    /// applies only to changes of the key.
    pub use_quorum: Option<u8>,
}

/// One encoded property.
///
/// New variants must be appended: their order is the wire format.
#[derive(Serialize, Deserialize)]
enum Tagged {
    Templates(Arc<KeyTemplates>),
    Unmodifiable,
    Curve(Curve),
    UseQuorum(u8),
}

/// Requests the properties of a key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReadKeyProperties {
    /// The key. A CU may name a key that it may use. A CO or the AU may name any token key.
    pub handle: KeyHandle,
}

impl RequestMetadata for ReadKeyProperties {}

impl KeyProperties {
    /// Returns the properties that follow from a key's attributes. A new key, or a key in the format of the first
    /// release, has no others.
    #[must_use]
    pub fn implied_by(attributes: &Attributes) -> Self {
        Self { curve: attributes.curve(), ..Self::default() }
    }

    /// Adds the restrictions of another copy of the same key. Templates are not combined: if both copies have some,
    /// those of `self` stay.
    pub fn restrict(&mut self, other: &Self) {
        let Self { templates, unmodifiable, curve: _, use_quorum } = other;
        self.templates = self.templates.take().or_else(|| templates.clone());
        self.unmodifiable |= unmodifiable;
        self.use_quorum = self.use_quorum.max(*use_quorum);
    }

    /// Returns the properties that no release before the tagged list knew, or `None` if the key has none.
    ///
    /// The stores of releases before 2.0.0 have hashes of keys, which include the templates, `unmodifiable` and the
    /// curve by other means. Only the rest is hashed as a list.
    #[must_use]
    pub fn of_list_only(&self) -> Option<Self> {
        let rest = Self { templates: None, unmodifiable: false, curve: None, ..self.clone() };
        (rest != Self::default()).then_some(rest)
    }
}

impl From<KeyProperties> for Vec<Tagged> {
    fn from(KeyProperties { templates, unmodifiable, curve, use_quorum }: KeyProperties) -> Self {
        let all = [
            templates.map(Tagged::Templates),
            unmodifiable.then_some(Tagged::Unmodifiable),
            curve.map(Tagged::Curve),
            use_quorum.map(Tagged::UseQuorum),
        ];
        all.into_iter().flatten().collect()
    }
}

impl From<Vec<Tagged>> for KeyProperties {
    fn from(list: Vec<Tagged>) -> Self {
        let mut properties = Self::default();
        for tagged in list {
            match tagged {
                Tagged::Templates(templates) => properties.templates = Some(templates),
                Tagged::Unmodifiable => properties.unmodifiable = true,
                Tagged::Curve(curve) => properties.curve = Some(curve),
                Tagged::UseQuorum(m) => properties.use_quorum = Some(m),
            }
        }
        properties
    }
}

//! Wrap and unwrap templates, which limit the keys that a key may wrap or unwrap.

use serde::{Deserialize, Serialize};

use super::attribute::{Attribute, Attributes, Value};
use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;

/// PKCS #11's `CKA_WRAP_TEMPLATE` and `CKA_UNWRAP_TEMPLATE`. An empty template allows every key.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct KeyTemplates {
    /// The key wraps only keys that have these values.
    pub wrap: Values,
    /// The key unwraps only keys that are created with these values.
    pub unwrap: Values,
}

/// A list of attribute values, with at most one for each attribute.
pub type Values = Vec<(Attribute, Value)>;

impl KeyTemplates {
    /// Returns whether both templates are empty, and so allow every key.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.wrap.is_empty() && self.unwrap.is_empty()
    }
}

impl Attributes {
    /// Returns whether the key has all these values.
    #[must_use]
    pub fn matches_template(&self, values: &[(Attribute, Value)]) -> bool {
        values.iter().all(|(attribute, value)| self.value(*attribute).as_ref() == Some(value))
    }
}

/// A request that every HSM refuses, because a key gets its templates when it is created. The operation keeps its place
/// in the table, on whose order stores depend.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SetKeyTemplates {
    /// The key.
    pub handle: KeyHandle,
    /// The templates.
    pub templates: KeyTemplates,
}

impl RequestMetadata for SetKeyTemplates {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// Requests the templates of a key that the caller may use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReadKeyTemplates {
    /// The key, which must be the caller's own, shared with the caller, or public.
    pub handle: KeyHandle,
}

impl RequestMetadata for ReadKeyTemplates {}

//! Creates keys atomically, with all their restrictions.

use std::slice;

use serde::{Deserialize, Serialize};

use super::derivation::DeriveKey;
use super::key::{CreatePublicByTemplate, GenerateByTemplate, KeyHandle, KeyTemplate};
use super::key_templates::KeyTemplates;
use super::metadata::RequestMetadata;
use super::service::Service;
use super::wrap::UnwrapByTemplate;

/// Creates a key, or a pair with the public key first.
///
/// A token key is *provisional* at first: no search finds it, and it ends with the connection. The client
/// extracts the key in encrypted form, and commits it by inserting it on every HSM, including this one. A client that
/// gets no response has therefore left no key behind, and can safely retry on another HSM.
#[derive(Clone, Serialize, Deserialize)]
pub struct CreateKeys {
    /// The source of the key's value.
    pub source: KeySource,
    /// For each key, in order, the properties that its template cannot express. If there are fewer lists than keys, the
    /// remaining keys get no properties.
    pub properties: Vec<Vec<Property>>,
}

/// The operation that would create the same keys without properties.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented at its struct")]
pub enum KeySource {
    Generate(GenerateByTemplate),
    Unwrap(UnwrapByTemplate),
    Public(CreatePublicByTemplate),
    Derive(DeriveKey),
}

/// A property that a key has from its creation.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Property {
    /// The other CUs who may use the key. They are given by name, because their IDs may differ between HSMs.
    SharedWith(Vec<String>),
    /// The number of the key's users who must approve each use and change. In the list, this must come after
    /// `SharedWith`.
    Quorum(u8),
    /// The key's wrap and unwrap templates.
    Templates(KeyTemplates),
    /// Makes the key's attributes read-only.
    Unmodifiable,
    /// The number of the key's users who must approve each use. In the list, this must come after `Quorum`, which
    /// then applies only to changes of the key.
    UseQuorum(u8),
}

impl KeySource {
    /// Returns the template of each new key.
    #[must_use]
    pub fn templates(&self) -> &[KeyTemplate] {
        match self {
            Self::Generate(generate) => &generate.templates,
            Self::Unwrap(UnwrapByTemplate { template, .. })
            | Self::Public(CreatePublicByTemplate { template, .. })
            | Self::Derive(DeriveKey { template, .. }) => slice::from_ref(template),
        }
    }
}

// The opcodes in the audit log, which are those of the operations in `KeySource`.
const CN_UNWRAP_KEY: u16 = 0x1b;
const CN_CREATE_OBJECT: u16 = 0x1006;
const CN_DERIVE_KEY: u16 = 0x1010;

impl RequestMetadata for CreateKeys {
    fn key(&self) -> Option<KeyHandle> {
        match &self.source {
            KeySource::Generate(_) | KeySource::Public(_) => None,
            KeySource::Unwrap(unwrap) => unwrap.key(),
            KeySource::Derive(derive) => derive.key(),
        }
    }

    fn opcode(&self, listed: Option<u16>) -> Option<u16> {
        match &self.source {
            KeySource::Generate(generate) => generate.opcode(listed),
            KeySource::Unwrap(_) => Some(CN_UNWRAP_KEY),
            KeySource::Public(_) => Some(CN_CREATE_OBJECT),
            KeySource::Derive(_) => Some(CN_DERIVE_KEY),
        }
    }

    /// Approvals can be needed only to use an existing key: the unwrapping key, or the base key of a derivation.
    fn service(&self, listed: Option<Service>) -> Option<Service> {
        self.key().and(listed)
    }
}

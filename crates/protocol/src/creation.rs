//! Keys that are created in one decision, with everything that restricts them.

use std::slice;

use serde::{Deserialize, Serialize};

use super::about::About;
use super::derivation::DeriveKey;
use super::key::{CreatePublicByTemplate, GenerateByTemplate, KeyHandle, KeyTemplate};
use super::key_templates::KeyTemplates;
use super::service::Service;
use super::wrap::UnwrapByTemplate;

/// Creates a key, or a pair: the public half first.
///
/// A token key is *provisional* at first: no search finds it, and it ends with the connection. The client extracts it, and
/// commits it by inserting it on every HSM, this one too. So a client that gets no answer may ask another HSM instead.
#[derive(Clone, Serialize, Deserialize)]
pub struct CreateKeys {
    /// Where the value comes from.
    pub source: KeySource,
    /// For each key, in order, what its template cannot say. Missing lists are empty.
    pub properties: Vec<Vec<Property>>,
}

/// The operation that creates the same keys without properties. New ones go to the end.
#[derive(Clone, Serialize, Deserialize)]
#[expect(missing_docs, reason = "each variant is documented where its struct is")]
pub enum KeySource {
    Generate(GenerateByTemplate),
    Unwrap(UnwrapByTemplate),
    Public(CreatePublicByTemplate),
    Derive(DeriveKey),
}

/// Something that a key has from its first moment. New ones go to the end: the order is the wire format.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Property {
    /// Other CUs who may use it, by name, as their ids may differ between HSMs.
    SharedWith(Vec<String>),
    /// How many of its users approve each use and change. It comes after the sharers.
    Quorum(u8),
    /// Its templates for the keys that it wraps and unwraps.
    Templates(KeyTemplates),
    /// Its owner cannot change its attributes.
    Unmodifiable,
    /// How many of its users approve each use. It comes after `Quorum`, which then applies to management only.
    UseQuorum(u8),
}

impl KeySource {
    /// One for each new key.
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

impl About for CreateKeys {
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
            KeySource::Unwrap(_) => Some(0x1b),
            KeySource::Public(_) => Some(0x1006),
            KeySource::Derive(_) => Some(0x1010),
        }
    }

    fn service(&self, listed: Option<Service>) -> Option<Service> {
        self.key().and(listed)
    }
}

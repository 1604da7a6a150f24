//! The encodings of a [`Key`]. Its own is the original format, without properties. In events, the properties
//! follow it.

use std::collections::BTreeSet;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{FingerprintCache, Key, Material};
use protocol::attribute::Attributes;
use protocol::key_properties::KeyProperties;
use protocol::user::UserId;

/// A key in the original format.
#[derive(Deserialize)]
pub(super) struct BareKey {
    attributes: Attributes,
    material: Material,
    owner: UserId,
    shared_with: BTreeSet<UserId>,
    m_value: u8,
    approved: u32,
}

impl From<BareKey> for Key {
    fn from(BareKey { attributes, material, owner, shared_with, m_value, approved }: BareKey) -> Self {
        let properties = KeyProperties::implied_by(&attributes);
        Self {
            attributes,
            material,
            owner,
            shared_with,
            m_value,
            approved,
            properties,
            prints: FingerprintCache::default(),
        }
    }
}

/// Encodes a key with its properties.
pub(super) mod whole {
    use super::{Deserialize, Deserializer, Key, Serialize, Serializer};

    pub(crate) fn serialize<S: Serializer>(key: &Key, serializer: S) -> Result<S::Ok, S::Error> {
        (key, &key.properties).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Key, D::Error> {
        Deserialize::deserialize(deserializer).map(super::join)
    }
}

/// Encodes an optional key with its properties.
pub(super) mod optional {
    use super::{Deserialize, Deserializer, Key, Serialize, Serializer};

    pub(crate) fn serialize<S: Serializer>(key: &Option<Key>, serializer: S) -> Result<S::Ok, S::Error> {
        key.as_ref().map(|key| (key, &key.properties)).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Key>, D::Error> {
        Option::deserialize(deserializer).map(|parts| parts.map(super::join))
    }
}

fn join((key, properties): (Key, KeyProperties)) -> Key {
    Key { properties, ..key }
}

//! The two encodings of a [`Key`].
//!
//! `Key` itself serializes in the format of the first release, which has no [`KeyProperties`]. Events need the
//! properties too. They use the modules here with `#[serde(with)]`, which encode the key followed by its properties.

use std::collections::BTreeSet;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{FingerprintCache, Key, Material};
use protocol::attribute::Attributes;
use protocol::key_properties::KeyProperties;
use protocol::user::UserId;

/// A key in the format of the first release, without properties. A [`Key`] is deserialized or first built through this
/// type, so that it gets the properties that its attributes imply.
#[derive(Deserialize)]
pub(super) struct BareKey {
    pub(super) attributes: Attributes,
    pub(super) material: Material,
    pub(super) owner: UserId,
    pub(super) shared_with: BTreeSet<UserId>,
    pub(super) m_value: u8,
    pub(super) approved: u32,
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
            has_encrypted: false,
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
        Deserialize::deserialize(deserializer).map(super::with_properties)
    }
}

/// Encodes an optional key with its properties.
pub(super) mod optional {
    use super::{Deserialize, Deserializer, Key, Serialize, Serializer};

    pub(crate) fn serialize<S: Serializer>(key: &Option<Key>, serializer: S) -> Result<S::Ok, S::Error> {
        key.as_ref().map(|key| (key, &key.properties)).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Key>, D::Error> {
        Option::deserialize(deserializer).map(|parts| parts.map(super::with_properties))
    }
}

fn with_properties((key, properties): (Key, KeyProperties)) -> Key {
    Key { properties, ..key }
}

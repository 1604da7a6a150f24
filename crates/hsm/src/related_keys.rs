//! An index of related keys: keys with the same value, and the two keys of a pair.
//!
//! A restriction on one key often has to cover its related keys too. The index finds them without a scan of all keys.
//! It also finds the keys with one label or ID, which is how applications look for their keys.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use imbl::OrdSet;

use super::Key;
use super::hash::sha256_of;
use protocol::key::KeyHandle;

/// Key handles, indexed by what their keys have in common. The index is derived from the keys, and is not stored.
///
/// Every key with a modulus is indexed by that modulus. A key is indexed by its value only if it has a restriction that
/// an older copy could undo, which most keys do not.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct RelatedKeys(OrdSet<(Relation, KeyHandle)>);

/// A property that keys have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Relation {
    /// The fingerprint, which is a keyed hash of the key's value.
    Value([u8; 32]),
    /// A hash of the key type and modulus.
    Modulus([u8; 32]),
    /// A hash of the label, or of the ID. An empty text is not indexed.
    Text(u64),
}

impl RelatedKeys {
    pub(super) fn add(&mut self, handle: KeyHandle, key: &Key) {
        for relation in Relation::all(key) {
            self.0.insert((relation, handle));
        }
    }

    pub(super) fn remove(&mut self, handle: KeyHandle, key: &Key) {
        for relation in Relation::all(key) {
            self.0.remove(&(relation, handle));
        }
    }

    /// Returns the keys that are indexed by this value: those with `CKA_TRUSTED`, `CKA_WRAP_WITH_TRUSTED`, or a nonzero
    /// [`Key::approved`].
    pub(super) fn decided(&self, fingerprint: [u8; 32]) -> impl Iterator<Item = KeyHandle> {
        self.related_by(Relation::Value(fingerprint))
    }

    /// Returns the keys that are indexed by the value or by the modulus of `key`. The result may include `key` itself,
    /// and duplicates.
    pub(super) fn of(&self, key: &Key) -> impl Iterator<Item = KeyHandle> {
        let modulus = Relation::modulus(key).into_iter().flat_map(|relation| self.related_by(relation));
        self.decided(key.material.fingerprint).chain(modulus)
    }

    /// Returns the keys whose label or ID has the hash of this text.
    pub(super) fn with_text(&self, text: &str) -> impl Iterator<Item = KeyHandle> {
        Relation::text(text).into_iter().flat_map(|relation| self.related_by(relation))
    }

    fn related_by(&self, relation: Relation) -> impl Iterator<Item = KeyHandle> {
        self.0
            .range((relation, KeyHandle(u32::MIN))..=(relation, KeyHandle(u32::MAX)))
            .map(|(_, handle)| *handle)
    }
}

impl Relation {
    /// Returns the relations under which a key is indexed.
    fn all(key: &Key) -> impl Iterator<Item = Self> + use<> {
        let is_restricted = key.approved > 0 || key.attributes.trusted || key.attributes.wrap_with_trusted;
        let value = is_restricted.then_some(Self::Value(key.material.fingerprint));
        [value, Self::modulus(key), Self::text(&key.attributes.label), Self::text(&key.attributes.id)]
            .into_iter()
            .flatten()
    }

    fn text(text: &str) -> Option<Self> {
        (!text.is_empty()).then(|| Self::Text(BuildHasherDefault::<DefaultHasher>::new().hash_one(text)))
    }

    /// Returns the relation by modulus, or `None` if the key has no modulus.
    fn modulus(Key { attributes, .. }: &Key) -> Option<Self> {
        let modulus = attributes.modulus.as_ref()?;
        // Encoding these types cannot fail.
        Some(Self::Modulus(sha256_of(&(attributes.key_type, modulus)).unwrap_or_default()))
    }
}

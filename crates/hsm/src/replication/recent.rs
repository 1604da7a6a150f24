//! A map from keys that drops its oldest entry when it is full.

use std::ops::RangeInclusive;

use imbl::OrdMap;
use serde::{Deserialize, Serialize, Serializer};

use protocol::key::KeyHandle;
use protocol::search::KeyRef;

/// The number of deleted keys that an HSM remembers after all members have seen their deletion.
pub const MAX_TOMBSTONES: usize = 65_536;

/// A value for each of the last [`MAX_TOMBSTONES`] keys. Each entry has a unique *age*, which is greater for a later
/// entry.
#[derive(Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(from = "OrdMap<u64, (KeyRef, T)>")]
pub(crate) struct Recent<T: Clone> {
    by_age: OrdMap<u64, (KeyRef, T)>,
    ages: OrdMap<KeyRef, u64>,
}

impl<T: Clone> Recent<T> {
    pub(crate) fn get(&self, key: KeyRef) -> Option<(u64, &T)> {
        let age = *self.ages.get(&key)?;
        self.by_age.get(&age).map(|(_, value)| (age, value))
    }

    /// Returns the entries with their ages, oldest first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (u64, KeyRef, &T)> {
        self.by_age.iter().map(|(age, (key, value))| (*age, *key, value))
    }

    pub(crate) fn keys_under(&self, handle: KeyHandle) -> impl Iterator<Item = KeyRef> {
        self.ages.range(under(handle)).map(|(key, _)| *key)
    }

    /// Makes this the latest entry.
    pub(crate) fn push(&mut self, key: KeyRef, value: T) {
        self.remove(key);
        let age = self.by_age.get_max().map_or(0, |(last, _)| last.saturating_add(1));
        self.insert(key, age, value);
    }

    /// Adds an entry with this age, or with the next age that is free.
    pub(crate) fn insert(&mut self, key: KeyRef, age: u64, value: T) {
        self.remove(key);
        if self.by_age.len() >= MAX_TOMBSTONES
            && let Some((_, (oldest, _))) = self.by_age.get_min()
        {
            self.remove(*oldest);
        }
        let age = (age..u64::MAX).find(|age| !self.by_age.contains_key(age)).unwrap_or(age);
        self.by_age.insert(age, (key, value));
        self.ages.insert(key, age);
    }

    pub(crate) fn remove(&mut self, key: KeyRef) -> Option<T> {
        self.by_age.remove(&self.ages.remove(&key)?).map(|(_, value)| value)
    }
}

/// Returns the range of all keys that can have a handle.
pub(super) fn under(handle: KeyHandle) -> RangeInclusive<KeyRef> {
    KeyRef { handle, identity: [0; 16] }..=KeyRef { handle, identity: [u8::MAX; 16] }
}

impl<T: Clone> From<OrdMap<u64, (KeyRef, T)>> for Recent<T> {
    fn from(by_age: OrdMap<u64, (KeyRef, T)>) -> Self {
        Self { ages: by_age.iter().map(|(age, (key, _))| (*key, *age)).collect(), by_age }
    }
}

impl<T: Clone + Serialize> Serialize for Recent<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.by_age.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use super::{KeyHandle, KeyRef, MAX_TOMBSTONES, Recent};

    #[test]
    fn only_the_oldest_entry_makes_room() {
        let key = |number| KeyRef { handle: KeyHandle(u32::MAX - number), identity: [0; 16] };
        let last = u32::try_from(MAX_TOMBSTONES).unwrap();
        let mut recent = Recent::default();

        (0..=last).for_each(|number| recent.push(key(number), number));

        let found = [0, 1, last].map(|number| recent.get(key(number)).map(|(_, value)| *value));
        assert_eq!(found, [None, Some(1), Some(last)]);
    }
}

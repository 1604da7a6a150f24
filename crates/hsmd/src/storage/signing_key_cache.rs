//! A least-recently-used cache of parsed signing keys, which saves decrypting and parsing a key for each signature.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use crate::cryptography::signing::SigningKey;

/// The capacity: enough for an application's working set, at a few kilobytes a key.
const CAPACITY: usize = 256;

/// Parsed private keys, indexed by the fingerprints (keyed hashes) of their values.
#[derive(Default)]
pub(super) struct SigningKeyCache(Mutex<Table>);

#[derive(Default)]
struct Table {
    /// Each key, with the value of `clock` at its last use.
    keys: BTreeMap<[u8; 32], (u64, Arc<SigningKey>)>,
    /// A counter that advances with every access to the table.
    clock: u64,
}

impl SigningKeyCache {
    /// Returns the key with this fingerprint, calling `parse` on a miss. Evicts the least recently used key
    /// if the cache is full.
    pub(super) fn get<E>(
        &self,
        fingerprint: [u8; 32],
        parse: impl FnOnce() -> Result<SigningKey, E>,
    ) -> Result<Arc<SigningKey>, E> {
        if let Some(key) = self.touch(fingerprint, None) {
            return Ok(key);
        }
        // Parse without the lock, so that other threads can sign meanwhile.
        let key = Arc::new(parse()?);
        self.touch(fingerprint, Some(Arc::clone(&key)));
        Ok(key)
    }

    /// Returns the cached key with this fingerprint, if any, and marks it as the most recently used. If `new` is given,
    /// that key is inserted first.
    fn touch(&self, fingerprint: [u8; 32], new: Option<Arc<SigningKey>>) -> Option<Arc<SigningKey>> {
        let mut table = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        table.clock = table.clock.saturating_add(1);
        let now = table.clock;
        if let Some(key) = new {
            table.keys.insert(fingerprint, (now, key));
        }
        if table.keys.len() > CAPACITY
            && let Some(oldest) =
                table.keys.iter().min_by_key(|(_, (last_use, _))| *last_use).map(|(oldest, _)| *oldest)
        {
            table.keys.remove(&oldest);
        }
        let (last_use, key) = table.keys.get_mut(&fingerprint)?;
        *last_use = now;
        Some(Arc::clone(key))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::{CAPACITY, SigningKey, SigningKeyCache};
    use protocol::key::KeyType;

    #[test]
    fn keys_are_parsed_once_until_they_are_evicted() {
        let keys = SigningKeyCache::default();
        let parses = Cell::new(0);
        let get = |number: usize| {
            let mut fingerprint = [0; 32];
            fingerprint[..8].copy_from_slice(&number.to_be_bytes());
            let parse = || {
                parses.set(parses.get() + 1);
                SigningKey::new(Vec::new().into(), KeyType::Dsa)
            };
            assert!(keys.get(fingerprint, parse).is_ok());
        };
        for number in 0..=CAPACITY {
            get(number);
            get(0);
        }
        assert_eq!(parses.get(), CAPACITY + 1);
        get(0);
        assert_eq!(parses.get(), CAPACITY + 1, "the first is still used");
        get(1);
        assert_eq!(parses.get(), CAPACITY + 2, "the second was evicted");
    }
}

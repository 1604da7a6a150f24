//! The table of the keys that Java has found or created, and the search for keys.
//!
//! Java names a key by a *reference*, a [`KeyRef`]. That is the key's handle together with its *identity*, a hash that
//! tells apart keys that have had the same handle.
//!
//! The table has one entry for each key, however many Java objects refer to the key, so Java need not release anything
//! when it drops an object. The table is also the only record of the session keys, because an HSM lists them only to
//! the connection that created them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::Deserialize;

use crate::error::JceError;
use client::ops::LoadedKey;
use client::{Client, Key};
use protocol::attribute::Attributes;
use protocol::key::{FindKeys, KeyClass, KeyType, Lifetime};
use protocol::key_id;
use protocol::search::{KeyRef, SearchKeys};

#[derive(Default)]
pub(crate) struct KeyTable {
    /// The keys, by the reference that Java knows.
    entries: Mutex<BTreeMap<KeyRef, LoadedKey>>,
    /// A session key gets a new identity when it becomes a token key, but Java keeps using the original reference. This
    /// maps the new reference to the original one.
    original_references: Mutex<BTreeMap<KeyRef, KeyRef>>,
    /// The keys for which [`persist`](Self::persist) has begun, but not succeeded. Such a key may be on too few HSMs.
    /// If its HSM has failed meanwhile, it may also be a token key although its entry is still that of a session key.
    unfinished: Mutex<BTreeSet<KeyRef>>,
}

/// The criteria of a search, all of which must match.
#[derive(Deserialize)]
pub(crate) struct SearchCriteria {
    label: Option<String>,
    id: Option<Vec<u8>>,
    class: Option<KeyClass>,
    handle: Option<i64>,
}

impl KeyTable {
    /// Reads a key's attributes, and records the key.
    pub(crate) fn load(&self, client: &Client, key: Key) -> Result<LoadedKey, client::Error> {
        let attributes = Arc::new(client.attributes(&key)?);
        Ok(self.record(client, LoadedKey { key, attributes }))
    }

    /// Adds a key or updates its entry, and returns the entry.
    fn record(&self, client: &Client, mut loaded: LoadedKey) -> LoadedKey {
        let reference = self.reference(&loaded.key);
        let mut entries = self.entries();
        // A search during an outage finds a token key on fewer HSMs than have it. A key that has passed the
        // availability check must stay usable, so it keeps its earlier list of HSMs.
        if let Some(known) = entries.get(&reference)
            && known.attributes.token
            && known.key.is_available(client.settings())
            && !loaded.key.is_available(client.settings())
        {
            loaded.key = known.key.clone();
        }
        entries.insert(reference, loaded.clone());
        loaded
    }

    /// Returns the reference by which Java knows a key.
    pub(crate) fn reference(&self, key: &Key) -> KeyRef {
        lock(&self.original_references).get(&key.id()).copied().unwrap_or(key.id())
    }

    /// Returns a key's entry. This contacts the HSMs only if the key may have become a token key unnoticed.
    pub(crate) fn get(&self, client: &Client, reference: KeyRef) -> Result<LoadedKey, JceError> {
        let entry = self.entries().get(&reference).cloned().ok_or(JceError::NoSuchKey)?;
        Ok(self.with_current_identity(client, entry)?)
    }

    /// Returns a key that Java is about to use, after the *availability check*. That check fails if a token key is on
    /// fewer HSMs than the configuration demands.
    pub(crate) fn usable(&self, client: &Client, reference: KeyRef) -> Result<LoadedKey, JceError> {
        let mut loaded = self.get(client, reference)?;
        if !loaded.key.is_available(client.settings()) {
            client.check_availability(&mut loaded.key)?;
            // The check has updated the list of HSMs that have the key. Store it, so that the next use needs no check.
            self.entries().entry(reference).and_modify(|entry| entry.key = loaded.key.clone());
        }
        Ok(loaded)
    }

    pub(crate) fn remove(&self, reference: KeyRef) {
        lock(&self.unfinished).remove(&reference);
        let removed = self.entries().remove(&reference);
        if let Some(entry) = removed {
            lock(&self.original_references).remove(&entry.key.id());
        }
    }

    /// Forgets the keys that end with a login.
    pub(crate) fn remove_session_keys(&self) {
        self.entries().retain(|_, entry| entry.attributes.token);
    }

    /// Makes a session key a token key. After a failure, another call finishes the work.
    pub(crate) fn persist(&self, client: &Client, reference: KeyRef) -> Result<LoadedKey, JceError> {
        let mut loaded = self.get(client, reference)?;
        if !loaded.attributes.token {
            let changed = client.run(async |connection| connection.make_token_key(&loaded.key).await);
            if let Err(error @ client::Error::NotStarted(_)) = changed {
                return Err(error.into());
            }
            // After any other error, the key may have become a token key.
            lock(&self.unfinished).insert(reference);
            loaded = match changed {
                // Every HSM has just responded, so there is no need to reconnect before the search.
                Ok(()) => self.search_for_new_identity(client, loaded)?,
                Err(_) => self.with_current_identity(client, loaded)?,
            };
            if !loaded.attributes.token {
                return Err(changed.err().map_or(JceError::NoSuchKey, JceError::from));
            }
            if changed.is_ok() {
                lock(&self.unfinished).remove(&reference);
            }
        }

        if self.is_unfinished(reference) {
            client.run(async |connection| connection.ensure_copies(&mut loaded.key).await)?;
            lock(&self.unfinished).remove(&reference);
        }
        Ok(self.record(client, loaded))
    }

    /// If an unfinished session key has become a token key, records its new identity, and returns its new entry. Any
    /// other entry is returned as it is.
    fn with_current_identity(&self, client: &Client, entry: LoadedKey) -> Result<LoadedKey, client::Error> {
        if entry.attributes.token || !self.is_unfinished(entry.key.id()) {
            return Ok(entry);
        }
        // A search by itself would skip an HSM that failed a moment ago, even if that HSM is back.
        client.connect()?;
        self.search_for_new_identity(client, entry)
    }

    /// Searches for the token key that a session key has become, records it, and returns its entry. If no such key is
    /// found, the session key's entry is returned.
    fn search_for_new_identity(&self, client: &Client, entry: LoadedKey) -> Result<LoadedKey, client::Error> {
        let reference = entry.key.id();
        let search = SearchKeys::Held(FindKeys {
            label: Some(entry.attributes.label.clone()),
            lifetime: Some(Lifetime::Token),
            ..FindKeys::default()
        });
        let (found, missed) = client.run(async |connection| connection.search(&search).await)?;
        // The key keeps its handle. But if the session key was lost, another key may have its handle and its label by
        // now, so the other attributes, such as the key check value, must match too.
        let attributes = Arc::new(Attributes { token: true, ..Attributes::clone(&entry.attributes) });
        for key in found.into_iter().filter(|key| key.handle == entry.key.handle) {
            if client.attributes(&key)? == *attributes {
                lock(&self.original_references).insert(key.id(), reference);
                return Ok(self.record(client, LoadedKey { key, attributes }));
            }
        }

        // Only if all HSMs have searched is it certain that there is no token key.
        if missed.0.is_empty() {
            lock(&self.unfinished).remove(&reference);
        }
        Ok(entry)
    }

    fn is_unfinished(&self, reference: KeyRef) -> bool {
        lock(&self.unfinished).contains(&reference)
    }

    /// Returns the user's token keys and this login's session keys that match.
    ///
    /// If nothing is found, the search fails unless that result [can be accepted](client::Missed::accept_empty_result).
    pub(crate) fn find(
        &self,
        client: &Client,
        criteria: &SearchCriteria,
    ) -> Result<Vec<LoadedKey>, JceError> {
        // A session key that has become a token key unnoticed needs its new identity first. Otherwise the search would
        // drop its entry as that of a lost key, and add the token key under a reference that Java does not know.
        for entry in self.session_keys(criteria) {
            self.with_current_identity(client, entry)?;
        }

        let search = SearchKeys::Held(criteria.for_token_keys());
        let (token_keys, missed) = client.run(async |connection| connection.search(&search).await)?;
        // This is the error to return if nothing is found.
        let mut outage = None;

        let session_keys =
            self.session_keys(criteria).into_iter().map(|entry| (entry.key, Lifetime::Session));
        let token_keys = token_keys.into_iter().map(|key| (key, Lifetime::Token));

        let mut found = BTreeMap::new();
        for (key, lifetime) in session_keys.chain(token_keys).filter(|(key, _)| criteria.allows_handle(key)) {
            let reference = self.reference(&key);
            match self.load(client, key) {
                // The JCE has no DSA keys.
                Ok(loaded) if loaded.attributes.key_type == KeyType::Dsa || !criteria.matches(&loaded) => {}
                Ok(loaded) => drop(found.insert(reference, loaded)),
                Err(error) if error.is_gone() => self.remove(reference),
                // The only HSM that had this session key does not respond. The key ends with its connection, but stays
                // in the table, so failing here could fail every later search that matches the key. Fail only if
                // nothing else is found.
                Err(error @ client::Error::Unreachable(_)) if lifetime == Lifetime::Session => {
                    outage = Some(error);
                }
                Err(error) => return Err(error.into()),
            }
        }

        if found.is_empty() {
            outage.map_or(Ok(()), Err)?;
            // A handle names a key too, but is no part of the search that the HSMs get.
            if criteria.handle.is_some() {
                missed.confirm_absence()?;
            } else {
                missed.accept_empty_result(&criteria.for_token_keys())?;
            }
        }
        Ok(found.into_values().collect())
    }

    fn session_keys(&self, criteria: &SearchCriteria) -> Vec<LoadedKey> {
        let entries = self.entries();
        let matching = entries.values().filter(|entry| !entry.attributes.token && criteria.matches(entry));
        matching.cloned().collect()
    }

    fn entries(&self) -> MutexGuard<'_, BTreeMap<KeyRef, LoadedKey>> {
        lock(&self.entries)
    }
}

impl SearchCriteria {
    /// Returns the search to send to the HSMs. It has all criteria except the handle.
    fn for_token_keys(&self) -> FindKeys {
        FindKeys {
            label: self.label.clone(),
            id: self.id.as_deref().map(key_id::text),
            class: self.class,
            lifetime: Some(Lifetime::Token),
            ..FindKeys::default()
        }
    }

    fn allows_handle(&self, key: &Key) -> bool {
        self.handle.is_none_or(|handle| handle == i64::from(key.handle.0))
    }

    /// Returns whether a key meets all criteria except the handle, which `allows_handle` checks.
    fn matches(&self, LoadedKey { attributes, .. }: &LoadedKey) -> bool {
        self.label.as_ref().is_none_or(|label| *label == attributes.label)
            && self.id.as_ref().is_none_or(|id| *id == key_id::bytes(&attributes.id))
            && self.class.is_none_or(|class| class == attributes.class)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

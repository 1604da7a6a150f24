//! A slot: one cluster, and the application's handles for its objects.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use aws_lc_rs::digest::{SHA256, digest};
use cryptoki_sys::{CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CK_SLOT_ID, CKR_KEY_FUNCTION_NOT_PERMITTED};

use client::ops::LoadedKey;
use client::{Client, Key, Presence, Restrictions};
use files::config::KeyWrapMapping;
use protocol::attribute::{Attribute, Attributes, Value};
use protocol::key::Lifetime;
use protocol::restriction::Rule;
use protocol::search::SearchKeys;
use protocol::stored_certificate::CertificateId;
use protocol::{ClusterType, Refusal};

use crate::buffer::count;
use crate::error::Error;
use crate::objects::{Object, Objects};
use crate::setup::ClusterSetup;
use crate::template::SearchCriteria;

/// The slot of one cluster.
pub(crate) struct Slot {
    pub(crate) client: Client,
    /// A hash of the cluster's key and ID, which does not depend on its current HSMs.
    pub(crate) serial: String,
    /// Whether `CKD_NULL` is allowed.
    pub(crate) allows_null_kdf: bool,
    pub(crate) stores_certificates: bool,
    pub(crate) has_sdk3_token: bool,
    pub(crate) key_wrap_mapping: KeyWrapMapping,
    objects: Mutex<Objects>,
    /// A lock that serializes logins and logouts.
    login_lock: Mutex<()>,
}

impl Slot {
    /// Connects to a cluster of the configuration.
    pub(crate) fn connect(setup: ClusterSetup) -> Result<Self, Error> {
        let ClusterSetup {
            id,
            settings,
            stores_certificates,
            allows_null_kdf,
            has_sdk3_token,
            key_wrap_mapping,
        } = setup;
        let client = Client::new(settings);
        client.connect()?;
        let hash = digest(&SHA256, &[client.cluster_key().unwrap_or_default(), id.into_bytes()].concat());
        let serial = hash.as_ref().iter().take(8).map(|byte| format!("{byte:02x}")).collect();
        Ok(Self {
            client,
            serial,
            allows_null_kdf,
            stores_certificates,
            has_sdk3_token,
            key_wrap_mapping,
            objects: Mutex::default(),
            login_lock: Mutex::default(),
        })
    }

    /// Returns the ID of the slot at this index of the configuration.
    pub(crate) fn id(&self, index: usize) -> CK_SLOT_ID {
        let first: CK_SLOT_ID = if self.has_sdk3_token { 1 } else { 0x2000_0000_0000_0001 };
        first.saturating_add(count(index))
    }

    /// Returns whether the cluster has one of AWS's types.
    pub(crate) fn has_aws_type(&self) -> bool {
        self.client.cluster_type() != ClusterType::Unrestricted
    }

    pub(crate) fn restrictions(&self) -> Restrictions<'_> {
        self.client.restrictions()
    }

    /// Handles a call that violates a rule: it fails with `error` if the cluster's type has the rule.
    pub(crate) fn enforce(&self, rule: Rule, error: Error) -> Result<(), Error> {
        self.restrictions().enforce(rule).map_err(|_| error)
    }

    pub(crate) fn is_logged_in(&self) -> bool {
        self.client.is_logged_in()
    }

    /// Logs a crypto user in, for all sessions.
    pub(crate) fn log_in(&self, pin: &[u8]) -> Result<(), Error> {
        let _guard = lock(&self.login_lock);
        if self.is_logged_in() {
            return Err(Error::AlreadyLoggedIn);
        }
        let pin = std::str::from_utf8(pin).map_err(|_| Error::PinIncorrect)?;
        let (name, password) = pin.split_once(':').ok_or(Error::PinIncorrect)?;
        // An HSM may have ended the last login.
        self.objects().forget_keys();
        Ok(self.client.log_in(name, password)?)
    }

    pub(crate) fn log_out(&self) -> Result<(), Error> {
        let _guard = lock(&self.login_lock);
        if !self.is_logged_in() {
            return Err(Error::NotLoggedIn);
        }
        self.client.log_out();
        self.objects().forget_keys();
        Ok(())
    }

    /// Returns the matching token keys, except other users' public keys, and the matching session keys of this process.
    pub(crate) fn find_keys(&self, criteria: &SearchCriteria<'_>) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let mut found = Vec::new();
        let search = criteria.find().cloned().map(SearchKeys::Held);
        let tokens = search.map(|search| self.client.find_keys(&search)).transpose()?;
        for key in tokens.unwrap_or_default() {
            let handle = self.objects().add(key, None);
            match (!criteria.is_compared_by_hsms()).then(|| self.attributes(handle)).transpose() {
                Ok(key) => found.extend(key.is_none_or(|key| criteria.matches(&key)).then_some(handle)),
                // The key was deleted after the search.
                Err(Error::ObjectHandle) => {}
                Err(error) => return Err(error),
            }
        }
        found.extend(self.find_session_keys(criteria)?);
        Ok(found)
    }

    /// Returns the matching session keys that are not known to be lost. Those of a silent HSM come last, behind any key that
    /// has replaced them.
    fn find_session_keys(&self, criteria: &SearchCriteria<'_>) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let mut found = Vec::new();
        let handles = self.objects().session_keys(|_| true);
        for handle in handles {
            if let Ok(LoadedKey { key, attributes }) = self.object(handle)
                && criteria.matches(&attributes)
            {
                found.push((self.client.run(async |cluster| Ok(cluster.presence(&key).await))?, handle));
            }
        }
        found.retain(|(presence, _)| *presence != Presence::Lost);
        found.sort_unstable();
        Ok(found.into_iter().map(|(_, handle)| handle).collect())
    }

    /// Returns a key with its cached attributes.
    pub(crate) fn object(&self, handle: CK_OBJECT_HANDLE) -> Result<LoadedKey, Error> {
        let Object { key, attributes, .. } = self.lookup(handle)?;
        Ok(LoadedKey { key, attributes: attributes.map_or_else(|| self.attributes(handle), Ok)? })
    }

    /// Returns a key that the application is about to use, after the availability check.
    pub(crate) fn usable(&self, handle: CK_OBJECT_HANDLE) -> Result<LoadedKey, Error> {
        let mut loaded = self.object(handle).map_err(|error| match error {
            Error::ObjectHandle => Error::KeyHandle,
            other => other,
        })?;
        if !loaded.key.is_available(self.client.settings()) {
            self.client.check_availability(&mut loaded.key).map_err(|error| match error {
                client::Error::Unavailable => Error::Unavailable(format!("Key {}", loaded.key.handle)),
                other => other.into(),
            })?;
            self.objects().keys.entry(handle).and_modify(|object| object.key = loaded.key.clone());
        }
        Ok(loaded)
    }

    /// Begins an operation with a key. If the cached attributes forbid it, they are read again, because the owner may have
    /// changed them.
    pub(crate) fn begin<T>(
        &self,
        handle: CK_OBJECT_HANDLE,
        begin: impl Fn(&LoadedKey) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let key = self.usable(handle)?;
        match begin(&key) {
            Err(error) if error.code() == CKR_KEY_FUNCTION_NOT_PERMITTED => {
                begin(&LoadedKey { attributes: self.attributes(handle)?, ..key })
            }
            result => result,
        }
    }

    /// Reads the current attributes of a key, and caches them.
    pub(crate) fn attributes(&self, handle: CK_OBJECT_HANDLE) -> Result<Arc<Attributes>, Error> {
        let key = self.lookup(handle)?.key;
        let read = self.client.attributes(&key);
        let attributes = Arc::new(read.map_err(Error::from_object_error)?);
        self.objects()
            .keys
            .entry(handle)
            .and_modify(|object| object.attributes = Some(Arc::clone(&attributes)));
        Ok(attributes)
    }

    /// Returns a handle for a key that `session` has just created. A session key ends with that session.
    pub(crate) fn register(
        &self,
        key: Key,
        lifetime: Lifetime,
        session: CK_SESSION_HANDLE,
    ) -> CK_OBJECT_HANDLE {
        let session = (lifetime == Lifetime::Session).then_some(session);
        let handle = self.objects().add(key, session);
        if session.is_some() {
            // The attributes are cached now, so that no search waits for the only HSM that has the key.
            drop(self.object(handle));
        }
        handle
    }

    /// Deletes an object from every HSM. After a failure its handle stays valid for a retry.
    pub(crate) fn destroy(&self, handle: CK_OBJECT_HANDLE) -> Result<(), Error> {
        let destroyed = if let Some(id) = self.certificate(handle) {
            self.client.run(async |cluster| cluster.remove_certificate(id).await)
        } else {
            let key = self.lookup(handle)?.key;
            self.client.delete_key(&key)
        };
        match destroyed {
            Err(client::Error::Refused(Refusal::InvalidHandle)) => Err(Error::ObjectHandle),
            destroyed => Ok(destroyed.map(|()| self.objects().remove(handle))?),
        }
    }

    /// Deletes the keys that end with a session.
    pub(crate) fn end_session(&self, session: CK_SESSION_HANDLE) {
        let ended = self.objects().session_keys(|of| of == session);
        for handle in ended {
            let discard = || {
                let key = self.lookup(handle)?.key;
                self.client.run(async |cluster| cluster.discard(&key).await).map_err(Error::from_object_error)
            };
            let destroyed = match discard() {
                Err(Error::Refused(Refusal::KeyNotDestroyable)) => {
                    self.make_destroyable(handle).and_then(|()| discard())
                }
                destroyed => destroyed,
            };
            match destroyed {
                Ok(()) | Err(Error::ObjectHandle | Error::Refused(Refusal::NotLoggedIn)) => {}
                Err(error) => tracing::warn!("a session key stays until the program ends: {error}"),
            }
            self.objects().remove(handle);
        }
    }

    /// Returns the ID of a certificate, or `None` if the handle is not a certificate's.
    pub(crate) fn certificate(&self, handle: CK_OBJECT_HANDLE) -> Option<CertificateId> {
        self.objects().certificates.get(&handle).copied()
    }

    pub(crate) fn objects(&self) -> MutexGuard<'_, Objects> {
        lock(&self.objects)
    }

    /// Makes a session key destroyable. Fails if it has become a token key, which outlives its session.
    fn make_destroyable(&self, handle: CK_OBJECT_HANDLE) -> Result<(), Error> {
        if self.attributes(handle)?.token {
            return Err(Error::ObjectHandle);
        }
        let key = self.lookup(handle)?.key;
        Ok(self.client.set_attribute(&key, Attribute::Destroyable, Value::Byte(1))?)
    }

    fn lookup(&self, handle: CK_OBJECT_HANDLE) -> Result<Object, Error> {
        self.objects().keys.get(&handle).cloned().ok_or(Error::ObjectHandle)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

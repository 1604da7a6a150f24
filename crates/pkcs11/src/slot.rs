//! A PKCS #11 slot. Each cluster in the configuration is one slot, which has the cluster's client, its login, and the
//! handles by which the application refers to its keys and certificates.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use aws_lc_rs::digest::{SHA256, digest};
use cryptoki_sys::{CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CK_SLOT_ID, CKR_KEY_FUNCTION_NOT_PERMITTED};

use client::ops::LoadedKey;
use client::{Client, Key, Presence, Restrictions};
use files::config::Pkcs11Cluster;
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

const FIRST_SLOT_ID: CK_SLOT_ID = 0x2000_0000_0000_0001;

/// The ID of the first slot in AWS's older library, Client SDK 3.
const FIRST_SDK3_SLOT_ID: CK_SLOT_ID = 1;

/// The number of bytes in a token's serial number, whose 16 characters are hex digits.
const SERIAL_BYTES: usize = 8;

/// The slot of one cluster.
pub(crate) struct Slot {
    pub(crate) id: CK_SLOT_ID,
    pub(crate) config: Pkcs11Cluster,
    pub(crate) client: Client,
    /// The token's serial number. It is a hash of the cluster's public key and ID, so it stays the same when HSMs are
    /// added or removed.
    pub(crate) serial: String,
    objects: Mutex<Objects>,
    /// A lock that serializes logins and logouts.
    login_lock: Mutex<()>,
}

impl Slot {
    /// Connects to the cluster at this index of the configuration.
    pub(crate) fn connect(index: usize, setup: ClusterSetup) -> Result<Self, Error> {
        let ClusterSetup { config, settings } = setup;
        let first_id = if config.has_sdk3_token() { FIRST_SDK3_SLOT_ID } else { FIRST_SLOT_ID };
        let id = first_id.saturating_add(count(index));

        let client = Client::new(settings);
        client.connect()?;
        let cluster_id = config.id().unwrap_or_default();
        let hash = digest(&SHA256, &[client.cluster_key().unwrap_or_default(), cluster_id.into()].concat());
        let serial = data_encoding::HEXLOWER.encode(hash.as_ref().get(..SERIAL_BYTES).unwrap_or_default());
        Ok(Self { id, config, client, serial, objects: Mutex::default(), login_lock: Mutex::default() })
    }

    /// Returns whether the cluster emulates one of AWS's cluster types, such as hsm1.medium, with that type's
    /// restrictions.
    pub(crate) fn has_aws_type(&self) -> bool {
        self.client.cluster_type() != ClusterType::Unrestricted
    }

    pub(crate) fn restrictions(&self) -> Restrictions<'_> {
        self.client.restrictions()
    }

    /// Call this when the application has violated `rule`, which is one of AWS's restrictions. It fails with `error` if
    /// the cluster's type has the rule, and otherwise lets the application go on.
    pub(crate) fn enforce(&self, rule: Rule, error: Error) -> Result<(), Error> {
        self.restrictions().enforce(rule).map_err(|_| error)
    }

    pub(crate) fn is_logged_in(&self) -> bool {
        self.client.is_logged_in()
    }

    /// Logs a crypto user in, for all sessions. The PIN has the form `user:password`.
    pub(crate) fn log_in(&self, pin: &[u8]) -> Result<(), Error> {
        let _guard = lock(&self.login_lock);
        if self.is_logged_in() {
            return Err(Error::AlreadyLoggedIn);
        }
        let pin = std::str::from_utf8(pin).map_err(|_| Error::PinIncorrect)?;
        let (name, password) = pin.split_once(':').ok_or(Error::PinIncorrect)?;
        // If an HSM has ended the last login, `log_out` has not run, and the handles from that login are still here.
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
        let (token_keys, missed) = match criteria.for_token_keys.clone().map(SearchKeys::Held) {
            Some(search) => self.client.run(async |cluster| cluster.search(&search).await)?,
            None => Default::default(),
        };
        for key in token_keys {
            let handle = self.objects().add(key, None);
            if criteria.is_compared_by_hsms {
                found.push(handle);
                continue;
            }
            match self.attributes(handle) {
                Ok(attributes) if criteria.matches(&attributes) => found.push(handle),
                // The key does not match the rest of the template, or was deleted after the search.
                Ok(_) | Err(Error::ObjectHandle) => {}
                Err(error) => return Err(error),
            }
        }
        found.extend(self.find_session_keys(criteria)?);
        if found.is_empty()
            && let Some(search) = &criteria.for_token_keys
        {
            missed.accept_empty_result(search)?;
        }
        Ok(found)
    }

    /// Returns the matching session keys that are not known to be lost.
    ///
    /// A session key is on one HSM only. If that HSM does not respond in time, but is not known to be down, it may
    /// still come back with the key. The application may have created a replacement in the meantime, so the keys of
    /// that HSM come last.
    fn find_session_keys(&self, criteria: &SearchCriteria<'_>) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let mut found = Vec::new();
        let handles = self.objects().session_keys(|_| true);
        for handle in handles {
            if let Ok(LoadedKey { key, attributes }) = self.object(handle)
                && criteria.matches(&attributes)
            {
                let presence = self.client.run(async |cluster| Ok(cluster.presence(&key).await))?;
                found.push((presence, handle));
            }
        }
        found.retain(|(presence, _)| *presence != Presence::Lost);
        // `Presence::Present` sorts before `Presence::Unknown`.
        found.sort_unstable();
        Ok(found.into_iter().map(|(_, handle)| handle).collect())
    }

    /// Returns a key with its cached attributes. If none are cached yet, they are read from an HSM.
    pub(crate) fn object(&self, handle: CK_OBJECT_HANDLE) -> Result<LoadedKey, Error> {
        let Object { key, attributes, .. } = self.lookup(handle)?;
        Ok(LoadedKey { key, attributes: attributes.map_or_else(|| self.attributes(handle), Ok)? })
    }

    /// Returns a key that the application is about to use, after the *availability check*. That check fails if a token
    /// key is on fewer HSMs than the configuration demands.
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
            // The check has updated the list of HSMs that have the key. Store it, so that the next use needs no check.
            self.objects().keys.entry(handle).and_modify(|object| object.key = loaded.key.clone());
        }
        Ok(loaded)
    }

    /// Begins an operation by calling `begin` with a key. If the cached attributes forbid the operation, this reads the
    /// attributes again and retries, because the key's owner may have changed them.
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
            // A search compares the attributes of every session key. Cache them now, so that the search need not wait
            // for the only HSM that has this key. If that fails, they are read when they are needed.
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
        let ended = self.objects().session_keys(|key_session| key_session == session);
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
                // There is nothing to warn of if the session key no longer exists, or has ended with the login.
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

    /// Makes a session key destroyable. If the key has become a token key, it must outlive its session, so this fails
    /// with `ObjectHandle`, as if the key were gone.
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

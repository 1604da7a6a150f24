//! A slot: one cluster, and the program's handles for what is in it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use aws_lc_rs::digest::{SHA256, digest};
use cryptoki_sys::{CK_OBJECT_HANDLE, CK_SESSION_HANDLE, CK_SLOT_ID, CKR_KEY_FUNCTION_NOT_PERMITTED};

use client::{Client, Key, Restrictions};
use files::config::KeyWrapMapping;
use protocol::attribute::{Attribute, Attributes, Value};
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::key::Lifetime;
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates};
use protocol::random::{GenerateRandom, RandomBytes};
use protocol::restriction::Rule;
use protocol::search::SearchKeys;
use protocol::session::Login;
use protocol::stored_certificate::CertificateId;
use protocol::user::UserType;
use protocol::{ClusterType, Operation, Refusal, Secret, SecretBytes};

use crate::buffer::count;
use crate::carrier::Carrier;
use crate::error::Error;
use crate::objects::{Object, Objects};
use crate::setup::ClusterSetup;
use crate::template::Criteria;

/// One cluster.
pub(crate) struct Slot {
    pub(crate) client: Client,
    /// A hash of the cluster's key and id, so the same whichever HSMs it has.
    pub(crate) serial: String,
    /// Whether `CKD_NULL` is allowed.
    pub(crate) derives_bare: bool,
    pub(crate) stores_certificates: bool,
    pub(crate) has_sdk3_token: bool,
    pub(crate) key_wrap_mapping: KeyWrapMapping,
    objects: Mutex<Objects>,
    carrier: Mutex<Option<Carrier>>,
    /// Held by the one thread that logs in or out.
    logging: Mutex<()>,
}

impl Slot {
    /// Connects to a cluster of the configuration.
    pub(crate) fn connect(setup: ClusterSetup) -> Result<Self, Error> {
        let ClusterSetup {
            id,
            settings,
            stores_certificates,
            derives_bare,
            has_sdk3_token,
            key_wrap_mapping,
        } = setup;
        let client = Client::new(settings);
        client.run(async |cluster| cluster.connect().await)?;
        let hash = digest(&SHA256, &[client.cluster_key().unwrap_or_default(), id.into_bytes()].concat());
        let serial = hash.as_ref().iter().take(8).map(|byte| format!("{byte:02x}")).collect();
        let (objects, carrier, logging) = Default::default();
        Ok(Self {
            client,
            serial,
            derives_bare,
            stores_certificates,
            has_sdk3_token,
            key_wrap_mapping,
            objects,
            carrier,
            logging,
        })
    }

    /// Its id, if it has this place in the configuration.
    pub(crate) fn id(&self, place: usize) -> CK_SLOT_ID {
        let first: CK_SLOT_ID = if self.has_sdk3_token { 1 } else { 0x2000_0000_0000_0001 };
        first.saturating_add(count(place))
    }

    /// Whether the cluster has one of AWS's types.
    pub(crate) fn has_type(&self) -> bool {
        self.client.cluster_type() != ClusterType::Unrestricted
    }

    pub(crate) fn restrictions(&self) -> Restrictions<'_> {
        Restrictions::new(self.client.settings(), self.client.cluster_type())
    }

    /// Handles a call that violates a rule: it fails with `error` if the cluster's type has the rule.
    pub(crate) fn enforce(&self, rule: Rule, error: Error) -> Result<(), Error> {
        self.restrictions().enforce(rule).map_err(|_| error)
    }

    /// Random bytes of an HSM.
    pub(crate) fn random(&self, bytes: u32) -> Result<SecretBytes, Error> {
        match self.ask(&[], GenerateRandom { bytes }) {
            Ok(RandomBytes(random)) if u32::try_from(random.expose().len()) == Ok(bytes) => Ok(random),
            Ok(_) => Err(Error::BadReply),
            Err(Error::Refused(Refusal::OlderRelease)) => {
                let mut random = vec![0; usize::try_from(bytes).unwrap_or_default()];
                aws_lc_rs::rand::fill(&mut random).map_err(|_| Error::Cryptography)?;
                Ok(SecretBytes::new(random.into()))
            }
            Err(error) => Err(error),
        }
    }

    pub(crate) fn is_logged_in(&self) -> bool {
        self.client.is_logged_in()
    }

    /// Logs a crypto user in, for all sessions.
    pub(crate) fn log_in(&self, pin: &[u8]) -> Result<(), Error> {
        let _logging = lock(&self.logging);
        if self.is_logged_in() {
            return Err(Error::AlreadyLoggedIn);
        }
        let pin = std::str::from_utf8(pin).map_err(|_| Error::PinIncorrect)?;
        let (name, password) = pin.split_once(':').ok_or(Error::PinIncorrect)?;
        let (name, password) = (name.to_owned(), Secret::new(password.to_owned()));
        let login = Login { user_type: UserType::Cu, name, password, second_factor: None };
        // An HSM may have ended the last login.
        self.objects().forget_keys();
        *lock(&self.carrier) = None;
        Ok(self.client.run(async |cluster| cluster.log_in(login).await)?)
    }

    pub(crate) fn log_out(&self) -> Result<(), Error> {
        let _logging = lock(&self.logging);
        if !self.is_logged_in() {
            return Err(Error::NotLoggedIn);
        }
        self.client.close();
        self.objects().forget_keys();
        Ok(())
    }

    /// Token keys without the public ones of strangers, and the session keys of this program.
    pub(crate) fn find_keys(&self, criteria: &Criteria<'_>) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let mut found = Vec::new();
        let search = criteria.find().cloned().map(SearchKeys::Held);
        let tokens =
            search.map(|search| self.client.run(async |cluster| cluster.find(&search).await)).transpose()?;
        for key in tokens.unwrap_or_default() {
            let handle = self.objects().add(key, None);
            match (!criteria.are_found()).then(|| self.attributes(handle)).transpose() {
                Ok(key) => found.extend(key.is_none_or(|key| criteria.match_all(&key)).then_some(handle)),
                // Deleted since.
                Err(Error::ObjectHandle) => {}
                Err(error) => return Err(error),
            }
        }
        // A session key whose HSM does not answer is lost with its connection.
        let of_sessions = self.objects().of_sessions(|_| true);
        found.extend(
            of_sessions
                .into_iter()
                .filter(|handle| self.object(*handle).is_ok_and(|(_, key)| criteria.match_all(&key))),
        );
        Ok(found)
    }

    /// The key that carries keys into the HSMs. A new one is made for the first key, and if its HSM has lost it or is away.
    pub(crate) fn carrier(&self, is_lost: bool) -> Result<Carrier, Error> {
        let known = lock(&self.carrier).clone().filter(|_| !is_lost);
        let carrier = self.client.run(async |cluster| match known {
            Some(known) if cluster.reaches(&known.key).await => Ok(known),
            Some(_) | None => Carrier::make(cluster).await,
        })?;
        let Carrier { key } = lock(&self.carrier).insert(carrier).clone();
        // The caller tries once more with a new one, and only that try waits for a slow HSM.
        Ok(Carrier { key: if is_lost { key } else { key.replaceable() } })
    }

    /// A key with its attributes, as they were last read.
    pub(crate) fn object(&self, handle: CK_OBJECT_HANDLE) -> Result<(Key, Arc<Attributes>), Error> {
        let Object { key, attributes, .. } = self.known(handle)?;
        Ok((key, attributes.map_or_else(|| self.attributes(handle), Ok)?))
    }

    /// A key that the program is about to use, and that has passed the availability check.
    pub(crate) fn usable(&self, handle: CK_OBJECT_HANDLE) -> Result<(Key, Arc<Attributes>), Error> {
        let (mut key, attributes) = self.object(handle).map_err(|error| match error {
            Error::ObjectHandle => Error::KeyHandle,
            other => other,
        })?;
        if !key.is_available(self.client.settings()) {
            match self.client.run(async |cluster| cluster.must_be_available(&mut key).await) {
                Err(client::Error::Unavailable) => {
                    return Err(Error::Unavailable(format!("Key {}", key.handle.0)));
                }
                checked => checked?,
            }
            self.objects().keys.entry(handle).and_modify(|object| object.key = key.clone());
        }
        Ok((key, attributes))
    }

    /// Begins an operation with a key. If its attributes forbid that, they are read again: the owner may have changed them.
    pub(crate) fn begin<T>(
        &self,
        handle: CK_OBJECT_HANDLE,
        begin: impl Fn(Key, &Attributes) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let (key, attributes) = self.usable(handle)?;
        match begin(key.clone(), &attributes) {
            Err(error) if error.code() == CKR_KEY_FUNCTION_NOT_PERMITTED => {
                begin(key, &*self.attributes(handle)?)
            }
            begun => begun,
        }
    }

    /// The attributes of a key as they are now.
    pub(crate) fn attributes(&self, handle: CK_OBJECT_HANDLE) -> Result<Arc<Attributes>, Error> {
        let key = self.known(handle)?.key;
        let read = self.client.run(async |cluster| cluster.attributes(&key).await);
        let attributes = Arc::new(read.map_err(Error::of_object)?);
        self.objects()
            .keys
            .entry(handle)
            .and_modify(|object| object.attributes = Some(Arc::clone(&attributes)));
        Ok(attributes)
    }

    /// The templates that a key has for others.
    pub(crate) fn templates(&self, key: &Key) -> Result<KeyTemplates, Error> {
        match self.ask(&[key], ReadKeyTemplates { handle: key.handle }) {
            // It knows of no templates.
            Err(Error::Refused(Refusal::OlderRelease)) => Ok(KeyTemplates::default()),
            answer => answer,
        }
    }

    /// [`client::Connection::ask`]
    pub(crate) fn ask<O: Operation>(&self, keys: &[&Key], operation: O) -> Result<O::Reply, Error> {
        Ok(self.client.run(async |cluster| cluster.ask(keys, operation).await)?)
    }

    /// Creates keys, each with its properties. Session keys end with `session`.
    pub(crate) fn create<const N: usize>(
        &self,
        session: CK_SESSION_HANDLE,
        from: &[&Key],
        source: KeySource,
        properties: [Vec<Property>; N],
    ) -> Result<[CK_OBJECT_HANDLE; N], Error> {
        let session =
            source.templates().iter().any(|new| new.lifetime == Lifetime::Session).then_some(session);
        let create = CreateKeys { source, properties: properties.into() };
        let keys = self.client.run(async |cluster| match cluster.create(from, &create).await {
            // No HSM is missing: the cluster is too small.
            Err(client::Error::TooFewCopies(_)) if cluster.members().len() < 2 => {
                Err(client::Error::Unavailable)
            }
            created => created,
        })?;
        let keys = <[Key; N]>::try_from(keys).map_err(|_| Error::BadReply)?;
        let handles = keys.map(|key| self.objects().add(key, session));
        if session.is_some() {
            // Cached now, so that no search waits for the only HSM that has the key.
            for handle in handles {
                drop(self.attributes(handle));
            }
        }
        Ok(handles)
    }

    /// Deletes an object from every HSM. After a failure its handle stays, for another try.
    pub(crate) fn destroy(&self, handle: CK_OBJECT_HANDLE) -> Result<(), Error> {
        let destroyed = if let Some(id) = self.certificate(handle) {
            self.client.run(async |cluster| cluster.remove_certificate(id).await)
        } else {
            let key = self.known(handle)?.key;
            self.client.run(async |cluster| cluster.delete(&key).await)
        };
        match destroyed {
            Err(client::Error::Refused(Refusal::InvalidHandle)) => Err(Error::ObjectHandle),
            destroyed => Ok(destroyed.map(|()| self.objects().remove(handle))?),
        }
    }

    /// Deletes the keys that end with a session.
    pub(crate) fn end_session(&self, session: CK_SESSION_HANDLE) {
        let ended = self.objects().of_sessions(|of| of == session);
        for handle in ended {
            let discard = || {
                let key = self.known(handle)?.key;
                self.client.run(async |cluster| cluster.discard(&key).await).map_err(Error::of_object)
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

    /// `None` if the handle is not one of a certificate.
    pub(crate) fn certificate(&self, handle: CK_OBJECT_HANDLE) -> Option<CertificateId> {
        self.objects().certificates.get(&handle).copied()
    }

    pub(crate) fn objects(&self) -> MutexGuard<'_, Objects> {
        lock(&self.objects)
    }

    /// Not for a key that has become a token key: that one outlives its session.
    fn make_destroyable(&self, handle: CK_OBJECT_HANDLE) -> Result<(), Error> {
        if self.attributes(handle)?.token {
            return Err(Error::ObjectHandle);
        }
        let key = self.known(handle)?.key;
        Ok(self
            .client
            .run(async |cluster| cluster.set_attribute(&key, Attribute::Destroyable, Value::Byte(1)).await)?)
    }

    fn known(&self, handle: CK_OBJECT_HANDLE) -> Result<Object, Error> {
        self.objects().keys.get(&handle).cloned().ok_or(Error::ObjectHandle)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

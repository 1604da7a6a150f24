//! The connection of one process to the HSMs: its login, the keys that it has found, and the operations with them.
//!
//! A program names a key by a [`Reference`], which is the content of the file that the program has read in place of a
//! private key. A reference has the public key, and the handle that the private key had when the file was written.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use client::Client;
use client::ops::{EcdsaFormat, LoadedKey, SignatureAlgorithm};
use embedding::ProcessLocal;
use key_file::fake_pem::Reference;
use protocol::Refusal;
use protocol::flags::Flags;
use protocol::key::{FindKeys, KeyClass, KeySpec, KeyTemplate, Lifetime, SignScheme};
use protocol::search::SearchKeys;

use crate::error::OperationError;
use crate::setup::Setup;

/// The label of a generated private key. OpenSSL has no way to choose one.
const PRIVATE_LABEL: &str = "openssl";

/// The label of a generated public key. It differs from the private key's label, because Java's key store cannot return
/// a key whose label another key has, too.
const PUBLIC_LABEL: &str = "openssl.pub";

/// The session of this process. A forked child does not use its parent's session, but creates its own.
static SESSION: ProcessLocal<Session> = ProcessLocal::empty();

/// A client that connects and logs in when it is first used.
pub(crate) struct Session {
    setup: Arc<Setup>,
    client: Client,
    /// Whether the HSMs have rejected the user's name or password. A rejected PIN is not sent again, because a busy
    /// server program would repeat it so often that the user is locked out at once. The mutex is held during a login,
    /// so that only one thread logs in.
    is_pin_rejected: Mutex<bool>,
    /// The keys that have signed before, so that the next signature needs no search.
    keys: Mutex<BTreeMap<Reference, LoadedKey>>,
}

impl Session {
    /// Returns this process's session.
    pub(crate) fn current() -> Result<Arc<Self>, OperationError> {
        if let Some(session) = SESSION.get() {
            return Ok(session);
        }
        let setup = Setup::current()?;
        let client = Client::new(setup.settings.clone());
        let session = Self { setup, client, is_pin_rejected: Mutex::default(), keys: Mutex::default() };
        Ok(SESSION.set(session).unwrap_or_else(|existing| existing))
    }

    /// Signs data that OpenSSL has already hashed or padded. An ECDSA signature is in DER.
    pub(crate) fn sign(
        &self,
        reference: &Reference,
        scheme: SignScheme,
        data: &[u8],
    ) -> Result<Vec<u8>, OperationError> {
        let sign = |key: &LoadedKey| {
            let signer = key.signer(SignatureAlgorithm::Raw(scheme))?;
            self.client.sign(signer.with_ecdsa_format(EcdsaFormat::Der), data)
        };
        self.with_login(|| {
            let cached = lock(&self.keys).get(reference).cloned();
            match cached.as_ref().map(sign) {
                // The cached key is gone, but may have been imported again with another handle. Search for it below.
                Some(Err(error)) if error.is_gone() => drop(lock(&self.keys).remove(reference)),
                Some(result) => return Ok(result?),
                None => {}
            }
            let key = self.find(reference)?;
            let signature = sign(&key)?;
            lock(&self.keys).insert(reference.clone(), key);
            Ok(signature)
        })
    }

    /// Generates an RSA key pair as token keys, and returns a reference to the private key.
    pub(crate) fn generate_rsa(&self, bits: u32, exponent: u32) -> Result<Reference, OperationError> {
        let template = |label: &str, flags| {
            let flags = Flags { destroyable: true, ..flags };
            KeyTemplate {
                label: label.to_owned(),
                id: String::new(),
                flags,
                extractable: true,
                lifetime: Lifetime::Token,
            }
        };
        let public = template(PUBLIC_LABEL, Flags { verify: true, ..Flags::default() });
        let private = template(PRIVATE_LABEL, Flags { sign: true, ..Flags::default() });
        let spec = KeySpec::RsaWithExponent { bits, exponent };
        self.log_in()?;
        let [_, private_key] = self.client.generate_key_pair(spec, public.into(), private.into())?;
        let attributes = self.client.attributes(&private_key)?;
        Ok(Reference::of(private_key.handle, &attributes).ok_or(client::Error::BadResponse)?)
    }

    /// Finds the private key that a reference stands for.
    ///
    /// The reference's handle does not identify the key, because in another cluster the same handle belongs to another
    /// key. So this searches by the public key. If several keys have that public key, one that may sign is preferred,
    /// and among those the one with the reference's handle.
    fn find(&self, reference: &Reference) -> Result<LoadedKey, OperationError> {
        let search = SearchKeys::Usable(FindKeys {
            class: Some(KeyClass::Private),
            // For an EC key, this attribute has the public point.
            modulus: Some(reference.public.clone()),
            ..FindKeys::default()
        });
        let (found, missed) = self.client.run(async |cluster| cluster.search(&search).await)?;
        let mut copies = Vec::new();
        for key in found {
            let attributes = self.client.attributes(&key)?;
            if reference.matches(&attributes) {
                copies.push((attributes.sign, key));
            }
        }
        match copies.into_iter().max_by_key(|(may_sign, key)| (*may_sign, key.handle == reference.handle)) {
            Some((_, key)) => Ok(self.client.load_key(key)?),
            // The key is known not to exist only if the search has missed no HSM.
            None if missed.0.is_empty() => {
                Err(OperationError::KeyNotFound { user: self.setup.user.clone(), handle: reference.handle })
            }
            None => Err(OperationError::IncompleteSearch(missed)),
        }
    }

    /// Logs in if necessary, and runs an operation. If an HSM has ended the login, this logs in again and repeats the
    /// operation once, because the program has no way to log in by itself.
    fn with_login<T>(&self, operation: impl Fn() -> Result<T, OperationError>) -> Result<T, OperationError> {
        self.log_in()?;
        match operation() {
            Err(OperationError::Client(client::Error::Refused(
                Refusal::NotLoggedIn | Refusal::LoginEnded,
            ))) => {
                self.log_in()?;
                operation()
            }
            result => result,
        }
    }

    fn log_in(&self) -> Result<(), OperationError> {
        let Setup { user, password, pin_variable, .. } = &*self.setup;
        let mut is_pin_rejected = lock(&self.is_pin_rejected);
        if self.client.is_logged_in() {
            return Ok(());
        }
        let result = if *is_pin_rejected {
            Err(client::Error::Refused(Refusal::LoginFailure))
        } else {
            self.client.log_in(user, password)
        };
        *is_pin_rejected = matches!(result, Err(client::Error::Refused(Refusal::LoginFailure)));
        result.map_err(|source| OperationError::Login { user: user.clone(), pin_variable, source })
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

//! Logging in, finding and inspecting keys, and random numbers.

use std::sync::Arc;

use crate::input_error::InputError;
use crate::usage::Usage;
use crate::{Client, Connection, Error, Key};
use protocol::attribute::{Attribute, Attributes, Value};
use protocol::flags::Flags;
use protocol::key::ReadPublicKey;
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates};
use protocol::random::{GenerateRandom, MAX_RANDOM, RandomBytes};
use protocol::search::SearchKeys;
use protocol::session::Login;
use protocol::user::UserType;
use protocol::{Operation, Refusal, Secret};

/// A key that is ready for use, with a copy of its attributes.
///
/// Operations check the copy of the attributes, so that they can fail before any data is sent. The copy may be out of
/// date, so the HSM checks the current attributes too.
#[derive(Clone, Debug)]
pub struct LoadedKey {
    /// The key, which has passed [`Client::check_availability`].
    pub key: Key,
    /// The attributes as they were last read.
    pub attributes: Arc<Attributes>,
}

impl LoadedKey {
    pub(super) fn check_usage(&self, usage: Usage) -> Result<(), InputError> {
        let is_permitted = *usage.flag(&mut Flags::of(&self.attributes));
        if is_permitted { Ok(()) } else { Err(InputError::NotPermitted(usage)) }
    }
}

impl Client {
    /// Connects to the cluster now. Other calls connect when they need to.
    ///
    /// # Errors
    ///
    /// Fails if no HSM responds, or if the configured addresses lead to different clusters.
    pub fn connect(&self) -> Result<(), Error> {
        self.run(Connection::connect)
    }

    /// Logs a crypto user in on all connections, replacing an earlier login. [`log_out`](Self::log_out) ends the login.
    ///
    /// # Errors
    ///
    /// Fails if an HSM refuses the credentials, or if none responds. An empty password fails like a wrong password,
    /// but is not sent.
    pub fn log_in(&self, name: &str, password: &str) -> Result<(), Error> {
        // An empty password usually comes from an unset variable. No user has an empty password, so sending it would
        // only count towards a lockout.
        if password.is_empty() {
            tracing::warn!("The password is empty, so the login was not sent to any HSM.");
            // A login that an HSM refuses ends the earlier login, so this refusal must end it too.
            self.log_out();
            return Err(Error::Refused(Refusal::LoginFailure));
        }

        let password = Secret::new(password.to_owned());
        let login = Login { user_type: UserType::Cu, name: name.to_owned(), password, second_factor: None };
        self.run(async |connection| connection.log_in(login).await)
    }

    /// Returns the keys that any HSM finds, in the order of their handles.
    ///
    /// # Errors
    ///
    /// Fails as [`Connection::find`](crate::Connection::find) does.
    pub fn find_keys(&self, search: &SearchKeys) -> Result<Vec<Key>, Error> {
        self.run(async |connection| connection.find(search).await)
    }

    /// Checks that [enough HSMs have a key](Self::check_availability), and reads its attributes.
    ///
    /// # Errors
    ///
    /// Fails if the key does not exist, or with [`Error::Unavailable`] if too few HSMs have it.
    pub fn load_key(&self, mut key: Key) -> Result<LoadedKey, Error> {
        self.check_availability(&mut key)?;
        let attributes = Arc::new(self.attributes(&key)?);
        Ok(LoadedKey { key, attributes })
    }

    /// Checks that enough HSMs have a token key, so that the loss of one HSM does not lose the key. Records those HSMs
    /// in `key`, so that no request is sent for a key that has passed before.
    ///
    /// # Errors
    ///
    /// Fails with [`Error::Unavailable`] if too few HSMs have the key.
    pub fn check_availability(&self, key: &mut Key) -> Result<(), Error> {
        if key.is_available(self.settings()) {
            return Ok(());
        }
        self.run(async |connection| connection.check_availability(key).await)
    }

    /// Reads the current attributes of a key.
    ///
    /// # Errors
    ///
    /// Fails if no HSM has the key.
    pub fn attributes(&self, key: &Key) -> Result<Attributes, Error> {
        self.run(async |connection| connection.attributes(key).await)
    }

    /// Reads the wrap and unwrap templates of a key.
    ///
    /// # Errors
    ///
    /// Fails if no HSM has the key.
    pub fn key_templates(&self, key: &Key) -> Result<KeyTemplates, Error> {
        self.send(&[key], ReadKeyTemplates { handle: key.handle })
    }

    /// Reads a public key as a SubjectPublicKeyInfo in DER.
    ///
    /// # Errors
    ///
    /// Fails if no HSM has the key, or if it is not a public key.
    pub fn public_key(&self, key: &Key) -> Result<Vec<u8>, Error> {
        self.run(async |connection| connection.public_key(key).await)
    }

    /// Sets an attribute of a key. A session key that becomes a token key is copied to all HSMs.
    ///
    /// # Errors
    ///
    /// Fails unless every HSM has made the change.
    pub fn set_attribute(&self, key: &Key, attribute: Attribute, value: Value) -> Result<(), Error> {
        self.run(async |connection| connection.set_attribute(key, attribute, value).await)
    }

    /// Deletes a key.
    ///
    /// # Errors
    ///
    /// Fails unless the key is known to be gone from every HSM.
    pub fn delete_key(&self, key: &Key) -> Result<(), Error> {
        self.run(async |connection| connection.delete(key).await)
    }

    /// Fills a buffer with random bytes from an HSM.
    ///
    /// # Errors
    ///
    /// Fails if no HSM responds.
    pub fn random(&self, buffer: &mut [u8]) -> Result<(), Error> {
        for chunk in buffer.chunks_mut(MAX_RANDOM as usize) {
            let bytes = u32::try_from(chunk.len()).unwrap_or(MAX_RANDOM);
            let RandomBytes(random) = self.send(&[], GenerateRandom { bytes })?;
            if random.expose().len() != chunk.len() {
                return Err(Error::BadResponse);
            }
            chunk.copy_from_slice(random.expose());
        }
        Ok(())
    }

    /// Sends a request that uses `keys` to one HSM, and fails over to another HSM if necessary.
    pub(super) fn send<O: Operation>(&self, keys: &[&Key], operation: O) -> Result<O::Reply, Error> {
        self.run(async |connection| connection.send(keys, operation).await)
    }
}

impl Connection {
    /// Reads a public key as a SubjectPublicKeyInfo in DER.
    ///
    /// # Errors
    ///
    /// Fails if no HSM has the key, or if it is not a public key.
    pub async fn public_key(&mut self, key: &Key) -> Result<Vec<u8>, Error> {
        Ok(self.send(&[key], ReadPublicKey { handle: key.handle }).await?.0)
    }
}

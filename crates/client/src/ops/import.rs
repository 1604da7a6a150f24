//! Importing and exporting keys in plaintext.
//!
//! Secret and private keys leave an HSM only by wrapping, so an export uses a *transport key*: an AES session key with
//! which the HSM also decrypts the value for the client. HSMs before protocol version 12 need one for imports, too.

use std::sync::PoisonError;

use zeroize::Zeroizing;

use super::creation::{NewKey, WrappedKey};
use crate::connection::Creation;
use crate::{Client, Connection, Error, Key};
use protocol::cipher::CipherMechanism;
use protocol::creation::KeySource;
use protocol::flags::Flags;
use protocol::import::ImportKey;
use protocol::key::{GenerateByTemplate, KeyClass, KeySpec, KeyTemplate, KeyType, Lifetime};
use protocol::wrapping::{Gcm, WrapMechanism};
use protocol::{Refusal, SecretBytes};

/// The value of a key to import.
#[derive(Clone, Copy)]
pub enum KeyValue<'a> {
    /// The bytes of an AES key, a triple DES key or a generic secret.
    Secret(KeyType, &'a [u8]),
    /// A private key in PKCS #8. The type of an Ed25519 key is [`KeyType::Ec`].
    Private(KeyType, &'a [u8]),
    /// A SubjectPublicKeyInfo in DER.
    Public(&'a [u8]),
}

impl Client {
    /// Creates a key with this value.
    ///
    /// # Errors
    ///
    /// Fails like [`generate_key`](Self::generate_key), and if HSMs do not accept the value.
    pub fn import_key(&self, value: KeyValue<'_>, new: NewKey) -> Result<Key, Error> {
        let (class, key_type, value) = match value {
            KeyValue::Secret(key_type, value) => (KeyClass::Secret, key_type, value),
            KeyValue::Private(key_type, pkcs8) => (KeyClass::Private, key_type, pkcs8),
            KeyValue::Public(spki) => {
                return self.run(async |connection| connection.import_public_key(spki, new).await);
            }
        };
        let NewKey { template, properties } = new.clone();
        let import = ImportKey {
            class,
            key_type,
            value: SecretBytes::new(value.to_vec().into()),
            template,
            properties,
        };
        match self.run(async |connection| connection.create_exactly(&[], Creation::Import(&import)).await) {
            Err(Error::Refused(Refusal::OlderRelease)) => {
                self.import_by_unwrapping(class, key_type, value, new)
            }
            imported => imported.map(|[key]| key),
        }
    }

    /// Returns the value of an extractable key: the bytes of a secret key, or a private key in PKCS #8.
    ///
    /// # Errors
    ///
    /// Fails if the key's attributes forbid wrapping it with an untrusted key, or if no HSM has it.
    pub fn export_key(&self, key: &Key) -> Result<Zeroizing<Vec<u8>>, Error> {
        let flags = Flags { wrap: true, decrypt: true, destroyable: true, ..Flags::default() };
        // A session key exists on one HSM only, so the transport key must be generated there.
        let transport_key =
            self.run(async |connection| generate_transport_key(connection, &[key], flags).await)?;
        let value = self
            .wrap_key(&transport_key, WrapMechanism::AesGcm(Gcm::default()), key)
            .and_then(|wrapped| {
                self.send_decrypt(&transport_key, &CipherMechanism::AesGcm(Gcm::default()), &wrapped)
            })
            .map(Zeroizing::new);
        if let Err(error) = self.run(async |connection| connection.discard(&transport_key).await) {
            tracing::warn!("a transport key stays until the logout: {error}");
        }
        value
    }

    fn import_by_unwrapping(
        &self,
        class: KeyClass,
        key_type: KeyType,
        value: &[u8],
        new: NewKey,
    ) -> Result<Key, Error> {
        let import = |transport_key: Key, new| {
            let wrapped =
                self.send_encrypt(&transport_key, CipherMechanism::AesGcm(Gcm::default()), value)?;
            let mechanism = WrapMechanism::AesGcm(Gcm::default());
            self.unwrap_key(&transport_key, WrappedKey { mechanism, wrapped, class, key_type }, new)
        };
        // The first attempt gives up on a slow HSM, because the second can use another one.
        match self.import_transport_key().and_then(|key| import(key.replaceable(), new.clone())) {
            Err(Error::Refused(Refusal::InvalidHandle) | Error::Unreachable(_) | Error::TooFewCopies(_)) => {
                import(self.renew_import_transport_key()?, new)
            }
            imported => imported,
        }
    }

    /// Returns the transport key of this login's imports. Generates one if there is none, or if its HSM is unreachable or
    /// no longer gets the client's session keys.
    fn import_transport_key(&self) -> Result<Key, Error> {
        let cached = self.transport_key.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some((epoch, key)) = cached
            && epoch == self.login_epoch()
            && self
                .run(async |connection| Ok(connection.is_at_home(&key) && connection.reaches(&key).await))?
        {
            return Ok(key);
        }
        self.renew_import_transport_key()
    }

    /// The key cannot decrypt and cannot be extracted, so it reveals nothing about earlier imports.
    fn renew_import_transport_key(&self) -> Result<Key, Error> {
        let epoch = self.login_epoch();
        let flags = Flags { encrypt: true, unwrap: true, ..Flags::default() };
        let key = self.run(async |connection| generate_transport_key(connection, &[], flags).await)?;
        *self.transport_key.lock().unwrap_or_else(PoisonError::into_inner) = Some((epoch, key.clone()));
        Ok(key)
    }
}

/// Generates a transport key on an HSM that has the keys `beside`.
async fn generate_transport_key(
    connection: &mut Connection,
    beside: &[&Key],
    flags: Flags,
) -> Result<Key, Error> {
    let template = KeyTemplate {
        label: String::new(),
        id: String::new(),
        flags,
        extractable: false,
        lifetime: Lifetime::Session,
    };
    let generate = GenerateByTemplate { spec: KeySpec::Aes { bytes: 32 }, templates: vec![template] };
    connection.create_one(beside, KeySource::Generate(generate), Vec::new()).await
}

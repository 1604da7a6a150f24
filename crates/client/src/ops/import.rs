//! Importing and exporting keys in plaintext.
//!
//! An HSM returns the value of a secret or private key only in wrapped form. An export therefore uses a *transport
//! key*, which is an AES session key: the HSM wraps the key with it, and then decrypts the result for the client.
//!
//! HSMs before protocol version 12 need a transport key for imports, too: the HSM encrypts the value with it, and then
//! unwraps the result.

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
    /// Fails if the key is not extractable, if only trusted keys may wrap it, or if no HSM has it.
    pub fn export_key(&self, key: &Key) -> Result<Zeroizing<Vec<u8>>, Error> {
        let flags = Flags { wrap: true, decrypt: true, destroyable: true, ..Flags::default() };
        // If `key` is a session key, it exists on one HSM only, so the transport key must be generated on that HSM.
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

    /// Imports a key through a transport key, for HSMs before protocol version 12.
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
        // The transport key exists on one HSM only. The first attempt marks it as replaceable, and so gives up if that
        // HSM is slow. The second attempt generates a new transport key, which may be on another HSM.
        match self.import_transport_key().and_then(|key| import(key.replaceable(), new.clone())) {
            Err(Error::Refused(Refusal::InvalidHandle) | Error::Unreachable(_) | Error::TooFewCopies(_)) => {
                import(self.renew_import_transport_key()?, new)
            }
            imported => imported,
        }
    }

    /// Returns the transport key that the imports of this login share. Generates a new key if this login has none, if
    /// the key's HSM is unreachable, or if the client now creates its session keys on another HSM.
    fn import_transport_key(&self) -> Result<Key, Error> {
        let cached = self.transport_key.lock().unwrap_or_else(PoisonError::into_inner).clone();
        // The epoch changes whenever a login ends, and a session key ends with its login.
        if let Some((epoch, key)) = cached
            && epoch == self.login_epoch()
            && self
                .run(async |connection| Ok(connection.is_at_home(&key) && connection.reaches(&key).await))?
        {
            return Ok(key);
        }
        self.renew_import_transport_key()
    }

    /// Generates a transport key for imports, and caches it. The key stays for the rest of the login, but it cannot
    /// decrypt and cannot be extracted, so it reveals nothing about earlier imports.
    fn renew_import_transport_key(&self) -> Result<Key, Error> {
        let epoch = self.login_epoch();
        let flags = Flags { encrypt: true, unwrap: true, ..Flags::default() };
        let key = self.run(async |connection| generate_transport_key(connection, &[], flags).await)?;
        *self.transport_key.lock().unwrap_or_else(PoisonError::into_inner) = Some((epoch, key.clone()));
        Ok(key)
    }
}

/// Generates a transport key on an HSM that has the keys `other_keys`.
async fn generate_transport_key(
    connection: &mut Connection,
    other_keys: &[&Key],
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
    connection.create_one(other_keys, KeySource::Generate(generate), Vec::new()).await
}

//! Importing and exporting keys in plaintext.
//!
//! An HSM returns the value of a secret or private key only in wrapped form. An export therefore uses a *transport
//! key*, which is an AES session key: the HSM wraps the key with it, and then decrypts the result for the client.

use zeroize::Zeroizing;

use super::blocks::Position;
use super::creation::NewKey;
use crate::connection::Creation;
use crate::{Client, Connection, Error, Key};
use protocol::SecretBytes;
use protocol::cipher::CipherMechanism;
use protocol::creation::KeySource;
use protocol::flags::Flags;
use protocol::import::ImportKey;
use protocol::key::{GenerateByTemplate, KeyClass, KeySpec, KeyTemplate, KeyType, Lifetime};
use protocol::wrapping::{Gcm, WrapMechanism};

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
        let NewKey { template, properties } = new;
        let import = ImportKey {
            class,
            key_type,
            value: SecretBytes::new(value.to_vec().into()),
            template,
            properties,
        };
        let [key] =
            self.run(async |connection| connection.create_exactly(&[], Creation::Import(&import)).await)?;
        Ok(key)
    }

    /// Returns the value of an extractable key: the bytes of a secret key, or a private key in PKCS #8.
    ///
    /// # Errors
    ///
    /// Fails if the key is not extractable, if only trusted keys may wrap it, or if no HSM has it.
    pub fn export_key(&self, key: &Key) -> Result<Zeroizing<Vec<u8>>, Error> {
        // If `key` is a session key, it exists on one HSM only, so the transport key must be generated on that HSM.
        let transport_key = self.run(async |connection| generate_transport_key(connection, key).await)?;
        let mechanism = CipherMechanism::AesGcm(Gcm::default());
        let value = self
            .wrap_key(&transport_key, WrapMechanism::AesGcm(Gcm::default()), key)
            .and_then(|wrapped| self.send_decrypt(&transport_key, mechanism, wrapped, Position::First))
            .map(Zeroizing::new);
        if let Err(error) = self.run(async |connection| connection.discard(&transport_key).await) {
            tracing::warn!("a transport key stays until the logout: {error}");
        }
        value
    }
}

/// Generates a transport key on an HSM that has `key`.
async fn generate_transport_key(connection: &mut Connection, key: &Key) -> Result<Key, Error> {
    let template = KeyTemplate {
        label: String::new(),
        id: String::new(),
        flags: Flags { wrap: true, decrypt: true, destroyable: true, ..Flags::default() },
        extractable: false,
        lifetime: Lifetime::Session,
    };
    let generate = GenerateByTemplate { spec: KeySpec::Aes { bytes: 32 }, templates: vec![template] };
    connection.create_one(&[key], KeySource::Generate(generate), Vec::new()).await
}

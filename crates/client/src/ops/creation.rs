//! Generating, wrapping, unwrapping and deriving keys.

use super::cipher::check_aad;
use super::keys::LoadedKey;
use crate::connection::Creation;
use crate::input_error::InputError;
use crate::{Client, Connection, Error, Key};
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::derivation::{Derivation, DeriveKey};
use protocol::key::{
    CreatePublicByTemplate, Curve, GenerateByTemplate, KeyClass, KeySpec, KeyTemplate, KeyType, PublicKeyInfo,
};
use protocol::wrap::{UnwrapByTemplate, WrapKey, WrappedBytes};
use protocol::wrapping::WrapMechanism;

/// The attributes of a key that is about to be created. They are set as part of the creation, so the key never exists
/// without them.
#[derive(Clone, Debug)]
pub struct NewKey {
    /// The label, ID, usage flags and lifetime.
    pub template: KeyTemplate,
    /// Sharing, quorum values and other restrictions.
    pub properties: Vec<Property>,
}

impl From<KeyTemplate> for NewKey {
    fn from(template: KeyTemplate) -> Self {
        Self { template, properties: Vec::new() }
    }
}

/// A wrapped key, with everything that is needed to unwrap it except the unwrapping key.
#[derive(Clone, Debug)]
pub struct WrappedKey {
    /// The mechanism that has wrapped the key.
    pub mechanism: WrapMechanism,
    /// The ciphertext, and its IV if the mechanism keeps that separate.
    pub wrapped: WrappedBytes,
    /// The class of the wrapped key: secret or private.
    pub class: KeyClass,
    /// The type of the wrapped key.
    pub key_type: KeyType,
}

impl LoadedKey {
    /// Returns whether this is an EC key on a curve for which HSMs offer ECDH.
    #[must_use]
    pub fn supports_ecdh(&self) -> bool {
        !matches!(self.attributes.curve(), None | Some(Curve::Secp256k1 | Curve::Ed25519))
    }
}

impl Client {
    /// Generates a secret key: a session key on one HSM, or a token key on all that respond.
    ///
    /// # Errors
    ///
    /// Fails if an HSM refuses, or if too few HSMs get a token key. The client then tries to delete the new key. A key
    /// that is not destroyable remains.
    pub fn generate_key(&self, spec: KeySpec, new: NewKey) -> Result<Key, Error> {
        self.run(async |connection| connection.generate_key(spec, new).await)
    }

    /// Generates a key pair, and returns the public key first.
    ///
    /// # Errors
    ///
    /// See [`generate_key`](Self::generate_key).
    pub fn generate_key_pair(
        &self,
        spec: KeySpec,
        public: NewKey,
        private: NewKey,
    ) -> Result<[Key; 2], Error> {
        self.run(async |connection| connection.generate_key_pair(spec, public, private).await)
    }

    /// Wraps `key` with the key `wrapping`, on an HSM that has both.
    ///
    /// # Errors
    ///
    /// Fails if the attributes of either key forbid it, or if no HSM has both.
    pub fn wrap_key(
        &self,
        wrapping: &Key,
        mechanism: WrapMechanism,
        key: &Key,
    ) -> Result<WrappedBytes, Error> {
        self.run(async |connection| connection.wrap_key(wrapping, mechanism, key).await)
    }

    /// Creates a key from a wrapped value.
    ///
    /// # Errors
    ///
    /// Fails like [`generate_key`](Self::generate_key), and if the value cannot be unwrapped.
    pub fn unwrap_key(&self, unwrapping: &Key, wrapped: WrappedKey, new: NewKey) -> Result<Key, Error> {
        self.run(async |connection| connection.unwrap_key(unwrapping, wrapped, new).await)
    }

    /// Derives a secret key of type `key_type`, with a length of `bytes`, from the key `base`.
    ///
    /// # Errors
    ///
    /// Fails like [`generate_key`](Self::generate_key), and if the derivation needs another type of base key.
    pub fn derive_key(
        &self,
        base: &LoadedKey,
        derivation: Derivation,
        key_type: KeyType,
        bytes: u32,
        new: NewKey,
    ) -> Result<Key, Error> {
        let is_ecdh = matches!(derivation, Derivation::Agreement { .. });
        if !derivation.accepts(base.attributes.key_type) || (is_ecdh && !base.supports_ecdh()) {
            return Err(InputError::KeyType.into());
        }
        let derive = DeriveKey { base: base.key.handle, derivation, key_type, bytes, template: new.template };
        let source = KeySource::Derive(derive);
        self.run(async |connection| connection.create_one(&[&base.key], source, new.properties).await)
    }
}

impl Connection {
    /// Generates a secret key.
    ///
    /// # Errors
    ///
    /// See [`Client::generate_key`].
    pub async fn generate_key(&mut self, spec: KeySpec, new: NewKey) -> Result<Key, Error> {
        let generate = GenerateByTemplate { spec, templates: vec![new.template] };
        self.create_one(&[], KeySource::Generate(generate), new.properties).await
    }

    /// Generates a key pair, and returns the public key first.
    ///
    /// # Errors
    ///
    /// See [`Client::generate_key`].
    pub async fn generate_key_pair(
        &mut self,
        spec: KeySpec,
        public: NewKey,
        private: NewKey,
    ) -> Result<[Key; 2], Error> {
        let generate = GenerateByTemplate { spec, templates: vec![public.template, private.template] };
        self.create_keys(&[], KeySource::Generate(generate), [public.properties, private.properties]).await
    }

    /// Imports a public key from a SubjectPublicKeyInfo in DER.
    ///
    /// # Errors
    ///
    /// See [`Client::import_key`].
    pub async fn import_public_key(&mut self, spki: &[u8], new: NewKey) -> Result<Key, Error> {
        let import = CreatePublicByTemplate { key: PublicKeyInfo(spki.to_vec()), template: new.template };
        self.create_one(&[], KeySource::Public(import), new.properties).await
    }

    /// Wraps `key` with the key `wrapping`.
    ///
    /// # Errors
    ///
    /// See [`Client::wrap_key`].
    pub async fn wrap_key(
        &mut self,
        wrapping: &Key,
        mechanism: WrapMechanism,
        key: &Key,
    ) -> Result<WrappedBytes, Error> {
        if let WrapMechanism::AesGcm(gcm) | WrapMechanism::CloudHsmAesGcm(gcm) = &mechanism {
            check_aad(gcm)?;
        }
        self.send(&[key, wrapping], WrapKey { handle: key.handle, wrapping: wrapping.handle, mechanism })
            .await
    }

    /// Creates a key from a wrapped value.
    ///
    /// # Errors
    ///
    /// See [`Client::unwrap_key`].
    pub async fn unwrap_key(
        &mut self,
        unwrapping: &Key,
        wrapped: WrappedKey,
        new: NewKey,
    ) -> Result<Key, Error> {
        let WrappedKey { mechanism, wrapped, class, key_type } = wrapped;
        let unwrap = UnwrapByTemplate {
            wrapping: unwrapping.handle,
            mechanism,
            wrapped,
            class,
            key_type,
            template: new.template,
        };
        self.create_one(&[unwrapping], KeySource::Unwrap(unwrap), new.properties).await
    }

    /// Creates one key, on an HSM that has the keys `inputs`.
    pub(super) async fn create_one(
        &mut self,
        inputs: &[&Key],
        source: KeySource,
        properties: Vec<Property>,
    ) -> Result<Key, Error> {
        let [key] = self.create_keys(inputs, source, [properties]).await?;
        Ok(key)
    }

    async fn create_keys<const N: usize>(
        &mut self,
        inputs: &[&Key],
        source: KeySource,
        properties: [Vec<Property>; N],
    ) -> Result<[Key; N], Error> {
        self.create_exactly(inputs, Creation::Keys(&CreateKeys { source, properties: properties.into() }))
            .await
    }

    /// Creates `N` keys, on an HSM that has the keys `inputs`.
    pub(super) async fn create_exactly<const N: usize>(
        &mut self,
        inputs: &[&Key],
        creation: Creation<'_>,
    ) -> Result<[Key; N], Error> {
        match self.create_at_home(inputs, creation).await {
            // `TooFewCopies` would suggest that an HSM is down and that a retry may help. A cluster with a single
            // member is simply too small.
            Err(Error::TooFewCopies(_)) if self.members().len() < 2 => Err(Error::Unavailable),
            keys => keys?.try_into().map_err(|_| Error::BadResponse),
        }
    }
}

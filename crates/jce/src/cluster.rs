//! Executes Java's requests for one cluster, such as a login, a search or a signature, by calling the cluster's
//! [`Client`].

use crate::error::JceError;
use crate::key_table::KeyTable;
use crate::request::{ClusterOperation, Creation, KeyOperation};
use crate::response::{JceResponse, KeyInfo};
use client::ops::{EcdsaFormat, KeyValue, LoadedKey, NewKey, WrappedKey};
use client::{Client, Key};
use files::config::Pkcs11Cluster;
use protocol::Refusal;
use protocol::attribute::{Attribute, Value};
use protocol::derivation::Derivation;
use protocol::flags::Flags;
use protocol::key::{KeyClass, KeySpec, KeyTemplate, KeyType, Lifetime};
use protocol::search::KeyRef;

/// The native half of one `CloudHsmProvider`.
pub(crate) struct JceCluster {
    client: Client,
    keys: KeyTable,
}

impl JceCluster {
    pub(crate) fn connect(config: &Pkcs11Cluster) -> Result<Self, JceError> {
        let client = Client::new(embedding::config::settings(config)?);
        client.connect()?;
        Ok(Self { client, keys: KeyTable::default() })
    }

    pub(crate) fn execute(&self, operation: ClusterOperation) -> Result<JceResponse, JceError> {
        match operation {
            ClusterOperation::LogIn { user, password, source } => {
                // An HSM may have ended the previous login, and with it the session keys, without a `LogOut` from Java.
                // Logging out removes those keys from the table.
                self.log_out();
                let password = String::from_utf8_lossy(password.expose());
                let logged_in = self.client.log_in(&user, &password);
                // If the JDK loads the provider, as for `keytool`, it hides the exception, and only the log remains.
                if let Err(error @ client::Error::Refused(_)) = &logged_in
                    && !source.is_empty()
                {
                    tracing::warn!("The credentials of the refused login come from {source}: {error}");
                }
                logged_in.map_err(|error| JceError::of_login(error, &password))?;
                Ok(JceResponse::None)
            }
            ClusterOperation::LogOut => {
                self.log_out();
                Ok(JceResponse::None)
            }
            ClusterOperation::IsLoggedIn => Ok(JceResponse::Bool(self.client.is_logged_in())),
            // All operations below need a login.
            _ if !self.client.is_logged_in() => Err(JceError::NotLoggedIn),
            ClusterOperation::Random { length } => {
                let mut random = vec![0; length as usize];
                self.client.random(&mut random)?;
                Ok(JceResponse::bytes(random))
            }
            ClusterOperation::Find(criteria) => self.describe(&self.keys.find(&self.client, &criteria)?),
            ClusterOperation::Create(creation) => self.describe(&self.create(creation)?),
            ClusterOperation::Use(key, operation) => self.use_key(key, operation),
        }
    }

    pub(crate) fn close(&self) {
        self.client.close();
    }

    fn log_out(&self) {
        self.client.log_out();
        self.keys.remove_session_keys();
    }

    fn create(&self, creation: Creation) -> Result<Vec<LoadedKey>, JceError> {
        let key = match creation {
            Creation::GenerateKeyPair { spec, public, private } => {
                return self.generate_key_pair(spec, [public.to_new_key()?, private.to_new_key()?]);
            }
            Creation::GenerateKey { spec, template } => {
                self.client.generate_key(spec, template.to_new_key()?)
            }
            Creation::Import { value, template } => {
                let value = match template.class {
                    KeyClass::Secret => KeyValue::Secret(template.key_type, value.expose()),
                    KeyClass::Private => KeyValue::Private(template.key_type, value.expose()),
                    KeyClass::Public => KeyValue::Public(value.expose()),
                };
                Ok(embedding::import::import_key(&self.client, value, &template.to_new_key()?)?)
            }
            Creation::Unwrap { key, mechanism, wrapped, template } => {
                let wrapped =
                    WrappedKey { mechanism, wrapped, class: template.class, key_type: template.key_type };
                self.client.unwrap_key(&self.usable(key)?.key, wrapped, template.to_new_key()?)
            }
            Creation::Derive { key, derivation, length, template } => {
                let new = template.to_new_key()?;
                self.client.derive_key(&self.usable(key)?, derivation, template.key_type, length, new)
            }
        };

        Ok(vec![self.load(key?)?])
    }

    /// Generates a key pair. `halves` and the result have the public key first.
    ///
    /// HSMs generate either two token keys or two session keys. If the application wants one of each, both halves start
    /// as session keys, and one is then made a token key.
    fn generate_key_pair(&self, spec: KeySpec, mut halves: [NewKey; 2]) -> Result<Vec<LoadedKey>, JceError> {
        let wanted_lifetimes = halves.each_ref().map(|half| half.template.lifetime);
        if wanted_lifetimes.contains(&Lifetime::Session) {
            halves.iter_mut().for_each(|half| half.template.lifetime = Lifetime::Session);
        }
        let [public, private] = halves;
        let pair = self.client.generate_key_pair(spec, public, private)?;

        let load_with_lifetime = |(key, lifetime): (&Key, Lifetime)| {
            let loaded = self.load(key.clone())?;
            match lifetime {
                Lifetime::Session => Ok(loaded),
                Lifetime::Token => self.keys.persist(&self.client, key.id()),
            }
        };
        let loaded: Result<_, _> = pair.iter().zip(wanted_lifetimes).map(load_with_lifetime).collect();
        if loaded.is_err() {
            for key in pair {
                self.roll_back(key);
            }
        }
        loaded
    }

    /// Deletes one half of a pair whose generation has failed, because Java gets no object with which to delete it.
    fn roll_back(&self, mut key: Key) {
        let reference = key.id();
        if let Ok(entry) = self.keys.get(&self.client, reference) {
            // If the key has become a token key, only its entry has its new identity.
            key = entry.key;
            if !entry.attributes.destroyable {
                // If this fails, the deletion fails too, and is reported.
                let _ = self.client.set_attribute(&key, Attribute::Destroyable, Value::Byte(1));
            }
        }
        if let Err(error) = self.client.run(async |connection| connection.discard(&key).await)
            && !error.is_gone()
        {
            tracing::warn!("key {} of a failed generation may remain: {error}", key.handle);
        }
        self.keys.remove(reference);
    }

    fn use_key(&self, key: KeyRef, operation: KeyOperation) -> Result<JceResponse, JceError> {
        match operation {
            KeyOperation::Describe => self.describe(&[self.load(self.keys.get(&self.client, key)?.key)?]),
            KeyOperation::Persist => self.describe(&[self.keys.persist(&self.client, key)?]),
            KeyOperation::Delete => {
                self.client.delete_key(&self.keys.get(&self.client, key)?.key)?;
                self.keys.remove(key);
                Ok(JceResponse::None)
            }
            KeyOperation::Export => Ok(self.export(&self.usable(key)?.key)?),
            KeyOperation::Agree { public, length } => self.agree(&self.usable(key)?, &public, length),
            KeyOperation::Wrap { mechanism, target } => {
                let wrapped =
                    self.client.wrap_key(&self.usable(key)?.key, mechanism, &self.usable(target)?.key)?;
                Ok(JceResponse::Ciphertext { bytes: wrapped.bytes.into(), iv: wrapped.iv.into() })
            }
            KeyOperation::Sign { algorithm, data } => {
                let signer = self.usable(key)?.signer(algorithm)?.with_ecdsa_format(EcdsaFormat::Der);
                Ok(JceResponse::bytes(self.client.sign(signer, data.expose())?))
            }
            KeyOperation::Verify { algorithm, data, signature } => {
                let verifier = self.usable(key)?.verifier(algorithm)?.with_ecdsa_format(EcdsaFormat::Der);
                match self.client.verify(verifier, data.expose(), &signature) {
                    Ok(()) => Ok(JceResponse::Bool(true)),
                    Err(client::Error::Refused(Refusal::BadSignature)) => Ok(JceResponse::Bool(false)),
                    Err(error) => Err(error.into()),
                }
            }
            KeyOperation::Encrypt { algorithm, data } => {
                let output = self.client.encrypt(&self.usable(key)?, algorithm, data.expose())?;
                let iv = output.iv.map(Vec::from).unwrap_or_default();
                Ok(JceResponse::Ciphertext { bytes: output.bytes.into(), iv: iv.into() })
            }
            KeyOperation::Decrypt { algorithm, data } => {
                Ok(JceResponse::bytes(self.client.decrypt(&self.usable(key)?, algorithm, data.expose())?))
            }
        }
    }

    /// Computes the shared secret of ECDH with the peer's point `public`. HSMs produce the secret only as a key, so
    /// this derives a temporary key, exports it, and deletes it.
    fn agree(&self, private: &LoadedKey, public: &[u8], length: u32) -> Result<JceResponse, JceError> {
        let secret = self.derive_secret(private, public, length)?;
        match self.export_and_discard(&secret) {
            // The temporary key was on one HSM only, and that HSM has failed before the export. Another HSM can derive
            // the key again.
            Err(client::Error::Refused(Refusal::InvalidHandle) | client::Error::Unreachable(_))
                if self.client.settings().retries =>
            {
                Ok(self.export_and_discard(&self.derive_secret(private, public, length)?)?)
            }
            exported => Ok(exported?),
        }
    }

    /// Returns the shared secret of ECDH as a session key, which can only be exported.
    fn derive_secret(&self, private: &LoadedKey, public: &[u8], length: u32) -> Result<Key, client::Error> {
        let template = KeyTemplate {
            label: String::new(),
            id: String::new(),
            flags: Flags { destroyable: true, ..Flags::default() },
            extractable: true,
            lifetime: Lifetime::Session,
        };
        let derivation = Derivation::Agreement { public: public.to_vec(), kdf: None };
        self.client.derive_key(private, derivation, KeyType::GenericSecret, length, template.into())
    }

    fn export_and_discard(&self, key: &Key) -> Result<JceResponse, client::Error> {
        let exported = self.export(key);
        if let Err(error) = self.client.run(async |connection| connection.discard(key).await)
            && !error.is_gone()
        {
            tracing::warn!("a shared secret stays until the logout: {error}");
        }
        exported
    }

    /// Returns the key's value. If the key's current attributes forbid the export, or the user is denied access to the
    /// key, the response is `None` and not an error, because Java's `getEncoded` then returns null.
    fn export(&self, key: &Key) -> Result<JceResponse, client::Error> {
        use Refusal::{KeyAccessDenied, KeyNotExtractable, TrustedKeyNeeded};
        match self.client.export_key(key) {
            Err(client::Error::Refused(KeyAccessDenied | KeyNotExtractable | TrustedKeyNeeded)) => {
                Ok(JceResponse::None)
            }
            value => Ok(JceResponse::bytes(value?)),
        }
    }

    /// Returns the response from which Java creates its objects for these keys.
    fn describe(&self, keys: &[LoadedKey]) -> Result<JceResponse, JceError> {
        let info = |loaded: &LoadedKey| {
            let public_key = match key_file::encoding::public_key_of(&loaded.attributes) {
                // The attributes of an ML-DSA key do not contain the public key, so it takes another request.
                None if loaded.attributes.class == KeyClass::Public => {
                    Some(self.client.public_key(&loaded.key)?)
                }
                known => known,
            };
            Ok(KeyInfo::new(self.keys.reference(&loaded.key), &loaded.attributes, public_key))
        };
        keys.iter().map(info).collect::<Result<_, _>>().map(JceResponse::Keys)
    }

    fn load(&self, key: Key) -> Result<LoadedKey, JceError> {
        Ok(self.keys.load(&self.client, key)?)
    }

    fn usable(&self, key: KeyRef) -> Result<LoadedKey, JceError> {
        self.keys.usable(&self.client, key)
    }
}

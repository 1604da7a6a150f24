//! An HSM's key protection: generates keys, keeps their values encrypted, and encrypts copies for other HSMs.
//!
//! A *clone* is a cluster that was created from another cluster's backup. A cluster and its clones form a *clone
//! family*. A user or a key travels between the HSMs of a family as a *masked object*, which is a copy that is
//! encrypted under a key that only the family has.
//!
//! The vault has two secrets, each in its own file. The HSM's master key encrypts the key values in the
//! store, and the clone family's masking key encrypts masked objects.
//!
//! A *fingerprint* is a keyed hash of a secret. Equal secrets have equal fingerprints within a family, so HSMs can be
//! compared without revealing their secrets.

use aws_lc_rs::aead::{AES_256_GCM, Aad, Nonce, RandomizedNonceKey};
use aws_lc_rs::{hmac, rand};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::signing_key_cache::SigningKeyCache;
use crate::cryptography::keys::{self, PlaintextKey};
use crate::cryptography::signing::SigningKey;
use hsm::{CopiedKey, CopiedObject, Hsm, Material, NewKey, PasswordHash, Wrapped};
use protocol::Refusal;
use protocol::compare::Fingerprint;
use protocol::key::{KeyHandle, KeySpec, SignMechanism, SignScheme};
use protocol::user::UserType;

/// The ID and secret of a clone family, shared by all HSMs created from one cluster or its backups.
#[derive(Clone, Serialize, Deserialize)]
pub struct Family {
    /// The family's ID, which distinguishes another family's masked object from a damaged one.
    pub id: [u8; 16],
    /// The AES-256 key that encrypts masked objects.
    pub masking_key: Zeroizing<[u8; 32]>,
}

/// The AES-256 key that encrypts an HSM's key values.
pub type MasterKey = Zeroizing<[u8; 32]>;

/// The secrets of one HSM, and the operations that use them.
pub struct Vault {
    master: RandomizedNonceKey,
    masking: RandomizedNonceKey,
    /// The key for the fingerprints of key values.
    fingerprint: hmac::Key,
    /// The key for password salts and password fingerprints.
    passwords: hmac::Key,
    family_id: [u8; 16],
    signing_keys: SigningKeyCache,
}

/// The error for a failure of the cryptographic library, or a value that cannot be decrypted.
#[derive(Debug, thiserror::Error)]
#[error("the cryptographic library failed")]
pub struct CryptoError;

/// The first bytes of a masked object. The digit is the format version.
const MAGIC: &[u8; 8] = b"CHSMOBJ1";

/// The additional authenticated data with which a key's value is encrypted.
const VALUE_AAD: &[u8] = b"value";

/// The length of an AES-GCM nonce.
const NONCE_LEN: usize = 12;

/// The length of an AES-GCM tag.
const TAG_LEN: usize = 16;

impl Family {
    /// Generates a new family.
    ///
    /// # Errors
    ///
    /// Fails if the random number generator fails.
    pub fn new() -> Result<Self, CryptoError> {
        let mut id = [0; 16];
        rand::fill(&mut id).map_err(|_| CryptoError)?;
        Ok(Self { id, masking_key: random_key()? })
    }

    /// Returns the contents of the family's file: the ID, then the key.
    #[must_use]
    pub fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        Zeroizing::new([self.id.as_slice(), self.masking_key.as_slice()].concat())
    }

    /// Parses the output of [`to_bytes`](Self::to_bytes).
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (id, key) = bytes.split_first_chunk::<16>()?;
        Some(Self { id: *id, masking_key: Zeroizing::new(<[u8; 32]>::try_from(key).ok()?) })
    }
}

/// Generates an AES-256 key.
///
/// # Errors
///
/// Fails if the random number generator fails.
pub fn random_key() -> Result<Zeroizing<[u8; 32]>, CryptoError> {
    let mut key = Zeroizing::new([0; 32]);
    rand::fill(key.as_mut_slice()).map_err(|_| CryptoError)?;
    Ok(key)
}

impl Vault {
    /// Creates a vault from an HSM's secrets.
    ///
    /// # Errors
    ///
    /// Fails if the library rejects a key.
    pub fn new(master: &MasterKey, family: &Family) -> Result<Self, CryptoError> {
        let key = |bytes: &[u8; 32]| RandomizedNonceKey::new(&AES_256_GCM, bytes).map_err(|_| CryptoError);
        Ok(Self {
            master: key(master)?,
            masking: key(&family.masking_key)?,
            fingerprint: derived_key(family, b"hsmd key fingerprints"),
            passwords: derived_key(family, b"hsmd passwords"),
            family_id: family.id,
            signing_keys: SigningKeyCache::default(),
        })
    }

    /// Generates a key or a key pair, encrypted under the master key.
    ///
    /// # Errors
    ///
    /// Fails if the specification is unsupported, or the library fails.
    pub fn generate(&self, spec: KeySpec) -> Result<Vec<NewKey>, CryptoError> {
        let generated = keys::generate(spec).map_err(|_| CryptoError)?;
        let encrypt = |PlaintextKey { attributes, value }: PlaintextKey| {
            Ok(NewKey { attributes, material: self.encrypt_value(&value)? })
        };
        generated.into_iter().map(encrypt).collect()
    }

    /// Signs a hash with a private key.
    ///
    /// # Errors
    ///
    /// Returns [`Refusal::KeyUnfit`] if the mechanism does not match the key, and [`Refusal::InvalidInput`]
    /// if the data does not.
    pub fn sign(&self, key: &Material, mechanism: SignMechanism, hash: &[u8]) -> Result<Vec<u8>, Refusal> {
        let signing_key = self.signing_keys.get(key.fingerprint, || {
            let value = self.value(key).map_err(|_| Refusal::OutOfResources)?;
            SigningKey::new(value, mechanism.scheme.key_type()).map_err(|_| Refusal::KeyUnfit)
        })?;
        signing_key.sign(mechanism, hash).map_err(|_| match mechanism.scheme {
            // Every RSA key supports these schemes, so the failure means that the input or the salt is too large.
            SignScheme::RsaRaw | SignScheme::RsaPssWithSalt(_) => Refusal::InvalidInput,
            _ => Refusal::KeyUnfit,
        })
    }

    /// Creates a masked object: a user or a key, encrypted for the clone family.
    ///
    /// The object consists of a magic number, the family's ID, and the encrypted copy. Inside the copy, a key's value
    /// is encrypted under the masking key too, instead of this HSM's master key.
    ///
    /// # Errors
    ///
    /// Fails if a key's value cannot be decrypted, or the library fails.
    pub fn mask(&self, copied: CopiedObject) -> Result<Vec<u8>, CryptoError> {
        let copied = match copied {
            other @ (CopiedObject::User(_) | CopiedObject::Deletions(_)) => other,
            CopiedObject::Key(key) => {
                let value = self.value(&key.material)?;
                let wrapped = Wrapped(seal(&self.masking, VALUE_AAD, &value)?);
                let material = Material { wrapped, ..key.material };
                CopiedObject::Key(CopiedKey { material, ..key })
            }
        };
        let header = [MAGIC.as_slice(), &self.family_id].concat();
        // Allocate the exact size. A vector that grows is copied, and its old buffer would then have to be wiped.
        let size = postcard::serialized_size(&copied).map_err(|_| CryptoError)?;
        let mut plaintext = Vec::with_capacity(size);
        postcard::to_extend(&copied, &mut plaintext).map_err(|_| CryptoError)?;
        let sealed = seal(&self.masking, &header, &Zeroizing::new(plaintext))?;
        Ok([header, sealed].concat())
    }

    /// Masks several keys. A key whose value cannot be decrypted yields `None`.
    #[must_use]
    pub fn mask_all(&self, keys: Vec<CopiedKey>) -> Vec<(KeyHandle, Option<Vec<u8>>)> {
        keys.into_iter().map(|key| (key.handle, self.mask(CopiedObject::Key(key)).ok())).collect()
    }

    /// Decrypts a masked object. A key's value is re-encrypted under this HSM's master key.
    ///
    /// # Errors
    ///
    /// Fails if the input is not a masked object, was altered, or belongs to another family.
    pub fn unmask(&self, object: &[u8]) -> Result<CopiedObject, Refusal> {
        let damaged = Refusal::MaskedObjectInvalid;
        let (header, sealed) = object.split_at_checked(MAGIC.len() + self.family_id.len()).ok_or(damaged)?;
        let family_id = header.strip_prefix(MAGIC.as_slice()).ok_or(damaged)?;
        if family_id != self.family_id {
            return Err(Refusal::MaskedObjectForeign);
        }
        let plaintext = open(&self.masking, header, sealed).ok_or(damaged)?;
        match postcard::from_bytes(&plaintext).map_err(|_| damaged)? {
            other @ (CopiedObject::User(_) | CopiedObject::Deletions(_)) => Ok(other),
            CopiedObject::Key(key) => {
                let value = open(&self.masking, VALUE_AAD, &key.material.wrapped.0).ok_or(damaged)?;
                let material = self.encrypt_value(&value).map_err(|_| damaged)?;
                Ok(CopiedObject::Key(CopiedKey { material, ..key }))
            }
        }
    }

    /// Returns the ID of the clone family.
    #[must_use]
    pub fn family(&self) -> [u8; 16] {
        self.family_id
    }

    /// Returns the salt for a user's password.
    ///
    /// The salt is the same on all HSMs of the family, so that they can compare hashes, and is unknown
    /// outside it. A PRECO (the initial user of a new cluster) uses the salt of a CO (crypto officer), because
    /// setting its password turns the PRECO into a CO.
    #[must_use]
    pub fn salt(&self, user_type: UserType, name: &str) -> [u8; 16] {
        let user_type = if user_type == UserType::PreCo { UserType::Co } else { user_type };
        self.password_mac(format!("salt {user_type} {}", name.to_ascii_lowercase()).as_bytes())
    }

    /// Returns two fingerprints of a password hash. The first covers only the method, that is, the algorithm, the cost
    /// and the salt. The second covers the whole hash. Without the family's key, the fingerprints reveal nothing, even
    /// under a dictionary attack.
    #[must_use]
    pub fn password_fingerprints(&self, PasswordHash(hash): &PasswordHash) -> (Fingerprint, Fingerprint) {
        // The hash is a PHC string: `$argon2id$v=19$m=19456,t=2,p=1$SALT$OUTPUT`.
        let method = hash.rsplit_once('$').map_or("", |(method, _)| method);
        (
            self.password_mac(format!("method {method}").as_bytes()),
            self.password_mac(format!("hash {hash}").as_bytes()),
        )
    }

    /// Returns the first 16 bytes of an HMAC under the key for passwords.
    fn password_mac(&self, bytes: &[u8]) -> Fingerprint {
        hmac::sign(&self.passwords, bytes).as_ref().first_chunk().copied().unwrap_or_default()
    }

    /// Decrypts a key's value: raw bytes, PKCS #8 of a private key, or SubjectPublicKeyInfo of a public key.
    ///
    /// # Errors
    ///
    /// Fails if another HSM encrypted the value.
    pub fn value(&self, material: &Material) -> Result<Zeroizing<Vec<u8>>, CryptoError> {
        open(&self.master, VALUE_AAD, &material.wrapped.0).ok_or(CryptoError)
    }

    /// Counts the token keys of an HSM that this vault's master key does not decrypt.
    pub(crate) fn count_undecryptable(&self, hsm: &Hsm) -> usize {
        hsm.token_key_materials().filter(|material| self.value(material).is_err()).count()
    }

    /// Encrypts a key's value under this HSM's master key.
    ///
    /// # Errors
    ///
    /// Fails if the library fails.
    pub fn encrypt_value(&self, value: &Zeroizing<Vec<u8>>) -> Result<Material, CryptoError> {
        let tag = hmac::sign(&self.fingerprint, value);
        Ok(Material {
            wrapped: Wrapped(seal(&self.master, VALUE_AAD, value)?),
            fingerprint: <[u8; 32]>::try_from(tag.as_ref()).map_err(|_| CryptoError)?,
        })
    }
}

/// Derives the key for one purpose from the masking key, because one key should not serve two algorithms. The
/// result is the same in the whole family, so that HSMs can compare keys and passwords without seeing them.
fn derived_key(family: &Family, purpose: &[u8]) -> hmac::Key {
    let masking = hmac::Key::new(hmac::HMAC_SHA256, family.masking_key.as_slice());
    hmac::Key::new(hmac::HMAC_SHA256, hmac::sign(&masking, purpose).as_ref())
}

/// Encrypts with AES-256-GCM under a key that is not in a vault, such as the key of a backup. The key must be used for
/// nothing else.
///
/// # Errors
///
/// Fails if the library fails.
pub(crate) fn seal_with(key: &MasterKey, aad: &[u8], plaintext: &[u8]) -> Result<Vec<u8>, CryptoError> {
    let key = RandomizedNonceKey::new(&AES_256_GCM, key.as_slice()).map_err(|_| CryptoError)?;
    seal(&key, aad, plaintext)
}

/// Decrypts the output of [`seal_with`]. Returns `None` if it was altered, or encrypted with another key.
pub(crate) fn open_with(key: &MasterKey, aad: &[u8], sealed: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    open(&RandomizedNonceKey::new(&AES_256_GCM, key.as_slice()).ok()?, aad, sealed)
}

/// Encrypts with AES-256-GCM. The output begins with the random nonce.
fn seal(key: &RandomizedNonceKey, aad: &[u8], plaintext: &[u8]) -> Result<Vec<u8>, CryptoError> {
    // Reserve space for the tag: a reallocation would leave a copy of the plaintext in freed memory.
    let mut sealed = Vec::with_capacity(plaintext.len().saturating_add(TAG_LEN));
    sealed.extend_from_slice(plaintext);
    let nonce = key.seal_in_place_append_tag(Aad::from(aad), &mut sealed).map_err(|_| CryptoError)?;
    Ok([nonce.as_ref().as_slice(), &sealed].concat())
}

/// Decrypts the output of [`seal`]. Returns `None` if it does not authenticate.
fn open(key: &RandomizedNonceKey, aad: &[u8], sealed: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    let (nonce, rest) = sealed.split_at_checked(NONCE_LEN)?;
    let nonce = Nonce::try_assume_unique_for_key(nonce).ok()?;
    let mut rest = Zeroizing::new(rest.to_vec());
    let length = key.open_in_place(nonce, Aad::from(aad), rest.as_mut_slice()).ok()?.len();
    rest.truncate(length);
    Some(rest)
}

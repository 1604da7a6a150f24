//! To *seal* bytes is to encrypt them inside an HSM for the one client that asked for them. There are two schemes.
//!
//! Exported keys are sealed for a [`Recipient`]. Both sides generate a key pair for the one response (ECDH on P-256),
//! derive a key from the shared secret (HKDF-SHA256), and use that key once (AES-256-GCM). No one else can read the
//! bytes, not even someone who sees the connection's plaintext.
//!
//! Decrypted application data is sealed with a [`OneTimeKey`] that the request carries, which saves four curve
//! operations for each call. Someone who sees only the responses, for example in a log, cannot read the data. Otherwise
//! only TLS protects the data, as it protects the plaintext in a request to encrypt.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::agreement::{self, ECDH_P256, PrivateKey, UnparsedPublicKey};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::hkdf::{HKDF_SHA256, Salt};
use zeroize::Zeroizing;

use protocol::SecretBytes;
use protocol::cipher::ONE_TIME_KEY;
use protocol::wrap::SealedBytes;

/// The ephemeral key pair of a client that expects a sealed response.
pub struct Recipient {
    private: PrivateKey,
    public: Vec<u8>,
}

/// Sealing or opening failed. The other side's public key is not a point on P-256, the bytes were altered or are for
/// another recipient, or the library failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the bytes cannot be sealed or opened")]
pub struct SealError;

impl From<Unspecified> for SealError {
    fn from(_: Unspecified) -> Self {
        Self
    }
}

impl Recipient {
    /// Generates a key pair.
    ///
    /// # Errors
    ///
    /// Fails if the library fails.
    pub fn new() -> Result<Self, SealError> {
        let private = PrivateKey::generate(&ECDH_P256)?;
        let public = private.compute_public_key()?.as_ref().to_vec();
        Ok(Self { private, public })
    }

    /// Returns the public key for the request, as an uncompressed point.
    #[must_use]
    pub fn public_key(&self) -> &[u8] {
        &self.public
    }

    /// Decrypts a sealed response.
    ///
    /// # Errors
    ///
    /// Fails if the response was altered, or is for another recipient.
    pub fn open(&self, sealed: &SealedBytes) -> Result<SecretBytes, SealError> {
        let key = agree(&self.private, &sealed.sender, [&sealed.sender, &self.public])?;
        open(&key, sealed.sealed.clone()).map(|bytes| SecretBytes::new(bytes.into()))
    }
}

/// A random AES key for one request.
pub struct OneTimeKey(Zeroizing<[u8; ONE_TIME_KEY]>);

impl OneTimeKey {
    /// Generates a key.
    ///
    /// # Errors
    ///
    /// Fails if there are no random numbers.
    pub fn new() -> Result<Self, SealError> {
        let mut key = Zeroizing::new([0; ONE_TIME_KEY]);
        aws_lc_rs::rand::fill(key.as_mut_slice())?;
        Ok(Self(key))
    }

    /// Returns the key's value, for the request.
    #[must_use]
    pub fn expose(&self) -> &[u8] {
        self.0.as_slice()
    }

    /// Decrypts a sealed response.
    ///
    /// # Errors
    ///
    /// Fails if the response was altered, or was sealed with a different key.
    pub fn open(self, sealed: SealedBytes) -> Result<Vec<u8>, SealError> {
        open(&aes(self.expose())?, sealed.sealed)
    }
}

/// Seals application data. `recipient` is either the value of a [`OneTimeKey`] or, as for [`seal`], a public key. The
/// length tells them apart.
///
/// # Errors
///
/// Fails if `recipient` is neither a one-time key nor a public key.
pub fn seal_data(recipient: &[u8], bytes: &[u8]) -> Result<SealedBytes, SealError> {
    if recipient.len() == ONE_TIME_KEY {
        seal_with(&aes(recipient)?, Vec::new(), bytes)
    } else {
        seal(recipient, bytes)
    }
}

/// Seals bytes for the holder of this public key.
///
/// # Errors
///
/// Fails if the key is not a point on P-256, or the library fails.
pub fn seal(recipient: &[u8], bytes: &[u8]) -> Result<SealedBytes, SealError> {
    let Recipient { private, public } = Recipient::new()?;
    seal_with(&agree(&private, recipient, [&public, recipient])?, public, bytes)
}

fn aes(key: &[u8]) -> Result<LessSafeKey, SealError> {
    Ok(LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key)?))
}

fn open(key: &LessSafeKey, mut bytes: Vec<u8>) -> Result<Vec<u8>, SealError> {
    let length = key.open_in_place(nonce(), Aad::empty(), &mut bytes)?.len();
    bytes.truncate(length);
    Ok(bytes)
}

/// Encrypts `bytes`. `sender` is the HSM's ephemeral public key, or empty if `key` is a one-time key.
fn seal_with(key: &LessSafeKey, sender: Vec<u8>, bytes: &[u8]) -> Result<SealedBytes, SealError> {
    // With capacity for the tag, the vector never grows. Growing would leave a copy of the plaintext in freed memory.
    let mut sealed = Vec::with_capacity(bytes.len().saturating_add(AES_256_GCM.tag_len()));
    sealed.extend_from_slice(bytes);
    key.seal_in_place_append_tag(nonce(), Aad::empty(), &mut sealed)?;
    Ok(SealedBytes { sender, sealed })
}

/// Derives the AES key from one side's private key and the other side's public key. `public_keys` are those of the
/// sender and the recipient, in this order. They go into the derivation, which binds a response to both sides.
fn agree(own: &PrivateKey, other: &[u8], public_keys: [&[u8]; 2]) -> Result<LessSafeKey, SealError> {
    agreement::agree(own, UnparsedPublicKey::new(&ECDH_P256, other), SealError, |secret| {
        let secret = Salt::new(HKDF_SHA256, b"hsmd sealed answer").extract(secret);
        Ok(LessSafeKey::new(UnboundKey::from(secret.expand(&public_keys, &AES_256_GCM)?)))
    })
}

/// A constant nonce is safe, because each key is used once.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

#[cfg(test)]
mod tests {
    use super::{Recipient, seal};

    #[test]
    fn only_the_recipient_can_open_an_unaltered_response() {
        let recipient = Recipient::new().unwrap();
        let other = Recipient::new().unwrap();
        let sealed = seal(recipient.public_key(), b"a key's value").unwrap();
        assert_eq!(recipient.open(&sealed).unwrap().expose(), b"a key's value");
        assert!(!sealed.sealed.windows(5).any(|part| part == b"value"));
        assert!(other.open(&sealed).is_err());
        for at in 0..sealed.sealed.len() {
            let mut altered = sealed.clone();
            altered.sealed[at] ^= 1;
            assert!(recipient.open(&altered).is_err(), "byte {at}");
        }
        let mut altered = sealed.clone();
        altered.sender = other.public_key().to_vec();
        assert!(recipient.open(&altered).is_err());
        let again = seal(recipient.public_key(), b"a key's value").unwrap();
        assert!(again.sender != sealed.sender && again.sealed != sealed.sealed);
    }

    #[test]
    fn a_recipient_is_a_point_on_the_curve() {
        let public = Recipient::new().unwrap().public_key().to_vec();
        assert_eq!((public.len(), public[0]), (65, 4));
        let mut off_curve = public.clone();
        off_curve[64] ^= 1;
        for bad in [&off_curve, &public[..64], &[], &[0; 65]] {
            assert!(seal(bad, b"value").is_err());
        }
    }
}

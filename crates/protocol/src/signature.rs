//! Signatures: made with private keys, checked with public ones.

use serde::{Deserialize, Serialize};

use super::about::About;
use super::key_handle::KeyHandle;
use super::key_type::KeyType;

/// Signs with a private key that the caller may use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sign {
    /// A private key with OBJ_ATTR_SIGN.
    pub handle: KeyHandle,
    /// It must fit the key.
    pub mechanism: SignMechanism,
    /// The hash of what is signed, as long as the mechanism's hash is, unless the scheme takes other bytes.
    pub hash: Vec<u8>,
}

impl Sign {
    /// The same ECDSA signature, requested without naming a hash function that is weaker than the curve, whose order has
    /// this many bytes. ECDSA reads the hash as a number, which leading zeros do not change.
    #[must_use]
    pub fn into_raw_ecdsa(mut self, order: usize) -> Self {
        let widest = [Hash::Sha512, Hash::Sha384, Hash::Sha256, Hash::Sha224]
            .into_iter()
            .find(|hash| hash.bytes() <= order);
        if self.mechanism.scheme == SignScheme::Ecdsa
            && let Some(widest) = widest
            && let Some(zeros) = widest.bytes().checked_sub(self.hash.len())
        {
            (self.mechanism.hash, self.hash) = (widest, [vec![0; zeros], self.hash].concat());
        }
        self
    }
}

impl About for Sign {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// Checks a signature with a public key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Verify {
    /// A public key with OBJ_ATTR_VERIFY.
    pub handle: KeyHandle,
    /// It must fit the key.
    pub mechanism: SignMechanism,
    /// The hash of what was signed, or other bytes, as for [`Sign`].
    pub hash: Vec<u8>,
    /// Encoded as the mechanism's scheme has it.
    pub signature: Vec<u8>,
}

impl About for Verify {}

/// How to sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignMechanism {
    /// It decides which kind of key is needed.
    pub scheme: SignScheme,
    /// It hashed what is signed.
    pub hash: Hash,
}

/// How a hash is signed. New ones go to the end: the order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SignScheme {
    /// RSA, PKCS #1 v1.5.
    RsaPkcs,
    /// RSA, PSS; signs with a salt as long as the hash, and verifies any.
    RsaPss,
    /// Elliptic curves; the signature is in DER.
    Ecdsa,
    /// DSA; the signature is in DER.
    Dsa,
    /// RSA, PKCS #1 v1.5, of any bytes that the modulus has room for, in place of a hash and its name.
    RsaPkcsAny,
    /// RSA without padding, of as many bytes as the modulus has.
    RsaRaw,
    /// RSA, PSS, with a salt of so many bytes.
    RsaPssWithSalt(u16),
    /// Ed25519, of the message itself.
    Ed25519,
    /// Ed25519ph, of a SHA-512 hash.
    Ed25519ph,
    /// ML-DSA, of the message itself.
    MlDsa,
    /// ML-DSA, of 64 bytes that somebody else made of the message and the public key: FIPS 204 calls them µ.
    MlDsaMu,
}

/// The longest message that an HSM takes whole, in bytes. What is longer is hashed before it is sent.
pub const MAX_MESSAGE: usize = 16_000;

impl SignScheme {
    /// Whether it is for keys on the curve Ed25519, which take no other.
    #[must_use]
    pub fn is_ed25519(self) -> bool {
        matches!(self, Self::Ed25519 | Self::Ed25519ph)
    }

    /// The type of key that it needs.
    #[must_use]
    pub fn key_type(self) -> KeyType {
        match self {
            Self::RsaPkcs | Self::RsaPss | Self::RsaPkcsAny | Self::RsaRaw | Self::RsaPssWithSalt(_) => {
                KeyType::Rsa
            }
            Self::Ecdsa | Self::Ed25519 | Self::Ed25519ph => KeyType::Ec,
            Self::MlDsa | Self::MlDsaMu => KeyType::MlDsa,
            Self::Dsa => KeyType::Dsa,
        }
    }
}

/// A hash function. New ones go to the end: the order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "FIPS 180-4 has the names")]
pub enum Hash {
    Sha256,
    Sha384,
    Sha512,
    Sha1,
    Sha224,
}

impl Hash {
    /// The length of a hash.
    #[must_use]
    pub fn bytes(self) -> usize {
        match self {
            Self::Sha1 => 20,
            Self::Sha224 => 28,
            Self::Sha256 => 32,
            Self::Sha384 => 48,
            Self::Sha512 => 64,
        }
    }
}

/// The result of [`Sign`], in the encoding of its scheme.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature(pub Vec<u8>);

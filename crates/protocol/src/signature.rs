//! Signing and verification.

use serde::{Deserialize, Serialize};

use super::key_handle::KeyHandle;
use super::key_type::KeyType;
use super::metadata::RequestMetadata;

/// Signs with a private key that the caller may use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sign {
    /// A private key with OBJ_ATTR_SIGN.
    pub handle: KeyHandle,
    /// The mechanism, which must match the key's type.
    pub mechanism: SignMechanism,
    /// The hash to sign, as long as the output of the mechanism's hash function. Some schemes take other data instead,
    /// such as the message itself: see [`SignScheme`].
    pub hash: Vec<u8>,
}

impl RequestMetadata for Sign {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// Verifies a signature with a public key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Verify {
    /// A public key with OBJ_ATTR_VERIFY.
    pub handle: KeyHandle,
    /// The mechanism, which must match the key's type.
    pub mechanism: SignMechanism,
    /// The hash that was signed, or other data, as for [`Sign`].
    pub hash: Vec<u8>,
    /// The signature, in the encoding of the scheme.
    pub signature: Vec<u8>,
}

impl RequestMetadata for Verify {}

/// A signature scheme and its hash function.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignMechanism {
    /// The scheme, which determines the key type.
    pub scheme: SignScheme,
    /// The hash function that was applied to the message.
    pub hash: Hash,
}

/// A signature scheme.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SignScheme {
    /// RSA with PKCS #1 v1.5 padding.
    RsaPkcs,
    /// RSA-PSS. Signs with a salt as long as the hash, and verifies any salt length.
    RsaPss,
    /// ECDSA. The signature is in DER.
    Ecdsa,
    /// DSA. The signature is in DER.
    Dsa,
    /// RSA with PKCS #1 v1.5 padding, over any data that fits the modulus instead of a DigestInfo.
    RsaPkcsAny,
    /// Raw RSA, over data as long as the modulus.
    RsaRaw,
    /// RSA-PSS with a salt of this many bytes.
    RsaPssWithSalt(u16),
    /// Ed25519, over the message itself.
    Ed25519,
    /// Ed25519ph, over a SHA-512 hash.
    Ed25519ph,
    /// ML-DSA, over the message itself.
    MlDsa,
    /// ML-DSA, over the 64-byte µ of FIPS 204, which the caller computes from the message and the public key.
    MlDsaMu,
}

/// The maximum length of an unhashed message, in bytes. Longer messages must be hashed before they are sent.
pub const MAX_MESSAGE: usize = 16_000;

impl SignScheme {
    /// Returns whether the scheme is for Ed25519 keys. These keys support no other schemes.
    #[must_use]
    pub fn is_ed25519(self) -> bool {
        matches!(self, Self::Ed25519 | Self::Ed25519ph)
    }

    /// Returns the key type that the scheme requires.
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

/// A hash function.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "named as in FIPS 180-4")]
pub enum Hash {
    Sha256,
    Sha384,
    Sha512,
    Sha1,
    Sha224,
}

impl Hash {
    /// Returns the length of a hash in bytes.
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

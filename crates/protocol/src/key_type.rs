//! The key classes and key types of PKCS #11.

use serde::{Deserialize, Serialize};

/// A PKCS #11 object class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyClass {
    /// The public key of a pair.
    Public,
    /// The private key of a pair.
    Private,
    /// A symmetric key.
    Secret,
}

impl KeyClass {
    /// Returns the numeric value that PKCS #11 assigns.
    #[must_use]
    pub fn number(self) -> u32 {
        match self {
            Self::Public => 2,
            Self::Private => 3,
            Self::Secret => 4,
        }
    }
}

/// A PKCS #11 key type.
///
/// New variants must be appended: their order is the wire and storage format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "named as in PKCS #11")]
pub enum KeyType {
    Rsa,
    Ec,
    /// A generic secret, for HMAC.
    GenericSecret,
    /// Three-key triple DES.
    TripleDes,
    Aes,
    Dsa,
    /// Post-quantum signatures (FIPS 204).
    MlDsa,
}

impl KeyType {
    /// All variants.
    pub const ALL: [Self; 7] =
        [Self::Rsa, Self::Dsa, Self::Ec, Self::GenericSecret, Self::TripleDes, Self::Aes, Self::MlDsa];

    /// Returns the numeric value that PKCS #11 assigns.
    #[must_use]
    pub fn number(self) -> u32 {
        match self {
            Self::Rsa => 0,
            Self::Dsa => 1,
            Self::Ec => 3,
            Self::GenericSecret => 16,
            Self::TripleDes => 21,
            Self::Aes => 31,
            Self::MlDsa => 74,
        }
    }
}

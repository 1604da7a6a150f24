//! The elliptic curves of keys.

use serde::{Deserialize, Serialize};

/// An elliptic curve that AWS offers.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Curve {
    /// `NID_X9_62_prime256v1`
    P256,
    /// `NID_secp384r1`
    P384,
    /// `NID_secp521r1`
    P521,
    /// `NID_secp256k1`
    Secp256k1,
    /// Ed25519, for EdDSA only. AWS's older tools do not support it.
    Ed25519,
    /// `NID_secp224r1`. AWS's older tools do not generate keys on it.
    P224,
}

impl Curve {
    /// All curves.
    pub const ALL: [Self; 6] =
        [Self::P224, Self::P256, Self::P384, Self::P521, Self::Secp256k1, Self::Ed25519];

    /// Returns the size of the field in bits.
    #[must_use]
    pub fn bits(self) -> u32 {
        match self {
            Self::P224 => 224,
            Self::Ed25519 => 255,
            Self::P256 | Self::Secp256k1 => 256,
            Self::P384 => 384,
            Self::P521 => 521,
        }
    }

    /// Returns the length of a private key in PKCS #8, which both keys of a pair report as their length. It
    /// is different for every curve.
    #[must_use]
    pub fn key_length(self) -> u32 {
        match self {
            Self::Ed25519 => 48,
            Self::P224 => 122,
            Self::Secp256k1 => 135,
            Self::P256 => 138,
            Self::P384 => 185,
            Self::P521 => 241,
        }
    }
}

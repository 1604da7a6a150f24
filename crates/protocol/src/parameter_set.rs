//! The parameter sets of ML-DSA.

use serde::{Deserialize, Serialize};

/// A parameter set of FIPS 204. The digits are the dimensions of its matrix: 6 by 5 for `MlDsa65`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "named as in FIPS 204")]
pub enum ParameterSet {
    MlDsa44,
    MlDsa65,
    MlDsa87,
}

impl ParameterSet {
    /// All variants.
    pub const ALL: [Self; 3] = [Self::MlDsa44, Self::MlDsa65, Self::MlDsa87];

    /// Returns the length of a public key in bytes.
    #[must_use]
    pub fn public_key_bytes(self) -> u32 {
        match self {
            Self::MlDsa44 => 1312,
            Self::MlDsa65 => 1952,
            Self::MlDsa87 => 2592,
        }
    }

    /// Returns the length of a private key in bytes, in the encoding of FIPS 204.
    #[must_use]
    pub fn private_key_bytes(self) -> u32 {
        match self {
            Self::MlDsa44 => 2560,
            Self::MlDsa65 => 4032,
            Self::MlDsa87 => 4896,
        }
    }

    /// Returns the parameter set whose public or private keys have this length.
    #[must_use]
    pub fn of_length(bytes: u32) -> Option<Self> {
        Self::ALL.into_iter().find(|set| [set.public_key_bytes(), set.private_key_bytes()].contains(&bytes))
    }
}

//! Key generation.

use super::{InvalidKeyError, PlaintextKey, dsa, ec, ed25519, ml_dsa, rsa, symmetric};
use protocol::key::{Curve, KeySpec, KeyType};

/// The error for an unsupported key size, or a failure of the library.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the key could not be made")]
pub struct GenerateError;

impl From<InvalidKeyError> for GenerateError {
    fn from(_: InvalidKeyError) -> Self {
        Self
    }
}

/// Generates a key, or a key pair with the public key first. A 4096-bit RSA pair can take seconds.
///
/// # Errors
///
/// Fails if the size or exponent is unsupported, or the library fails.
pub fn generate(spec: KeySpec) -> Result<Vec<PlaintextKey>, GenerateError> {
    Ok(match spec {
        KeySpec::Aes { bytes } => vec![symmetric::random(KeyType::Aes, bytes)?],
        KeySpec::GenericSecret { bytes } => vec![symmetric::random(KeyType::GenericSecret, bytes)?],
        KeySpec::TripleDes => vec![symmetric::random(KeyType::TripleDes, 24)?],
        KeySpec::Rsa { bits } => rsa::pair(bits, rsa::USUAL_EXPONENT)?.into(),
        KeySpec::RsaWithExponent { bits, exponent } => rsa::pair(bits, exponent)?.into(),
        KeySpec::Ec(Curve::Ed25519) => ed25519::pair()?.into(),
        KeySpec::Ec(curve) => ec::pair(curve)?.into(),
        KeySpec::Dsa { bits } => dsa::pair(bits)?.into(),
        KeySpec::MlDsa(set) => ml_dsa::pair(set)?.into(),
    })
}

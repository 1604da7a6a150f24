//! DSA signatures. These use the `dsa` crate, because aws-lc-rs has no DSA. That crate has not been audited,
//! and does not promise constant time.

use dsa::signature::SignatureEncoding;
use dsa::signature::hazmat::{PrehashVerifier, RandomizedPrehashSigner};
use dsa::{Signature, SigningKey, VerifyingKey};
use pkcs8::{DecodePrivateKey, DecodePublicKey};

use super::{SignError, VerifyError};
use crate::cryptography::random::Random;

pub(super) fn sign(pkcs8: &[u8], hash: &[u8]) -> Result<Vec<u8>, SignError> {
    let key = SigningKey::from_pkcs8_der(pkcs8).map_err(|_| SignError)?;
    let signature = key.sign_prehash_with_rng(&mut Random, hash).map_err(|_| SignError)?;
    Ok(signature.to_vec())
}

pub(super) fn verify(spki: &[u8], hash: &[u8], signature: &[u8]) -> Result<(), VerifyError> {
    let key = VerifyingKey::from_public_key_der(spki).map_err(|_| SignError)?;
    let signature = Signature::try_from(signature).map_err(|_| VerifyError::Wrong)?;
    key.verify_prehash(hash, &signature).map_err(|_| VerifyError::Wrong)
}

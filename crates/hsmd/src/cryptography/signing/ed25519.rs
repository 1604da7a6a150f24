//! Ed25519 signatures (RFC 8032).

use ed25519_dalek::ed25519::signature::digest::typenum::U64;
use ed25519_dalek::ed25519::signature::digest::{FixedOutput, HashMarker, Output, OutputSizeUser, Update};
use ed25519_dalek::{Signature, Signer, SigningKey};

use super::{SignError, VerifyError};
use crate::cryptography::keys::ed25519::verifying_key;

pub(super) fn sign(key: &SigningKey, message: &[u8]) -> Vec<u8> {
    key.sign(message).to_bytes().to_vec()
}

/// Signs a SHA-512 hash with Ed25519ph.
pub(super) fn sign_hash(key: &SigningKey, hash: &[u8]) -> Result<Vec<u8>, SignError> {
    Ok(key.sign_prehashed(Prehashed::new(hash)?, None).map_err(|_| SignError)?.to_bytes().to_vec())
}

pub(super) fn verify(spki: &[u8], message: &[u8], signature: &[u8]) -> Result<(), VerifyError> {
    let key = verifying_key(spki).map_err(|_| SignError)?;
    let signature = parse(signature)?;
    key.verify_strict(message, &signature).map_err(|_| VerifyError::Wrong)
}

/// Verifies an Ed25519ph signature of a SHA-512 hash.
pub(super) fn verify_hash(spki: &[u8], hash: &[u8], signature: &[u8]) -> Result<(), VerifyError> {
    let key = verifying_key(spki).map_err(|_| SignError)?;
    let signature = parse(signature)?;
    key.verify_prehashed_strict(Prehashed::new(hash)?, None, &signature).map_err(|_| VerifyError::Wrong)
}

fn parse(signature: &[u8]) -> Result<Signature, VerifyError> {
    Signature::from_slice(signature).map_err(|_| VerifyError::Wrong)
}

/// A SHA-512 hash that the client has computed. For Ed25519ph, the library takes a hasher instead of a hash. So this
/// type poses as a hasher that ignores its input, and always returns the hash.
#[derive(Default)]
struct Prehashed(Output<Self>);

impl Prehashed {
    fn new(hash: &[u8]) -> Result<Self, SignError> {
        hash.try_into().map(Self).map_err(|_| SignError)
    }
}

impl HashMarker for Prehashed {}

impl OutputSizeUser for Prehashed {
    type OutputSize = U64;
}

impl Update for Prehashed {
    fn update(&mut self, _: &[u8]) {}
}

impl FixedOutput for Prehashed {
    fn finalize_into(self, out: &mut Output<Self>) {
        *out = self.0;
    }
}

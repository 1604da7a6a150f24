//! Ed25519 signatures (RFC 8032).

use ed25519_dalek::ed25519::signature::digest::typenum::U64;
use ed25519_dalek::ed25519::signature::digest::{FixedOutput, HashMarker, Output, OutputSizeUser, Update};
use ed25519_dalek::{Signature, Signer, SigningKey};

use super::{NotVerified, Unfit};
use crate::cryptography::keys::ed25519::verifying_key;

pub(super) fn sign(key: &SigningKey, message: &[u8]) -> Vec<u8> {
    key.sign(message).to_bytes().to_vec()
}

pub(super) fn sign_hash(key: &SigningKey, hash: &[u8]) -> Result<Vec<u8>, Unfit> {
    Ok(key.sign_prehashed(Hashed::new(hash)?, None).map_err(|_| Unfit)?.to_bytes().to_vec())
}

pub(super) fn verify(spki: &[u8], message: &[u8], signature: &[u8]) -> Result<(), NotVerified> {
    let (key, signature) = (verifying_key(spki).map_err(|_| Unfit)?, parse(signature)?);
    key.verify_strict(message, &signature).map_err(|_| NotVerified::Wrong)
}

pub(super) fn verify_hash(spki: &[u8], hash: &[u8], signature: &[u8]) -> Result<(), NotVerified> {
    let (key, signature) = (verifying_key(spki).map_err(|_| Unfit)?, parse(signature)?);
    key.verify_prehashed_strict(Hashed::new(hash)?, None, &signature).map_err(|_| NotVerified::Wrong)
}

fn parse(signature: &[u8]) -> Result<Signature, NotVerified> {
    Signature::from_slice(signature).map_err(|_| NotVerified::Wrong)
}

/// A precomputed SHA-512 hash, presented as the hasher that the library expects.
#[derive(Default)]
struct Hashed(Output<Self>);

impl Hashed {
    fn new(hash: &[u8]) -> Result<Self, Unfit> {
        hash.try_into().map(Self).map_err(|_| Unfit)
    }
}

impl HashMarker for Hashed {}

impl OutputSizeUser for Hashed {
    type OutputSize = U64;
}

impl Update for Hashed {
    fn update(&mut self, _: &[u8]) {}
}

impl FixedOutput for Hashed {
    fn finalize_into(self, out: &mut Output<Self>) {
        *out = self.0;
    }
}

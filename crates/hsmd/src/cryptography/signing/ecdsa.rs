//! ECDSA signatures, for every combination of curve and hash.

use aws_lc_rs::digest::Digest;
use aws_lc_rs::signature::{EcdsaKeyPair, ParsedPublicKey};

use super::{SignError, VerifyError};
use crate::cryptography::keys::ec::{Group, curve_of_private, curve_of_public};
use crate::cryptography::keys::p224;
use protocol::key::Curve;

/// A parsed private key, in the library that supports its curve.
pub(super) enum Pair {
    /// A key on any curve but P-224. The [`Group`] has the algorithms of aws-lc-rs for that curve.
    AwsLc(&'static Group, EcdsaKeyPair),
    P224(p224::Private),
}

impl Pair {
    pub(super) fn new(pkcs8: &[u8]) -> Result<Self, SignError> {
        let curve = curve_of_private(pkcs8).map_err(|_| SignError)?;
        if curve == Curve::P224 {
            return p224::Private::parse(pkcs8).map(Self::P224).map_err(|_| SignError);
        }
        let group = Group::of(curve).map_err(|_| SignError)?;
        Ok(Self::AwsLc(group, EcdsaKeyPair::from_pkcs8(group.signing, pkcs8).map_err(|_| SignError)?))
    }

    pub(super) fn sign(&self, hash: &[u8]) -> Result<Vec<u8>, SignError> {
        match self {
            Self::AwsLc(group, pair) => {
                Ok(pair.sign_digest(&digest(group, hash)?).map_err(|_| SignError)?.as_ref().to_vec())
            }
            Self::P224(key) => key.sign(&resized(hash, p224::BYTES)).ok_or(SignError),
        }
    }
}

pub(super) fn verify(spki: &[u8], hash: &[u8], signature: &[u8]) -> Result<(), VerifyError> {
    let curve = curve_of_public(spki).map_err(|_| SignError)?;
    let is_valid = if curve == Curve::P224 {
        p224::Public::parse(spki).map_err(|_| SignError)?.verifies(&resized(hash, p224::BYTES), signature)
    } else {
        let group = Group::of(curve).map_err(|_| SignError)?;
        let key = ParsedPublicKey::new(group.verification, spki).map_err(|_| SignError)?;
        key.verify_digest_sig(&digest(group, hash)?, signature).is_ok()
    };
    if is_valid { Ok(()) } else { Err(VerifyError::Wrong) }
}

/// Presents any hash as the kind of digest that aws-lc-rs requires for the curve.
fn digest(group: &Group, hash: &[u8]) -> Result<Digest, SignError> {
    Digest::import_less_safe(&resized(hash, group.hash.output_len()), group.hash).map_err(|_| SignError)
}

/// Pads or truncates a hash to the length that the library expects for the curve.
///
/// ECDSA accepts a hash of any length: it reads the leftmost bits, as many as the curve's order has, as an integer
/// (FIPS 186-5, 6.4.1). Resizing does not change that integer. A shorter hash only gets leading zeros. A longer hash
/// loses only the bits that ECDSA ignores, because `length` is the length of the order. The exception is P-521, where
/// `length` is that of SHA-512, and no hash is longer.
fn resized(hash: &[u8], length: usize) -> Vec<u8> {
    let left = hash.get(..length).unwrap_or(hash);
    let mut number = vec![0; length.saturating_sub(left.len())];
    number.extend_from_slice(left);
    number
}

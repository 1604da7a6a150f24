//! RSA signatures.
//!
//! aws-lc-rs signs only with SHA-256, SHA-384 and SHA-512, and verifies PKCS #1 v1.5 with those and SHA-1.
//! The `rsa` crate does the rest: SHA-1, SHA-224, and PSS with any salt length.
//!
//! The advisory RUSTSEC-2023-0071 concerns the timing of the `rsa` crate's private-key operations. Since version 0.10
//! they run in constant time, and they are blinded with the random generator passed here. That matters, because with
//! raw RSA the client chooses the whole input.

use ::rsa::pkcs8::{DecodePrivateKey, DecodePublicKey};
use ::rsa::sha2::{Digest, Sha224, Sha256, Sha384, Sha512};
use ::rsa::traits::SignatureScheme;
use ::rsa::{Pkcs1v15Sign, PrivateKey, Pss, PublicKey};
use aws_lc_rs::digest;
use aws_lc_rs::signature::{
    ParsedPublicKey, RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY, RSA_PKCS1_2048_8192_SHA256,
    RSA_PKCS1_2048_8192_SHA384, RSA_PKCS1_2048_8192_SHA512, RSA_PKCS1_SHA256, RSA_PKCS1_SHA384,
    RSA_PKCS1_SHA512, RSA_PSS_SHA256, RSA_PSS_SHA384, RSA_PSS_SHA512, RsaEncoding, RsaKeyPair, RsaParameters,
};
use sha1::Sha1;

use super::{SignError, VerifyError};
use crate::cryptography::random::Random;
use crypto::digest::algorithm;
use protocol::key::Hash;

/// A private key in PKCS #8, and the same key parsed by aws-lc-rs.
type Key<'a> = (&'a [u8], &'a RsaKeyPair);

pub(super) fn sign_pkcs1(
    (pkcs8, pair): Key<'_>,
    hash_algorithm: Hash,
    hash: &[u8],
) -> Result<Vec<u8>, SignError> {
    match hash_algorithm {
        Hash::Sha1 => sign_with_rsa_crate(pkcs8, Pkcs1v15Sign::new::<Sha1>(), hash),
        Hash::Sha224 => sign_with_rsa_crate(pkcs8, Pkcs1v15Sign::new::<Sha224>(), hash),
        Hash::Sha256 => sign_with_aws_lc(pair, &RSA_PKCS1_SHA256, hash_algorithm, hash),
        Hash::Sha384 => sign_with_aws_lc(pair, &RSA_PKCS1_SHA384, hash_algorithm, hash),
        Hash::Sha512 => sign_with_aws_lc(pair, &RSA_PKCS1_SHA512, hash_algorithm, hash),
    }
}

pub(super) fn sign_pss(
    (pkcs8, pair): Key<'_>,
    hash_algorithm: Hash,
    hash: &[u8],
) -> Result<Vec<u8>, SignError> {
    match hash_algorithm {
        Hash::Sha1 => sign_with_rsa_crate(pkcs8, Pss::<Sha1>::new(), hash),
        Hash::Sha224 => sign_with_rsa_crate(pkcs8, Pss::<Sha224>::new(), hash),
        Hash::Sha256 => sign_with_aws_lc(pair, &RSA_PSS_SHA256, hash_algorithm, hash),
        Hash::Sha384 => sign_with_aws_lc(pair, &RSA_PSS_SHA384, hash_algorithm, hash),
        Hash::Sha512 => sign_with_aws_lc(pair, &RSA_PSS_SHA512, hash_algorithm, hash),
    }
}

/// Signs data with PKCS #1 v1.5 padding and no DigestInfo.
pub(super) fn sign_any(pkcs8: &[u8], data: &[u8]) -> Result<Vec<u8>, SignError> {
    sign_with_rsa_crate(pkcs8, Pkcs1v15Sign::new_unprefixed(), data)
}

/// Verifies a signature made by [`sign_any`].
pub(super) fn verify_any(spki: &[u8], data: &[u8], signature: &[u8]) -> Result<(), VerifyError> {
    verify_with_rsa_crate(spki, Pkcs1v15Sign::new_unprefixed(), data, signature)
}

pub(super) fn sign_pss_with_salt(
    pkcs8: &[u8],
    hash_algorithm: Hash,
    salt_len: u16,
    hash: &[u8],
) -> Result<Vec<u8>, SignError> {
    let salt_len = usize::from(salt_len);
    match hash_algorithm {
        Hash::Sha1 => sign_with_rsa_crate(pkcs8, Pss::<Sha1>::new_with_salt(salt_len), hash),
        Hash::Sha224 => sign_with_rsa_crate(pkcs8, Pss::<Sha224>::new_with_salt(salt_len), hash),
        Hash::Sha256 => sign_with_rsa_crate(pkcs8, Pss::<Sha256>::new_with_salt(salt_len), hash),
        Hash::Sha384 => sign_with_rsa_crate(pkcs8, Pss::<Sha384>::new_with_salt(salt_len), hash),
        Hash::Sha512 => sign_with_rsa_crate(pkcs8, Pss::<Sha512>::new_with_salt(salt_len), hash),
    }
}

pub(super) fn verify_pkcs1(
    spki: &[u8],
    hash_algorithm: Hash,
    hash: &[u8],
    signature: &[u8],
) -> Result<(), VerifyError> {
    let scheme: &'static RsaParameters = match hash_algorithm {
        Hash::Sha1 => &RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY,
        Hash::Sha224 => return verify_with_rsa_crate(spki, Pkcs1v15Sign::new::<Sha224>(), hash, signature),
        Hash::Sha256 => &RSA_PKCS1_2048_8192_SHA256,
        Hash::Sha384 => &RSA_PKCS1_2048_8192_SHA384,
        Hash::Sha512 => &RSA_PKCS1_2048_8192_SHA512,
    };
    let key = ParsedPublicKey::new(scheme, spki).map_err(|_| SignError)?;
    let hash = digest::Digest::import_less_safe(hash, algorithm(hash_algorithm)).map_err(|_| SignError)?;
    key.verify_digest_sig(&hash, signature).map_err(|_| VerifyError::Wrong)
}

pub(super) fn verify_pss(
    spki: &[u8],
    hash_algorithm: Hash,
    salt_len: Option<u16>,
    hash: &[u8],
    signature: &[u8],
) -> Result<(), VerifyError> {
    match hash_algorithm {
        Hash::Sha1 => verify_with_rsa_crate(spki, pss::<Sha1>(salt_len), hash, signature),
        Hash::Sha224 => verify_with_rsa_crate(spki, pss::<Sha224>(salt_len), hash, signature),
        Hash::Sha256 => verify_with_rsa_crate(spki, pss::<Sha256>(salt_len), hash, signature),
        Hash::Sha384 => verify_with_rsa_crate(spki, pss::<Sha384>(salt_len), hash, signature),
        Hash::Sha512 => verify_with_rsa_crate(spki, pss::<Sha512>(salt_len), hash, signature),
    }
}

/// Returns the PSS parameters for a verification. If `salt_len` is `None`, any salt length is accepted, because signers
/// differ: OpenSSL uses the longest possible salt, and HSMs use a salt as long as the hash.
fn pss<D: Digest>(salt_len: Option<u16>) -> Pss<D> {
    Pss { salt_len: salt_len.map(usize::from), ..Pss::new() }
}

fn sign_with_aws_lc(
    pair: &RsaKeyPair,
    scheme: &'static dyn RsaEncoding,
    hash_algorithm: Hash,
    hash: &[u8],
) -> Result<Vec<u8>, SignError> {
    let hash = digest::Digest::import_less_safe(hash, algorithm(hash_algorithm)).map_err(|_| SignError)?;
    let mut signature = vec![0; pair.public_modulus_len()];
    pair.sign_digest(scheme, &hash, &mut signature).map_err(|_| SignError)?;
    Ok(signature)
}

fn sign_with_rsa_crate(
    pkcs8: &[u8],
    scheme: impl SignatureScheme,
    hash: &[u8],
) -> Result<Vec<u8>, SignError> {
    let key = PrivateKey::from_pkcs8_der(pkcs8).map_err(|_| SignError)?;
    key.sign_with_rng(&mut Random, scheme, hash).map_err(|_| SignError)
}

fn verify_with_rsa_crate(
    spki: &[u8],
    scheme: impl SignatureScheme,
    hash: &[u8],
    signature: &[u8],
) -> Result<(), VerifyError> {
    let key = PublicKey::from_public_key_der(spki).map_err(|_| SignError)?;
    key.verify(scheme, hash, signature).map_err(|_| VerifyError::Wrong)
}

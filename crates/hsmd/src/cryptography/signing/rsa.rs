//! RSA signatures.
//!
//! aws-lc-rs signs only with SHA-256, SHA-384 and SHA-512, and verifies PKCS #1 v1.5 with those and SHA-1.
//! The `rsa` crate does the rest: SHA-1, SHA-224, and PSS with any salt length.
//!
//! RUSTSEC-2023-0071 concerns the timing of that crate's private operations. Since 0.10 they run in constant
//! time, and they are blinded with the generator passed here. That matters, because with raw RSA the caller
//! chooses the whole input.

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

use super::{NotVerified, Unfit};
use crate::cryptography::random::Random;
use crypto::digest::algorithm;
use protocol::key::Hash;

/// A private key in PKCS #8, and the same key parsed by aws-lc-rs.
type Key<'a> = (&'a [u8], &'a RsaKeyPair);

pub(super) fn sign_pkcs1((pkcs8, pair): Key<'_>, function: Hash, hash: &[u8]) -> Result<Vec<u8>, Unfit> {
    match function {
        Hash::Sha1 => sign_by_crate(pkcs8, Pkcs1v15Sign::new::<Sha1>(), hash),
        Hash::Sha224 => sign_by_crate(pkcs8, Pkcs1v15Sign::new::<Sha224>(), hash),
        Hash::Sha256 => sign(pair, &RSA_PKCS1_SHA256, function, hash),
        Hash::Sha384 => sign(pair, &RSA_PKCS1_SHA384, function, hash),
        Hash::Sha512 => sign(pair, &RSA_PKCS1_SHA512, function, hash),
    }
}

pub(super) fn sign_pss((pkcs8, pair): Key<'_>, function: Hash, hash: &[u8]) -> Result<Vec<u8>, Unfit> {
    match function {
        Hash::Sha1 => sign_by_crate(pkcs8, Pss::<Sha1>::new(), hash),
        Hash::Sha224 => sign_by_crate(pkcs8, Pss::<Sha224>::new(), hash),
        Hash::Sha256 => sign(pair, &RSA_PSS_SHA256, function, hash),
        Hash::Sha384 => sign(pair, &RSA_PSS_SHA384, function, hash),
        Hash::Sha512 => sign(pair, &RSA_PSS_SHA512, function, hash),
    }
}

/// Signs data with PKCS #1 v1.5 padding and no DigestInfo.
pub(super) fn sign_any(pkcs8: &[u8], data: &[u8]) -> Result<Vec<u8>, Unfit> {
    sign_by_crate(pkcs8, Pkcs1v15Sign::new_unprefixed(), data)
}

/// Verifies a signature made by [`sign_any`].
pub(super) fn verify_any(spki: &[u8], data: &[u8], signature: &[u8]) -> Result<(), NotVerified> {
    verify_by_crate(spki, Pkcs1v15Sign::new_unprefixed(), data, signature)
}

pub(super) fn sign_pss_with_salt(
    pkcs8: &[u8],
    function: Hash,
    salt: u16,
    hash: &[u8],
) -> Result<Vec<u8>, Unfit> {
    let salt = usize::from(salt);
    match function {
        Hash::Sha1 => sign_by_crate(pkcs8, Pss::<Sha1>::new_with_salt(salt), hash),
        Hash::Sha224 => sign_by_crate(pkcs8, Pss::<Sha224>::new_with_salt(salt), hash),
        Hash::Sha256 => sign_by_crate(pkcs8, Pss::<Sha256>::new_with_salt(salt), hash),
        Hash::Sha384 => sign_by_crate(pkcs8, Pss::<Sha384>::new_with_salt(salt), hash),
        Hash::Sha512 => sign_by_crate(pkcs8, Pss::<Sha512>::new_with_salt(salt), hash),
    }
}

pub(super) fn verify_pkcs1(
    spki: &[u8],
    function: Hash,
    hash: &[u8],
    signature: &[u8],
) -> Result<(), NotVerified> {
    let by: &'static RsaParameters = match function {
        Hash::Sha1 => &RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY,
        Hash::Sha224 => return verify_by_crate(spki, Pkcs1v15Sign::new::<Sha224>(), hash, signature),
        Hash::Sha256 => &RSA_PKCS1_2048_8192_SHA256,
        Hash::Sha384 => &RSA_PKCS1_2048_8192_SHA384,
        Hash::Sha512 => &RSA_PKCS1_2048_8192_SHA512,
    };
    verify(spki, by, function, (hash, signature))
}

pub(super) fn verify_pss(
    spki: &[u8],
    function: Hash,
    salt: Option<u16>,
    hash: &[u8],
    signature: &[u8],
) -> Result<(), NotVerified> {
    match function {
        Hash::Sha1 => verify_by_crate(spki, pss::<Sha1>(salt), hash, signature),
        Hash::Sha224 => verify_by_crate(spki, pss::<Sha224>(salt), hash, signature),
        Hash::Sha256 => verify_by_crate(spki, pss::<Sha256>(salt), hash, signature),
        Hash::Sha384 => verify_by_crate(spki, pss::<Sha384>(salt), hash, signature),
        Hash::Sha512 => verify_by_crate(spki, pss::<Sha512>(salt), hash, signature),
    }
}

/// Returns PSS parameters. `None` accepts any salt length: OpenSSL uses the maximum, HSMs the length of the
/// hash.
fn pss<D: Digest>(salt: Option<u16>) -> Pss<D> {
    Pss { salt_len: salt.map(usize::from), ..Pss::new() }
}

fn sign(
    pair: &RsaKeyPair,
    by: &'static dyn RsaEncoding,
    function: Hash,
    hash: &[u8],
) -> Result<Vec<u8>, Unfit> {
    let hash = digest::Digest::import_less_safe(hash, algorithm(function)).map_err(|_| Unfit)?;
    let mut signature = vec![0; pair.public_modulus_len()];
    pair.sign_digest(by, &hash, &mut signature).map_err(|_| Unfit)?;
    Ok(signature)
}

fn sign_by_crate(pkcs8: &[u8], by: impl SignatureScheme, hash: &[u8]) -> Result<Vec<u8>, Unfit> {
    let key = PrivateKey::from_pkcs8_der(pkcs8).map_err(|_| Unfit)?;
    key.sign_with_rng(&mut Random, by, hash).map_err(|_| Unfit)
}

fn verify(
    spki: &[u8],
    by: &'static RsaParameters,
    function: Hash,
    (hash, signature): (&[u8], &[u8]),
) -> Result<(), NotVerified> {
    let key = ParsedPublicKey::new(by, spki).map_err(|_| Unfit)?;
    let hash = digest::Digest::import_less_safe(hash, algorithm(function)).map_err(|_| Unfit)?;
    key.verify_digest_sig(&hash, signature).map_err(|_| NotVerified::Wrong)
}

fn verify_by_crate(
    spki: &[u8],
    by: impl SignatureScheme,
    hash: &[u8],
    signature: &[u8],
) -> Result<(), NotVerified> {
    let key = PublicKey::from_public_key_der(spki).map_err(|_| Unfit)?;
    key.verify(by, hash, signature).map_err(|_| NotVerified::Wrong)
}

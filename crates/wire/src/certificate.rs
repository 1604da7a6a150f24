//! Verifies a cluster certificate, which all HSMs of a cluster present, against the CA of the cluster's owner.
//!
//! `openssl x509 -req` creates the cluster certificate from the cluster's CSR: X.509 version 1, without a
//! host name. webpki, rustls's verifier, rejects version 1, so all checks are implemented here: strict DER,
//! the path to the root, signatures (SHA-2 only), validity dates, and a subject that only an HSM has.

use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P384_SHA384_ASN1, ECDSA_P521_SHA512_ASN1, ED25519,
    RSA_PSS_2048_8192_SHA256, UnparsedPublicKey, VerificationAlgorithm,
};
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls_pki_types::PrivateKeyDer;
use x509_parser::certificate::X509Certificate;

use super::path;
pub use super::path::is_trusted_version_1;
pub use super::signature::{KeyAlgorithm, check_signature};
pub use super::trust_error::TrustError;
pub use super::x509::{check_dates, is_version_1, parse};

/// The prefix that a cluster certificate's common name must have. If any name were accepted, the holder of another
/// certificate from the same CA, a client's for instance, could pose as an HSM.
pub const SUBJECT: &str = "HSM:";

/// Verifies that `ca` issued `certificate` to a cluster, and that both are valid at `now` (Unix time in
/// seconds).
///
/// # Errors
///
/// Returns the first check that failed.
pub fn check(
    ca: &X509Certificate<'_>,
    certificate: &X509Certificate<'_>,
    now: i64,
) -> Result<(), TrustError> {
    check_path(&[certificate.clone(), ca.clone()], now)
}

/// Like [`check`], for a cluster's certificate followed by each issuer in turn.
pub(crate) fn check_path(path: &[X509Certificate<'_>], now: i64) -> Result<(), TrustError> {
    let [certificate, _, ..] = path else { return Err(TrustError::Issuer) };
    path::check(path, now)?;
    let mut names = certificate.subject().iter_common_name();
    let first_name = names.next().and_then(|name| name.as_str().ok());
    let is_hsm = first_name.is_some_and(|name| name.starts_with(SUBJECT));
    // The subject must have no second common name.
    if is_hsm && names.next().is_none() { Ok(()) } else { Err(TrustError::Subject) }
}

/// Verifies an HSM's signature on a message. The type of the certificate's key determines the algorithm.
///
/// # Errors
///
/// Returns [`TrustError::Signature`] or [`TrustError::Algorithm`].
pub fn check_message(
    certificate: &X509Certificate<'_>,
    message: &[u8],
    signature: &[u8],
) -> Result<(), TrustError> {
    let key = certificate.public_key();
    let algorithm: &'static dyn VerificationAlgorithm = match KeyAlgorithm::of(key) {
        KeyAlgorithm::Rsa(_) => &RSA_PSS_2048_8192_SHA256,
        KeyAlgorithm::P256 => &ECDSA_P256_SHA256_ASN1,
        KeyAlgorithm::P384 => &ECDSA_P384_SHA384_ASN1,
        KeyAlgorithm::P521 => &ECDSA_P521_SHA512_ASN1,
        KeyAlgorithm::Ed25519 => &ED25519,
        KeyAlgorithm::Other(oid) => return Err(TrustError::Algorithm(oid)),
    };
    UnparsedPublicKey::new(algorithm, &key.subject_public_key.data)
        .verify(message, signature)
        .map_err(|_| TrustError::Signature)
}

/// Returns whether a certificate's public key belongs to a private key.
#[must_use]
pub fn matches_private_key(certificate: &[u8], key: &PrivateKeyDer<'_>) -> bool {
    let public_key = any_supported_type(key).ok().and_then(|key| Some(key.public_key()?.to_vec()));
    match (parse(certificate), public_key) {
        (Ok(certificate), Some(public_key)) => public_key == certificate.public_key().raw,
        _ => false,
    }
}

//! Whether the owner's CA vouches for a cluster's key.
//!
//! The cluster certificate is what `openssl x509 -req` makes from the cluster's CSR: X.509 version 1, without a
//! name that a host could be checked against. webpki, rustls's own verifier, refuses version 1, so all checks are
//! our own: strict DER, the path to the root, signatures (SHA-2 only), dates, and a subject that only an HSM has.

use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P384_SHA384_ASN1, ECDSA_P521_SHA512_ASN1, ED25519,
    RSA_PSS_2048_8192_SHA256, UnparsedPublicKey, VerificationAlgorithm,
};
use der::asn1::{AnyRef, BitStringRef};
use der::{Decode, Reader, SliceReader, Tag, TagNumber, Tagged};
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls_pki_types::PrivateKeyDer;
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;

use super::path;
pub use super::path::vouches_for_version_1;
pub use super::signature::{KeyAlgorithm, check_signature};

/// Prefix of a cluster certificate's common name. Without this check the holder of any certificate from the same
/// CA, a client's for instance, could pose as an HSM.
pub const SUBJECT: &str = "HSM:";

/// Why a certificate does not prove that the other end belongs to the owner's cluster. The first four messages
/// are OpenSSL's, as in the only line of this kind that is known of the original.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum Distrust {
    /// The CA's key did not make the signature: another cluster's CA, or a forgery.
    #[error("Certificate signature failure")]
    Signature,
    #[error("unable to get local issuer certificate")]
    Issuer,
    #[error("certificate has expired")]
    Expired,
    /// Or the clock is wrong.
    #[error("certificate is not yet valid")]
    NotYetValid,
    /// An issuer lacks the extensions of a CA, or they forbid it to sign certificates.
    #[error("invalid CA certificate")]
    NotACa,
    #[error("path length constraint exceeded")]
    PathLength,
    /// A critical extension, or constraints on names, that cannot be evaluated.
    #[error("a CA certificate has the unsupported extension {0}")]
    Extension(String),
    /// The CA signed it for something other than an HSM.
    #[error("subject is not an HSM's")]
    Subject,
    /// SHA-1, MD5, or a combination of key and hash that is not supported.
    #[error("unsupported signature algorithm {0}")]
    Algorithm(String),
    /// Not strict DER, not X.509, or with bytes that the signature does not cover.
    #[error("malformed certificate")]
    Malformed,
    /// The certificate is valid, but the handshake was not signed with its key.
    #[error("the server does not hold the cluster's key")]
    KeyNotProved,
}

/// Parses a certificate; trailing bytes are an error.
///
/// # Errors
///
/// [`Distrust::Malformed`].
pub fn parse(der: &[u8]) -> Result<X509Certificate<'_>, Distrust> {
    match X509Certificate::from_der(der) {
        Ok(([], certificate)) if has_strict_frame(der) => Ok(certificate),
        Ok(_) | Err(_) => Err(Distrust::Malformed),
    }
}

/// Whether `ca` vouches, at `now` (seconds since 1970), that the key in `certificate` is a cluster's.
///
/// # Errors
///
/// The first check that failed.
pub fn check(ca: &X509Certificate<'_>, certificate: &X509Certificate<'_>, now: i64) -> Result<(), Distrust> {
    check_path(&[certificate.clone(), ca.clone()], now)
}

/// As [`check`], for a cluster's certificate followed by each issuer in turn.
pub(crate) fn check_path(path: &[X509Certificate<'_>], now: i64) -> Result<(), Distrust> {
    let [certificate, _, ..] = path else { return Err(Distrust::Issuer) };
    path::check(path, now)?;
    let is_hsm = |name: &str| name.starts_with(SUBJECT);
    let mut names = certificate.subject().iter_common_name();
    if names.next().and_then(|name| name.as_str().ok()).is_some_and(is_hsm) && names.next().is_none() {
        Ok(())
    } else {
        Err(Distrust::Subject)
    }
}

/// Verifies an HSM's signature of a message with the key of its certificate: the kind of key says how it signs.
///
/// # Errors
///
/// [`Distrust::Signature`] or [`Distrust::Algorithm`].
pub fn check_message(
    certificate: &X509Certificate<'_>,
    message: &[u8],
    signature: &[u8],
) -> Result<(), Distrust> {
    let key = certificate.public_key();
    let algorithm: &'static dyn VerificationAlgorithm = match KeyAlgorithm::of(key) {
        KeyAlgorithm::Rsa(_) => &RSA_PSS_2048_8192_SHA256,
        KeyAlgorithm::P256 => &ECDSA_P256_SHA256_ASN1,
        KeyAlgorithm::P384 => &ECDSA_P384_SHA384_ASN1,
        KeyAlgorithm::P521 => &ECDSA_P521_SHA512_ASN1,
        KeyAlgorithm::Ed25519 => &ED25519,
        KeyAlgorithm::Other(oid) => return Err(Distrust::Algorithm(oid)),
    };
    UnparsedPublicKey::new(algorithm, &key.subject_public_key.data)
        .verify(message, signature)
        .map_err(|_| Distrust::Signature)
}

/// Whether a certificate's public key belongs to a private key.
#[must_use]
pub fn is_about(certificate: &[u8], key: &PrivateKeyDer<'_>) -> bool {
    let key = any_supported_type(key).ok().and_then(|key| Some(key.public_key()?.to_vec()));
    parse(certificate).is_ok_and(|certificate| key.is_some_and(|key| key == certificate.public_key().raw))
}

/// Checks the validity period.
///
/// # Errors
///
/// [`Distrust::Expired`] or [`Distrust::NotYetValid`].
pub fn check_dates(certificate: &X509Certificate<'_>, now: i64) -> Result<(), Distrust> {
    if now > certificate.validity().not_after.timestamp() {
        Err(Distrust::Expired)
    } else if now < certificate.validity().not_before.timestamp() {
        Err(Distrust::NotYetValid)
    } else {
        Ok(())
    }
}

/// Whether the bytes around the signed part are canonical DER, and name the same algorithm as the signed part.
/// x509-parser accepts other encodings: without this check a certificate could be altered and still verify.
fn has_strict_frame(der: &[u8]) -> bool {
    let frame = AnyRef::from_der(der).and_then(|certificate| {
        certificate.sequence(|certificate| {
            let signed_algorithm = certificate.sequence(algorithm_of_signed_part)?;
            let algorithm = certificate.tlv_bytes()?;
            let signature = BitStringRef::decode(certificate)?;
            Ok::<_, der::Error>(algorithm == signed_algorithm && signature.unused_bits() == 0)
        })
    });
    frame.unwrap_or(false)
}

/// The second field, or the third if the first is the version (absent in version 1).
fn algorithm_of_signed_part<'der>(signed: &mut SliceReader<'der>) -> Result<&'der [u8], der::Error> {
    const VERSION: Tag = Tag::ContextSpecific { constructed: true, number: TagNumber(0) };
    if Tag::peek(signed)? == VERSION {
        signed.tlv_bytes()?;
    }
    let serial_number = AnyRef::decode(signed)?;
    serial_number.tag().assert_eq(Tag::Integer)?;
    let algorithm = signed.tlv_bytes()?;
    // The signature covers the rest, so it cannot be altered.
    signed.drain(signed.remaining_len())?;
    Ok(algorithm)
}

/// Whether it is what `openssl x509 -req` of OpenSSL 3.0 makes, and webpki refuses.
#[must_use]
pub fn is_version_1(der: &[u8]) -> bool {
    parse(der).is_ok_and(|certificate| certificate.version().0 == 0 && certificate.extensions().is_empty())
}

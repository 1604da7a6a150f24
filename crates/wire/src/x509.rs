//! Checks on a single X.509 certificate: its encoding, version and dates.

use der::asn1::{AnyRef, BitStringRef};
use der::{Decode, Reader, SliceReader, Tag, TagNumber, Tagged};
use x509_parser::certificate::X509Certificate;
use x509_parser::prelude::FromDer;
use x509_parser::x509::X509Version;

use super::trust_error::TrustError;

/// Parses a certificate; trailing bytes are an error.
///
/// # Errors
///
/// Returns [`TrustError::Malformed`].
pub fn parse(der: &[u8]) -> Result<X509Certificate<'_>, TrustError> {
    match X509Certificate::from_der(der) {
        Ok(([], certificate)) if has_strict_envelope(der) => Ok(certificate),
        Ok(_) | Err(_) => Err(TrustError::Malformed),
    }
}

/// Checks the validity period. `now` is in seconds since the Unix epoch.
///
/// # Errors
///
/// Returns [`TrustError::Expired`] or [`TrustError::NotYetValid`].
pub fn check_dates(certificate: &X509Certificate<'_>, now: i64) -> Result<(), TrustError> {
    if now > certificate.validity().not_after.timestamp() {
        Err(TrustError::Expired)
    } else if now < certificate.validity().not_before.timestamp() {
        Err(TrustError::NotYetValid)
    } else {
        Ok(())
    }
}

/// Returns whether a certificate is X.509 version 1, which `openssl x509 -req` of OpenSSL 3.0 creates and
/// webpki rejects.
#[must_use]
pub fn is_version_1(der: &[u8]) -> bool {
    parse(der).is_ok_and(|certificate| {
        certificate.version() == X509Version::V1 && certificate.extensions().is_empty()
    })
}

/// Returns whether a certificate's envelope is canonical DER, and names the same algorithm as the signed part.
///
/// The envelope is everything that the signature does not cover: the outer sequence, the second copy of the algorithm,
/// and the signature itself. x509-parser accepts other encodings there, so without this check a certificate could be
/// altered and still verify.
fn has_strict_envelope(der: &[u8]) -> bool {
    let envelope = AnyRef::from_der(der).and_then(|certificate| {
        certificate.sequence(|certificate| {
            let signed_algorithm = certificate.sequence(algorithm_of_signed_part)?;
            let algorithm = certificate.tlv_bytes()?;
            let signature = BitStringRef::decode(certificate)?;
            Ok::<_, der::Error>(algorithm == signed_algorithm && signature.unused_bits() == 0)
        })
    });
    envelope.unwrap_or(false)
}

/// Returns the signature algorithm of a `TBSCertificate`: the second field, or the third if there is a
/// version field.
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

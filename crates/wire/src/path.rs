//! Validates certification paths, from a leaf certificate through any intermediate CAs to a trusted CA.
//!
//! rustls's verifier, webpki, accepts neither X.509 version 1 nor SHA-224, but following AWS's user guide produces such
//! certificates. There is no path building here: the certificates must be in order, the leaf first.

use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, NameConstraints, ParsedExtension};

use super::signature::check_signature;
use super::trust_error::TrustError;
use super::x509::{check_dates, is_version_1, parse};

/// The maximum number of intermediate CAs above a client certificate. webpki has the same limit.
const MAX_INTERMEDIATES: usize = 6;

/// Checks that each certificate of a path was issued by the next, and that all are valid at `now`. The last certificate
/// is the root.
pub(crate) fn check(path: &[X509Certificate<'_>], now: i64) -> Result<(), TrustError> {
    check_issuers(path)?;
    path.iter().rev().try_for_each(|certificate| check_dates(certificate, now))?;
    // A root that signs the leaf directly is trusted without checking its extensions.
    if path.len() <= 2 {
        return Ok(());
    }
    for (index, issuer) in path.iter().enumerate().skip(1) {
        let is_root = index.saturating_add(1) == path.len();
        // A version 1 certificate has no extension that could mark it as a CA. That is accepted only for the root,
        // because otherwise the holder of any version 1 certificate could issue others.
        if !(is_root && issuer.extensions().is_empty()) {
            check_constraints(issuer, path.get(..index).unwrap_or_default())?;
        }
    }
    Ok(())
}

/// Checks the names and signatures that link each certificate to the next.
pub(crate) fn check_issuers(path: &[X509Certificate<'_>]) -> Result<(), TrustError> {
    path.iter().zip(path.iter().skip(1)).try_for_each(|(subject, issuer)| check_issuer(issuer, subject))
}

/// Returns whether a certificate names itself as its issuer.
pub(crate) fn is_self_issued(certificate: &X509Certificate<'_>) -> bool {
    certificate.issuer().as_raw() == certificate.subject().as_raw()
}

/// Returns whether `leaf` is an X.509 version 1 client certificate that chains to `ca`. The path may lead through the
/// first six `intermediates`, which must be in order.
#[must_use]
pub fn is_trusted_version_1(ca: &[u8], leaf: &[u8], intermediates: &[impl AsRef<[u8]>], now: i64) -> bool {
    let (true, Ok(ca), Ok(leaf)) = (is_version_1(leaf), parse(ca), parse(leaf)) else { return false };
    let has_issued = |issuer: &X509Certificate<'_>, subject: &X509Certificate<'_>| {
        // Only webpki can match names against name constraints, so a CA that has such constraints is rejected here.
        matches!(issuer.name_constraints(), Ok(None))
            && check_dates(subject, now).and_then(|()| check_issuer(issuer, subject)).is_ok()
    };
    let is_for_clients = |issuer: &X509Certificate<'_>| {
        issuer.extended_key_usage().is_ok_and(|usage| usage.is_none_or(|usage| usage.value.client_auth))
    };

    let mut path = vec![leaf];
    let mut intermediates =
        intermediates.iter().take(MAX_INTERMEDIATES).map_while(|der| parse(der.as_ref()).ok());
    while let Some(subject) = path.last() {
        if has_issued(&ca, subject) {
            return true;
        }
        match intermediates.next() {
            Some(next)
                if is_for_clients(&next)
                    && has_issued(&next, subject)
                    && check_constraints(&next, &path).is_ok() =>
            {
                path.push(next);
            }
            Some(_) | None => break,
        }
    }
    false
}

fn check_issuer(issuer: &X509Certificate<'_>, subject: &X509Certificate<'_>) -> Result<(), TrustError> {
    if subject.issuer().as_raw() != issuer.subject().as_raw() {
        return Err(TrustError::Issuer);
    }
    check_signature(issuer.public_key(), subject)
}

/// Checks that a CA's extensions allow the certificates below it, of which the first is the leaf.
fn check_constraints(issuer: &X509Certificate<'_>, below: &[X509Certificate<'_>]) -> Result<(), TrustError> {
    if !issuer.is_ca() {
        return Err(TrustError::NotACa);
    }

    let intermediates_below = u32::try_from(below.len().saturating_sub(1)).unwrap_or(u32::MAX);
    for extension in issuer.extensions() {
        match extension.parsed_extension() {
            ParsedExtension::BasicConstraints(basic)
                if basic.path_len_constraint.is_some_and(|max| intermediates_below > max) =>
            {
                return Err(TrustError::PathLength);
            }
            ParsedExtension::KeyUsage(usage) if !usage.key_cert_sign() => return Err(TrustError::NotACa),
            ParsedExtension::NameConstraints(names)
                if !below.iter().all(|certificate| is_unaffected(certificate, names)) =>
            {
                return Err(TrustError::Extension(extension.oid.to_id_string()));
            }
            ParsedExtension::BasicConstraints(_)
            | ParsedExtension::KeyUsage(_)
            | ParsedExtension::NameConstraints(_)
            | ParsedExtension::ExtendedKeyUsage(_)
            | ParsedExtension::CertificatePolicies(_) => {}
            _ if extension.critical => return Err(TrustError::Extension(extension.oid.to_id_string())),
            _ => {}
        }
    }
    Ok(())
}

/// Returns whether a CA's name constraints cannot apply to a certificate.
///
/// This module does not match names against constraints. It accepts a certificate only if there is nothing to match:
/// the certificate has no alternative name and no email address, and no constraint concerns the subject's directory
/// name.
fn is_unaffected(certificate: &X509Certificate<'_>, constraints: &NameConstraints<'_>) -> bool {
    let mut subtrees = constraints.permitted_subtrees.iter().chain(&constraints.excluded_subtrees).flatten();
    matches!(certificate.subject_alternative_name(), Ok(None))
        && certificate.subject().iter_email().next().is_none()
        && !subtrees.any(|subtree| matches!(subtree.base, GeneralName::DirectoryName(_)))
}

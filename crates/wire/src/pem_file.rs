//! Loads certificates and private keys from PEM files.

use std::path::{Path, PathBuf};

use der::{AnyRef, Decode, Reader, SliceReader, Tagged};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use zeroize::Zeroizing;

use super::certificate::TrustError;
use files::{self, DamagedPem, ReadError, first_pem_block, limit, pem_blocks, pem_lines, unreadable};

/// An error from loading a certificate or key.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum PemError {
    /// The file is missing, not a regular file, or not readable.
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    #[error("{}: no PEM certificate in the file", .0.display())]
    NoCertificate(PathBuf),
    /// The file has several certificates where one is expected.
    #[error("{path}: {1} certificates in the file, one expected", path = .0.display())]
    Several(PathBuf, usize),
    #[error("{path}: {1}", path = .0.display())]
    Unusable(PathBuf, TrustError),
    #[error("{}: no PEM private key in the file", .0.display())]
    NoKey(PathBuf),
    /// The key is encrypted. HSMs and scripts start unattended, so they cannot prompt for a pass phrase.
    #[error("{}: the private key is encrypted; store it without a pass phrase", .0.display())]
    EncryptedKey(PathBuf),
    #[error("{path}: {1}", path = .0.display())]
    Damaged(PathBuf, DamagedPem),
}

/// Loads all certificates in a file.
///
/// # Errors
///
/// Fails if the file has no certificate.
pub fn load_chain(path: &Path) -> Result<Vec<CertificateDer<'static>>, PemError> {
    chain(path, &files::read_regular(path, limit::CONFIG).map_err(unreadable(path))?)
}

/// Loads the first certificate in a file, in DER.
///
/// # Errors
///
/// Fails if the file has no certificate, or if the first cannot be parsed.
pub fn load_first(path: &Path) -> Result<Vec<u8>, PemError> {
    let der = load_chain(path)?.first().map(|certificate| certificate.to_vec()).unwrap_or_default();
    super::certificate::parse(&der).map_err(|error| PemError::Unusable(path.to_owned(), error))?;
    Ok(der)
}

/// Loads the only certificate in a file.
///
/// # Errors
///
/// Fails unless the file has exactly one certificate.
pub fn load_only(path: &Path) -> Result<CertificateDer<'static>, PemError> {
    only(path, &files::read_regular(path, limit::CONFIG).map_err(unreadable(path))?)
}

/// Like [`load_chain`], for content that was already read. `path` names the file in messages.
///
/// # Errors
///
/// Fails if there is no certificate, or a damaged one.
pub fn chain(path: &Path, content: &[u8]) -> Result<Vec<CertificateDer<'static>>, PemError> {
    let is_certificate =
        |label: &str| matches!(label, "CERTIFICATE" | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE");
    let blocks = pem_blocks(path, content, is_certificate)
        .map_err(|error| PemError::Damaged(path.to_owned(), error))?;
    let certificates = blocks.iter().filter_map(|block| match block.tag() {
        // A block that cannot be split stays whole, and fails later when it is parsed as a certificate.
        "TRUSTED CERTIFICATE" => unless_rejected(block.contents()).unwrap_or(Some(block.contents())),
        _ => Some(block.contents()),
    });
    let chain: Vec<_> = certificates.map(|der| der.to_vec().into()).collect();
    if chain.is_empty() { Err(PemError::NoCertificate(path.to_owned())) } else { Ok(chain) }
}

/// Returns the certificate in a `TRUSTED CERTIFICATE` block, without the trust settings that OpenSSL appends to it.
///
/// Returns `None` if the settings list rejected uses, which is how a system's bundle marks a CA that must not be
/// trusted.
fn unless_rejected(der: &[u8]) -> der::Result<Option<&[u8]>> {
    /// The context-specific tag of the field `reject` in OpenSSL's `X509_CERT_AUX`.
    const REJECTED_USES: u32 = 0;
    let mut reader = SliceReader::new(der)?;
    let certificate = reader.tlv_bytes()?;
    let settings = if reader.is_finished() { &[] } else { AnyRef::decode(&mut reader)?.value() };
    let mut settings = SliceReader::new(settings)?;
    while !settings.is_finished() {
        let tag = AnyRef::decode(&mut settings)?.tag();
        if tag.is_context_specific() && tag.number().value() == REJECTED_USES {
            return Ok(None);
        }
    }
    Ok(Some(certificate))
}

/// Like [`load_only`], for content that was already read.
///
/// # Errors
///
/// Fails unless there is exactly one certificate.
pub fn only(path: &Path, content: &[u8]) -> Result<CertificateDer<'static>, PemError> {
    match <[_; 1]>::try_from(chain(path, content)?) {
        Ok([only]) => Ok(only),
        Err(chain) => Err(PemError::Several(path.to_owned(), chain.len())),
    }
}

/// Loads the private key in a file.
///
/// # Errors
///
/// Fails if the file has no key, or an encrypted one.
pub fn load_key(path: &Path) -> Result<PrivateKeyDer<'static>, PemError> {
    let content = Zeroizing::new(files::read_regular(path, limit::CONFIG).map_err(unreadable(path))?);
    let is_key = |label: &str| matches!(label, "PRIVATE KEY" | "RSA PRIVATE KEY" | "EC PRIVATE KEY");
    let block =
        first_pem_block(path, &content, is_key).map_err(|error| PemError::Damaged(path.to_owned(), error))?;
    // An encrypted key has either the header `Proc-Type: 4,ENCRYPTED` or the label `ENCRYPTED PRIVATE KEY`. Both forms
    // lead to `None` here, and are then recognized by the word `ENCRYPTED`.
    match block.filter(|block| block.headers().get("Proc-Type").is_none()) {
        Some(key) if key.tag() == "RSA PRIVATE KEY" => Ok(PrivateKeyDer::Pkcs1(key.into_contents().into())),
        Some(key) if key.tag() == "EC PRIVATE KEY" => Ok(PrivateKeyDer::Sec1(key.into_contents().into())),
        Some(key) => Ok(PrivateKeyDer::Pkcs8(key.into_contents().into())),
        None if pem_lines(&content).contains("ENCRYPTED") => Err(PemError::EncryptedKey(path.to_owned())),
        None => Err(PemError::NoKey(path.to_owned())),
    }
}

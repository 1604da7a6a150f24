//! Certificates and private keys in PEM files.

use std::path::{Path, PathBuf};

use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use zeroize::Zeroizing;

use super::certificate::TrustError;
use files::{self, ReadError, limit, pem_lines, unreadable};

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
}

/// Loads all certificates in a file.
///
/// # Errors
///
/// Fails if the file has no certificate.
pub fn load_chain(path: &Path) -> Result<Vec<CertificateDer<'static>>, PemError> {
    chain(path, &files::read(path, limit::CONFIG).map_err(unreadable(path))?)
}

/// Loads the only certificate in a file.
///
/// # Errors
///
/// Fails unless the file has exactly one certificate.
pub fn load_only(path: &Path) -> Result<CertificateDer<'static>, PemError> {
    only(path, &files::read(path, limit::CONFIG).map_err(unreadable(path))?)
}

/// Like [`load_chain`], for content that was already read.
///
/// # Errors
///
/// Fails if there is no certificate.
pub fn chain(path: &Path, content: &[u8]) -> Result<Vec<CertificateDer<'static>>, PemError> {
    match CertificateDer::pem_slice_iter(pem_lines(content).as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(chain) if !chain.is_empty() => Ok(chain),
        Ok(_) | Err(_) => Err(PemError::NoCertificate(path.to_owned())),
    }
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
    let text = pem_lines(&Zeroizing::new(files::read(path, limit::CONFIG).map_err(unreadable(path))?));
    PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| {
        if text.contains("ENCRYPTED") {
            PemError::EncryptedKey(path.to_owned())
        } else {
            PemError::NoKey(path.to_owned())
        }
    })
}

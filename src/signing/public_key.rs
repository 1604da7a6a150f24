//! Reads and writes the PEM files of the public keys with which the HSMs verify approvals and second factors.
//!
//! A *throw-away key* is one that `#! sign --officer` has generated for a user of a test cluster. Its PEM label is
//! different, so that it is not registered on another cluster by mistake.

use super::throwaway;
use files::{self, AccessError, Content, OverwriteError, first_pem_block, pem_lines, read};

/// An error in loading a public key.
#[derive(Debug, thiserror::Error)]
pub enum PublicKeyError {
    #[error(transparent)]
    Unreadable(#[from] AccessError),
    #[error("not a public key in PEM (BEGIN PUBLIC KEY)")]
    NotPem,
    #[error("a private key; the public key is needed")]
    Private,
    #[error("a throw-away key of another run, which could lock a quorum for good; use the officer's own key")]
    Throwaway,
}

/// The maximum size of a key file, in bytes.
const MAX_FILE: u64 = 64 * 1024;

/// Checks that a public key may be written to `path`. Only another public key may be overwritten.
///
/// # Errors
///
/// Fails if a file of another kind is there, such as the private key.
pub(crate) fn must_be_free(path: &str) -> Result<(), OverwriteError> {
    files::must_be_free(path, "a public key", |_| {
        matches!(load(path), Ok(_) | Err(PublicKeyError::Throwaway))
    })
}

/// Writes a public key in PEM.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub(crate) fn write(path: &str, pem: &str) -> Result<(), OverwriteError> {
    Ok(files::write(path, pem.as_bytes(), Content::Public)?)
}

/// Reads a public key file, and returns the DER-encoded SubjectPublicKeyInfo.
///
/// # Errors
///
/// Fails if the file is not a public key.
pub(crate) fn load(path: &str) -> Result<Vec<u8>, PublicKeyError> {
    parse_file(path, &read(path, MAX_FILE)?)
}

/// Parses a public key in PEM, and returns the DER-encoded SubjectPublicKeyInfo.
///
/// # Errors
///
/// Fails if the text is not a public key, or is a throw-away key that this process has not signed with.
pub fn parse(content: impl AsRef<[u8]>) -> Result<Vec<u8>, PublicKeyError> {
    parse_file("public key", content.as_ref())
}

fn parse_file(path: &str, content: &[u8]) -> Result<Vec<u8>, PublicKeyError> {
    if pem_lines(content).contains("PRIVATE KEY-----") {
        return Err(PublicKeyError::Private);
    }
    match first_pem_block(path.as_ref(), content, |label| label.ends_with("PUBLIC KEY")) {
        Ok(Some(block)) if block.tag() == "PUBLIC KEY" => Ok(block.into_contents()),
        Ok(Some(block)) if block.tag() == throwaway::LABEL => {
            let der = block.into_contents();
            if throwaway::is_in_use(&der) { Ok(der) } else { Err(PublicKeyError::Throwaway) }
        }
        Ok(_) | Err(_) => Err(PublicKeyError::NotPem),
    }
}

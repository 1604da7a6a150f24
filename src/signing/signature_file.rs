//! Reads a signature file, which holds the raw bytes of one RSA-2048 signature.

use files::{AccessError, read};
use protocol::quorum::SIGNATURE;

/// An error in loading a signature file.
#[derive(Debug, thiserror::Error)]
pub enum SignatureFileError {
    /// The file cannot be read.
    #[error(transparent)]
    Unreadable(#[from] AccessError),
    /// The file has the wrong length, for example because it is truncated or in Base64.
    #[error("{0} bytes; a signature has {SIGNATURE}")]
    Length(usize),
}

/// The most bytes that are read. This is far more than a signature, so that the error can give the length of a wrong
/// file.
const MAX_FILE: u64 = 64 * 1024;

/// Reads the signature in a file.
///
/// # Errors
///
/// Fails if the file is unreadable or has the wrong length.
pub(crate) fn load(path: &str) -> Result<Vec<u8>, SignatureFileError> {
    let signature = read(path, MAX_FILE)?;
    match signature.len() {
        SIGNATURE => Ok(signature),
        length => Err(SignatureFileError::Length(length)),
    }
}

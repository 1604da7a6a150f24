//! Prepares a replacement store with a new state and the same audit log.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::private_files::{WriteError, make_private};
use super::store::{Store, StoreError};
use hsm::{Event, Hsm};

/// An error from preparing a replacement store. The old store is unchanged.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum NextStoreError {
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error("cannot create the new store: {0}")]
    Store(#[from] StoreError),
}

/// Writes the new store beside the old one, and returns its path. The caller renames it to put it into
/// effect.
pub(crate) fn create_next_store(
    directory: &Path,
    store: &Store,
    hsm: &Hsm,
    record: &Event,
) -> Result<PathBuf, NextStoreError> {
    let new = directory.join("hsm.redb.new");
    // An interrupted attempt may have left the file behind.
    match fs::remove_file(&new) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            return Err(WriteError::Unwritable(new, error).into());
        }
        Ok(()) | Err(_) => {}
    }
    store.create_next(&new, hsm, record)?;
    make_private(&new)?;
    Ok(new)
}

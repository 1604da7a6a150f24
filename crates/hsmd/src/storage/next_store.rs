//! Prepares a replacement store with a new state and the same audit log.
//!
//! This is needed when an HSM is zeroized (erased), and when it rejoins its cluster with another member's users and
//! keys.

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

/// Writes a new store beside the old `store`, and returns the new file's path. The caller puts the new store into
/// effect by renaming it over the old file.
///
/// The new store has the state `hsm`, and the old audit log followed by `record`.
pub(crate) fn create_next_store(
    directory: &Path,
    store: &Store,
    hsm: &Hsm,
    record: &Event,
) -> Result<PathBuf, NextStoreError> {
    let new = directory.join("hsm.redb.new");
    // Loses nothing: an interrupted attempt may have left this file behind, and the present store is still whole.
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

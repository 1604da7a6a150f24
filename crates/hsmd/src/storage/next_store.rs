//! Preparing the store that replaces an HSM's, with another state and the same audit log.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::private_files::{WriteError, make_private};
use super::store::{Store, StoreError};
use hsm::{Event, Hsm};

/// Why the new store is not there. The old one is as it was.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum NextStoreError {
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error("the new store cannot be made: {0}")]
    Store(#[from] StoreError),
}

/// Writes the new store beside the old one, and returns its path. Renaming it puts it into effect.
pub(crate) fn create_next_store(
    directory: &Path,
    store: &Store,
    hsm: &Hsm,
    record: &Event,
) -> Result<PathBuf, NextStoreError> {
    let new = directory.join("hsm.redb.new");
    // An earlier attempt may have left one.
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

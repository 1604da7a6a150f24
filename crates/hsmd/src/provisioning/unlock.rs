//! Unlocks a user who is locked out after failed logins. This needs no login, only access to the HSM's directory.

use std::io;
use std::path::{Path, PathBuf};

use crate::engine::clock::Clock;
use crate::serving::control::{self, ControlRequest};
use crate::storage::directory::{DirectoryError, HsmDirectory, hsm_directories};
use crate::storage::store::StoreError;
use files::os_error_text;
use hsm::Unlock;
use protocol::Refusal;

/// An error from unlocking a user.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum UnlockError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{directory}: the running HSM does not respond: {error}", directory = .0.display(), error = os_error_text(.1))]
    Running(PathBuf, io::Error),
    #[error("{directory}: {text}", directory = .0.display(), text = .1.text())]
    Refused(PathBuf, Refusal),
    #[error("{directory}: {1}", directory = .0.display())]
    Store(PathBuf, StoreError),
}

/// Unlocks a user of a running or stopped HSM.
///
/// # Errors
///
/// Fails if there is no such user, or the HSM cannot be reached or written.
pub fn unlock(directory: &Path, user: &Unlock) -> Result<(), UnlockError> {
    // The directory must be that of one HSM, not that of a cluster.
    if hsm_directories(directory)?.as_slice() != [directory] {
        return Err(DirectoryError::Cluster(directory.to_owned()).into());
    }
    let response = control::request::<Result<(), Refusal>>(directory, &ControlRequest::Unlock(user.clone()));
    let response = response.map_err(|error| UnlockError::Running(directory.to_owned(), error))?;
    let refused = |refusal| UnlockError::Refused(directory.to_owned(), refusal);
    if let Some(result) = response {
        return result.map_err(refused);
    }
    // The HSM is not running, so change its store directly.
    let HsmDirectory { mut store, hsm, .. } = HsmDirectory::open(directory)?;
    let events = hsm.unlock(user, Clock::default().now()).map_err(refused)?;
    store.commit(&[&events]).map_err(|error| UnlockError::Store(directory.to_owned(), error))
}

//! Gives an uninitialized HSM the users and keys of its cluster, before it gets the certificates that let it
//! serve.
//!
//! An HSM that joined with the default password would let anyone create a user with the name of a key's
//! owner, and replication would then hand that user the key.

use std::fs;
use std::path::{Path, PathBuf};

use super::backup::{Backup, BackupError};
use super::donor::{self, DonorError};
use crate::engine::clock::Clock;
use crate::storage::directory::{
    DirectoryError, HsmDirectory, STORE, ZEROIZED, numbered_directories, read_cluster_name,
};
use crate::storage::next_store::{NextStoreError, create_next_store};
use crate::storage::ownership::HsmOwner;
use files::{ReadError, unreadable};

/// An error from copying a cluster's users and keys into an HSM.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum RejoinError {
    #[error(transparent)]
    Folder(#[from] DirectoryError),
    #[error(transparent)]
    Donor(#[from] DonorError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error(
        "{}: this HSM was zeroized, and must get the users of its cluster before it serves; name another HSM of the \
         cluster with --member",
        .0.display()
    )]
    NeedsMember(PathBuf),
    #[error(transparent)]
    Store(#[from] NextStoreError),
    #[error(transparent)]
    Rename(#[from] ReadError),
}

/// Copies the users and keys of `member`, or else of a sibling directory, into the stopped HSM in `path`.
/// Does nothing if the cluster is not activated.
pub(super) fn rejoin(path: &Path, own: &HsmDirectory, member: Option<&Path>) -> Result<(), RejoinError> {
    let donor = match member {
        Some(member) => Some(donor::named(member, path)?),
        None => sibling(path, own)?,
    };
    let Some(donor) = donor.filter(|donor| donor.hsm.is_activated()) else { return Ok(()) };
    let (hsm, record) = own.hsm.rejoined(&donor.hsm_for(path)?, Clock::default().now());
    let new = create_next_store(path, &own.store, &hsm, &record)?;
    HsmOwner::of(path).give(&new);
    Ok(fs::rename(new, path.join(STORE)).map_err(unreadable(&path.join(STORE)))?)
}

/// Backs up another member in the same cluster directory.
fn sibling(path: &Path, own: &HsmDirectory) -> Result<Option<Backup>, RejoinError> {
    let name = read_cluster_name(path)?;
    let mut siblings = numbered_directories(&path.join("..")).unwrap_or_default();
    siblings.retain(|sibling| read_cluster_name(sibling).is_ok_and(|other| other == name));
    let donor = donor::any(&siblings)?;
    let has_unseen_members = own.settings.members.len() > siblings.len().max(1);
    let is_activated = donor.as_ref().is_some_and(|donor| donor.hsm.is_activated());
    if !is_activated && has_unseen_members && path.join(ZEROIZED).exists() {
        return Err(RejoinError::NeedsMember(path.to_owned()));
    }
    Ok(donor)
}

//! Chooses the *donor*: the member from which an HSM that joins a cluster copies its users and keys.
//!
//! The choice matters because replication covers keys, but not users. If the donor's users are out of date, nothing
//! corrects them on the joining HSM later.

use std::path::{Path, PathBuf};

use super::backup::{Backup, BackupError};
use crate::serving::socket::is_served;
use crate::storage::directory::{CSR, DirectoryError, read_cluster_name};

/// An error from choosing a member to copy.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum DonorError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error("{}: this HSM belongs to another cluster", .0.display())]
    OtherCluster(PathBuf),
    #[error("{} and {} have different users; choose the member to copy with --member", .0.display(), .1.display())]
    UsersDiffer(PathBuf, PathBuf),
}

/// Backs up the member that the operator named, which must be in the same cluster as the HSM in the directory `own`.
pub(super) fn named(member: &Path, own: &Path) -> Result<Backup, DonorError> {
    let backup = Backup::of(member)?;
    if read_cluster_name(member)? != read_cluster_name(own)? {
        return Err(DonorError::OtherCluster(member.to_owned()));
    }
    Ok(backup)
}

/// Backs up the first of the [`candidates`] in these directories, and fails unless they all have the same users.
/// Returns `None` if no member is initialized.
pub(super) fn any(members: &[PathBuf]) -> Result<Option<Backup>, DonorError> {
    let candidates = candidates(members);
    let Some((first, others)) = candidates.split_first() else { return Ok(None) };
    let backup = Backup::of(first)?;
    for other in others {
        if !Backup::of(other)?.hsm.has_accounts_of(&backup.hsm) {
            return Err(DonorError::UsersDiffer((*first).clone(), (*other).clone()));
        }
    }
    Ok(Some(backup))
}

/// Returns the members that may serve as the donor. Members that are not initialized are ignored. If any members are
/// running, the stopped members are ignored too, because they may have missed changes.
fn candidates(members: &[PathBuf]) -> Vec<&PathBuf> {
    // An HSM has a CSR only until it is initialized.
    let initialized = members.iter().filter(|member| !member.join(CSR).exists());
    let (running, stopped): (Vec<_>, Vec<_>) =
        initialized.partition(|member| is_served(member).unwrap_or(true));
    if running.is_empty() { stopped } else { running }
}

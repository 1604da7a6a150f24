//! Gives an uninitialized HSM the users and keys of its cluster, before it gets the certificates that let it
//! serve.
//!
//! A new or zeroized HSM has only the default users, and the password of its `admin` is publicly known. If the HSM
//! joined its cluster like that, anyone could create a user with the name of a key's owner, and replication would then
//! hand that user the key.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::backup::{Backup, BackupError};
use super::source::{self, NAME_MEMBER, SourceError};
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
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Source(#[from] SourceError),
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

/// Copies the users and keys of another member, the source, into the stopped HSM in `path`, which is open as `own`. The
/// source is in the directory `member`, or else in a directory beside `path`.
///
/// Does nothing if the cluster is not activated, that is, if the source has no crypto officer yet.
pub(super) fn rejoin(path: &Path, own: &HsmDirectory, member: Option<&Path>) -> Result<(), RejoinError> {
    let source = match member {
        Some(member) => Some(source::named_member(member, path)?),
        None => sibling(path, own)?,
    };
    let Some(source) = source.filter(|source| source.hsm.is_activated()) else { return Ok(()) };

    // An HSM counts as uninitialized whenever its directory has a CSR, even if a user has only saved one there.
    if own.hsm.is_activated() && !path.join(ZEROIZED).exists() {
        keep_store(&path.join(STORE))?;
    }

    let (hsm, audit_record) = own.hsm.rejoined(&source.hsm_for(path)?, Clock::default().now());
    let next_store = create_next_store(path, &own.store, &hsm, &audit_record)?;
    HsmOwner::of(path).give(&next_store);
    // Loses nothing: the store is new or zeroized, or a copy of it was kept. The next store continues its audit log.
    Ok(fs::rename(next_store, path.join(STORE)).map_err(unreadable(&path.join(STORE)))?)
}

/// Keeps a copy of a store that has users of its own, and says so.
fn keep_store(store: &Path) -> Result<(), ReadError> {
    let copy =
        files::keep_copy(store).and_then(|copy| copy.ok_or_else(|| ErrorKind::PermissionDenied.into()));
    let copy = copy.map_err(unreadable(store))?;
    tracing::warn!(
        "the users and keys in {} are replaced by those of another member; the previous store is kept as {}",
        store.display(),
        copy.display()
    );
    Ok(())
}

/// Backs up another member in the same cluster directory. Returns `None` if no member there is initialized.
fn sibling(path: &Path, own: &HsmDirectory) -> Result<Option<Backup>, RejoinError> {
    let name = read_cluster_name(path)?;
    let mut siblings = numbered_directories(&path.join("..")).unwrap_or_default();
    siblings.retain(|sibling| read_cluster_name(sibling).is_ok_and(|other| other == name));
    let source = source::whole(&siblings, NAME_MEMBER)?.map(|(backup, _)| backup);
    // The settings may list members whose directories are elsewhere. Those members may have users even if no member
    // here has, so a zeroized HSM must not go on without an activated source. `max(1)` counts this HSM if `siblings` is
    // empty.
    let has_unseen_members = own.settings.members.len() > siblings.len().max(1);
    let is_activated = source.as_ref().is_some_and(|source| source.hsm.is_activated());
    if !is_activated && has_unseen_members && path.join(ZEROIZED).exists() {
        return Err(RejoinError::NeedsMember(path.to_owned()));
    }
    Ok(source)
}

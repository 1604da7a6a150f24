//! The files of backups: each has its key beside it.

use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use crate::failure::Failure;
use hsmd::provisioning::backup::{Backup, key_file};
use hsmd::storage::private_files::replace;

/// A backup's file and its key's, as they are.
pub(super) struct Copies {
    sealed: Vec<u8>,
    key: Zeroizing<Vec<u8>>,
}

impl Copies {
    pub(super) fn of(backup: &Path) -> Result<Self, Failure> {
        let read = |path: PathBuf| {
            files::read(&path, files::limit::STATE)
                .map_err(|error| Failure::internal(format!("{}: {error}", path.display())))
        };
        Ok(Self { sealed: read(backup.to_owned())?, key: Zeroizing::new(read(key_file(backup))?) })
    }

    pub(super) fn write(&self, backup: &Path) -> Result<(), Failure> {
        replace(&key_file(backup), &self.key).map_err(Failure::internal)?;
        replace(backup, &self.sealed).map_err(Failure::internal)
    }
}

/// Reads a backup, whose key is beside it.
pub(super) fn read_backup(path: &Path) -> Result<Backup, Failure> {
    Backup::read(path, &key_file(path)).map_err(Failure::internal)
}

//! Reads and copies the files of a backup. A backup has two: the encrypted contents, such as `ID.backup`, and next to
//! that file the key that decrypts it, `ID.backup.key`.

use std::path::{Path, PathBuf};

use zeroize::Zeroizing;

use crate::error::ApiError;
use hsmd::provisioning::backup::{Backup, key_file};
use hsmd::storage::private_files::replace;

/// The raw contents of a backup file and of its key file.
pub(super) struct BackupFiles {
    encrypted: Vec<u8>,
    key: Zeroizing<Vec<u8>>,
}

impl BackupFiles {
    pub(super) fn read(backup: &Path) -> Result<Self, ApiError> {
        let read = |path: PathBuf| {
            files::read_regular(&path, files::limit::STATE)
                .map_err(|error| ApiError::internal(format!("{}: {error}", path.display())))
        };
        Ok(Self { encrypted: read(backup.to_owned())?, key: Zeroizing::new(read(key_file(backup))?) })
    }

    pub(super) fn write(&self, backup: &Path) -> Result<(), ApiError> {
        replace(&key_file(backup), &self.key).map_err(ApiError::internal)?;
        replace(backup, &self.encrypted).map_err(ApiError::internal)
    }
}

/// Reads and decrypts a backup.
pub(super) fn read_backup(path: &Path) -> Result<Backup, ApiError> {
    Backup::read(path, &key_file(path)).map_err(ApiError::internal)
}

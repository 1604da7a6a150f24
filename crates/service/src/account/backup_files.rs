//! Reads and copies the files of a backup. A backup has two: the encrypted contents, such as `ID.backup`, and next to
//! that file the key that decrypts it, `ID.backup.key`.

use std::path::Path;

use zeroize::Zeroizing;

use crate::error::ApiError;
use hsmd::provisioning::backup::{Backup, key_file};
use hsmd::storage::private_files::replace;

/// Copies a backup file and its key file, without decrypting the backup.
pub(super) fn copy_backup(from: &Path, to: &Path) -> Result<(), ApiError> {
    let read = |path: &Path| {
        files::read_regular(path, files::limit::STATE)
            .map_err(|error| ApiError::internal(format!("{}: {error}", path.display())))
    };
    let encrypted = read(from)?;
    let key = Zeroizing::new(read(&key_file(from))?);

    replace(&key_file(to), &key).map_err(ApiError::internal)?;
    replace(to, &encrypted).map_err(ApiError::internal)
}

/// Reads and decrypts a backup.
pub(super) fn read_backup(path: &Path) -> Result<Backup, ApiError> {
    Backup::read(path, &key_file(path)).map_err(ApiError::internal)
}

//! The layout of an account's directory, and its state file.
//!
//! ```text
//! account.json                                 the state file
//! lock                                         keeps other processes out
//! control.sock                                 the control socket, while the service runs
//! clusters/CLUSTER/HSM/                        an HSM's directory
//! clusters/CLUSTER/seed.backup                 the source of the next HSM, while the cluster has none
//! clusters/CLUSTER/before-type-change.backup   what a rollback of the HSM type restores
//! backups/BACKUP.backup                        a backup
//! unlisted/                                    clusters, HSMs and backups of which the state has no record
//! ```
//!
//! Each `.backup` file has its key next to it, in a `.backup.key` file. The state file is replaced atomically, so a
//! crash leaves either the old state or the new one.

use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use rustix::io::Errno;

use super::state::{State, VERSION};
use crate::model::names::{BackupId, ClusterId, HsmId};
use files::os_error_text;
use hsmd::storage::private_files::{WriteError, replace_json};

/// An error opening an account's directory.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum OpenError {
    #[error("{path}: {error}", path = .0.display(), error = os_error_text(.1))]
    Directory(PathBuf, io::Error),
    #[error("{}: another hsmd serves this account", .0.display())]
    InUse(PathBuf),
    #[error("{}: not empty, and not an account: it has no {FILE}", .0.display())]
    Foreign(PathBuf),
    #[error("{path}: {1}", path = .0.display())]
    Damaged(PathBuf, String),
    #[error("{path}: version {1} of a later release", path = .0.display())]
    Version(PathBuf, u32),
    #[error(transparent)]
    Write(#[from] WriteError),
}

/// The paths in an account's directory.
#[derive(Clone, Debug)]
pub(super) struct Paths(PathBuf);

const FILE: &str = "account.json";
const LOCK: &str = "lock";
const CLUSTERS: &str = "clusters";
const BACKUPS: &str = "backups";
const UNLISTED: &str = "unlisted";

impl Paths {
    /// Opens the directory, creating it if necessary. The returned file locks it until it is dropped.
    pub(super) fn open(dir: &Path) -> Result<(Self, State, File), OpenError> {
        let failed = |error| OpenError::Directory(dir.to_owned(), error);
        create_private_directory(dir).map_err(|error| match error.kind() {
            // An existing directory is no error, so the path must exist as something else, such as a file.
            ErrorKind::AlreadyExists => failed(Errno::NOTDIR.into()),
            _ => failed(error),
        })?;

        // Use absolute paths, which stay valid if the working directory changes.
        let paths = Self(dir.canonicalize().map_err(failed)?);
        let file = paths.0.join(FILE);
        // A directory without a state file may have only the service's own entries, which remain if the first start was
        // interrupted, or if the state file was lost. They include the temporary file to which the state is written,
        // whose name begins with `.tmp`.
        let is_foreign =
            |name: &str| ![LOCK, CLUSTERS, BACKUPS, UNLISTED].contains(&name) && !name.starts_with(".tmp");
        let mut entries = fs::read_dir(dir).map_err(failed)?.flatten();
        if !file.exists() && entries.any(|entry| is_foreign(&entry.file_name().to_string_lossy())) {
            return Err(OpenError::Foreign(dir.to_owned()));
        }

        let lock = OpenOptions::new().create(true).append(true).mode(0o600).open(paths.0.join(LOCK));
        let lock = lock.map_err(failed)?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => OpenError::InUse(dir.to_owned()),
            TryLockError::Error(error) => failed(error),
        })?;

        for name in [CLUSTERS, BACKUPS] {
            create_private_directory(&paths.0.join(name)).map_err(failed)?;
        }
        if !file.exists() {
            paths.save(&State::default())?;
        }
        Ok((paths, read_state(&file)?, lock))
    }

    pub(super) fn save(&self, state: &State) -> Result<(), WriteError> {
        replace_json(&self.0.join(FILE), state)
    }

    pub(super) fn clusters(&self) -> PathBuf {
        self.0.join(CLUSTERS)
    }

    pub(super) fn backups(&self) -> PathBuf {
        self.0.join(BACKUPS)
    }

    pub(super) fn unlisted(&self) -> PathBuf {
        self.0.join(UNLISTED)
    }

    pub(super) fn cluster(&self, cluster: &ClusterId) -> PathBuf {
        self.clusters().join(cluster.as_str())
    }

    /// Returns an HSM's directory, which `hsmd run` could also open.
    pub(super) fn hsm(&self, cluster: &ClusterId, hsm: &HsmId) -> PathBuf {
        self.cluster(cluster).join(hsm.as_str())
    }

    /// Returns the path of a backup, in the format of `hsmd backup`.
    pub(super) fn backup(&self, backup: &BackupId) -> PathBuf {
        self.backups().join(format!("{backup}.backup"))
    }

    /// Returns the path of the backup from which a cluster without HSMs creates its next one.
    pub(super) fn seed(&self, cluster: &ClusterId) -> PathBuf {
        self.cluster(cluster).join("seed.backup")
    }

    /// Returns the path of the backup that a rollback to the previous HSM type restores.
    pub(super) fn before_type_change(&self, cluster: &ClusterId) -> PathBuf {
        self.cluster(cluster).join("before-type-change.backup")
    }
}

/// Reads the state file. Its version is checked first, so that the file of a later release is not reported as damaged.
fn read_state(file: &Path) -> Result<State, OpenError> {
    let damaged = |error: String| OpenError::Damaged(file.to_owned(), error);
    let text = files::read_regular(file, files::limit::STATE);
    let text = text.map_err(|error| OpenError::Directory(file.to_owned(), io::Error::other(error)))?;
    let value: serde_json::Value = serde_json::from_slice(&text)
        .map_err(|error| damaged(files::json_error(&String::from_utf8_lossy(&text), &error, &error)))?;
    let version = value.get("version").and_then(serde_json::Value::as_u64).unwrap_or_default();
    match u32::try_from(version) {
        Ok(version) if version > VERSION => Err(OpenError::Version(file.to_owned(), version)),
        Ok(_) | Err(_) => serde_path_to_error::deserialize(value).map_err(|error| damaged(error.to_string())),
    }
}

pub(super) fn create_private_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

//! Errors from starting a development cluster.

use std::io;
use std::path::{Path, PathBuf};

use super::ClusterModeError;
use crate::ui::plural::counted;
use files::config::ConfigError;
use files::os_error_text;
use hsmd::provisioning::backup::BackupError;
use hsmd::provisioning::init::InitError;
use hsmd::serving::run::RunError;
use hsmd::storage::directory::DirectoryError;
use protocol::ClusterType;
use wire::anchor::AnchorError;
use wire::pem_file::PemError;

/// An error from starting a development cluster.
#[derive(Debug, thiserror::Error)]
pub enum DevError {
    /// The cluster could not be created.
    #[error(transparent)]
    Init(#[from] InitError),
    /// The directory does not hold a cluster.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The HSM in this directory failed to start.
    #[error("{directory}: {1}", directory = .0.display())]
    Run(PathBuf, RunError),
    /// The configuration in the directory is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The client certificate of the configuration cannot be used.
    #[error(transparent)]
    Identity(#[from] PemError),
    /// The cluster's CA certificate cannot be used.
    #[error("{0}{remedy}", remedy = .0.remedy().map_or_default(|remedy| format!("; {remedy}")))]
    Anchor(#[from] AnchorError),
    /// The directory cannot be shared with other programs.
    #[error("{path}: {error}", path = .0.display(), error = os_error_text(.1))]
    Sharing(PathBuf, io::Error),
    /// The runtime for the HSMs could not be created.
    #[error("no threads for the HSMs: {error}", error = os_error_text(.0))]
    Threads(io::Error),
    /// A temporary directory could not be created.
    #[error("no temporary directory: {error}", error = os_error_text(.0))]
    Temporary(io::Error),
    /// An existing cluster has a different number of HSMs.
    #[error("{}: the cluster there has {}, not {wanted}", directory.display(), counted(*found, "HSM"))]
    OtherSize { directory: PathBuf, found: usize, wanted: u32 },
    /// An existing cluster has a different type.
    #[error("{}: the cluster there is {found}, not {wanted}", directory.display())]
    OtherType { directory: PathBuf, found: ClusterType, wanted: ClusterType },
    /// No backup could be taken for a clone.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The HSM to clone has stopped, or the thread that starts an HSM has panicked.
    #[error("the HSM is not running")]
    NotRunning,
    /// The HSM type does not support the mode.
    #[error(transparent)]
    Mode(#[from] ClusterModeError),
}

impl DevError {
    /// Converts the error with which the HSM in a directory has failed to start.
    pub(super) fn of_run(hsm: &Path, error: RunError) -> Self {
        match error {
            // The message of this error already names the path.
            RunError::Directory(error) => Self::Directory(error),
            error => Self::Run(hsm.to_owned(), error),
        }
    }
}

//! Reads the library's configuration file, and the certificates that the file names, for `C_Initialize`.
//!
//! A server program may initialize the library as root, and then again in worker processes that have lost the
//! environment variables and are not allowed to read the file. So the library keeps what it has read, and falls back on
//! that.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use arc_swap::ArcSwapOption;

use client::Settings;
use embedding::config::{self, SetupError};
use embedding::log;
use files::config::{Log, Pkcs11Cluster};

use crate::error::Error;

/// The configuration that was read last.
static LAST: ArcSwapOption<Setup> = ArcSwapOption::const_empty();

const DEFAULT_PATH: &str = "/opt/cloudhsm/etc/cloudhsm-pkcs11.cfg";

/// A configuration, ready to connect.
pub(crate) struct Setup {
    path: PathBuf,
    /// The clusters, in the order of their slots.
    pub(crate) clusters: Vec<ClusterSetup>,
}

/// The configuration of one cluster.
#[derive(Clone)]
pub(crate) struct ClusterSetup {
    pub(crate) config: Pkcs11Cluster,
    pub(crate) settings: Settings,
}

impl Setup {
    /// Reads the file that the environment names, or else the file that was read last, or else the default file. If the
    /// chosen file is the one that was read last, but can no longer be loaded, this returns its earlier content.
    pub(crate) fn read() -> Result<Arc<Self>, Error> {
        let last = LAST.load_full();
        let path = config::path_from_environment()
            .or_else(|| last.as_ref().map(|last| last.path.clone()))
            .unwrap_or_else(|| DEFAULT_PATH.into());
        let setup = match (Self::load(&path), last) {
            (Ok(setup), _) => Arc::new(setup),
            (Err(_), Some(last)) if last.path == path => last,
            (Err(reason), _) => {
                // The log starts when a configuration has been parsed. If none has, use the default log for the error.
                log::start(&Log::default());
                return Err(Error::NotConfigured(reason.to_string()));
            }
        };
        LAST.store(Some(Arc::clone(&setup)));
        Ok(setup)
    }

    fn load(path: &Path) -> Result<Self, SetupError> {
        let config = config::load(path)?;
        let clusters = config.clusters().map(ClusterSetup::load).collect::<Result<_, _>>()?;
        Ok(Self { path: path.to_owned(), clusters })
    }
}

impl ClusterSetup {
    fn load(cluster: &Pkcs11Cluster) -> Result<Self, SetupError> {
        Ok(Self { config: cluster.clone(), settings: config::settings(cluster)? })
    }
}

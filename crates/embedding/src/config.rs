//! Reads a library's configuration, and all files that it names.
//!
//! A host program, such as a web server, may load a library as root and then use it in worker processes that are not
//! allowed to read those files. So all files are read at the start.

use std::env;
use std::path::{Path, PathBuf};

use client::Settings;
use client::cluster::Owner;
use files::config::{ConfigError, Pkcs11Cluster, Pkcs11Config};
use wire::anchor::AnchorError;
use wire::pem_file::PemError;

use crate::log;

const VARIABLE: &str = "CLOUDHSM_CONFIG_FILENAME";

/// The reason why a configuration cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// The configuration is missing or invalid.
    #[error("{0}; the variable {VARIABLE} can name a different configuration")]
    Config(#[from] ConfigError),
    /// The CA certificate is missing or invalid.
    #[error("{0}{remedy}", remedy = .0.remedy().map_or_default(|remedy| format!("; {remedy}")))]
    Anchor(#[from] AnchorError),
    /// The client certificate or its key is missing or invalid.
    #[error(transparent)]
    Identity(#[from] PemError),
}

/// Returns the path in `CLOUDHSM_CONFIG_FILENAME`, which replaces a library's default path.
#[must_use]
pub fn path_from_environment() -> Option<PathBuf> {
    env::var_os(VARIABLE).map(PathBuf::from)
}

/// Reads a configuration, starts the log that it describes, and logs its warnings.
///
/// # Errors
///
/// If the file is missing or invalid.
pub fn load(path: &Path) -> Result<Pkcs11Config, SetupError> {
    let config = Pkcs11Config::load(path)?;
    log::start(&config.logging);
    config.warnings().iter().for_each(|warning| tracing::warn!("{warning}"));
    Ok(config)
}

/// Returns settings with which a client connects without reading any file.
///
/// # Errors
///
/// If the CA certificate, the client certificate or its key cannot be used.
pub fn settings(cluster: &Pkcs11Cluster) -> Result<Settings, SetupError> {
    let mut settings = Settings::of(cluster)?;
    // The seeds are the HSMs that the configuration lists. Load each seed's CA certificate now, because the client
    // would otherwise read the file at each connection.
    for seed in &mut settings.seeds {
        seed.owner = Owner::Known(seed.anchor()?);
    }
    Ok(settings)
}

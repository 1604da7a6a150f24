//! Writes the files that clients need to reach a cluster: the CA certificate and their configurations. A directory with
//! all these files is a *bundle*. None of the files is secret.
//!
//! The *console* is the tool `cloudhsm_mgmt_util`.

use std::fs::{self, Permissions};
use std::io;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::replaced_file::{Copies, replace_keeping_copy};
use crate::storage::directory::{
    CA, CONFIG, CSR, DirectoryError, PKCS11_CONFIG, hsm_directories, read_settings,
};
use crate::storage::private_files::{WriteError, json, write_json};
use files::config::{Config, Pkcs11Config, ServerConfig};
use files::{os_error_text, unreadable};
use protocol::device::Member;
use wire::pem_file::load_chain;

pub use super::replaced_file::ReplacedFile;

/// An error from writing a client bundle.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum BundleError {
    #[error(transparent)]
    Cluster(#[from] DirectoryError),
    #[error("{}: the cluster is not initialized; see `hsmd cluster initialize`", .0.display())]
    NotInitialized(PathBuf),
    #[error("{}: this directory holds an HSM's secrets; write the bundle to a different one", .0.display())]
    HoldsSecrets(PathBuf),
    #[error("{}: belongs to another cluster", .0.display())]
    OtherCluster(PathBuf),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error("{path}: {error}", path = .0.display(), error = os_error_text(.1))]
    Io(PathBuf, io::Error),
}

/// Which of the files that a bundle replaces are kept as copies, and whether another cluster's bundle is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replacement {
    /// Keeps a copy of each file with other content, and writes nothing over another cluster's bundle.
    OwnBundle,
    /// Keeps a copy of each file with other content, and also replaces another cluster's bundle.
    AnyBundle,
    /// Replaces any bundle. Keeps only a configuration that loses a setting, or whose settings cannot be read.
    Forced,
}

/// The names of the configuration files of the components of Client SDK 5, which all have one format.
const SDK5_CONFIGS: [&str; 5] = [
    PKCS11_CONFIG,
    "cloudhsm-cli.cfg",
    "cloudhsm-jce.cfg",
    "cloudhsm-dyn.cfg",
    "cloudhsm-openssl-provider.cfg",
];
/// The name of the configuration file that `key_mgmt_util` reads by default.
const CLIENT_CONFIG: &str = "cloudhsm_client.cfg";

/// Writes the CA certificate and the configurations of all clients into the directory `out`. New files are readable by
/// everyone, and the bundle still works after it is moved to another path. A replaced file is kept as `FILE.bak`,
/// `FILE.bak2` and so on, unless the directory takes no new file, and is passed to `report`.
///
/// If the HSMs do not listen where their settings say, `sockets` replace the members' addresses, in order.
///
/// # Errors
///
/// Fails if the cluster cannot be read, a file cannot be written, or `replacement` protects the bundle in `out`.
pub fn write_bundle(
    cluster: &Path,
    out: &Path,
    replacement: Replacement,
    sockets: &[SocketAddr],
    mut report: impl FnMut(&ReplacedFile),
) -> Result<(), BundleError> {
    // The CA certificate and the list of members are read from the cluster's first HSM.
    let hsm = hsm_directories(cluster)?.into_iter().next().unwrap_or_default();
    if hsm.join(CSR).exists() {
        return Err(BundleError::NotInitialized(cluster.to_owned()));
    }
    if hsm_directories(out).is_ok() {
        return Err(BundleError::HoldsSecrets(out.to_owned()));
    }

    let ca = files::read_regular(hsm.join(CA), files::limit::CONFIG).map_err(unreadable(&hsm.join(CA)));
    let ca = ca.map_err(DirectoryError::from)?;

    let mut members = read_settings(&hsm)?.members;
    for (member, socket) in members.iter_mut().zip(sockets) {
        member.hostname = socket.ip().to_string();
        member.port = socket.port();
    }
    if replacement == Replacement::OwnBundle
        && let Some(file) = foreign_file(out, &hsm, &members)
    {
        return Err(BundleError::OtherCluster(file));
    }

    let (console_config, sdk5_config) = configs(&members, Path::new("."));
    let failed = |error| BundleError::Io(out.to_owned(), error);
    let console_config = json(&console_config).map_err(failed)?;
    let sdk5_config = json(&sdk5_config).map_err(failed)?;
    // `key_mgmt_util` accepts the console's format under the name that it reads by default.
    let mut contents = vec![(CA, &ca), (CONFIG, &console_config), (CLIENT_CONFIG, &console_config)];
    contents.extend(SDK5_CONFIGS.map(|name| (name, &sdk5_config)));

    let copies = match replacement {
        Replacement::OwnBundle | Replacement::AnyBundle => Copies::All,
        Replacement::Forced => Copies::OfLostSettings,
    };
    fs::create_dir_all(out).map_err(failed)?;
    for (name, content) in contents {
        let path = out.join(name);
        let is_new = !path.exists();
        if let Some(replaced) = replace_keeping_copy(path.clone(), content, copies)? {
            report(&replaced);
        }
        // A new file was created private. A file that existed before keeps its mode.
        if is_new {
            fs::set_permissions(&path, Permissions::from_mode(0o644)).map_err(failed)?;
        }
    }
    Ok(())
}

/// Returns the configurations of the console and of the PKCS #11 library, for a directory that also holds the
/// CA certificate.
#[must_use]
pub fn configs(members: &[Member], directory: &Path) -> (Config, Pkcs11Config) {
    let ca = directory.join(CA);
    let servers = members.iter().map(|member| ServerConfig::new(&member.hostname, member.port, &ca));
    let addresses: Vec<_> = members.iter().map(|member| (member.hostname.clone(), member.port)).collect();
    (Config::of(servers).created_in(directory), Pkcs11Config::of(&addresses, &ca).created_in(directory))
}

/// Writes the client configurations into `staging`, a temporary directory that will be renamed to the cluster's
/// directory, `destination`.
pub(super) fn write_configs(
    staging: &Path,
    members: &[Member],
    destination: &Path,
) -> Result<(), WriteError> {
    let (console_config, sdk5_config) = configs(members, destination);
    write_json(&staging.join(CONFIG), &console_config)?;
    write_json(&staging.join(PKCS11_CONFIG), &sdk5_config)
}

/// Returns the file that shows that `out` belongs to another cluster: either a different CA, or a configuration that
/// lists none of these members. `hsm` is the directory of one of the members.
fn foreign_file(out: &Path, hsm: &Path, members: &[Member]) -> Option<PathBuf> {
    if !out.join(CA).exists() {
        return None;
    }
    if load_chain(&out.join(CA)).ok() != load_chain(&hsm.join(CA)).ok() {
        return Some(out.join(CA));
    }
    let is_member =
        |server: &ServerConfig| members.iter().any(|member| server.is_at(&member.hostname, member.port));
    let config = Config::load(&out.join(CONFIG)).ok()?;
    (!config.entries().iter().any(is_member)).then(|| out.join(CONFIG))
}

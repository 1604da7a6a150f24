//! Edits the HSM addresses and the client certificate in the configuration files, for `configure` and its relatives,
//! such as `configure-pkcs11`. "The console" is `cloudhsm_mgmt_util`.
//!
//! [`Files::prepare`] reads and validates everything, and contacts the HSM if necessary, without changing any file. It
//! returns a [`Plan`], in which each [`Replacement`] replaces one file. To *stage* a change is to prepare it in this
//! way, so that only [`Replacement::commit`] is left to do.

mod advice;
mod client_file;
mod cluster_directory;
mod component;
mod console_file;
mod document;
mod pkcs11_file;
mod replace;
mod template;

use std::path::PathBuf;
use std::slice;

use client::cluster::{DiscoveryError, authenticated_members, authenticated_members_of};
use client_file::ClientFile;
use console_file::ConsoleFile;
use files::config::{ConfigError, ServerConfig, Warning};
use hsmd::storage::directory::is_ca_of_own_cluster;
use replace::ChangeKind;
use wire::Limits;
use wire::identity::TlsIdentity;
use wire::pem_file::PemError;
use wire::verifier::{self, IdentityError};

pub(crate) use advice::{
    advice, describe_config_error, describe_missing_installation, exec_advice, update_command,
};
pub use component::Component;
pub(crate) use pkcs11_file::{
    AvailabilityCheck, CLI_FILE, ClusterSelector, PKCS11_FILE, Pkcs11Settings, remove_cluster,
};
pub(crate) use replace::{ReplaceError, Replacement};
pub(crate) use template::ConfigTemplate;

/// The path of the client daemon's configuration in AWS's package.
pub(crate) const CLIENT_FILE: &str = "/opt/cloudhsm/etc/cloudhsm_client.cfg";

/// The path of the console's configuration in AWS's package.
pub(crate) const CONSOLE_FILE: &str = "/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg";

/// A requested update of the files.
pub enum Update {
    /// Sets a single HSM.
    Server(HostPort),
    /// Sets all members of the cluster, as listed by the HSM in cloudhsm_client.cfg. If a port is given, that HSM is
    /// contacted on the given port instead of the file's.
    Members(Option<u16>),
    /// Sets all members of the cluster, as listed by this HSM.
    Cluster(HostPort),
    /// Installs the cluster that `hsmd cluster init` created in this directory, with its CA certificate.
    Directory(PathBuf),
    /// Sets the client certificate and its private key.
    Ssl {
        /// The path of the certificate, in PEM.
        certificate: PathBuf,
        /// The path of the private key, in PEM and without a passphrase.
        pkey: PathBuf,
    },
}

/// The address of an HSM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostPort {
    /// An IP address or a host name.
    pub hostname: String,
    /// The TCP port, which is 2225 by default.
    pub port: u16,
}

/// The files to edit. If neither is given, both are edited at their default paths. If only one is given, the other is
/// used only by an update that cannot do without it.
pub struct Files {
    /// The path of cloudhsm_client.cfg, which names one HSM.
    pub client: Option<PathBuf>,
    /// The path of cloudhsm_mgmt_util.cfg, which lists all HSMs.
    pub console: Option<PathBuf>,
}

/// A validated update that is ready to be applied.
pub struct Plan {
    /// Warnings about the files' current contents.
    pub warnings: Vec<Warning>,
    /// One replacement for each file, in the order in which to apply them.
    pub replacements: Vec<Replacement>,
}

/// An error in preparing an update. No file has been changed.
#[derive(Debug, thiserror::Error)]
pub enum ConfigureError {
    /// A file cannot be read or replaced.
    #[error(transparent)]
    File(#[from] ReplaceError),
    /// Both files are missing.
    #[error("{0}\n{1}")]
    Files(ReplaceError, ReplaceError),
    /// A file is not a valid configuration, or would not be after the update.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The HSM did not list its cluster's members.
    #[error(transparent)]
    Members(#[from] DiscoveryError),
    /// The HSM failed authentication against the CA certificate.
    #[error("{0}\n{path} must be the customerCA.crt of this HSM's cluster", path = .1.display())]
    NotProved(DiscoveryError, PathBuf),
    /// The HSM cannot be authenticated, because the CA certificate is missing.
    #[error("{0}\nCopy the customerCA.crt of this HSM's cluster to {path}", path = .1.display())]
    NoCa(DiscoveryError, PathBuf),
    /// The HSM cannot be authenticated, because the path of the CA certificate begins with `~/`.
    #[error("{0}\n{path}: {hint}", path = .1.display(), hint = files::TILDE_HINT)]
    UnexpandedCa(DiscoveryError, PathBuf),
    /// The client certificate or its key cannot be used.
    #[error(transparent)]
    Identity(#[from] PemError),
    /// No HSM would accept this certificate with this private key.
    #[error("{certificate} and {pkey}: {2}", certificate = .0.display(), pkey = .1.display())]
    Pair(PathBuf, PathBuf, IdentityError),
    /// The directory contains no cloudhsm_mgmt_util.cfg.
    #[error("{}: not a cluster directory (`hsmd cluster init DIR` creates one)", .0.display())]
    NoCluster(PathBuf),
    /// The file has no cluster with this ID.
    #[error("{path}: no cluster has the ID {1}", path = .0.display())]
    NoSuchCluster(PathBuf, String),
    /// The file has several clusters, and none was selected.
    #[error(
        "{}: the file has several clusters; select one with `--cluster-id`, or add one with `add-cluster` \
         (configure-cli, configure-pkcs11)",
        .0.display()
    )]
    SeveralClusters(PathBuf),
    /// The last cluster cannot be removed, because the file would be useless.
    #[error("{path}: {1} is the only cluster, and cannot be removed", path = .0.display())]
    OnlyCluster(PathBuf, String),
    /// A path is not valid UTF-8, which JSON requires.
    #[error("{}: the path cannot be written in a configuration file", .0.display())]
    Path(PathBuf),
}

impl Files {
    /// Stages an update of all affected files.
    ///
    /// # Errors
    ///
    /// Fails if any part of the update is impossible.
    pub async fn prepare(&self, update: &Update, limits: Limits) -> Result<Plan, ConfigureError> {
        match update {
            Update::Server(address) => self.set_server(address),
            Update::Members(port) => self.update_members(*port, limits).await,
            Update::Cluster(address) => self.update_cluster(address, limits).await,
            Update::Directory(cluster) => self.copy_cluster(cluster, &[]),
            Update::Ssl { certificate, pkey } => self.set_identity(certificate.clone(), pkey.clone()),
        }
    }

    fn set_server(&self, address: &HostPort) -> Result<Plan, ConfigureError> {
        let (client, console) = require_both(self.open_client(), self.open_console())?;
        let warnings = warnings(client.as_ref(), console.as_ref());
        let client = client.map(|file| file.set_server(address)).transpose()?;
        let console = console.map(|file| file.set_server(address)).transpose()?;
        Ok(Plan { warnings, replacements: client.into_iter().chain(console).collect() })
    }

    async fn update_members(&self, port: Option<u16>, limits: Limits) -> Result<Plan, ConfigureError> {
        let client = ClientFile::open(self.client.clone().unwrap_or(CLIENT_FILE.into()));
        let (client, console) = require_both(client, self.open_required_console())?;
        let warnings = warnings(Some(&client), Some(&console));
        // The seeds are the servers to ask for the members. They have the address from the client's file, and all other
        // settings from the console's file.
        let addresses = client.servers()?.into_iter();
        let addresses = addresses.map(|address| HostPort { port: port.unwrap_or(address.port), ..address });
        let seeds: Vec<_> = addresses.map(|address| console.server_at(&address)).collect();
        let members = authenticated_members_of(&seeds, limits).await;
        let members = members.map_err(|error| discovery_error(error, &seeds))?;
        Ok(Plan { warnings, replacements: vec![console.set_servers(&members, ChangeKind::Members)?] })
    }

    async fn update_cluster(&self, address: &HostPort, limits: Limits) -> Result<Plan, ConfigureError> {
        let (client, console) = require_both(self.open_client(), self.open_required_console())?;
        let warnings = warnings(client.as_ref(), Some(&console));
        let server = console.server_at(address);
        let members = authenticated_members(&server, limits)
            .await
            .map_err(|error| discovery_error(error, slice::from_ref(&server)))?;
        let client = client.map(|file| file.set_server(address)).transpose()?;
        let replacements =
            client.into_iter().chain([console.set_servers(&members, ChangeKind::Server)?]).collect();
        Ok(Plan { warnings, replacements })
    }

    fn set_identity(&self, certificate: PathBuf, pkey: PathBuf) -> Result<Plan, ConfigureError> {
        let (client, console) = require_both(self.open_client(), self.open_console())?;
        let warnings = warnings(client.as_ref(), console.as_ref());
        let identity = TlsIdentity::load(&certificate, &pkey)?;
        if let Err(reason) = verifier::check(&identity) {
            return Err(ConfigureError::Pair(certificate, pkey, reason));
        }
        let certificate = path_text(certificate)?;
        let pkey = path_text(pkey)?;
        let client = client.map(|file| file.set_identity(&certificate, &pkey)).transpose()?;
        let console = console.map(|file| file.set_identity(&certificate, &pkey)).transpose()?;
        Ok(Plan { warnings, replacements: client.into_iter().chain(console).collect() })
    }

    /// Opens cloudhsm_client.cfg. Returns `None` if only the console's file was given.
    fn open_client(&self) -> Result<Option<ClientFile>, ConfigureError> {
        let (client, _) = self.paths();
        client.map(|path| ClientFile::open(path.to_owned())).transpose()
    }

    /// Opens cloudhsm_mgmt_util.cfg. Returns `None` if only the client's file was given.
    fn open_console(&self) -> Result<Option<ConsoleFile>, ConfigureError> {
        let (_, console) = self.paths();
        console.map(|path| ConsoleFile::open(path.to_owned())).transpose()
    }

    /// Opens cloudhsm_mgmt_util.cfg, at its default path if none was given.
    fn open_required_console(&self) -> Result<ConsoleFile, ConfigureError> {
        ConsoleFile::open(self.console.clone().unwrap_or(CONSOLE_FILE.into()))
    }
}

/// Combines the results of opening both files. If both are missing, the error names both, so that the user can create
/// them in one go.
fn require_both<A, B>(
    client: Result<A, ConfigureError>,
    console: Result<B, ConfigureError>,
) -> Result<(A, B), ConfigureError> {
    use ConfigureError::{File, Files};
    match (client, console) {
        (Err(File(one @ ReplaceError::Missing(..))), Err(File(other @ ReplaceError::Missing(..)))) => {
            Err(Files(one, other))
        }
        (client, console) => Ok((client?, console?)),
    }
}

/// Converts the error from asking `seeds` for the cluster's members. If the HSM has not proved that it belongs to the
/// cluster, the result names the CA certificate's file, and says whether that file is missing. The file in a
/// cluster's own directory is not named, because the user might then overwrite it.
fn discovery_error(error: DiscoveryError, seeds: &[ServerConfig]) -> ConfigureError {
    match (error, seeds.first()) {
        (error @ DiscoveryError::NotProved { .. }, Some(server)) if !server.owner_cert_path().exists() => {
            let path = server.owner_cert_path();
            if files::is_unexpanded(path) {
                return ConfigureError::UnexpandedCa(error, path.to_owned());
            }
            ConfigureError::NoCa(error, std::path::absolute(path).unwrap_or_else(|_| path.to_owned()))
        }
        (error @ DiscoveryError::NotProved { .. }, Some(server))
            if !is_ca_of_own_cluster(server.owner_cert_path()) =>
        {
            ConfigureError::NotProved(error, server.owner_cert_path().to_owned())
        }
        (error, _) => error.into(),
    }
}

fn warnings(client: Option<&ClientFile>, console: Option<&ConsoleFile>) -> Vec<Warning> {
    let client = client.map(ClientFile::warnings).into_iter().flatten();
    client.chain(console.map(ConsoleFile::warnings).into_iter().flatten()).cloned().collect()
}

/// Returns a path as it is written into a configuration file. The path is made absolute, because the programs that read
/// the file run in other directories.
fn path_text(path: PathBuf) -> Result<String, ConfigureError> {
    let absolute = std::path::absolute(&path).ok();
    absolute.as_deref().and_then(std::path::Path::to_str).map(str::to_owned).ok_or(ConfigureError::Path(path))
}

/// Checks the syntax of an IP address or host name, without resolving it.
///
/// # Errors
///
/// Returns a description of the expected form.
pub(crate) fn hostname(word: &str) -> Result<String, String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-_:".contains(&byte);
    if word.is_empty() || word.starts_with('-') || !word.bytes().all(is_allowed) {
        return Err("expected an IP address or a host name".to_owned());
    }
    if word.contains(':') && word.parse::<std::net::Ipv6Addr>().is_err() {
        return Err("expected an address without a port; pass the port with --port".to_owned());
    }
    Ok(word.to_owned())
}

//! Editing the configuration files: which HSMs there are, and the client certificate.
//!
//! [`Files::prepare`] reads and checks everything, asks the HSM if it has to, and changes nothing. Each [`Replacement`]
//! of the [`Plan`] that it returns then replaces one file.

mod advice;
mod client_file;
mod cluster_folder;
mod component;
mod console_file;
mod document;
mod pkcs11_file;
mod replace;
mod template;

use std::path::PathBuf;
use std::slice;

use client::cluster::{NoMembers, proven_members, proven_members_of};
use client_file::ClientFile;
use console_file::ConsoleFile;
use files::config::{ConfigError, ServerConfig, Warning};
use replace::Change;
use wire::Limits;
use wire::identity::TlsIdentity;
use wire::pem_file::PemError;
use wire::verifier::{self, Unusable};

pub use advice::{advice, no_config, update_command};
pub use component::Component;
pub use pkcs11_file::{CLI_FILE, PKCS11_FILE, Pkcs11Settings, WhichCluster, remove_cluster};
pub use replace::{ReplaceError, Replacement};
pub use template::ConfigTemplate;

/// The client daemon's configuration, where the original's package puts it.
pub const CLIENT_FILE: &str = "/opt/cloudhsm/etc/cloudhsm_client.cfg";

/// The console's configuration, where the original's package puts it.
pub const CONSOLE_FILE: &str = "/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg";

/// An update of the files.
pub enum Update {
    /// One HSM.
    Server(HostPort),
    /// All HSMs of the cluster. The HSM in the client's file lists them; this is its port, if not the one in that file.
    Members(Option<u16>),
    /// All HSMs of the cluster. This HSM lists them.
    Cluster(HostPort),
    /// The cluster that `hsmd cluster init` has made in this folder, with its CA certificate.
    Folder(PathBuf),
    /// The clients' certificate and private key.
    Ssl {
        /// PEM.
        certificate: PathBuf,
        /// PEM, without a pass phrase.
        pkey: PathBuf,
    },
}

/// Where an HSM listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostPort {
    /// An IP address or a name.
    pub hostname: String,
    /// 2225 by default.
    pub port: u16,
}

/// The files to edit: those that are given, or both at their usual places if none is.
pub struct Files {
    /// The client daemon's file, which names one HSM.
    pub client: Option<PathBuf>,
    /// The console's file, which names all HSMs.
    pub console: Option<PathBuf>,
}

/// An update that can be made.
pub struct Plan {
    /// Things that the files should not have.
    pub warnings: Vec<Warning>,
    /// One for each file, in the order in which to make them.
    pub replacements: Vec<Replacement>,
}

/// Why no file is changed.
#[derive(Debug, thiserror::Error)]
pub enum ConfigureError {
    /// A file cannot be read or replaced.
    #[error(transparent)]
    File(#[from] ReplaceError),
    /// Both are missing.
    #[error("{0}\n{1}")]
    Files(ReplaceError, ReplaceError),
    /// A file is not a valid configuration, or would not be one afterwards.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The HSM does not list its cluster.
    #[error(transparent)]
    Members(#[from] NoMembers),
    /// The HSM does not prove that it belongs to the cluster whose CA certificate is there.
    #[error("{0}\n{path} must be the customerCA.crt of this HSM's cluster", path = .1.display())]
    NotProved(NoMembers, PathBuf),
    /// There is no CA certificate by which the HSM could prove it.
    #[error(
        "{0}\n{path} must be the customerCA.crt of this HSM's cluster; `configure --cluster DIR` installs it from a \
         cluster directory",
        path = .1.display()
    )]
    NoCa(NoMembers, PathBuf),
    /// The client certificate or its key cannot be used.
    #[error(transparent)]
    Identity(#[from] PemError),
    /// No HSM would accept this certificate with this private key.
    #[error("{certificate} and {pkey}: {2}", certificate = .0.display(), pkey = .1.display())]
    Pair(PathBuf, PathBuf, Unusable),
    /// There is no console's file in the folder.
    #[error("{}: not the folder of a cluster (`hsmd cluster init --dir` makes one)", .0.display())]
    NoCluster(PathBuf),
    /// No cluster of the file has this id.
    #[error("{path}: no cluster has the id {1}", path = .0.display())]
    NoSuchCluster(PathBuf, String),
    /// An edit could be meant for any of the file's clusters.
    #[error(
        "{}: the file has several clusters; select one with `--cluster-id`, or add one with `add-cluster` \
         (configure-cli, configure-pkcs11)",
        .0.display()
    )]
    SeveralClusters(PathBuf),
    /// Without a cluster, the file would be of no use.
    #[error("{path}: {1} is the only cluster, and stays", path = .0.display())]
    OnlyCluster(PathBuf, String),
    /// JSON is text; a path need not be.
    #[error("{}: the path cannot be written in a configuration file", .0.display())]
    Path(PathBuf),
}

impl Files {
    /// Stages an update of all files that it concerns.
    ///
    /// # Errors
    ///
    /// If any part of it cannot be done.
    pub async fn prepare(&self, update: &Update, limits: Limits) -> Result<Plan, ConfigureError> {
        match update {
            Update::Server(address) => self.name_server(address),
            Update::Members(port) => self.find_members(*port, limits).await,
            Update::Cluster(address) => self.find_cluster(address, limits).await,
            Update::Folder(cluster) => self.copy_cluster(cluster),
            Update::Ssl { certificate, pkey } => self.name_identity(certificate.clone(), pkey.clone()),
        }
    }

    fn name_server(&self, address: &HostPort) -> Result<Plan, ConfigureError> {
        let (client, console) = both(self.open_client(), self.open_console())?;
        let warnings = warnings(client.as_ref(), console.as_ref());
        let client = client.map(|file| file.name_server(address)).transpose()?;
        let console = console.map(|file| file.name_server(address)).transpose()?;
        Ok(Plan { warnings, replacements: client.into_iter().chain(console).collect() })
    }

    async fn find_members(&self, port: Option<u16>, limits: Limits) -> Result<Plan, ConfigureError> {
        let client = ClientFile::open(self.client.clone().unwrap_or(CLIENT_FILE.into()));
        let (client, console) = both(client, self.open_the_console())?;
        let warnings = warnings(Some(&client), Some(&console));
        let named = client.servers()?.into_iter();
        let seeds = named.map(|named| HostPort { port: port.unwrap_or(named.port), ..named });
        let seeds: Vec<_> = seeds.map(|seed| console.server_at(&seed)).collect();
        let members = proven_members_of(&seeds, limits).await;
        let members = members.map_err(|error| no_members(error, &seeds))?;
        Ok(Plan { warnings, replacements: vec![console.name_servers(&members, Change::Members)?] })
    }

    async fn find_cluster(&self, address: &HostPort, limits: Limits) -> Result<Plan, ConfigureError> {
        let (client, console) = both(self.open_client(), self.open_the_console())?;
        let warnings = warnings(client.as_ref(), Some(&console));
        let server = console.server_at(address);
        let members = proven_members(&server, limits)
            .await
            .map_err(|error| no_members(error, slice::from_ref(&server)))?;
        let client = client.map(|file| file.name_server(address)).transpose()?;
        let replacements =
            client.into_iter().chain([console.name_servers(&members, Change::Server)?]).collect();
        Ok(Plan { warnings, replacements })
    }

    fn name_identity(&self, certificate: PathBuf, pkey: PathBuf) -> Result<Plan, ConfigureError> {
        let (client, console) = both(self.open_client(), self.open_console())?;
        let warnings = warnings(client.as_ref(), console.as_ref());
        let identity = TlsIdentity::load(&certificate, &pkey)?;
        if let Err(reason) = verifier::check(&identity) {
            return Err(ConfigureError::Pair(certificate, pkey, reason));
        }
        let (certificate, pkey) = (path_text(certificate)?, path_text(pkey)?);
        let client = client.map(|file| file.name_identity(&certificate, &pkey)).transpose()?;
        let console = console.map(|file| file.name_identity(&certificate, &pkey)).transpose()?;
        Ok(Plan { warnings, replacements: client.into_iter().chain(console).collect() })
    }

    fn open_client(&self) -> Result<Option<ClientFile>, ConfigureError> {
        let path = match (&self.client, &self.console) {
            (Some(path), _) => path.clone(),
            (None, Some(_)) => return Ok(None),
            (None, None) => CLIENT_FILE.into(),
        };
        ClientFile::open(path).map(Some)
    }

    fn open_console(&self) -> Result<Option<ConsoleFile>, ConfigureError> {
        if self.console.is_none() && self.client.is_some() {
            return Ok(None);
        }
        self.open_the_console().map(Some)
    }

    fn open_the_console(&self) -> Result<ConsoleFile, ConfigureError> {
        ConsoleFile::open(self.console.clone().unwrap_or(CONSOLE_FILE.into()))
    }
}

/// Names both files if both are missing: otherwise the second one would show only after the first is made.
fn both<A, B>(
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

fn no_members(error: NoMembers, asked: &[ServerConfig]) -> ConfigureError {
    match (error, asked.first()) {
        (error @ NoMembers::NotProved { .. }, Some(server)) if !server.owner_cert_path().exists() => {
            ConfigureError::NoCa(error, server.owner_cert_path().to_owned())
        }
        (error @ NoMembers::NotProved { .. }, Some(server)) => {
            ConfigureError::NotProved(error, server.owner_cert_path().to_owned())
        }
        (error, _) => error.into(),
    }
}

fn warnings(client: Option<&ClientFile>, console: Option<&ConsoleFile>) -> Vec<Warning> {
    let client = client.map(ClientFile::warnings).into_iter().flatten();
    client.chain(console.map(ConsoleFile::warnings).into_iter().flatten()).cloned().collect()
}

/// Makes it absolute, as the programs that read the files run in other folders.
fn path_text(path: PathBuf) -> Result<String, ConfigureError> {
    let absolute = std::path::absolute(&path).ok();
    absolute.as_deref().and_then(std::path::Path::to_str).map(str::to_owned).ok_or(ConfigureError::Path(path))
}

/// Checks an IP address or a name, as far as one sees without a resolver: the next program would stumble over the rest.
///
/// # Errors
///
/// Says what it should be.
pub fn hostname(word: &str) -> Result<String, String> {
    let is_part = |byte: u8| byte.is_ascii_alphanumeric() || b".-_:".contains(&byte);
    if word.is_empty() || word.starts_with('-') || !word.bytes().all(is_part) {
        return Err("an IP address or a host name".to_owned());
    }
    if word.contains(':') && word.parse::<std::net::Ipv6Addr>().is_err() {
        return Err("an address without a port; pass the port with --port".to_owned());
    }
    Ok(word.to_owned())
}

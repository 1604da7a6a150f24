//! `cloudhsm_client.cfg`: the configuration of AWS's client daemon, which names one HSM of the cluster.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::console::{Config, ConfigError, ServerConfig};
use super::format::{Format, explain};
use super::home::Home;
use super::warning::Warning;
use super::{lenient, placeholder};
use protocol::message::{CLIENT_PORT, PORT};

/// The configuration of `key_mgmt_util`, which accepts two formats.
pub enum KeyConfig {
    /// A `cloudhsm_client.cfg`. The file names one HSM, from which the other HSMs of the cluster are discovered.
    Client(ClientConfig),
    /// A `cloudhsm_mgmt_util.cfg`, which lists all HSMs.
    Console(Config),
}

/// The contents of a `cloudhsm_client.cfg`. Settings that concern only AWS's daemon, such as its socket, are ignored.
#[derive(Clone, Debug, Deserialize)]
pub struct ClientConfig {
    client: Client,
    server: SeedServer,
    #[serde(default)]
    ssl: ClientCertificate,
    #[serde(skip)]
    home: Option<Home>,
    #[serde(skip)]
    warnings: Vec<Warning>,
}

#[derive(Clone, Debug, Deserialize)]
struct Client {
    #[serde(default = "default_minimum_nodes")]
    create_object_minimum_nodes: usize,
    /// The cluster's CA certificate, `customerCA.crt`.
    e2e_owner_crt_path: PathBuf,
}

/// The HSM that a client connects to first, in order to discover the others.
#[derive(Clone, Debug, Deserialize)]
struct SeedServer {
    hostname: String,
    port: u16,
}

#[derive(Clone, Debug, Default, Deserialize)]
struct ClientCertificate {
    #[serde(default)]
    certificate: PathBuf,
    #[serde(default)]
    pkey: PathBuf,
}

impl KeyConfig {
    /// Reads a file in either format. The key `servers` identifies a `cloudhsm_mgmt_util.cfg`.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or in neither format.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let text = super::read_text(path)?;
        if Format::Console.matches(&text) {
            return Config::from_text(path, &text)?.require_address(path).map(Self::Console);
        }
        let config = ClientConfig::parse(path, &text, &[Format::Client, Format::Console])?;
        config.require_address(path)?;
        Ok(Self::Client(config))
    }

    /// Returns the problems that were tolerated in the file.
    #[must_use]
    pub fn warnings(&self) -> &[Warning] {
        match self {
            Self::Client(config) => config.warnings(),
            Self::Console(config) => config.warnings(),
        }
    }

    /// Returns how many HSMs must receive a new token key. A key that reaches fewer is deleted again.
    #[must_use]
    pub fn minimum_nodes(&self) -> usize {
        match self {
            Self::Client(config) => config.client.create_object_minimum_nodes.max(1),
            Self::Console(_) => default_minimum_nodes(),
        }
    }
}

impl ClientConfig {
    /// Parses a file's text. `path` appears in errors and warnings.
    ///
    /// # Errors
    ///
    /// Fails if the text is not JSON, or a setting is missing or invalid.
    pub fn from_text(path: &Path, text: &str) -> Result<Self, ConfigError> {
        Self::parse(path, text, &[Format::Client])
    }

    /// Parses the text of a `cloudhsm_client.cfg`. `accepted` lists the formats that the calling program reads, so that
    /// an error can suggest the right file.
    fn parse(path: &Path, text: &str, accepted: &[Format]) -> Result<Self, ConfigError> {
        let read = lenient::read::<Self>(path, text);
        let (config, warnings) =
            read.map_err(|message| ConfigError::Invalid(path.to_owned(), explain(text, accepted, message)))?;
        Ok(Self { home: Home::of(path), warnings, ..config })
    }

    /// Returns the problems that were tolerated in the file.
    #[must_use]
    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// Checks that the file names an HSM. `path` appears in the error.
    ///
    /// # Errors
    ///
    /// Fails if the file still contains the [placeholder](super::PLACEHOLDER).
    pub fn require_address(&self, path: &Path) -> Result<(), ConfigError> {
        placeholder::refuse(path, [self.server.hostname.as_str()].into_iter(), "`configure -a IP`")
    }

    /// Returns the configured HSM once for each port on which it may listen, in the order in which to try them. If the
    /// file has AWS's client port, 2223, the ports are 2223 and then 2225. Any other port is tried alone.
    #[must_use]
    pub fn servers(&self) -> Vec<ServerConfig> {
        let as_written = self.member(&self.server.hostname, self.server.port);
        if as_written.port == CLIENT_PORT { vec![as_written, self.server()] } else { vec![as_written] }
    }

    /// Returns the configured HSM. AWS's client port, 2223, is mapped to the management port, 2225.
    #[must_use]
    pub fn server(&self) -> ServerConfig {
        let port = match self.server.port {
            CLIENT_PORT => PORT,
            port => port,
        };
        self.member(&self.server.hostname, port)
    }

    /// Returns the settings for connecting to another member of the same cluster.
    #[must_use]
    pub fn member(&self, hostname: &str, port: u16) -> ServerConfig {
        let mut server = ServerConfig::new(hostname, port, &self.client.e2e_owner_crt_path);
        server.certificate.clone_from(&self.ssl.certificate);
        server.pkey.clone_from(&self.ssl.pkey);
        server.home.clone_from(&self.home);
        server
    }
}

fn default_minimum_nodes() -> usize {
    1
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::KeyConfig;

    fn load(text: &str) -> Result<KeyConfig, String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("cloudhsm_client.cfg");
        fs::write(&path, text).unwrap();
        KeyConfig::load(&path).map_err(|error| error.to_string())
    }

    fn example() -> String {
        include_str!("../../../../config/cloudhsm_client.cfg")
            .replace(super::placeholder::PLACEHOLDER, "10.10.4.20")
    }

    #[test]
    fn the_shipped_example_is_read() {
        let Ok(KeyConfig::Client(config)) = load(&example()) else { panic!("not a client's file") };
        let server = config.server();
        assert_eq!((server.hostname.as_str(), server.port), ("10.10.4.20", 2225));
        assert_eq!(server.owner_cert_path(), Path::new("/opt/cloudhsm/etc/customerCA.crt"));
        assert_eq!(config.client.create_object_minimum_nodes, 1);
    }

    #[test]
    fn the_client_port_is_mapped_to_the_management_port() {
        for (written, port) in [("2223", 2225), ("\"2223\"", 2225), ("2225", 2225), ("2226", 2226)] {
            let text = format!(
                r#"{{"client": {{"e2e_owner_crt_path": "x"}}, "server": {{"hostname": "a", "port": {written}}}}}"#
            );
            let Ok(KeyConfig::Client(config)) = load(&text) else { panic!("not a client's file") };
            assert_eq!(config.server().port, port, "{written}");
            let ports: Vec<u16> = config.servers().iter().map(|server| server.port).collect();
            assert_eq!(ports, if written.contains("2223") { vec![2223, 2225] } else { vec![port] });
        }
    }

    #[test]
    fn either_file_may_have_comments() {
        let console =
            load("{\"servers\": [{\"hostname\": \"a\"},]}").unwrap_or_else(|error| panic!("{error}"));
        assert!(matches!(console, KeyConfig::Console(_)) && console.warnings().len() == 1);
        let text = example().replacen('{', "{ # mine", 1);
        let client = load(&text).unwrap_or_else(|error| panic!("{error}"));
        assert!(matches!(client, KeyConfig::Client(_)) && client.warnings().len() == 1);
    }

    #[test]
    fn the_consoles_file_is_read() {
        assert!(matches!(load(r#"{"servers": [{"hostname": "a"}]}"#), Ok(KeyConfig::Console(_))));
    }

    #[test]
    fn an_error_names_the_key() {
        for (text, expected) in [
            (r#"{"client": {"e2e_owner_crt_path": "x"}}"#, "missing field `server`"),
            (r#"{"client": {}, "server": {"hostname": "a", "port": 1}}"#, "client: missing field"),
            (r#"{"client": {"e2e_owner_crt_path": "x"}, "server": {"hostname": "a"}}"#, "server: missing"),
            ("{", "EOF"),
        ] {
            let error = load(text).map(|_| ()).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}

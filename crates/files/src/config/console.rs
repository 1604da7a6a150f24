//! `cloudhsm_mgmt_util.cfg`: the console's configuration, as AWS published it and as other tools rewrite it.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::format::{Format, explain};
use super::lenient::Lenient;
use super::placeholder;
use super::relocation::relocate;
use super::warning::{Oddity, Warning};
use crate::{UnreadableFile, limit, read_text_or_pipe, unreadable};
use protocol::message::PORT;

/// The whole file. Unknown keys are ignored.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Config {
    #[serde(default)]
    scard: Scard,
    servers: Vec<ServerConfig>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    created_in: Option<PathBuf>,
    #[serde(skip)]
    warnings: Vec<Warning>,
}

/// The smart card of the original's second factor: kept, never used.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default)]
struct Scard {
    certificate: String,
    enable: Switch,
    pkey: String,
    port: u16,
}

/// One HSM.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ServerConfig {
    /// Unused: an HSM is trusted by `owner_cert_path` alone.
    #[serde(rename = "CAfile", default)]
    ca_file: String,
    /// Unused, as `CAfile`.
    #[serde(rename = "CApath", default)]
    ca_path: String,
    /// The client's certificate (PEM, X.509 version 3), presented if it and `pkey` exist.
    #[serde(default)]
    pub certificate: PathBuf,
    /// Where the cluster's CA certificate, `customerCA.crt`, is.
    #[serde(default)]
    e2e_encryption: Option<E2e>,
    /// Whether the console connects to it at all.
    #[serde(default = "Switch::yes")]
    enable: Switch,
    /// An IP address or a name.
    pub hostname: String,
    /// The name that the console shows; the host name by default.
    #[serde(default)]
    name: Option<String>,
    /// As `e2e_encryption.owner_cert_path`; another of AWS's tools puts it here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    owner_cert_path: Option<PathBuf>,
    /// The private key of `certificate`.
    #[serde(default)]
    pub pkey: PathBuf,
    /// 2225 by default.
    #[serde(default = "default_port")]
    pub port: u16,
    /// Unused: TLS is always on.
    #[serde(default = "Switch::yes")]
    server_ssl: Switch,
    /// Unused: TLS 1.3 has its own.
    #[serde(default)]
    ssl_ciphers: String,
}

/// `enable` is ignored, and the banner says so, as the original's does.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct E2e {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    enable: Option<Switch>,
    owner_cert_path: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Switch {
    Yes,
    No,
}

/// Why a file is not a configuration.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// It is missing, a directory, or closed to this user.
    #[error(transparent)]
    Unreadable(#[from] UnreadableFile),
    /// It is not JSON, or a setting is missing or wrong; the message names the setting.
    #[error("{path}: {1}", path = .0.display())]
    Invalid(PathBuf, String),
    /// There is nothing to connect to.
    #[error("{}: no server is enabled", .0.display())]
    NoServer(PathBuf),
}

impl Config {
    /// Reads a file.
    ///
    /// # Errors
    ///
    /// If it is not a configuration with at least one enabled server.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        Self::from_text(path, &read_text_or_pipe(path, limit::CONFIG).map_err(unreadable(path))?)?
            .configured(path)
    }

    /// Refuses a file that still has the placeholder.
    pub(super) fn configured(self, path: &Path) -> Result<Self, ConfigError> {
        let hostnames = self.servers().map(|server| server.hostname.as_str());
        placeholder::refuse(path, hostnames, "`configure --cmu IP`")?;
        Ok(self)
    }

    /// Parses a file's text; `path` is for errors and relative paths.
    ///
    /// # Errors
    ///
    /// If it is not a configuration with at least one enabled server.
    pub fn from_text(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let mut lenient = Lenient::read(text);
        let mut config = Self::parse(&mut lenient).map_err(|message| {
            ConfigError::Invalid(path.to_owned(), explain(text, &[Format::Console], message))
        })?;
        for (index, server) in config.servers.iter().enumerate().filter(|(index, _)| config.is_twice(*index))
        {
            let twice = Oddity::Twice { hostname: server.hostname.clone(), port: server.port };
            lenient.add("servers", index, twice);
        }
        for e2e in config.servers.iter_mut().filter_map(|server| server.e2e_encryption.as_mut()) {
            relocate(&mut e2e.owner_cert_path, config.created_in.as_deref(), path);
        }
        config.warnings = lenient.warnings(path);
        if config.servers().next().is_none() {
            return Err(ConfigError::NoServer(path.to_owned()));
        }
        Ok(config)
    }

    /// A configuration of these servers.
    pub fn of(servers: impl IntoIterator<Item = ServerConfig>) -> Self {
        let servers = servers.into_iter().collect();
        Self { scard: Scard::default(), servers, created_in: None, warnings: Vec::new() }
    }

    /// The enabled servers, in the order of their numbers. One that is listed twice is one server.
    pub fn servers(&self) -> impl Iterator<Item = &ServerConfig> {
        let enabled = self.servers.iter().enumerate().filter(|(_, server)| server.is_enabled());
        enabled.filter(|(index, _)| !self.is_twice(*index)).map(|(_, server)| server)
    }

    /// Makes the paths below this directory relative to the file, wherever it is read from.
    #[must_use]
    pub fn created_in(self, directory: &Path) -> Self {
        Self { created_in: Some(directory.to_owned()), ..self }
    }

    /// Things that the file should not have.
    #[must_use]
    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// All servers of the file, the disabled ones included.
    #[must_use]
    pub fn entries(&self) -> &[ServerConfig] {
        &self.servers
    }

    /// Whether the file sets `e2e_encryption.enable`, which is ignored: the banner mentions it.
    #[must_use]
    pub fn sets_e2e(&self) -> bool {
        self.servers().filter_map(|server| server.e2e_encryption.as_ref()).any(|e2e| e2e.enable.is_some())
    }

    /// Whether an earlier server has the same address: two connections to one HSM would report each change twice.
    fn is_twice(&self, index: usize) -> bool {
        let Some((earlier, [server, ..])) = self.servers.split_at_checked(index) else { return false };
        let mut enabled = earlier.iter().filter(|other| other.is_enabled());
        server.is_enabled() && enabled.any(|other| other.is_at(&server.hostname, server.port))
    }

    fn parse(lenient: &mut Lenient<'_>) -> Result<Self, String> {
        let config: Self = lenient.parse()?;
        for server in config.servers().filter(|server| server.server_ssl == Switch::No) {
            tracing::warn!(server = server.name(), "server_ssl is \"no\"; TLS is used all the same");
        }
        Ok(config)
    }
}

impl ServerConfig {
    /// A server that is named after its host.
    #[must_use]
    pub fn new(hostname: &str, port: u16, owner_cert_path: &Path) -> Self {
        let e2e = E2e { enable: Some(Switch::Yes), owner_cert_path: owner_cert_path.to_owned() };
        Self {
            ca_file: String::new(),
            ca_path: String::new(),
            certificate: PathBuf::new(),
            e2e_encryption: Some(e2e),
            enable: Switch::Yes,
            hostname: hostname.to_owned(),
            name: Some(hostname.to_owned()),
            owner_cert_path: None,
            pkey: PathBuf::new(),
            port,
            server_ssl: Switch::Yes,
            ssl_ciphers: String::new(),
        }
    }

    /// Whether the console connects to it.
    #[must_use]
    pub fn is_enabled(&self) -> bool {
        self.enable == Switch::Yes
    }

    /// Whether it listens at this address.
    #[must_use]
    pub fn is_at(&self, hostname: &str, port: u16) -> bool {
        self.hostname == hostname && self.port == port
    }

    /// The name that the console shows.
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.hostname)
    }

    /// The CA certificate that vouches for the cluster.
    #[must_use]
    pub fn owner_cert_path(&self) -> &Path {
        let of_e2e = self.e2e_encryption.as_ref().map(|e2e| &e2e.owner_cert_path);
        of_e2e.or(self.owner_cert_path.as_ref()).map_or(Path::new(DEFAULT_OWNER_CERT_PATH), PathBuf::as_path)
    }
}

/// Where the original's guide puts `customerCA.crt`.
const DEFAULT_OWNER_CERT_PATH: &str = "/opt/cloudhsm/etc/customerCA.crt";

impl Switch {
    fn yes() -> Self {
        Self::Yes
    }
}

impl Default for Scard {
    fn default() -> Self {
        Self { certificate: "cert-sc".to_owned(), enable: Switch::No, pkey: "pkey-sc".to_owned(), port: PORT }
    }
}

fn default_port() -> u16 {
    PORT
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{Config, Lenient, ServerConfig};

    #[test]
    fn the_shipped_example_is_complete_and_kept() {
        let text = include_str!("../../../../config/cloudhsm_mgmt_util.cfg");
        let config = Config::parse(&mut Lenient::read(text)).unwrap();
        let again = serde_json::to_value(&config).unwrap();
        assert_eq!(again, serde_json::from_str::<serde_json::Value>(text).unwrap());
    }

    #[test]
    fn a_disabled_server_is_left_out_and_others_close_the_gap() {
        let text = r#"{"servers": [{"hostname": "a"}, {"hostname": "b", "enable": "no"}, {"hostname": "c", "name": "C"}]}"#;
        let config = Config::parse(&mut Lenient::read(text)).unwrap();
        assert_eq!(config.servers().map(ServerConfig::name).collect::<Vec<_>>(), ["a", "C"]);
    }

    #[test]
    fn an_hsm_that_is_listed_twice_is_one_server() {
        let text = r#"{"servers": [
            {"hostname": "a", "enable": "no"},
            {"hostname": "a"},
            {"hostname": "a", "port": 2226}, // another
            {"hostname": "a", "enable": "no"}, {"hostname": "a", "name": "again"},
        ]}"#;
        let config = Config::from_text(Path::new("x"), text).unwrap();
        assert_eq!(config.servers().map(|server| server.port).collect::<Vec<_>>(), [2225, 2226]);
        let warnings = config.warnings().iter().map(ToString::to_string).collect::<Vec<_>>();
        assert_eq!(
            warnings,
            [
                "x: line 4, column 46: a comment is not JSON; it is ignored",
                "x: line 5, column 48: a:2225 is listed twice; this entry is ignored",
                "x: line 5, column 82: a comma before a closing bracket is not JSON; it is ignored",
            ]
        );
    }

    #[test]
    fn an_error_is_where_it_is_in_the_file() {
        let text = "{ // é\n\"servers\": [{\"hostname\": 1,}],}";
        let error = Config::from_text(Path::new("x"), text).unwrap_err().to_string();
        assert!(error.contains("line 2 column 26"), "{error}");
    }

    #[test]
    fn unknown_keys_are_ignored() {
        let text = r#"{"servers": [{"hostname": "a", "zone": {"x": 1}}], "comment": "kept by other tools"}"#;
        assert!(Config::parse(&mut Lenient::read(text)).is_ok());
    }

    #[test]
    fn an_error_names_the_key() {
        for (text, expected) in [
            ("{}", "missing field `servers`"),
            (r#"{"servers": [{"hostname": "a"}, {"name": "b"}]}"#, "servers[1]: missing field `hostname`"),
            (r#"{"servers": [{"hostname": "a", "port": 99999}]}"#, "servers[0].port: "),
            (r#"{"servers": [{"hostname": "a", "enable": "on"}]}"#, "servers[0].enable: "),
            (r#"{"servers": []} x"#, "trailing characters"),
        ] {
            let error = Config::parse(&mut Lenient::read(text)).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}

//! `cloudhsm_mgmt_util.cfg`: the configuration of the console, which is the program `cloudhsm_mgmt_util`. This module
//! reads AWS's format, and the variants that other tools write.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::format::{Format, explain};
use super::home::Home;
use super::lenient::Lenient;
use super::placeholder;
use super::relocation::relocate;
use super::warning::{Warning, WarningKind};
use crate::ReadError;
use protocol::message::PORT;

/// The contents of a `cloudhsm_mgmt_util.cfg`. Unknown keys are ignored.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Config {
    #[serde(default)]
    scard: Scard,
    servers: Vec<ServerConfig>,
    /// The directory in which the file was generated. If the file has moved since, the module `relocation` uses this
    /// directory to find a CA certificate that has moved along with the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    created_in: Option<PathBuf>,
    #[serde(skip)]
    warnings: Vec<Warning>,
}

/// The smart card settings of AWS's format. They are preserved but never used.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default)]
struct Scard {
    certificate: String,
    enable: Switch,
    pkey: String,
    port: u16,
}

/// The settings for connecting to one HSM.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ServerConfig {
    /// Unused: trust in an HSM depends only on `owner_cert_path`.
    #[serde(rename = "CAfile", default)]
    ca_file: String,
    /// Unused, like `CAfile`.
    #[serde(rename = "CApath", default)]
    ca_path: String,
    /// The client certificate (PEM, X.509 version 3). It is presented if both it and `pkey` exist.
    #[serde(default)]
    pub certificate: PathBuf,
    /// The location of the cluster's CA certificate, `customerCA.crt`.
    #[serde(default)]
    e2e_encryption: Option<E2e>,
    /// Whether the console connects to this HSM.
    #[serde(default)]
    enable: Switch,
    /// An IP address or a host name.
    pub hostname: String,
    /// The name that the console shows. The default is the host name.
    #[serde(default)]
    name: Option<String>,
    /// An alternative to `e2e_encryption.owner_cert_path`, used by related tools. It applies only if the entry has no
    /// `e2e_encryption` section.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    owner_cert_path: Option<PathBuf>,
    /// The private key of `certificate`.
    #[serde(default)]
    pub pkey: PathBuf,
    /// The TCP port. The default is 2225.
    #[serde(default = "default_port")]
    pub port: u16,
    /// Unused: TLS is always on.
    #[serde(default)]
    server_ssl: Switch,
    /// Unused: the TLS 1.3 cipher suites are fixed.
    #[serde(default)]
    ssl_ciphers: String,
    /// The cluster that the entry's file is meant for.
    #[serde(skip)]
    pub home: Option<Home>,
}

/// The `e2e_encryption` section. As in AWS's tool, `enable` is ignored, and the console says so when it starts.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct E2e {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    enable: Option<Switch>,
    owner_cert_path: PathBuf,
}

/// A flag, which this format writes as `"yes"` or `"no"`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Switch {
    #[default]
    Yes,
    No,
}

/// An error loading a configuration file.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file is missing, inaccessible, too large or not text.
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    /// The file is not JSON, or the setting named in the message is missing or invalid.
    #[error("{path}: {1}", path = .0.display())]
    Invalid(PathBuf, String),
    /// The file has no enabled server.
    #[error("{}: no server is enabled", .0.display())]
    NoServer(PathBuf),
}

impl Config {
    /// Reads a file.
    ///
    /// # Errors
    ///
    /// Fails unless the file is a valid configuration with an enabled server.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        Self::from_text(path, &super::read_text(path)?)?.require_address(path)
    }

    /// Rejects a packaged file that has not been configured yet: a host name is still `%%HSM_IP_ADDRESS%%`.
    pub(super) fn require_address(self, path: &Path) -> Result<Self, ConfigError> {
        let hostnames = self.servers().map(|server| server.hostname.as_str());
        placeholder::refuse(path, hostnames, "`configure --cmu IP`")?;
        Ok(self)
    }

    /// Parses a file's text. `path` appears in errors and warnings. If the file has moved away from its
    /// [`created_in`](Self::created_in) directory, the CA certificate may be looked for next to `path`.
    ///
    /// # Errors
    ///
    /// Fails unless the text is a valid configuration with an enabled server.
    pub fn from_text(path: &Path, text: &str) -> Result<Self, ConfigError> {
        // `Lenient` tolerates some text that is not JSON, such as comments and trailing commas, and warns about it.
        let mut lenient = Lenient::read(text);
        let mut config = Self::parse(&mut lenient).map_err(|message| {
            ConfigError::Invalid(path.to_owned(), explain(text, &[Format::Console], message))
        })?;
        let duplicates = config.servers.iter().enumerate().filter(|(index, _)| config.is_duplicate(*index));
        for (index, server) in duplicates {
            let duplicate = WarningKind::Twice { hostname: server.hostname.clone(), port: server.port };
            lenient.warn_about_element("servers", index, duplicate);
        }
        for e2e in config.servers.iter_mut().filter_map(|server| server.e2e_encryption.as_mut()) {
            relocate(&mut e2e.owner_cert_path, config.created_in.as_deref(), path);
        }
        let home = Home::of(path);
        config.servers.iter_mut().for_each(|server| server.home.clone_from(&home));
        config.warnings = lenient.warnings(path);
        if config.servers().next().is_none() {
            return Err(ConfigError::NoServer(path.to_owned()));
        }
        Ok(config)
    }

    /// Creates a configuration that lists these servers.
    pub fn of(servers: impl IntoIterator<Item = ServerConfig>) -> Self {
        let servers = servers.into_iter().collect();
        Self { scard: Scard::default(), servers, created_in: None, warnings: Vec::new() }
    }

    /// Returns the enabled servers in the file's order, without duplicates. The console numbers them in this order.
    pub fn servers(&self) -> impl Iterator<Item = &ServerConfig> {
        let enabled = self.servers.iter().enumerate().filter(|(_, server)| server.is_enabled());
        enabled.filter(|(index, _)| !self.is_duplicate(*index)).map(|(_, server)| server)
    }

    /// Records the directory in which the file is created, so that paths below it follow the file if it moves.
    #[must_use]
    pub fn created_in(self, directory: &Path) -> Self {
        Self { created_in: Some(directory.to_owned()), ..self }
    }

    /// Returns the problems that were tolerated in the file.
    #[must_use]
    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// Returns every server entry, including disabled and duplicate ones.
    #[must_use]
    pub fn entries(&self) -> &[ServerConfig] {
        &self.servers
    }

    /// Returns whether the file sets `e2e_encryption.enable`, which the start-up banner reports as ignored.
    #[must_use]
    pub fn sets_e2e(&self) -> bool {
        self.servers().filter_map(|server| server.e2e_encryption.as_ref()).any(|e2e| e2e.enable.is_some())
    }

    /// Returns whether the entry at `index` is enabled, and has the address of an earlier enabled entry. A duplicate is
    /// skipped, because two connections to one HSM would apply each change twice. Entries from the directories of two
    /// clusters are no duplicates, although only one of them can be right. The connection then refuses the other.
    fn is_duplicate(&self, index: usize) -> bool {
        let Some((earlier, [server, ..])) = self.servers.split_at_checked(index) else { return false };
        let mut enabled = earlier.iter().filter(|other| other.is_enabled());
        let have_two_homes =
            |other: &ServerConfig| other.home.is_some() && server.home.is_some() && other.home != server.home;
        server.is_enabled()
            && enabled.any(|other| other.is_at(&server.hostname, server.port) && !have_two_homes(other))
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
    /// Creates the settings for an HSM, named after its host.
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
            home: None,
        }
    }

    /// Returns the settings for another HSM of the same cluster, named after its host.
    #[must_use]
    pub fn sibling_at(&self, hostname: &str, port: u16) -> Self {
        Self { hostname: hostname.to_owned(), name: Some(hostname.to_owned()), port, ..self.clone() }
    }

    /// Returns whether the console connects to this HSM.
    #[must_use]
    pub fn is_enabled(&self) -> bool {
        self.enable == Switch::Yes
    }

    /// Returns whether this entry has the given address.
    #[must_use]
    pub fn is_at(&self, hostname: &str, port: u16) -> bool {
        self.hostname == hostname && self.port == port
    }

    /// Returns the name that the console shows.
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.hostname)
    }

    /// Returns the path of the cluster's CA certificate: the path in the `e2e_encryption` section, which must have one.
    /// Without that section, it is the entry's own `owner_cert_path`, or else AWS's default.
    #[must_use]
    pub fn owner_cert_path(&self) -> &Path {
        let nested = self.e2e_encryption.as_ref().map(|e2e| &e2e.owner_cert_path);
        nested.or(self.owner_cert_path.as_ref()).map_or(Path::new(DEFAULT_OWNER_CERT_PATH), PathBuf::as_path)
    }
}

/// The location of `customerCA.crt` in AWS's user guide.
const DEFAULT_OWNER_CERT_PATH: &str = "/opt/cloudhsm/etc/customerCA.crt";

impl Default for Scard {
    fn default() -> Self {
        Self { certificate: "cert-sc".to_owned(), enable: Switch::No, pkey: "pkey-sc".to_owned(), port: PORT }
    }
}

pub(super) fn default_port() -> u16 {
    PORT
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{Config, Lenient, ServerConfig};

    #[test]
    fn the_shipped_example_round_trips() {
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
    fn an_error_has_its_position_in_the_original_text() {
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

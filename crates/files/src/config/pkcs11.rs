//! `cloudhsm-pkcs11.cfg`: the configuration of the PKCS #11 library, in the layout that the original's tool writes.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::console::{ConfigError, ServerConfig};
use super::format::{Format, explain};
use super::log::Log;
use super::relocation::relocate;
use super::warning::Warning;
use super::{lenient, placeholder};
use crate::{limit, read_text_or_pipe, unreadable};
use protocol::message::{CLIENT_PORT, PORT};

/// The whole file. Unknown keys cause a warning.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Pkcs11Config {
    clusters: Vec<Entry>,
    /// The library's log.
    #[serde(default)]
    pub logging: Log,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    created_in: Option<PathBuf>,
    #[serde(skip)]
    warnings: Vec<Warning>,
}

/// One slot.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Entry {
    /// `hsm1` for every type of HSM.
    #[serde(rename = "type", default = "hsm1")]
    kind: String,
    cluster: Pkcs11Cluster,
}

/// A cluster that programs use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Pkcs11Cluster {
    /// The id by which `cloudhsm-cli --cluster-id` chooses it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cluster_id: Option<String>,
    hsm_ca_file: PathBuf,
    servers: Vec<Address>,
    /// For HSMs that ask for one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_cert_path: Option<PathBuf>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_key_path: Option<PathBuf>,
    /// Other names of the last two. A file may have both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_cert_hsm_tls_path: Option<PathBuf>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_key_hsm_tls_path: Option<PathBuf>,
    #[serde(default)]
    options: Options,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Address {
    hostname: String,
    #[serde(default = "port")]
    port: u16,
    #[serde(default = "yes")]
    enable: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    disable_key_availability_check: bool,
    /// Off by default, as with the original.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_certificate_storage: bool,
    /// Off by default, too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_ecdh_without_kdf: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_ecdsa_with_weak_hash_function: bool,
    /// `off` has the library ask an HSM only once.
    #[serde(skip_serializing_if = "Option::is_none")]
    default_retry_mode: Option<String>,
    /// Not an option of the original.
    #[serde(skip_serializing_if = "Option::is_none")]
    failover_timeout_ms: Option<NonZeroU32>,
    /// Nor is this.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_sdk3_token: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    aes_key_wrap_mapping: Option<KeyWrapMapping>,
}

/// The meaning of `CKM_AES_KEY_WRAP`. Unless that is `None`, `CKM_AES_KEY_WRAP_PAD` is RFC 5649.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum KeyWrapMapping {
    /// Both are rejected, as in Client SDK 5.
    None,
    /// RFC 3394, as in the standard.
    NoPad,
    /// RFC 3394 over PKCS #5 padding, as in Client SDK 3.
    Pkcs5Pad,
}

impl Pkcs11Config {
    /// Reads a file.
    ///
    /// # Errors
    ///
    /// If it is not a configuration with an enabled server in each cluster.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let config =
            Self::from_text(path, &read_text_or_pipe(path, limit::CONFIG).map_err(unreadable(path))?)?;
        let servers = config.clusters().flat_map(|cluster| &cluster.servers).filter(|server| server.enable);
        let remedy = "`configure-cli -a IP` or `configure-pkcs11 -a IP`";
        placeholder::refuse(path, servers.map(|server| server.hostname.as_str()), remedy)?;
        Ok(config)
    }

    /// Parses a file's text; `path` is for errors and relative paths.
    ///
    /// # Errors
    ///
    /// If it is not a configuration with an enabled server in each cluster.
    pub fn from_text(path: &Path, text: &str) -> Result<Self, ConfigError> {
        let read = lenient::read::<Self>(path, text);
        let (mut config, warnings) = read.map_err(|message| {
            ConfigError::Invalid(path.to_owned(), explain(text, &[Format::Pkcs11], message))
        })?;
        let has_server = |cluster: &Pkcs11Cluster| cluster.servers.iter().any(|server| server.enable);
        if config.clusters.is_empty() || !config.clusters().all(has_server) {
            return Err(ConfigError::NoServer(path.to_owned()));
        }
        for Entry { cluster, .. } in &mut config.clusters {
            relocate(&mut cluster.hsm_ca_file, config.created_in.as_deref(), path);
        }
        Ok(Self { warnings, ..config })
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

    /// The configuration for one cluster with these HSMs. A single HSM cannot have its keys on a second one.
    #[must_use]
    pub fn of(servers: &[(String, u16)], ca_file: &Path) -> Self {
        let address = |(hostname, port): &(String, u16)| Address {
            hostname: hostname.clone(),
            port: *port,
            enable: true,
        };
        let cluster = Pkcs11Cluster {
            cluster_id: None,
            hsm_ca_file: ca_file.to_owned(),
            servers: servers.iter().map(address).collect(),
            client_cert_path: None,
            client_key_path: None,
            client_cert_hsm_tls_path: None,
            client_key_hsm_tls_path: None,
            options: Options {
                disable_key_availability_check: servers.len() < 2,
                enable_certificate_storage: true,
                ..Options::default()
            },
        };
        Self {
            clusters: vec![Entry { kind: hsm1(), cluster }],
            logging: Log::default(),
            created_in: None,
            warnings: Vec::new(),
        }
    }

    /// The clusters, in the order of their slots.
    pub fn clusters(&self) -> impl Iterator<Item = &Pkcs11Cluster> {
        self.clusters.iter().map(|entry| &entry.cluster)
    }
}

impl Pkcs11Cluster {
    /// The enabled HSMs.
    #[must_use]
    pub fn servers(&self) -> Vec<ServerConfig> {
        let enabled = self.servers.iter().filter(|server| server.enable);
        enabled.map(|server| self.server(server)).collect()
    }

    /// The cluster's id, if it has one.
    #[must_use]
    pub fn id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// Whether a token key must be on two HSMs before it is used.
    #[must_use]
    pub fn needs_two_copies(&self) -> bool {
        !self.options.disable_key_availability_check
    }

    /// Whether programs may keep certificates in the HSMs.
    #[must_use]
    pub fn stores_certificates(&self) -> bool {
        self.options.enable_certificate_storage
    }

    /// Whether what an ECDH has in common may become a key as it is, without a key derivation function.
    #[must_use]
    pub fn derives_bare(&self) -> bool {
        self.options.enable_ecdh_without_kdf
    }

    /// Whether ECDSA may sign a hash that is weaker than the curve in FIPS mode.
    #[must_use]
    pub fn allows_weak_ecdsa(&self) -> bool {
        self.options.enable_ecdsa_with_weak_hash_function
    }

    /// Whether the token has the label and slot id of Client SDK 3.
    #[must_use]
    pub fn has_sdk3_token(&self) -> bool {
        self.options.enable_sdk3_token
    }

    /// By default that of the SDK whose token it has.
    #[must_use]
    pub fn key_wrap_mapping(&self) -> KeyWrapMapping {
        let of_sdk = if self.has_sdk3_token() { KeyWrapMapping::Pkcs5Pad } else { KeyWrapMapping::None };
        self.options.aes_key_wrap_mapping.unwrap_or(of_sdk)
    }

    /// Whether an HSM that does not answer is asked again.
    #[must_use]
    pub fn retries(&self) -> bool {
        self.options.default_retry_mode.as_ref().is_none_or(|mode| !mode.eq_ignore_ascii_case("off"))
    }

    /// How long to wait for an HSM before another is asked, if that is configured.
    #[must_use]
    pub fn failover_timeout(&self) -> Option<Duration> {
        self.options.failover_timeout_ms.map(|limit| Duration::from_millis(limit.get().into()))
    }

    fn server(&self, Address { hostname, port, .. }: &Address) -> ServerConfig {
        // The port of the original's HSMs.
        let port = if *port == CLIENT_PORT { PORT } else { *port };
        let mut server = ServerConfig::new(hostname, port, &self.hsm_ca_file);
        let first = |paths: [&Option<PathBuf>; 2]| {
            paths.into_iter().flatten().find(|path| !path.as_os_str().is_empty()).cloned().unwrap_or_default()
        };
        server.certificate = first([&self.client_cert_path, &self.client_cert_hsm_tls_path]);
        server.pkey = first([&self.client_key_path, &self.client_key_hsm_tls_path]);
        server
    }
}

fn hsm1() -> String {
    "hsm1".to_owned()
}

fn port() -> u16 {
    PORT
}

fn yes() -> bool {
    true
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::Pkcs11Config;

    fn load(text: &str) -> Result<Pkcs11Config, String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cloudhsm-pkcs11.cfg");
        fs::write(&path, text).unwrap();
        Pkcs11Config::load(&path).map_err(|error| error.to_string())
    }

    #[test]
    fn the_layout_of_the_original_is_read() {
        let config = load(
            r#"{
              "clusters": [{
                "type": "hsm1",
                "cluster": {
                  "hsm_ca_file": "/opt/cloudhsm/etc/customerCA.crt",
                  "servers": [
                    { "hostname": "10.0.1.2", "port": 2223, "enable": true },
                    { "hostname": "10.0.1.3", "port": "2226", "enable": true }, // moved
                    { "hostname": "10.0.1.4", "port": 2223, "enable": false }
                  ],
                  "options": { "disable_key_availability_check": true }
                }
              }],
              "logging": { "log_type": "file", "log_file": "/run/a.log", "log_level": "info", "log_interval": "daily" }
            }"#,
        )
        .unwrap();
        assert_eq!(config.logging.file(), Some(Path::new("/run/a.log")));
        let cluster = config.clusters().next().unwrap();
        assert!(!cluster.needs_two_copies());
        let servers = cluster.servers();
        let addresses: Vec<_> =
            servers.iter().map(|server| (server.hostname.as_str(), server.port)).collect();
        assert_eq!(addresses, [("10.0.1.2", 2225), ("10.0.1.3", 2226)]);
        assert!(servers.iter().all(|server| server.owner_cert_path() == "/opt/cloudhsm/etc/customerCA.crt"));
    }

    #[test]
    fn a_client_certificate_has_two_keys_and_a_log_file_needs_no_type() {
        let config = load(
            r#"{"clusters": [{"cluster": {"hsm_ca_file": "ca", "servers": [{"hostname": "a"}], "client_cert_path": "",
                "client_cert_hsm_tls_path": "crt", "client_key_hsm_tls_path": "key"}}], "logging": {"log_file": "log"}}"#,
        )
        .unwrap();
        let server = config.clusters().next().unwrap().servers().remove(0);
        assert_eq!((server.certificate, server.pkey), ("crt".into(), "key".into()));
        assert_eq!(config.logging.file(), Some(Path::new("log")));
    }

    #[test]
    fn a_written_file_is_read_again() {
        let path = Path::new("/c/customerCA.crt");
        for (hsms, needs_two) in [(1, false), (2, true)] {
            let servers: Vec<_> = (0..hsms).map(|number| (format!("127.0.1.{number}"), 2225)).collect();
            let text = serde_json::to_string(&Pkcs11Config::of(&servers, path)).unwrap();
            let config = load(&text).unwrap();
            let cluster = config.clusters().next().unwrap();
            assert_eq!((cluster.servers().len(), cluster.needs_two_copies()), (hsms, needs_two), "{text}");
        }
    }

    #[test]
    fn an_error_names_the_key() {
        for (text, expected) in [
            (r#"{"clusters": []}"#, "no server is enabled"),
            (
                r#"{"clusters": [{"cluster": {"hsm_ca_file": "a"}}]}"#,
                "clusters[0].cluster: missing field `servers`",
            ),
            ("{}", "missing field `clusters`"),
        ] {
            let error = load(text).map(|_| ()).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}

//! The configuration format of AWS's Client SDK 5, as in `cloudhsm-pkcs11.cfg` and `cloudhsm-cli.cfg`.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::console::{ConfigError, ServerConfig, default_port};
use super::format::{Format, explain};
use super::home::Home;
use super::log::Log;
use super::relocation::relocate;
use super::warning::Warning;
use super::{lenient, placeholder};
use protocol::message::{CLIENT_PORT, PORT};

/// The key, in a cluster's `options`, of the mark that [`Pkcs11Cluster::awaits_second_hsm`] reads.
pub const AWAITS_SECOND_HSM: &str = "availability_check_awaits_second_hsm";

/// The contents of a Client SDK 5 configuration file. Unknown keys in `clusters` and `logging` cause a warning.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Pkcs11Config {
    clusters: Vec<Entry>,
    /// The client's logging settings.
    #[serde(default)]
    pub logging: Log,
    /// The directory in which the file was generated. See the module `relocation`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    created_in: Option<PathBuf>,
    #[serde(skip)]
    warnings: Vec<Warning>,
}

/// One element of `clusters`, which the PKCS #11 library presents as a slot.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Entry {
    /// Written as `hsm1`, whatever the cluster's HSM type. The value has no effect.
    #[serde(rename = "type", default = "hsm1")]
    kind: String,
    cluster: Pkcs11Cluster,
}

/// The settings for one cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Pkcs11Cluster {
    /// The ID that `cloudhsm-cli --cluster-id` selects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cluster_id: Option<String>,
    /// The cluster's CA certificate, `customerCA.crt`.
    hsm_ca_file: PathBuf,
    servers: Vec<Address>,
    /// The client certificate, for HSMs that require one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_cert_path: Option<PathBuf>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_key_path: Option<PathBuf>,
    /// This setting and the next are alternatives to `client_cert_path` and `client_key_path`. They are used only where
    /// those are missing or empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_cert_hsm_tls_path: Option<PathBuf>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client_key_hsm_tls_path: Option<PathBuf>,
    #[serde(default)]
    options: Options,
    #[serde(skip)]
    home: Option<Home>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Address {
    hostname: String,
    #[serde(default = "default_port")]
    port: u16,
    #[serde(default = "yes")]
    enable: bool,
}

/// A cluster's `options`. The methods of [`Pkcs11Cluster`] say what each option means.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Options {
    disable_key_availability_check: bool,
    /// AWS does not have this option.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    availability_check_awaits_second_hsm: bool,
    /// Off by default, as at AWS.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_certificate_storage: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_ecdh_without_kdf: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_ecdsa_with_weak_hash_function: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_clear_key_extraction_in_software: bool,
    /// The value `off` disables retries.
    #[serde(skip_serializing_if = "Option::is_none")]
    default_retry_mode: Option<String>,
    /// AWS does not have this option.
    #[serde(skip_serializing_if = "Option::is_none")]
    failover_timeout_ms: Option<NonZeroU32>,
    /// AWS does not have this option.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    enable_sdk3_token: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    aes_key_wrap_mapping: Option<KeyWrapMapping>,
}

/// The meaning of `CKM_AES_KEY_WRAP`, on which the standard and AWS's SDKs disagree. The mappings `NoPad` and
/// `Pkcs5Pad` also enable `CKM_AES_KEY_WRAP_PAD`, which then means RFC 5649.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum KeyWrapMapping {
    /// `CKM_AES_KEY_WRAP` and `CKM_AES_KEY_WRAP_PAD` are rejected, as in Client SDK 5.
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
    /// Fails unless the file is a valid configuration with an enabled server in each cluster.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let config = Self::from_text(path, &super::read_text(path)?)?;
        let servers = config.clusters().flat_map(|cluster| &cluster.servers).filter(|server| server.enable);
        let remedy = "its configure tool, such as `configure-pkcs11 -a IP`";
        placeholder::refuse(path, servers.map(|server| server.hostname.as_str()), remedy)?;
        Ok(config)
    }

    /// Parses a file's text. `path` appears in errors and warnings. If the file has moved away from its
    /// [`created_in`](Self::created_in) directory, the CA certificate may be looked for next to `path`.
    ///
    /// # Errors
    ///
    /// Fails unless the text is a valid configuration with an enabled server in each cluster.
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
            cluster.home = Home::of(path);
        }
        Ok(Self { warnings, ..config })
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

    /// Creates the configuration of one cluster. With a single HSM, the key availability check
    /// [awaits a second](Pkcs11Cluster::awaits_second_hsm), because it requires each token key to be on two HSMs.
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
                availability_check_awaits_second_hsm: servers.len() < 2,
                enable_certificate_storage: true,
                ..Options::default()
            },
            home: None,
        };

        Self {
            clusters: vec![Entry { kind: hsm1(), cluster }],
            logging: Log::default(),
            created_in: None,
            warnings: Vec::new(),
        }
    }

    /// Returns the clusters in slot order.
    pub fn clusters(&self) -> impl Iterator<Item = &Pkcs11Cluster> {
        self.clusters.iter().map(|entry| &entry.cluster)
    }
}

impl Pkcs11Cluster {
    /// Returns the enabled HSMs.
    #[must_use]
    pub fn servers(&self) -> Vec<ServerConfig> {
        let enabled = self.servers.iter().filter(|server| server.enable);
        enabled.map(|server| self.server(server)).collect()
    }

    /// Returns whether the file gives an enabled HSM the port 2223, which [`servers`](Self::servers) replaces with
    /// 2225.
    #[must_use]
    pub fn has_port_2223(&self) -> bool {
        self.servers.iter().any(|server| server.enable && server.port == CLIENT_PORT)
    }

    /// Returns the cluster's ID, if the file gives one.
    #[must_use]
    pub fn id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// Returns whether the key availability check is on: a token key must then be on two HSMs before it is used.
    #[must_use]
    pub fn needs_two_copies(&self) -> bool {
        !self.options.disable_key_availability_check
    }

    /// Returns whether a tool has turned the key availability check off only because the cluster had a single HSM. The
    /// tool that gives the file a second HSM then turns the check on. Without this mark, the setting is the user's.
    #[must_use]
    pub fn awaits_second_hsm(&self) -> bool {
        self.options.availability_check_awaits_second_hsm
    }

    /// Returns whether applications may store certificates in the HSMs.
    #[must_use]
    pub fn stores_certificates(&self) -> bool {
        self.options.enable_certificate_storage
    }

    /// Returns whether an ECDH shared secret may become a key without a key derivation function.
    #[must_use]
    pub fn allows_ecdh_without_kdf(&self) -> bool {
        self.options.enable_ecdh_without_kdf
    }

    /// Returns whether, in FIPS mode, ECDSA may sign a hash that is weaker than the curve.
    #[must_use]
    pub fn allows_weak_ecdsa(&self) -> bool {
        self.options.enable_ecdsa_with_weak_hash_function
    }

    /// Returns whether the JCE provider may reveal the material of extractable keys.
    #[must_use]
    pub fn allows_clear_key_extraction(&self) -> bool {
        self.options.enable_clear_key_extraction_in_software
    }

    /// Returns whether the PKCS #11 token has the label and slot ID of Client SDK 3, whose label is `cavium` and whose
    /// slot IDs begin at 1.
    #[must_use]
    pub fn has_sdk3_token(&self) -> bool {
        self.options.enable_sdk3_token
    }

    /// Returns the meaning of `CKM_AES_KEY_WRAP`. The default is that of Client SDK 3 if
    /// [`has_sdk3_token`](Self::has_sdk3_token) is true, and otherwise that of Client SDK 5.
    #[must_use]
    pub fn key_wrap_mapping(&self) -> KeyWrapMapping {
        let default = if self.has_sdk3_token() { KeyWrapMapping::Pkcs5Pad } else { KeyWrapMapping::None };
        self.options.aes_key_wrap_mapping.unwrap_or(default)
    }

    /// Returns whether a request that gets no response is retried.
    #[must_use]
    pub fn retries(&self) -> bool {
        self.options.default_retry_mode.as_ref().is_none_or(|mode| !mode.eq_ignore_ascii_case("off"))
    }

    /// Returns the configured time to wait for an HSM before failing over to another.
    #[must_use]
    pub fn failover_timeout(&self) -> Option<Duration> {
        self.options.failover_timeout_ms.map(|limit| Duration::from_millis(limit.get().into()))
    }

    fn server(&self, Address { hostname, port, .. }: &Address) -> ServerConfig {
        // A file that was written for AWS has AWS's client port, 2223. Our HSMs listen on 2223 only if that port is
        // free, so use their main port, 2225.
        let port = if *port == CLIENT_PORT { PORT } else { *port };
        let mut server = ServerConfig::new(hostname, port, &self.hsm_ca_file);
        let first_nonempty = |paths: [&Option<PathBuf>; 2]| {
            paths.into_iter().flatten().find(|path| !path.as_os_str().is_empty()).cloned().unwrap_or_default()
        };
        server.certificate = first_nonempty([&self.client_cert_path, &self.client_cert_hsm_tls_path]);
        server.pkey = first_nonempty([&self.client_key_path, &self.client_key_hsm_tls_path]);
        server.home.clone_from(&self.home);
        server
    }
}

fn hsm1() -> String {
    "hsm1".to_owned()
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
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("cloudhsm-pkcs11.cfg");
        fs::write(&path, text).unwrap();
        Pkcs11Config::load(&path).map_err(|error| error.to_string())
    }

    #[test]
    fn the_aws_layout_is_read() {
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

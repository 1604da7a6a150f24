//! Editing `cloudhsm-pkcs11.cfg` and `cloudhsm-cli.cfg`, which have one layout.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::document::Document;
use super::replace::{Change, CurrentFile};
use super::{ConfigTemplate, ConfigureError, HostPort, Plan, path_text};
use files::config::{Pkcs11Config, blanked};

/// The PKCS #11 library's configuration, where the original's package puts it.
pub const PKCS11_FILE: &str = "/opt/cloudhsm/etc/cloudhsm-pkcs11.cfg";

/// The configuration of `cloudhsm-cli`, where the original's package puts it.
pub const CLI_FILE: &str = "/opt/cloudhsm/etc/cloudhsm-cli.cfg";

/// A cluster without HSMs. Its certificate is where the original's package expects it.
const NEW_CLUSTER: &str =
    r#"{"type": "hsm1", "cluster": {"hsm_ca_file": "/opt/cloudhsm/etc/customerCA.crt", "servers": []}}"#;

/// Settings to change; all others stay.
#[derive(Default)]
pub struct Pkcs11Settings {
    /// The cluster's id, by which it can be removed.
    pub cluster_id: Option<String>,
    /// All HSMs of the cluster; none stands for those that are there.
    pub servers: Vec<HostPort>,
    /// The cluster's CA certificate.
    pub ca_file: Option<PathBuf>,
    /// The client certificate and its private key.
    pub identity: Option<(PathBuf, PathBuf)>,
    /// Whether a token key must be on two HSMs before it is used.
    pub needs_two_copies: Option<bool>,
    /// Whether programs may keep certificates in the HSMs.
    pub stores_certificates: Option<bool>,
    /// Whether what an ECDH has in common may become a key without a key derivation function.
    pub derives_bare: Option<bool>,
    /// Whether the HSMs are asked if a key may be used when an operation begins.
    pub validates_keys: Option<bool>,
    /// Whether an HSM that does not answer is asked again: `off` or `standard`.
    pub retry_mode: Option<String>,
    /// Further keys of `options`, and their values.
    pub options: Vec<(&'static str, Value)>,
    /// Keys of `logging`, and their values.
    pub logging: Vec<(&'static str, String)>,
}

/// Which cluster of the file is edited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WhichCluster {
    /// The first one.
    First,
    /// A new one, after all others: one more slot.
    New,
}

impl Pkcs11Settings {
    /// Stages the change of a file, which must exist; `template` is what it can be made from.
    ///
    /// # Errors
    ///
    /// If it cannot be done.
    pub fn prepare(
        self,
        file: PathBuf,
        template: ConfigTemplate,
        which: WhichCluster,
    ) -> Result<Plan, ConfigureError> {
        self.apply_to(CurrentFile::open(file, template)?, which)
    }

    pub(super) fn apply_to(self, file: CurrentFile, which: WhichCluster) -> Result<Plan, ConfigureError> {
        let (values, options, logging) = (self.of_cluster()?, self.options, self.logging);
        edit(file, &logging, |_, clusters| {
            if which == WhichCluster::New {
                clusters.push(NEW_CLUSTER.to_owned());
            }
            let edited = if which == WhichCluster::New { clusters.last_mut() } else { clusters.first_mut() };
            if let Some(edited) = edited {
                let mut cluster = Document::new(edited);
                for (key, value) in &values {
                    cluster.set(&[&["cluster"], *key].concat(), value);
                }
                for (key, value) in &options {
                    cluster.set(&["cluster", "options", key], value);
                }
                *edited = cluster.to_string();
            }
            Ok(())
        })
    }

    fn of_cluster(&self) -> Result<Vec<(&'static [&'static str], Value)>, ConfigureError> {
        let mut values: Vec<(&'static [&'static str], Value)> = Vec::new();
        if let Some(id) = &self.cluster_id {
            values.push((&["cluster_id"], id.as_str().into()));
        }
        if !self.servers.is_empty() {
            let server = |HostPort { hostname, port }: &HostPort| json!({ "hostname": hostname, "port": port, "enable": true });
            values.push((&["servers"], self.servers.iter().map(server).collect()));
        }
        if let Some(path) = &self.ca_file {
            values.push((&["hsm_ca_file"], path_text(path.clone())?.into()));
        }
        if let Some((certificate, pkey)) = &self.identity {
            values.push((&["client_cert_path"], path_text(certificate.clone())?.into()));
            values.push((&["client_key_path"], path_text(pkey.clone())?.into()));
        }
        if let Some(needs_two) = self.needs_two_copies {
            values.push((&["options", "disable_key_availability_check"], (!needs_two).into()));
        }
        if let Some(stores) = self.stores_certificates {
            values.push((&["options", "enable_certificate_storage"], stores.into()));
        }
        if let Some(bare) = self.derives_bare {
            values.push((&["options", "enable_ecdh_without_kdf"], bare.into()));
        }
        if let Some(validates) = self.validates_keys {
            values.push((&["options", "disable_validate_key_at_init"], (!validates).into()));
        }
        if let Some(mode) = &self.retry_mode {
            values.push((&["options", "default_retry_mode"], mode.as_str().into()));
        }
        Ok(values)
    }
}

/// Stages the removal of a cluster, and with it its slot.
///
/// # Errors
///
/// If it cannot be done.
pub fn remove_cluster(
    file: PathBuf,
    template: ConfigTemplate,
    cluster_id: &str,
) -> Result<Plan, ConfigureError> {
    edit(CurrentFile::open(file, template)?, &[], |path, clusters| {
        let has_id = |cluster: &String| {
            let cluster: Value = serde_json::from_str(&blanked(cluster)).unwrap_or_default();
            cluster.pointer("/cluster/cluster_id").and_then(Value::as_str) == Some(cluster_id)
        };
        let place = clusters.iter().position(has_id);
        let place =
            place.ok_or_else(|| ConfigureError::NoSuchCluster(path.to_owned(), cluster_id.to_owned()))?;
        if clusters.len() == 1 {
            return Err(ConfigureError::OnlyCluster(path.to_owned(), cluster_id.to_owned()));
        }
        clusters.remove(place);
        Ok(())
    })
}

/// Edits the clusters of a file, each as it is written, and the log's settings.
fn edit(
    file: CurrentFile,
    logging: &[(&'static str, String)],
    change: impl FnOnce(&Path, &mut Vec<String>) -> Result<(), ConfigureError>,
) -> Result<Plan, ConfigureError> {
    let config = Pkcs11Config::from_text(file.path(), file.text())?;
    let mut document = Document::of(file.path(), file.text())?;
    let mut clusters = document.elements("clusters");
    change(file.path(), &mut clusters)?;
    document.replace_elements("clusters", &clusters);
    for (key, value) in logging {
        document.set(&["logging", key], &value.as_str().into());
    }
    let text = document.to_string();
    // Never leave a file that the library refuses.
    Pkcs11Config::from_text(file.path(), &text)?;
    let replacements = vec![file.replace_by(&text, Change::Whole)?];
    Ok(Plan { warnings: config.warnings().to_vec(), replacements })
}

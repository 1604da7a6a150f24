//! Edits the configuration files of AWS's Client SDK 5: those of the PKCS #11 library, `cloudhsm-cli` and the other
//! [components](super::Component). They all have the same format, with an array of `clusters`. Each cluster is one slot
//! of the library.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::document::Document;
use super::replace::{ChangeKind, ConfigFile};
use super::{ConfigTemplate, ConfigureError, HostPort, Plan, path_text};
use files::config::{AWAITS_SECOND_HSM, PLACEHOLDER, Pkcs11Cluster, Pkcs11Config};

/// The path of the PKCS #11 library's configuration in AWS's package.
pub(crate) const PKCS11_FILE: &str = "/opt/cloudhsm/etc/cloudhsm-pkcs11.cfg";

/// The path of the `cloudhsm-cli` configuration in AWS's package.
pub(crate) const CLI_FILE: &str = "/opt/cloudhsm/etc/cloudhsm-cli.cfg";

/// The entry for a new cluster, with no HSMs and AWS's default path for the CA certificate.
const NEW_CLUSTER: &str =
    r#"{"type": "hsm1", "cluster": {"hsm_ca_file": "/opt/cloudhsm/etc/customerCA.crt", "servers": []}}"#;

/// The settings to change. A field that is `None` or empty leaves the file's setting as it is, unless noted otherwise.
#[derive(Default)]
pub(crate) struct Pkcs11Settings {
    /// The cluster's ID, which selects the entry to edit. Setting `servers` without it removes the entry's ID.
    pub cluster_id: Option<String>,
    /// All HSMs of the cluster. If empty, the existing ones are kept.
    pub servers: Vec<HostPort>,
    /// The cluster's CA certificate.
    pub ca_file: Option<PathBuf>,
    /// The client certificate and its private key.
    pub identity: Option<(PathBuf, PathBuf)>,
    /// Whether a token key must be on two HSMs before it is used. If this is `None`, a check that awaits a second HSM is
    /// turned on when `servers` has that HSM.
    pub availability_check: Option<AvailabilityCheck>,
    /// Whether applications may store certificates in the HSMs.
    pub stores_certificates: Option<bool>,
    /// Whether an ECDH shared secret may become a key without a key derivation function.
    pub derives_bare: Option<bool>,
    /// Whether the HSMs check that a key is usable when an operation is initialized.
    pub validates_keys: Option<bool>,
    /// Whether unanswered requests are retried: `off` or `standard`.
    pub retry_mode: Option<String>,
    /// Additional keys and values for `options`.
    pub options: Vec<(&'static str, Value)>,
    /// Keys and values for `logging`.
    pub logging: Vec<(&'static str, String)>,
}

/// The state of the key availability check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AvailabilityCheck {
    On,
    /// The user has turned the check off, so no later edit turns it on unasked.
    Off,
    /// The check is off only because the cluster has a single HSM, on which no key can have two copies.
    AwaitsSecondHsm,
}

/// The cluster to edit if the settings have no `cluster_id`, or if no cluster in the file has that ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClusterSelector {
    /// The first cluster, which must be the only one.
    First,
    /// A new cluster, appended as another slot. If an entry still has only the template's placeholder address, that
    /// entry is used instead.
    New,
}

impl Pkcs11Settings {
    /// Prepares the change to an existing file, without applying it. If the file is missing, the error suggests
    /// creating it from `template`.
    ///
    /// # Errors
    ///
    /// Fails if the file is missing or invalid, or if it is unclear which cluster to edit.
    pub(crate) fn prepare(
        self,
        file: PathBuf,
        template: ConfigTemplate,
        which: ClusterSelector,
    ) -> Result<Plan, ConfigureError> {
        self.apply_to(ConfigFile::open(file, template)?, which)
    }

    pub(super) fn apply_to(self, file: ConfigFile, which: ClusterSelector) -> Result<Plan, ConfigureError> {
        let values = self.cluster_values()?;
        edit(file, &self.logging, |path, clusters| {
            if values.is_empty() && self.options.is_empty() && self.availability_check.is_none() {
                return Ok(());
            }

            let index = self
                .index_to_edit(clusters, which)
                .ok_or_else(|| ConfigureError::SeveralClusters(path.to_owned()))?;
            if index == clusters.len() {
                clusters.push(ClusterEntry {
                    text: NEW_CLUSTER.to_owned(),
                    id: None,
                    is_placeholder: false,
                    availability_check: AvailabilityCheck::On,
                });
            }
            let Some(entry) = clusters.get_mut(index) else { return Ok(()) };

            let mut cluster = Document::new(&entry.text);
            if self.cluster_id.is_none() && !self.servers.is_empty() {
                // The new HSMs may belong to another cluster, which the old ID would then select.
                cluster.remove(&["cluster", "cluster_id"]);
            }
            for (key, value) in &values {
                cluster.set(&[&["cluster"], *key].concat(), value);
            }
            if let Some(check) = self.new_availability_check(entry.availability_check) {
                check.write(&mut cluster);
            }
            for (key, value) in &self.options {
                cluster.set(&["cluster", "options", key], value);
            }
            entry.text = cluster.to_string();

            // Remove any later entries with the same ID. Earlier releases wrote them when a cluster was added twice.
            let later = index.saturating_add(1)..;
            clusters
                .extract_if(later, |other| other.id.is_some() && other.id == self.cluster_id)
                .for_each(drop);
            Ok(())
        })
    }

    /// Returns the index of the entry to edit, or `None` if that is ambiguous. An index past the end means a new entry.
    fn index_to_edit(&self, clusters: &[ClusterEntry], which: ClusterSelector) -> Option<usize> {
        let with_same_id =
            clusters.iter().position(|entry| entry.id.is_some() && entry.id == self.cluster_id);
        with_same_id.or_else(|| match which {
            ClusterSelector::First => (clusters.len() == 1).then_some(0),
            ClusterSelector::New => {
                let placeholder = clusters.iter().position(|entry| entry.is_placeholder);
                Some(placeholder.unwrap_or(clusters.len()))
            }
        })
    }

    /// Returns the state that the key availability check gets, or `None` if it keeps its `current` state.
    fn new_availability_check(&self, current: AvailabilityCheck) -> Option<AvailabilityCheck> {
        match (self.availability_check, current) {
            (Some(AvailabilityCheck::AwaitsSecondHsm), AvailabilityCheck::Off) => None,
            (None, AvailabilityCheck::AwaitsSecondHsm) if self.servers.len() > 1 => {
                Some(AvailabilityCheck::On)
            }
            (wanted, _) => wanted,
        }
    }

    /// Returns the values to set in the entry's `cluster` object, each with its path of keys within that object.
    fn cluster_values(&self) -> Result<Vec<(&'static [&'static str], Value)>, ConfigureError> {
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

impl AvailabilityCheck {
    fn of(cluster: &Pkcs11Cluster) -> Self {
        if cluster.needs_two_copies() {
            Self::On
        } else if cluster.awaits_second_hsm() {
            Self::AwaitsSecondHsm
        } else {
            Self::Off
        }
    }

    /// Sets this state in an element of the `clusters` array.
    fn write(self, entry: &mut Document) {
        entry.set(&["cluster", "options", "disable_key_availability_check"], &(self != Self::On).into());
        let mark = ["cluster", "options", AWAITS_SECOND_HSM];
        match self {
            Self::AwaitsSecondHsm => entry.set(&mark, &true.into()),
            Self::On | Self::Off => entry.remove(&mark),
        }
    }
}

/// Prepares the removal of a cluster, and so of its slot, without applying it.
///
/// # Errors
///
/// Fails if the file is missing or invalid, if it has no such cluster, or if that is its only one.
pub(crate) fn remove_cluster(
    file: PathBuf,
    template: ConfigTemplate,
    cluster_id: &str,
) -> Result<Plan, ConfigureError> {
    edit(ConfigFile::open(file, template)?, &[], |path, clusters| {
        let count = clusters.len();
        clusters.retain(|entry| entry.id.as_deref() != Some(cluster_id));
        if clusters.len() == count {
            return Err(ConfigureError::NoSuchCluster(path.to_owned(), cluster_id.to_owned()));
        }
        if clusters.is_empty() {
            return Err(ConfigureError::OnlyCluster(path.to_owned(), cluster_id.to_owned()));
        }
        Ok(())
    })
}

/// An element of the `clusters` array.
struct ClusterEntry {
    /// The entry as written in the file.
    text: String,
    id: Option<String>,
    /// Whether the entry names no real HSM, because all its servers have the template's placeholder address.
    is_placeholder: bool,
    availability_check: AvailabilityCheck,
}

impl ClusterEntry {
    fn new((text, cluster): (String, &Pkcs11Cluster)) -> Self {
        let is_placeholder = cluster.servers().iter().all(|server| server.hostname == PLACEHOLDER);
        let availability_check = AvailabilityCheck::of(cluster);
        Self { text, id: cluster.id().map(str::to_owned), is_placeholder, availability_check }
    }
}

/// Prepares a file's replacement. `change` edits the cluster entries, and receives the file's path for its errors. The
/// keys in `logging` are then set.
fn edit(
    file: ConfigFile,
    logging: &[(&'static str, String)],
    change: impl FnOnce(&Path, &mut Vec<ClusterEntry>) -> Result<(), ConfigureError>,
) -> Result<Plan, ConfigureError> {
    let config = Pkcs11Config::from_text(file.path(), file.text())?;
    let mut document = Document::checked(file.path(), file.text())?;
    let mut clusters =
        document.elements("clusters").into_iter().zip(config.clusters()).map(ClusterEntry::new).collect();
    change(file.path(), &mut clusters)?;
    document.replace_elements("clusters", &clusters.into_iter().map(|entry| entry.text).collect::<Vec<_>>());
    for (key, value) in logging {
        document.set(&["logging", key], &value.as_str().into());
    }
    let text = document.to_string();
    // Never write a file that the library would reject.
    Pkcs11Config::from_text(file.path(), &text)?;
    let replacements = vec![file.replace_with(&text, ChangeKind::Whole)?];
    Ok(Plan { warnings: config.warnings().to_vec(), replacements })
}

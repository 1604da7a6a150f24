//! The configuration files and environment variables by which child processes, such as the command of `hsmd exec`, find
//! the test cluster.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use super::dev::DevCluster;
use super::{Clusters, ClustersError, Site};
use files::layout::CLUSTER_VARIABLE;
use hsmd::provisioning::client_files::configs;
use hsmd::storage::directory::PKCS11_CONFIG;
use protocol::device::Member;

/// The file in a test cluster's directory that gives the console the addresses on which the HSMs listen.
pub(crate) const EXEC_CONSOLE_CONFIG: &str = "console.cfg";

/// The file beside it that gives those addresses to `cloudhsm-cli` and the libraries.
pub(crate) const EXEC_APPLICATIONS_CONFIG: &str = "applications.cfg";

impl Clusters {
    /// Writes two configuration files, with the ports that the system chose: one for `cloudhsm_mgmt_util`, and one for
    /// `cloudhsm-cli` and the PKCS #11 library. Both files list the original cluster first, and then any clone. Returns
    /// the environment variables that name these files and the cluster's directory.
    ///
    /// # Errors
    ///
    /// If the cluster was not started for other programs, or a file cannot be written.
    pub(crate) fn environment(&self) -> Result<[(&'static str, PathBuf); 3], ClustersError> {
        let directory = self.directory.clone().ok_or(ClustersError::NotDevelopment)?;
        let members = self.members();
        let cli_config = self.cli_config(None)?;
        // The directory already has a configuration for the library, from the creation of the cluster. That file has
        // the HSMs' names instead of the addresses on which they listen, so it is overwritten.
        fs::copy(&cli_config, directory.join(PKCS11_CONFIG))?;
        let (console_config, _) = configs(&members, &directory);
        Ok([
            ("CLOUDHSM_CONSOLE_CONFIG", self.write(EXEC_CONSOLE_CONFIG, &json!(console_config))?),
            ("CLOUDHSM_CONFIG_FILENAME", cli_config),
            (CLUSTER_VARIABLE, directory),
        ])
    }

    /// Returns the HSMs with the addresses on which they listen. Those of the clone come last.
    pub(crate) fn members(&self) -> Vec<Member> {
        self.dev.iter().chain(self.clone.get()).flat_map(DevCluster::members).collect()
    }

    /// Writes the configuration of `cloudhsm-cli` and the PKCS #11 library, and returns its path. The file lists the
    /// original cluster and any clone, unless `only` selects one of them.
    pub(crate) fn cli_config(&self, only: Option<Site>) -> Result<PathBuf, ClustersError> {
        let directory = self.directory.clone().ok_or(ClustersError::NotDevelopment)?;
        let sites = [Site::Original, Site::Clone].into_iter().zip(self.dev.iter().chain(self.clone.get()));
        // `configs` builds a whole file for one cluster. The cluster's entry is taken from each such file, and the last
        // file then gets all the entries.
        let mut config = Value::Null;
        let mut clusters = Vec::new();
        for (site, dev) in sites.filter(|(site, _)| only.is_none_or(|only| only == *site)) {
            let (_, pkcs11_config) = configs(&dev.members(), &directory);
            config = json!(pkcs11_config);
            if let Some(Value::Object(cluster)) = config.pointer_mut("/clusters/0/cluster") {
                cluster.insert("cluster_id".to_owned(), site.id().into());
            }
            clusters.extend(config.pointer("/clusters/0").cloned());
        }
        if let Some(all) = config.get_mut("clusters") {
            *all = clusters.into();
        }
        self.write(EXEC_APPLICATIONS_CONFIG, &config)
    }

    fn write(&self, name: &str, config: &Value) -> Result<PathBuf, ClustersError> {
        let path = self.directory.clone().ok_or(ClustersError::NotDevelopment)?.join(name);
        fs::write(&path, format!("{config:#}\n"))?;
        Ok(path)
    }
}

//! The files and variables by which child processes find a testbed.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use super::{Site, Testbed, TestbedError};
use crate::dev::DevCluster;
use hsmd::faults::CLUSTER_VARIABLE;
use hsmd::provisioning::client_files::configs;
use hsmd::storage::directory::PKCS11_CONFIG;
use protocol::device::Member;

impl Testbed {
    /// Writes the clients' configurations, with the ports that the system chose, and returns the variables that name them.
    /// A clone follows the original in both files.
    ///
    /// # Errors
    ///
    /// If this testbed is not [for programs](Self::for_programs), or a file cannot be written.
    pub fn environment(&self) -> Result<[(&'static str, PathBuf); 3], TestbedError> {
        let directory = self.directory.clone().ok_or(TestbedError::NotDevelopment)?;
        let members = self.members();
        let applications = self.cli_config(None)?;
        // The file that the cluster was created with has the HSMs' names, at which they do not listen.
        fs::copy(&applications, directory.join(PKCS11_CONFIG))?;
        Ok([
            ("CLOUDHSM_CONSOLE_CONFIG", self.write("console.cfg", &json!(configs(&members, &directory).0))?),
            ("CLOUDHSM_CONFIG_FILENAME", applications),
            (CLUSTER_VARIABLE, directory),
        ])
    }

    /// Returns the HSMs with the addresses on which they listen, the clone's last.
    pub(crate) fn members(&self) -> Vec<Member> {
        self.dev.iter().chain(self.clone.get()).flat_map(DevCluster::members).collect()
    }

    /// Writes the configuration of `cloudhsm-cli` and the PKCS #11 library, for one cluster or for both.
    pub(crate) fn cli_config(&self, only: Option<Site>) -> Result<PathBuf, TestbedError> {
        let directory = self.directory.clone().ok_or(TestbedError::NotDevelopment)?;
        let sites = [Site::Original, Site::Clone].into_iter().zip(self.dev.iter().chain(self.clone.get()));
        let mut config = Value::Null;
        let mut clusters = Vec::new();
        for (site, dev) in sites.filter(|(site, _)| only.is_none_or(|only| only == *site)) {
            config = json!(configs(&dev.members(), &directory).1);
            if let Some(Value::Object(cluster)) = config.pointer_mut("/clusters/0/cluster") {
                cluster.insert("cluster_id".to_owned(), site.id().into());
            }
            clusters.extend(config.pointer("/clusters/0").cloned());
        }
        if let Some(all) = config.get_mut("clusters") {
            *all = clusters.into();
        }
        self.write("applications.cfg", &config)
    }

    fn write(&self, name: &str, config: &Value) -> Result<PathBuf, TestbedError> {
        let path = self.directory.clone().ok_or(TestbedError::NotDevelopment)?.join(name);
        fs::write(&path, format!("{config:#}\n"))?;
        Ok(path)
    }
}

//! Notices if the configuration in a cluster's directory has led to another cluster.
//!
//! A clone has its source's certificate. If both have the same addresses, the one that runs answers the clients of
//! both, and only its cluster ID gives that away. The session goes on after the warning, because people also use an old
//! configuration for a restored cluster on purpose.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Once};

use crate::console;
use crate::shell::Tool;
use client::cluster::{Cluster, Server};
use hsmd::storage::directory::{cluster_id, present_hsm_directories, read_cluster_name, read_settings};

/// The cluster in whose directory a configuration file lies.
#[derive(Clone)]
pub(crate) struct ExpectedCluster {
    directory: PathBuf,
    hsms: Vec<PathBuf>,
    /// All copies share this, so that a program with many sessions warns once.
    warning: Arc<Once>,
}

impl ExpectedCluster {
    /// Returns `None` unless the configuration file has HSMs beside it.
    pub(crate) fn of(config: &Path) -> Option<Self> {
        let directory = config.canonicalize().ok()?.parent()?.to_owned();
        let hsms = present_hsm_directories(&directory);
        (!hsms.is_empty()).then(|| Self { directory, hsms, warning: Arc::new(Once::new()) })
    }

    /// Warns if one of a tool's servers has the address of a member, but belongs to another cluster.
    pub(super) fn warn_of_other_cluster(&self, tool: Tool, connected: &Cluster) {
        let Some(server) = connected.servers().iter().find(|server| self.is_displaced_by(server)) else {
            return;
        };
        self.warning.call_once(|| {
            console::report(&console::make_safe_for_expect(&format!(
                "{}: warning: {server} is not an HSM of {}; a clone or another related cluster has its address, and \
                 commands go to that cluster",
                tool.name(),
                self.directory.display()
            )));
        });
    }

    fn is_displaced_by(&self, server: &Server) -> bool {
        let Some(id) = server.cluster_id() else { return false };
        let mut readable_hsms = Vec::new();
        for hsm in &self.hsms {
            match read_cluster_name(hsm) {
                Ok(name) if cluster_id(&name) == id => return false,
                Ok(_) => readable_hsms.push(hsm),
                Err(_) => {}
            }
        }

        // The user may have added a clone's servers to the file, so only the members' addresses count.
        let dial = server.dial();
        let settings = readable_hsms.into_iter().filter_map(|hsm| read_settings(hsm).ok());
        settings.flat_map(|it| it.members).any(|it| it.hostname == dial.hostname && it.port == dial.port)
    }
}

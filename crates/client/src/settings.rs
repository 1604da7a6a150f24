//! The settings of a client.

use std::env;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::cluster::Dial;
use files::config::Pkcs11Cluster;
use files::layout::{CLUSTER_VARIABLE, REPORT_FILE};
use wire::Limits;
use wire::pem_file::PemError;

/// The addresses of a cluster, and a client's policies.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// The addresses of one or more of the cluster's HSMs. The other HSMs are discovered.
    pub seeds: Vec<Dial>,
    /// How many HSMs must have a token key for it to be created or used.
    pub copies: usize,
    /// Whether a request that got no response, or was throttled, is sent again.
    pub retries: bool,
    /// How long the client waits for an HSM while another could respond.
    pub failover_timeout: Duration,
    /// The timeouts of each connection. If no other HSM can serve a request, these end the wait for the response.
    pub limits: Limits,
    /// Whether ECDSA may sign a hash that is weaker than the curve in FIPS mode.
    pub allows_weak_ecdsa: bool,
    /// The file that collects the calls which AWS would have rejected. It is used only if it exists.
    pub report_file: Option<PathBuf>,
}

impl Settings {
    /// Returns the settings of a default configuration.
    #[must_use]
    pub fn new(seeds: Vec<Dial>) -> Self {
        Self {
            seeds,
            copies: 2,
            retries: true,
            failover_timeout: Duration::from_secs(2),
            limits: Limits::default(),
            allows_weak_ecdsa: false,
            report_file: None,
        }
    }

    /// Reads the settings of a cluster in `cloudhsm-pkcs11.cfg` or `cloudhsm-cli.cfg`.
    ///
    /// # Errors
    ///
    /// Fails if the cluster's client certificate cannot be used.
    pub fn of(cluster: &Pkcs11Cluster) -> Result<Self, PemError> {
        let default = Self::new(cluster.servers().iter().map(Dial::new).collect::<Result<_, _>>()?);
        Ok(Self {
            copies: if cluster.needs_two_copies() { 2 } else { 1 },
            retries: cluster.retries(),
            allows_weak_ecdsa: cluster.allows_weak_ecdsa(),
            report_file: env::var_os(CLUSTER_VARIABLE)
                .map(|directory| Path::new(&directory).join(REPORT_FILE)),
            failover_timeout: cluster.failover_timeout().unwrap_or(default.failover_timeout),
            ..default
        })
    }

    /// Returns the settings for a development cluster that consists of these HSMs. If there is only one, one copy of a
    /// key is enough.
    #[must_use]
    pub fn of_all(members: Vec<Dial>) -> Self {
        Self { copies: members.len().min(2), ..Self::new(members) }
    }
}

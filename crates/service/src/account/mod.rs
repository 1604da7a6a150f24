//! An emulated AWS account, stored in a directory: its clusters in all regions, their HSMs, and backups.
//!
//! The state file, `account.json`, lists the account's resources. To *commit* is to replace that file atomically.
//!
//! Each mutating operation prepares its other files first, and then takes effect in a single commit. If the operation
//! is interrupted before the commit, the next start sets aside the files that the state does not refer to. After the
//! commit, only cleanup remains.
//!
//! [`operation`] lists the API operations. `core` holds the state and the locks, `supervisor` runs the HSMs,
//! `maintenance` does periodic work, and `cleanup` decides which files may be erased.

mod backup_files;
mod backups;
mod cleanup;
mod clusters;
mod core;
mod directory;
mod hsm_types;
mod hsms;
mod ids;
mod initialize;
mod maintenance;
mod messages;
mod net;
pub mod operation;
mod paging;
mod ports;
mod state;
mod supervisor;
mod tags;
mod view;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::error::ApiError;
use crate::model::names::{AvailabilityZone, BackupId, ClusterId, HsmId, SubnetId};
use hsmd::engine::clock::Clock;
use hsmd::serving::probe::{Probe, sample_all};
use hsmd::storage::settings::HashCost;
use monitoring::metrics::page::{self, Waiting};
use protocol::message::PORT;

use self::core::Core;
use self::directory::Paths;

pub use self::directory::OpenError;
pub use self::ports::Ports;

/// A handle to an account. Clones refer to the same account.
#[derive(Clone)]
pub struct Account(Arc<Core>);

/// The settings with which an account is opened.
#[derive(Clone)]
pub struct Options {
    /// How long each of the API's `_IN_PROGRESS` states, such as `CREATE_IN_PROGRESS`, lasts. `--pace` sets this.
    pub pace: Duration,
    /// The port on which every HSM listens, each at its own loopback address.
    pub port: u16,
    /// The ports on which other machines can reach the HSMs, if any.
    pub ports: Option<Ports>,
    /// Fixed Availability Zones for particular subnets.
    pub subnets: BTreeMap<SubnetId, AvailabilityZone>,
    /// The cost of password hashes on new HSMs.
    pub password_hash: HashCost,
    /// The source of time, which tests can advance.
    pub clock: Clock,
}

impl Default for Options {
    fn default() -> Self {
        let password_hash = HashCost::default();
        let clock = Clock::default();
        let ports = None;
        let subnets = BTreeMap::new();
        Self { pace: Duration::ZERO, port: PORT, ports, subnets, password_hash, clock }
    }
}

impl Account {
    /// Opens the account in a directory, creating it if necessary, and starts its HSMs.
    ///
    /// An interrupted operation is completed or undone. An HSM that fails to start is reported as DEGRADED and retried.
    ///
    /// # Errors
    ///
    /// Fails if the directory is unusable or another process has locked it.
    pub async fn open(dir: &Path, options: Options) -> Result<Self, OpenError> {
        let (paths, state, lock) = Paths::open(dir)?;
        let core = Arc::new(Core::new(paths, options, state, lock));
        core.recover().await.map_err(|error| OpenError::Damaged(dir.to_owned(), error.to_string()))?;
        tokio::spawn(Arc::clone(&core).maintain());
        Ok(Self(core))
    }

    /// Waits for the current operation, and stops all HSMs. Every acknowledged change is already on disk.
    pub async fn close(self) {
        let core = Arc::clone(&self.0);
        // This fails only if the account is already closed.
        let _ = self
            .0
            .exclusively(async move {
                core.close().await;
                Ok(())
            })
            .await;
    }

    /// Returns a line for each unhealthy HSM, for `GET /health`. An uninitialized cluster counts as healthy.
    pub async fn health_problems(&self) -> String {
        let (running, mut problems) = self.0.supervisor.probes();
        problems.push(page::health_problems(&sample_all(&running).await, Waiting::IsHealthy));
        problems.concat()
    }

    /// Returns a probe for each running HSM. A probe samples the HSM's status.
    #[must_use]
    pub fn running(&self) -> Vec<Probe> {
        let (running, _) = self.0.supervisor.probes();
        running
    }

    /// Returns the metrics of all running HSMs in the OpenMetrics text format.
    ///
    /// # Errors
    ///
    /// Fails if the metrics cannot be formatted.
    pub async fn metrics(&self) -> Result<String, fmt::Error> {
        page::metrics(sample_all(&self.running()).await)
    }

    /// Returns the numbers of ACTIVE and DEGRADED HSMs.
    #[must_use]
    pub fn hsms(&self) -> (usize, usize) {
        self.0.supervisor.count()
    }

    /// Stops an HSM abruptly, as a crash would. Tests use this to check that the HSM is restarted.
    pub fn abort(&self, hsm: &HsmId) {
        self.0.supervisor.abort(hsm);
    }

    /// Takes a backup of a cluster on demand, which AWS's API has no operation for.
    ///
    /// # Errors
    ///
    /// Fails if the cluster does not exist, is not initialized, or has no HSM. Also fails if the backup cannot be
    /// restored, although the account keeps that backup.
    pub async fn back_up(&self, cluster: ClusterId) -> Result<BackupId, ApiError> {
        self.0.exclusively(Arc::clone(&self.0).back_up_on_demand(cluster)).await
    }
}

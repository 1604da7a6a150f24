//! Samples a running HSM, for metrics and health checks.

use std::sync::Weak;

use futures_util::future::join_all;
use tokio::time::timeout;

use super::health::ENGINE_TIMEOUT;
use super::requests::Count;
use super::run::RunningHsm;
use super::shared::Shared;
use crate::engine::status::Status;
use crate::replication::peers::ReplicationStats;

/// A handle for sampling one HSM. It holds a weak reference, so it does not keep the HSM from stopping.
#[derive(Clone)]
pub struct Probe {
    hsm_id: String,
    shared: Weak<Shared>,
}

/// The result of a probe.
#[derive(Debug, Default)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub struct ProbeReport {
    pub hsm_id: String,
    /// The number of open connections, including those still in the handshake.
    pub connections: usize,
    /// The number of those connections that have no login.
    pub without_login: usize,
    /// The number of unauthenticated connections evicted so far to admit others.
    pub pushed_out: u64,
    /// The number of connections closed so far because they did not log in in time.
    pub timed_out: u64,
    /// The statistics of key replication.
    pub following: ReplicationStats,
    /// The requests served so far. Empty once the HSM has stopped.
    pub requests: Vec<Count>,
    /// The status of the engine, which executes the HSM's requests, or `None` if the engine does not respond.
    pub status: Option<Status>,
}

impl Probe {
    /// Creates a probe for an HSM.
    #[must_use]
    pub fn of(hsm: &RunningHsm) -> Self {
        Self { hsm_id: hsm.hsm_id.clone(), shared: Weak::clone(&hsm.shared) }
    }

    /// Samples the HSM, taking two seconds at most.
    pub async fn sample(&self) -> ProbeReport {
        let hsm_id = self.hsm_id.clone();
        let Some(shared) = self.shared.upgrade() else {
            return ProbeReport { hsm_id, ..ProbeReport::default() };
        };
        let status = timeout(ENGINE_TIMEOUT, shared.engine.status()).await.ok().flatten();
        let free_connections = shared.connections.available_permits();
        let connections = shared.max_connections.saturating_sub(free_connections);
        let unauthenticated = &shared.unauthenticated;
        let replication_stats = shared.replication.peer_group().map(|group| group.peers().stats());
        ProbeReport {
            hsm_id,
            connections,
            without_login: unauthenticated.len(),
            pushed_out: unauthenticated.evicted(),
            timed_out: unauthenticated.timed_out(),
            following: replication_stats.unwrap_or_default(),
            requests: shared.requests.counts(),
            status,
        }
    }
}

/// Samples several HSMs concurrently. The results are in the same order.
pub async fn sample_all(hsms: &[Probe]) -> Vec<ProbeReport> {
    join_all(hsms.iter().map(Probe::sample)).await
}

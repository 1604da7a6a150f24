//! Starts, stops and monitors the account's HSMs, which all run in this process.
//!
//! An HSM's *engine* is the part that owns the HSM's state and runs its requests.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::timeout;

use super::ports::Ports;
use crate::model::names::{ClusterId, HsmId};
use hsmd::engine::Engine;
use hsmd::engine::clock::Clock;
use hsmd::provisioning::member::set_cluster_name;
use hsmd::serving::probe::Probe;
use hsmd::serving::run::{RunError, RunningHsm, StartOptions};
use protocol::device::Member;
use protocol::{ClusterType, Refusal};

/// The HSMs that should be running.
pub(super) struct Supervisor {
    instances: Mutex<BTreeMap<HsmId, Instance>>,
    clock: Clock,
    /// The ports on which other machines can reach the HSMs.
    ports: Option<Ports>,
}

/// An HSM that has started, or the reason why it failed to start. An HSM that crashes later remains `Running`, but is
/// no longer `is_alive`.
enum Instance {
    Running(RunningHsm),
    Down(String),
}

/// How long to wait for an HSM's engine.
const ENGINE_TIMEOUT: Duration = Duration::from_secs(2);

impl Supervisor {
    pub(super) fn new(clock: Clock, ports: Option<Ports>) -> Self {
        Self { instances: Mutex::default(), clock, ports }
    }

    fn instances(&self) -> MutexGuard<'_, BTreeMap<HsmId, Instance>> {
        self.instances.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts an HSM. A failure is returned, and also recorded as the reason why the HSM is down.
    pub(super) async fn start(
        &self,
        cluster: &ClusterId,
        id: &HsmId,
        directory: &Path,
    ) -> Result<(), String> {
        let started = match set_cluster_name(directory, cluster.as_str().as_bytes()) {
            Ok(()) => self.launch(directory).await.map_err(|error| error.to_string()),
            Err(error) => Err(error.to_string()),
        };
        let (instance, result) = match started {
            Ok(running) => (Instance::Running(running), Ok(())),
            Err(reason) => (Instance::Down(reason.clone()), Err(reason)),
        };
        self.instances().insert(id.clone(), instance);
        result
    }

    /// Makes an HSM start fetching keys, and changes to keys, from the other HSMs of its cluster. Those HSMs must
    /// already list it as a member of the cluster.
    pub(super) fn start_replication(&self, id: &HsmId) {
        if let Some(Instance::Running(running)) = self.instances().get(id) {
            running.start_replication();
        }
    }

    /// Makes a running HSM enforce the restrictions of a cluster type, such as hsm2m.medium in FIPS mode. The HSM
    /// stores the type, so it also applies after restarts.
    pub(super) async fn set_type(&self, id: &HsmId, cluster_type: ClusterType) -> Result<(), Refusal> {
        let engine = self.engine(id).ok_or(Refusal::ShuttingDown)?;
        engine.transact(move |_, _| Ok(vec![hsm::Event::TypeSet(cluster_type)])).await
    }

    /// Starts an HSM at its loopback address and, if `ports` has a port for it, also on that port of all interfaces.
    async fn launch(&self, directory: &Path) -> Result<RunningHsm, RunError> {
        let options = StartOptions { clock: self.clock.clone(), ..StartOptions::default() };
        let mut running = RunningHsm::start_with(directory, options).await?;
        tracing::info!(hsm_id = %running.hsm_id, address = %running.address, "listening");
        let Some(address) = self.ports.and_then(|ports| ports.published(running.address)) else {
            return Ok(running);
        };
        match running.listen_also(address) {
            Ok(()) => {
                tracing::info!(hsm_id = %running.hsm_id, %address, "listening");
                Ok(running)
            }
            Err(error) => {
                running.stop().await;
                Err(error)
            }
        }
    }

    /// Stops an HSM once its pending calls have completed, and stops tracking it.
    pub(super) async fn stop(&self, id: &HsmId) {
        let instance = self.instances().remove(id);
        if let Some(Instance::Running(running)) = instance {
            running.stop().await;
        }
    }

    /// Returns whether an HSM's start was attempted, successfully or not. [`Self::stop`] resets this.
    pub(super) fn was_started(&self, id: &HsmId) -> bool {
        self.instances().contains_key(id)
    }

    /// Returns an HSM's engine if it is running.
    pub(super) fn engine(&self, id: &HsmId) -> Option<Engine> {
        match self.instances().get(id)? {
            Instance::Running(running) if running.is_alive() => running.engine(),
            Instance::Running(_) | Instance::Down(_) => None,
        }
    }

    /// Returns why an HSM is down, or `None` if it is running.
    pub(super) fn down_reason(&self, id: &HsmId) -> Option<String> {
        match self.instances().get(id) {
            Some(Instance::Running(running)) if running.is_alive() => None,
            Some(Instance::Running(_)) => Some("The HSM ended unexpectedly and is started again.".to_owned()),
            Some(Instance::Down(reason)) => Some(format!("The HSM does not start: {reason}")),
            None => Some("The HSM is not started yet.".to_owned()),
        }
    }

    /// Returns an HSM's state, or `None` if it is down or does not respond in time.
    pub(super) async fn snapshot(&self, id: &HsmId) -> Option<hsm::Hsm> {
        let engine = self.engine(id)?;
        timeout(ENGINE_TIMEOUT, engine.snapshot()).await.ok().flatten()
    }

    /// Gives a running HSM a new list of its cluster's members. Its key replication and its engine each have a copy.
    pub(super) async fn set_members(&self, id: &HsmId, members: Vec<Member>) {
        if let Some(Instance::Running(running)) = self.instances().get(id) {
            running.set_members(&members);
        }
        if let Some(engine) = self.engine(id) {
            engine.set_members(members).await;
        }
    }

    /// Stops an HSM abruptly, as a crash would, to test recovery.
    pub(super) fn abort(&self, id: &HsmId) {
        if let Some(Instance::Running(running)) = self.instances().get(id) {
            running.abort();
        }
    }

    /// Returns the number of HSMs that are running, and the number that are down.
    pub(super) fn count(&self) -> (usize, usize) {
        let all = self.instances();
        let running = all
            .values()
            .filter(|instance| matches!(instance, Instance::Running(running) if running.is_alive()));
        let active = running.count();
        (active, all.len().saturating_sub(active))
    }

    /// Returns a probe for each HSM that has started, and a line of explanation for each HSM that failed to start. A
    /// probe samples an HSM's status.
    pub(super) fn probes(&self) -> (Vec<Probe>, Vec<String>) {
        let all = self.instances();
        let running = all.values().filter_map(|instance| match instance {
            Instance::Running(running) => Some(Probe::of(running)),
            Instance::Down(_) => None,
        });
        let down = all.iter().filter_map(|(id, instance)| match instance {
            Instance::Running(_) => None,
            Instance::Down(reason) => Some(format!("{id}: {reason}\n")),
        });
        (running.collect(), down.collect())
    }

    /// Stops all HSMs concurrently.
    pub(super) async fn stop_all(&self) {
        let all = std::mem::take(&mut *self.instances());
        let stopping = all.into_values().filter_map(|instance| match instance {
            Instance::Running(running) => Some(tokio::spawn(running.stop())),
            Instance::Down(_) => None,
        });
        // Collecting spawns all the tasks before the first one is awaited.
        for stopped in stopping.collect::<Vec<_>>() {
            // Waiting for a task fails if the task has panicked, and the panic hook has already reported that.
            let _ = stopped.await;
        }
    }
}

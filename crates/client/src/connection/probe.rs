//! Keeping a connection's links open and logged in.
//!
//! A *link* is the TLS connection to one HSM. A *probe* borrows one link, reconnects it if necessary, requests the
//! HSM's list of members, and logs in as the client's user. No thread runs in the background: the probe of a slow HSM
//! makes progress whenever the connection is used.
//!
//! A member that fails at once is recorded as *down*, and one that keeps a caller waiting as *silent*.

use std::future::poll_fn;
use std::mem::take;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rustix::io::Errno;
use tokio::time::timeout_at;

use super::Connection;
use crate::cluster::{Cluster, PreparedRequest, Server, ServerError, ServerResult};
use crate::dispatch::send_to_one;
use crate::health::Observation;
use crate::membership::HsmReport;
use crate::schedule::{ProbeEffort, Wait};
use crate::state::Shared;
use protocol::Refusal;
use protocol::device::{DescribePartition, ListMembers};
use protocol::key::DeleteKey;

pub(super) type Probe = BoxFuture<'static, ProbeOutcome>;

pub(super) struct ProbeOutcome {
    /// The separate `Cluster` into which the link was moved for the probe. It is `None`, and the link is dropped,
    /// unless the HSM has proved to be the expected member.
    detached: Option<Cluster>,
    outcome: ServerResult<()>,
    elapsed: Duration,
}

impl Connection {
    /// Returns the numbers of the members that were down or silent at the last attempt to reach them.
    #[must_use]
    pub fn unavailable_members(&self) -> Vec<usize> {
        self.shared.state().membership.unavailable_members()
    }

    /// Returns whether a member can take a request now. It must be connected, logged in if the client is, and not
    /// silent. No member is ready if the configured addresses lead to different clusters.
    pub(super) fn is_ready(&self, number: usize) -> bool {
        let state = self.shared.state();
        let is_usable =
            |server: &Server| server.is_connected() && (state.login.is_none() || server.login().is_some());
        self.cluster.servers().get(number).is_some_and(is_usable)
            && !state.membership.is_silent(number)
            && state.membership.conflict().is_none()
    }

    /// Connects and logs in to as many members as `effort` allows.
    pub(super) async fn prepare(&mut self, effort: ProbeEffort) {
        self.sync_with_client();
        self.drop_lost_links().await;
        // Probing all members also refreshes the list of members. If that is not needed, only the members that are not
        // ready are probed.
        let probes_all = effort != ProbeEffort::Routine || self.is_stale();
        if probes_all {
            self.shared.state().refreshed = Some(Instant::now());
        }
        let mut tried = Vec::new();
        let mut epoch = self.epoch;
        // Members are probed in waves, because a response may name more of them.
        while !self.cluster.interrupt().is_raised() && self.check_single_cluster().is_ok() {
            let mut wave = self.shared.state().membership.endpoints_to_probe();
            self.sync_with_client();
            if epoch != self.epoch {
                // The login has ended meanwhile, so `sync_with_client` has dropped all links.
                epoch = self.epoch;
                tried.clear();
            }
            wave.retain(|number| !tried.contains(number) && (probes_all || !self.is_ready(*number)));
            if wave.is_empty() {
                // Every known address has had its chance, which ends the client's first discovery of members.
                self.shared.state().membership.settle();
                break;
            }
            self.probe_all(&wave, effort).await;
            tried.extend(wave);
        }
    }

    /// Connects to one member if the client knows it to be up, and returns whether the member is ready. A new
    /// connection can thus serve its first request after one handshake, instead of one for each member.
    pub(super) async fn prepare_one(&mut self, number: usize) -> bool {
        self.sync_with_client();
        if self.shared.state().membership.is_up(number) {
            let mut started = if self.start_probe(number) { vec![number] } else { Vec::new() };
            let timeout = self.settings().failover_timeout;
            let deadline = Instant::now() + timeout;
            while self.probes.contains_key(&number) {
                if !self.finish_probe(Some(deadline), &mut started).await {
                    break;
                }
            }
            self.give_up_on(&[(number, Wait::Timeout(timeout))]);
        }
        self.is_ready(number)
    }

    /// Probes those members of `wave` for which a probe is due, and waits for them as long as `effort` and their health
    /// call for.
    async fn probe_all(&mut self, wave: &[usize], effort: ProbeEffort) {
        let timeout = self.settings().failover_timeout;
        let plan = |number: &usize| {
            Some((*number, self.shared.state().membership.plan_probe(*number, effort, timeout)?))
        };
        let mut waits: Vec<_> = wave.iter().filter_map(plan).collect();
        let mut started: Vec<_> = waits.iter().map(|(number, _)| *number).collect();
        started.retain(|number| self.start_probe(*number));
        let mut first_ready_at = None;
        while !self.probes.is_empty() && self.check_single_cluster().is_ok() {
            waits.retain(|(number, _)| self.probes.contains_key(number));
            let (ready, absent) = self.split_by_readiness::<()>(&self.members());
            // Stop if all members are ready, and no remaining probe is one that must get its full timeout.
            if absent.is_empty() && !waits.iter().any(|(_, wait)| matches!(wait, Wait::Timeout(_))) {
                return;
            }
            // The timeout starts with the first member that is ready. Before that the call could only fail, and if all
            // members are slow, the cluster is busy and not hung.
            let longest = waits.iter().map(|(_, wait)| wait.duration()).max().unwrap_or_default();
            let until = if ready.is_empty() {
                None
            } else {
                Some(*first_ready_at.get_or_insert_with(Instant::now) + longest)
            };
            if !self.finish_probe(until, &mut started).await {
                return self.give_up_on(&waits);
            }
        }
    }

    /// Starts a probe unless one is in progress, and returns whether it did.
    pub(super) fn start_probe(&mut self, number: usize) -> bool {
        let is_new = !self.probes.contains_key(&number);
        if is_new {
            self.probes
                .insert(number, probe(self.cluster.detach(number), number, Arc::clone(&self.shared)).boxed());
        }
        is_new
    }

    /// Waits for any probe to end, and records its result. Returns `false` if none ends by `until`.
    ///
    /// `started` lists the members whose probes the caller has started itself. Any other probe is left over from an
    /// earlier call, and may have timed out only because nobody polled it since. So if such a probe fails without a
    /// refusal, it is restarted and added to `started`.
    async fn finish_probe(&mut self, until: Option<Instant>, started: &mut Vec<usize>) -> bool {
        let mut next = poll_fn(|context| {
            let mut polled = self
                .probes
                .iter_mut()
                .map(|(number, probe)| probe.poll_unpin(context).map(|outcome| (*number, outcome)));
            polled.find(Poll::is_ready).unwrap_or(Poll::Pending)
        });
        let finished = match until {
            Some(until) if until <= Instant::now() => (&mut next).now_or_never(),
            Some(until) => timeout_at(until.into(), next).await.ok(),
            None => Some(next.await),
        };

        let Some((number, ProbeOutcome { detached, outcome, elapsed })) = finished else { return false };
        self.probes.remove(&number);
        self.without_descriptor.remove(&number);
        if let Some(mut detached) = detached {
            self.cluster.swap_connection(number, &mut detached);
        }

        let observation = match outcome {
            Ok(()) => Observation::Responded,
            Err(ServerError::Refused(Refusal::LoginEnded)) => {
                self.end_login();
                Observation::Responded
            }
            Err(ServerError::Refused(refusal)) => Observation::Failed(refusal.text().to_owned()),
            Err(_) if !started.contains(&number) => {
                started.push(number);
                return self.start_probe(number);
            }
            Err(ServerError::NotReached(reason) | ServerError::NoAnswer(reason)) => {
                // A failed connection keeps only the text of its error.
                if reason == files::os_error_text(&Errno::MFILE.into()) {
                    self.without_descriptor.insert(number, reason.clone());
                }
                if elapsed < self.settings().failover_timeout {
                    Observation::Failed(reason)
                } else {
                    Observation::TimedOut { reason, waited: elapsed }
                }
            }
            Err(other @ (ServerError::Interrupted | ServerError::Limited)) => {
                Observation::Failed(other.to_string())
            }
        };

        self.shared.state().membership.record(number, observation);
        true
    }

    /// Records the members as silent whose probes are still in progress, if their wait was a full timeout.
    fn give_up_on(&mut self, waits: &[(usize, Wait)]) {
        for (number, wait) in waits.iter().filter(|(number, _)| self.probes.contains_key(number)) {
            if let Wait::Timeout(waited) = wait {
                self.shared.state().membership.record(*number, Observation::gave_up_after(*waited));
            }
        }
    }

    /// Drops the links of the members that are not ready. Those members cannot be told of a logout or a spent quorum
    /// approval now, but an HSM ends the login and deletes the quorum tokens of a link that is closed.
    pub(super) fn disconnect_absent(&mut self) {
        self.probes.clear();
        let ready = self.ready_members();
        for number in self.cluster.server_numbers().into_iter().filter(|number| !ready.contains(number)) {
            self.cluster.detach(number);
        }
    }

    /// Adopts what other connections have learned: new addresses, and the end of a login.
    pub(super) fn sync_with_client(&mut self) {
        let state = self.shared.state();
        // The client's epoch advances when a login ends. The links may still have that login, so they are dropped.
        if self.epoch != state.epoch {
            self.epoch = state.epoch;
            self.probes.clear();
            self.cluster.servers.clear();
        }
        let new_endpoints = state.membership.endpoints.iter().enumerate().skip(self.cluster.servers.len());
        self.cluster
            .servers
            .extend(new_endpoints.map(|(number, endpoint)| Server::new(number, Arc::clone(&endpoint.dial))));
    }
}

/// Probes member `number`, whose link has been moved into `detached`.
async fn probe(mut detached: Cluster, number: usize, shared: Arc<Shared>) -> ProbeOutcome {
    let start = Instant::now();
    // An earlier call that nobody waits for any more may still hold the link.
    detached.finish_overdue(number).await;
    detached.reconnect(&[number]).await;
    if let Err(error) = identify(&mut detached, number, &shared).await {
        return ProbeOutcome { detached: None, outcome: Err(error), elapsed: start.elapsed() };
    }
    let has_login = detached.servers().get(number).and_then(Server::login).is_some();
    let login_to_join = shared.state().login.clone().filter(|_| !has_login);
    let outcome = match login_to_join {
        Some(login) => login.join_one(&mut detached, number).await,
        None => Ok(()),
    };
    if outcome.is_ok() {
        delete_discarded(&mut detached, number, &shared).await;
    }
    ProbeOutcome { detached: Some(detached), outcome, elapsed: start.elapsed() }
}

/// Finds out which HSM is at an address, and fails unless it is the expected member. This must happen before the HSM is
/// sent a password, because the address may now lead to another cluster, even to a clone with the same key.
async fn identify(detached: &mut Cluster, number: usize, shared: &Shared) -> ServerResult<()> {
    let server = detached.servers.get(number).ok_or(ServerError::Interrupted)?;
    if let Some(limitation) = server.limitation() {
        let remedy = limitation.remedy().map(|remedy| format!("; {remedy}")).unwrap_or_default();
        return Err(ServerError::NotReached(format!("{limitation}{remedy}")));
    }
    let cluster =
        server.identity().cloned().ok_or_else(|| ServerError::NotReached(server.down_reason().to_owned()))?;
    let hsm_id = server.hsm_id().unwrap_or_default().to_owned();
    let cluster_type = server.cluster_type();
    let members = send_to_one(detached, number, ListMembers).await?;
    let earlier_report =
        shared.state().membership.endpoints.get(number).and_then(|endpoint| endpoint.seen.clone());
    let node_id = match earlier_report.filter(|report| report.hsm_id == hsm_id) {
        Some(report) => report.node_id,
        None => send_to_one(detached, number, DescribePartition).await?.node_id,
    };
    let report = HsmReport { hsm_id, node_id, cluster, cluster_type, members };
    shared.state().membership.admit(number, report).map_err(ServerError::NotReached)
}

/// Deletes the session keys that were [discarded](Connection::discard) while the member was silent.
async fn delete_discarded(detached: &mut Cluster, number: usize, shared: &Shared) {
    let discarded =
        shared.state().membership.endpoints.get_mut(number).map(|endpoint| take(&mut endpoint.discarded));
    for key in discarded.unwrap_or_default() {
        // If this fails, the key still ends with its connection.
        if let Ok(delete) = PreparedRequest::new(DeleteKey { handle: key.handle }) {
            detached.execute(&[number], &delete.with_keys([key])).await;
        }
    }
}

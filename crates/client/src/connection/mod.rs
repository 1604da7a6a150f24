//! A [`Connection`] is one caller's access to a cluster. It has a *link*, which is a TLS connection, to each *member*,
//! which is an HSM of the cluster. A member is *ready* if its link can take a request now. The *holders* of a key are
//! the members on which the key was last seen.
//!
//! There are three ways to use the links. This module sends a request to all members. The module `failover` sends a
//! request to one member after another, until one executes it. The module `change` makes a change on all members, after
//! which `fence` keeps late messages from undoing the change.
//!
//! The module `probe` keeps the links connected and logged in, and `refresh` keeps the list of members current. The
//! other modules use these to manage keys, certificates and logins.

mod certificates;
mod change;
mod create;
mod disputed_password;
mod failover;
mod fence;
mod key_change;
mod keys;
mod login;
mod persist;
mod probe;
mod quorum;
mod refresh;
mod session_keys;
mod uncounted;

use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;
use std::time::Instant;

use crate::cluster::{
    Cluster, EndingLogins, PendingServers, Permit, PreparedRequest, Server, ServerError, WaitPolicy,
};
use crate::dispatch::ServerResults;
use crate::health::Observation;
use crate::interrupt::Interrupt;
use crate::schedule::{ProbeEffort, RetryPolicy};
use crate::state::Shared;
use crate::{Error, Missed, Settings};
use probe::Probe;
use protocol::{Operation, Refusal};

pub use change::Coverage;
pub(crate) use create::Creation;
pub use keys::Key;
pub(crate) use login::LOGOUT_WAIT;
pub use session_keys::Presence;

/// Lets one caller at a time use the cluster as if it were one HSM. A [`Client`](crate::Client) has any number of these
/// connections.
///
/// HSMs are numbered: first those of the configuration, then those that were discovered.
pub struct Connection {
    shared: Arc<Shared>,
    /// The connection's position in the pool. It selects the member to try first, which spreads the load.
    number: usize,
    cluster: Cluster,
    /// The attempts to reach a member that are in progress, by member number.
    probes: BTreeMap<usize, Probe>,
    /// The reason for each member whose last probe has failed because the process had no file descriptor left.
    without_descriptor: BTreeMap<usize, String>,
    /// The client's *epoch*, which counts the logins that have ended, as this connection last saw it. If the client's
    /// epoch differs, the links may still have a login that has ended, and must be reopened.
    epoch: u64,
    /// When this connection last checked whether HSMs have closed any of its links.
    links_checked: Instant,
    /// When the last request ended, if it went to all members and all have replied.
    all_replied: Option<Instant>,
}

impl Connection {
    pub(crate) fn new(shared: Arc<Shared>, number: usize, interrupt: Interrupt) -> Self {
        let cluster = Cluster::new(Vec::new(), shared.settings.limits, interrupt);
        Self {
            shared,
            number,
            cluster,
            probes: BTreeMap::new(),
            without_descriptor: BTreeMap::new(),
            epoch: 0,
            links_checked: Instant::now(),
            all_replied: None,
        }
    }

    /// Connects to the current members. Other calls do that when they need it.
    ///
    /// # Errors
    ///
    /// If no member responds, or the configured addresses lead to different clusters.
    pub async fn connect(&mut self) -> Result<(), Error> {
        self.prepare(ProbeEffort::Fresh).await;
        self.check_single_cluster()?;
        let (ready, absent) = self.split_by_readiness::<()>(&self.members());
        if ready.is_empty() { Err(Error::Unreachable(self.missed(&absent))) } else { Ok(()) }
    }

    /// Returns the numbers of all members, reachable or not.
    #[must_use]
    pub fn members(&self) -> Vec<usize> {
        self.shared.state().membership.members.clone()
    }

    /// Returns a member's name, such as `server 0(10.0.0.1)`.
    #[must_use]
    pub fn name(&self, number: usize) -> String {
        self.shared.state().membership.name(number)
    }

    /// Returns the members that are not in `responded`, each with the reason why it has not responded. If a read has
    /// not found something, it may be on one of those members.
    #[must_use]
    pub fn missed_besides(&self, responded: &[usize]) -> Missed {
        let others = self.members().into_iter().filter(|number| !responded.contains(number));
        Missed(others.map(|number| (self.name(number), self.absence_error(number))).collect())
    }

    /// Returns the members that requests do not reach at present, with the reasons.
    #[must_use]
    pub fn unreached(&self) -> Missed {
        self.missed_besides(&self.ready_members())
    }

    /// Returns the cluster's type, which is known once an HSM has responded.
    #[must_use]
    pub fn cluster_type(&self) -> protocol::ClusterType {
        self.shared.state().membership.cluster_type()
    }

    /// Returns the client's settings.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    /// Sets the permit for all further requests of this connection.
    pub fn set_permit(&mut self, permit: Permit) {
        self.cluster.set_permit(permit);
    }

    /// Has the HSMs refuse whatever they would store, as [`Cluster::restrict_to_reads`] describes.
    pub fn restrict_to_reads(&mut self) {
        self.cluster.restrict_to_reads();
    }

    /// Returns whether [`restrict_to_reads`](Self::restrict_to_reads) has been called.
    #[must_use]
    pub fn only_reads(&self) -> bool {
        self.cluster.only_reads()
    }

    /// Returns a live view of the HSMs that are being waited for.
    #[must_use]
    pub fn pending(&self) -> PendingServers {
        self.cluster.pending()
    }

    /// Sends an idempotent operation to every member, and returns the replies. `keys` are the keys that it refers to.
    ///
    /// # Errors
    ///
    /// If no member replies.
    pub async fn send_to_all<O: Operation>(
        &mut self,
        keys: &[&Key],
        operation: O,
    ) -> Result<Vec<(usize, O::Reply)>, Error> {
        let results = self.fan_out(&request_for(keys, operation)?, ProbeEffort::Routine).await;
        self.replies(keys, results)
    }

    /// Sends an idempotent operation to one member, and to another if that member fails. `keys` are the keys that the
    /// operation refers to.
    ///
    /// # Errors
    ///
    /// If no member has executed it.
    pub async fn send<O: Operation>(&mut self, keys: &[&Key], operation: O) -> Result<O::Reply, Error> {
        let (_member, reply) =
            self.fail_over(keys, &request_for(keys, operation)?, RetryPolicy::Failover).await?;
        Ok(reply)
    }

    /// Sends an operation to one particular member, for example because it has a user id that is valid only there.
    ///
    /// # Errors
    ///
    /// If the member has not executed it.
    pub async fn send_to<O: Operation>(&mut self, number: usize, operation: O) -> Result<O::Reply, Error> {
        let results = self.send_round(&[number], &PreparedRequest::new(operation)?).await;
        self.replies(&[], results)?.pop().map(|(_, reply)| reply).ok_or(Error::Unreachable(Missed::default()))
    }

    /// Closes all links. The HSMs then end the login, and delete the session keys and quorum tokens that belong to
    /// these links. This waits for that as [`Cluster::close`] does.
    pub async fn close(&mut self) {
        self.probes.clear();
        self.cluster.close().await;
    }

    /// Closes all links without waiting for the HSMs.
    pub(crate) async fn begin_close(&mut self) -> EndingLogins {
        self.probes.clear();
        self.cluster.begin_close().await
    }

    fn check_single_cluster(&self) -> Result<(), Error> {
        self.shared.state().membership.conflict().map_or(Ok(()), |conflict| Err(conflict.clone().into()))
    }

    /// Sends a request to all members, and returns one result for each. If none responds and the settings allow
    /// retries, all are reconnected and tried once more.
    async fn fan_out<O: Operation>(
        &mut self,
        request: &PreparedRequest<O>,
        effort: ProbeEffort,
    ) -> ServerResults<O::Reply> {
        self.prepare(effort).await;
        let mut results = self.send_round(&self.members(), request).await;
        // If a response reports that the members have changed, the request is sent again, to the current members. With
        // any other effort, `prepare` has only just requested the list of members.
        if effort == ProbeEffort::Routine && self.follow_notices().await {
            results = self.send_round(&self.members(), request).await;
        }
        let has_response =
            results.iter().any(|(_, result)| matches!(result, Ok(_) | Err(ServerError::Refused(_))));
        if has_response || !self.settings().retries || self.cluster.interrupt().is_raised() {
            return results;
        }
        self.prepare(ProbeEffort::Thorough).await;
        self.send_round(&self.members(), request).await
    }

    /// Sends a request once to those members of `scope` that are ready. Returns a result for every member of `scope`,
    /// in the order of their numbers.
    async fn send_round<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
    ) -> ServerResults<O::Reply> {
        let (ready, mut results) = self.split_by_readiness(scope);
        let sent = Instant::now();
        let received = self.for_fan_out().execute(&ready, request).await;
        self.update_health();
        self.record_timeouts(&ready, sent);
        let have_all_replied = received.iter().all(Result::is_ok) && ready == self.members();
        self.all_replied = have_all_replied.then(Instant::now);
        results.extend(ready.into_iter().zip(received));
        results.sort_by_key(|(number, _)| *number);
        results
    }

    /// Returns the cluster, set up for a request to several members. Once the first member has responded, the cluster
    /// waits for the others only for the failover timeout.
    fn for_fan_out(&mut self) -> &mut Cluster {
        self.cluster.wait_policy = WaitPolicy::AfterFirst(self.settings().failover_timeout);
        &mut self.cluster
    }

    /// Tells the other connections what a call has shown: which members are slow, and whether the login has ended.
    fn update_health(&mut self) {
        // A server is overdue if the caller has stopped waiting for its response. Its probe goes on waiting.
        let overdue = self.cluster.servers().iter().filter(|server| server.is_overdue());
        for server in overdue.map(Server::number).collect::<Vec<_>>() {
            let timed_out = Observation::gave_up_after(self.settings().failover_timeout);
            self.shared.state().membership.record(server, timed_out);
            self.start_probe(server);
        }
        if take(&mut self.cluster.was_logged_out) {
            self.end_login();
        }
    }

    /// Call this after a request that was sent to `scope` at the time `sent`. If the request has run into its own
    /// timeout, the members that did not respond have lost their links. This function records them as silent, so that
    /// later calls do not wait as long for them again.
    fn record_timeouts(&mut self, scope: &[usize], sent: Instant) {
        let waited = sent.elapsed();
        if waited >= self.settings().limits.call {
            for number in scope.iter().copied().filter(|number| !self.is_ready(*number)) {
                self.shared.state().membership.record(number, Observation::gave_up_after(waited));
            }
        }
    }

    /// Splits these members into those that are ready, and the *absent* ones, each with an error as its result.
    fn split_by_readiness<R>(&self, scope: &[usize]) -> (Vec<usize>, ServerResults<R>) {
        let (ready, absent): (Vec<_>, Vec<_>) = scope.iter().partition(|number| self.is_ready(**number));
        (ready, absent.into_iter().map(|number| (number, Err(self.absence_error(number)))).collect())
    }

    fn ready_members(&self) -> Vec<usize> {
        let (ready, _absent) = self.split_by_readiness::<()>(&self.members());
        ready
    }

    fn absence_error(&self, number: usize) -> ServerError {
        // All connections share a member's health, and one that has a link may have found the member up since.
        let own_reason = self.without_descriptor.get(&number).cloned();
        ServerError::NotReached(
            own_reason.unwrap_or_else(|| self.shared.state().membership.absence_reason(number)),
        )
    }

    /// `error` says that too few members have a key. If this connection lacks a file descriptor for a link, it may have
    /// missed a copy of the key, so this returns an error with that cause. Otherwise it returns `error`.
    fn descriptor_error_or(&self, error: Error) -> Error {
        if self.members().iter().any(|number| self.without_descriptor.contains_key(number)) {
            return Error::Unreachable(self.unreached());
        }
        error
    }

    /// Returns the replies among these results, or the error of the whole call if there is no reply.
    fn replies<R>(&self, keys: &[&Key], results: ServerResults<R>) -> Result<Vec<(usize, R)>, Error> {
        let mut replies = Vec::new();
        let mut errors = BTreeMap::new();
        for (number, result) in results {
            match result {
                Ok(reply) => replies.push((number, reply)),
                Err(error) => drop(errors.insert(number, error)),
            }
        }
        if replies.is_empty() { Err(self.call_error(keys, &errors)) } else { Ok(replies) }
    }

    /// Returns the error of a call to which no member replied.
    ///
    /// `InvalidHandle`, which says that a key is missing, is returned only if every holder says so. A holder that has
    /// not responded may still have the key. If a holder was tried, it does not matter whether the other members have
    /// responded, but any refusal of theirs other than `InvalidHandle` counts.
    fn call_error(&self, keys: &[&Key], errors: &BTreeMap<usize, ServerError>) -> Error {
        if let Err(conflict) = self.check_single_cluster() {
            return conflict;
        }
        let was_holder_tried = errors.keys().any(|number| is_holder_of_all(keys, *number));
        let is_relevant = |(number, error): &(&usize, &ServerError)| match error {
            ServerError::Refused(refusal) => *refusal != Refusal::InvalidHandle,
            _ => !was_holder_tried || is_holder_of_all(keys, **number),
        };
        let missed: Vec<_> = errors
            .iter()
            .filter(is_relevant)
            .map(|(number, error)| (self.name(*number), error.clone()))
            .collect();
        if missed.is_empty() { Error::Refused(Refusal::InvalidHandle) } else { Missed(missed).into_error() }
    }

    /// Returns the failures among these results, with the members' names.
    fn missed<R>(&self, results: &ServerResults<R>) -> Missed {
        let errors = results
            .iter()
            .filter_map(|(number, result)| Some((self.name(*number), result.as_ref().err()?.clone())));
        Missed(errors.collect())
    }
}

/// Prepares an operation so that HSMs refuse it if the handle of one of these keys has come to refer to another key.
fn request_for<O: Operation>(keys: &[&Key], operation: O) -> Result<PreparedRequest<O>, Error> {
    Ok(PreparedRequest::new(operation)?.with_keys(keys.iter().map(|key| key.id())))
}

/// Returns whether all of these keys were last seen on member `number`. Without keys, that is true of every member.
fn is_holder_of_all(keys: &[&Key], number: usize) -> bool {
    keys.iter().all(|key| key.holders.contains(&number))
}

/// Returns whether a refusal depends on the HSM, so that another member may succeed.
fn is_specific_to_hsm(refusal: Refusal) -> bool {
    use Refusal::{InvalidHandle, OutOfResources, ShuttingDown, StoreFailure};
    matches!(refusal, InvalidHandle | OutOfResources | ShuttingDown | StoreFailure)
}

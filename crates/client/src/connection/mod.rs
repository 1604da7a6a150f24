//! One caller's connections to the members of a cluster, and the three ways to use them: ask all, ask one with `failover`,
//! and `change` all. `probe` keeps them connected and logged in; the other files build keys, certificates and logins on that.

mod certificates;
mod change;
mod create;
mod failover;
mod fence;
mod key_change;
mod keys;
mod login;
mod probe;
mod session_keys;

use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;
use std::time::Instant;

use crate::ask::Answers;
use crate::cluster::{Cluster, Patience, PendingServers, PreparedRequest, Server, ServerError};
use crate::health::Observation;
use crate::interrupt::Interrupt;
use crate::schedule::{Effort, RetryPolicy};
use crate::state::Shared;
use crate::{Error, Missed, Settings};
use probe::Probe;
use protocol::{Operation, Refusal};
use wire::Limits;

pub use change::Coverage;
pub use keys::Key;

/// The cluster as one HSM, for one caller at a time. A [`Client`](crate::Client) has any number of them.
///
/// HSMs have numbers: first those of the configuration, then those that were discovered.
pub struct Connection {
    shared: Arc<Shared>,
    /// Each connection asks another member first, so that they share the work.
    number: usize,
    cluster: Cluster,
    probes: BTreeMap<usize, Probe>,
    /// Names the login that its links have.
    epoch: u64,
}

impl Connection {
    pub(crate) fn new(shared: Arc<Shared>, number: usize, interrupt: Interrupt) -> Self {
        let cluster = Cluster::new(Vec::new(), Limits::default(), interrupt);
        Self { shared, number, cluster, probes: BTreeMap::new(), epoch: 0 }
    }

    /// Connects to the members as they are now. Other calls do that when they need it.
    ///
    /// # Errors
    ///
    /// If none answers, or the configured addresses lead to different clusters.
    pub async fn connect(&mut self) -> Result<(), Error> {
        self.prepare(Effort::Fresh).await;
        self.must_be_one_cluster()?;
        let (ready, absent) = self.split::<()>(&self.members());
        if ready.is_empty() { Err(Error::Unreachable(self.missed(&absent))) } else { Ok(()) }
    }

    /// The numbers of all members, reachable or not.
    #[must_use]
    pub fn members(&self) -> Vec<usize> {
        self.shared.state().membership.members.clone()
    }

    /// Such as `server 0(10.0.0.1)`.
    #[must_use]
    pub fn name(&self, number: usize) -> String {
        self.shared.state().membership.name(number)
    }

    /// Returns the members other than these, each with the reason why it has not responded. What a read did not find may be
    /// on them.
    #[must_use]
    pub fn missed_besides(&self, responded: &[usize]) -> Missed {
        let others = self.members().into_iter().filter(|number| !responded.contains(number));
        Missed(others.map(|number| (self.name(number), self.absence(number))).collect())
    }

    /// The cluster's type, once an HSM has answered.
    #[must_use]
    pub fn cluster_type(&self) -> protocol::ClusterType {
        self.shared.state().membership.cluster_type()
    }

    /// Those of its client.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    /// The HSMs that are being waited for.
    #[must_use]
    pub fn pending(&self) -> PendingServers {
        self.cluster.pending()
    }

    /// Asks every member something that may be repeated, and returns the replies. `keys` are those that it names.
    ///
    /// # Errors
    ///
    /// If there is no reply.
    pub async fn send_to_all<O: Operation>(
        &mut self,
        keys: &[&Key],
        operation: O,
    ) -> Result<Vec<(usize, O::Reply)>, Error> {
        let answers = self.fan_out(&question(keys, operation)?, Effort::Routine).await;
        self.replies(keys, answers)
    }

    /// Has one member do something that may be repeated, with failover. `keys` are those that it names.
    ///
    /// # Errors
    ///
    /// If none has done it.
    pub async fn send<O: Operation>(&mut self, keys: &[&Key], operation: O) -> Result<O::Reply, Error> {
        Ok(self.fail_over(keys, &question(keys, operation)?, RetryPolicy::Failover).await?.1)
    }

    /// Asks one particular member, as for a user whose id is valid only there.
    ///
    /// # Errors
    ///
    /// If it has not done it.
    pub async fn send_to<O: Operation>(&mut self, number: usize, operation: O) -> Result<O::Reply, Error> {
        let answers = self.round(&[number], &PreparedRequest::new(operation)?).await;
        self.replies(&[], answers)?.pop().map(|(_, reply)| reply).ok_or(Error::Unreachable(Missed::default()))
    }

    /// Closes its links, which ends their session keys and tokens.
    pub async fn close(&mut self) {
        self.probes.clear();
        self.cluster.close().await;
    }

    fn must_be_one_cluster(&self) -> Result<(), Error> {
        self.shared.state().membership.conflict().map_or(Ok(()), |conflict| Err(conflict.clone().into()))
    }

    /// One answer for each member.
    async fn fan_out<O: Operation>(
        &mut self,
        question: &PreparedRequest<O>,
        effort: Effort,
    ) -> Answers<O::Reply> {
        self.prepare(effort).await;
        let answers = self.round(&self.members(), question).await;
        let is_heard =
            answers.iter().any(|(_, answer)| matches!(answer, Ok(_) | Err(ServerError::Refused(_))));
        if is_heard || !self.settings().retries || self.cluster.interrupt().is_raised() {
            return answers;
        }
        self.prepare(Effort::Thorough).await;
        self.round(&self.members(), question).await
    }

    async fn round<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
    ) -> Answers<O::Reply> {
        let (ready, mut answers) = self.split(scope);
        let sent = Instant::now();
        let heard = self.fan().execute(&ready, question).await;
        self.take_stock();
        self.record_timeouts(&ready, sent);
        answers.extend(ready.into_iter().zip(heard));
        answers.sort_by_key(|(number, _)| *number);
        answers
    }

    /// The links, to ask several HSMs at once.
    fn fan(&mut self) -> &mut Cluster {
        self.cluster.patience = Patience::AfterFirst(self.settings().failover_timeout);
        &mut self.cluster
    }

    /// Tells the other connections what a call has shown.
    fn take_stock(&mut self) {
        for server in self
            .cluster
            .servers()
            .iter()
            .filter(|server| server.is_overdue())
            .map(Server::number)
            .collect::<Vec<_>>()
        {
            let timed_out = Observation::gave_up_after(self.settings().failover_timeout);
            self.shared.state().membership.record(server, timed_out);
            self.start_probe(server);
        }
        if take(&mut self.cluster.was_logged_out) {
            self.end_login();
        }
    }

    /// Marks the members as silent that have lost their links to the request timeout: they have had their delay.
    fn record_timeouts(&mut self, scope: &[usize], sent: Instant) {
        let waited = sent.elapsed();
        if waited >= Limits::default().call {
            for number in scope.iter().copied().filter(|number| !self.is_ready(*number)) {
                self.shared.state().membership.record(number, Observation::gave_up_after(waited));
            }
        }
    }

    /// Those that can be asked, and the failures of the others.
    fn split<R>(&self, scope: &[usize]) -> (Vec<usize>, Answers<R>) {
        let (ready, absent): (Vec<_>, Vec<_>) = scope.iter().partition(|number| self.is_ready(**number));
        (ready, absent.into_iter().map(|number| (number, Err(self.absence(number)))).collect())
    }

    fn absence(&self, number: usize) -> ServerError {
        ServerError::NotReached(self.shared.state().membership.why_missing(number))
    }

    fn replies<R>(&self, keys: &[&Key], answers: Answers<R>) -> Result<Vec<(usize, R)>, Error> {
        let (mut replies, mut failures) = (Vec::new(), BTreeMap::new());
        for (number, answer) in answers {
            match answer {
                Ok(reply) => replies.push((number, reply)),
                Err(failure) => drop(failures.insert(number, failure)),
            }
        }
        if replies.is_empty() { Err(self.why(keys, &failures)) } else { Ok(replies) }
    }

    /// Why nobody has replied. A key is missing only if every member that had it says so.
    fn why(&self, keys: &[&Key], failures: &BTreeMap<usize, ServerError>) -> Error {
        if let Err(conflict) = self.must_be_one_cluster() {
            return conflict;
        }
        let has_holder = failures.keys().any(|number| is_holder(keys, *number));
        let counts = |(number, failure): &(&usize, &ServerError)| match failure {
            ServerError::Refused(refusal) => *refusal != Refusal::InvalidHandle,
            _ => !has_holder || is_holder(keys, **number),
        };
        let missed: Vec<_> = failures
            .iter()
            .filter(counts)
            .map(|(number, failure)| (self.name(*number), failure.clone()))
            .collect();
        if missed.is_empty() {
            Error::Refused(Refusal::InvalidHandle)
        } else {
            Missed(missed).refusal_or(Error::Unreachable)
        }
    }

    fn missed<R>(&self, answers: &Answers<R>) -> Missed {
        let failures = answers
            .iter()
            .filter_map(|(number, answer)| Some((self.name(*number), answer.as_ref().err()?.clone())));
        Missed(failures.collect())
    }
}

fn question<O: Operation>(keys: &[&Key], operation: O) -> Result<PreparedRequest<O>, Error> {
    Ok(PreparedRequest::new(operation)?.with_keys(keys.iter().filter_map(|key| key.reference())))
}

fn is_holder(keys: &[&Key], number: usize) -> bool {
    keys.iter().all(|key| key.holders.contains(&number))
}

/// Whether a refusal is about one HSM, so that another may do better.
fn is_local(refusal: Refusal) -> bool {
    use Refusal::{InvalidHandle, OlderRelease, OutOfResources, ShuttingDown, StoreFailure};
    matches!(refusal, InvalidHandle | OlderRelease | OutOfResources | ShuttingDown | StoreFailure)
}

//! One caller's connections to the members of a cluster, and the three ways to use them: ask all, ask one with failover,
//! and change all. `probe` keeps them connected and logged in; the other files build keys, certificates and logins on that.

mod certificates;
mod change;
mod create;
mod keys;
mod login;
mod probe;

use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use crate::ask::{Answers, NotDone, ask_one_this, not_asked};
use crate::cluster::{Cluster, Failure, Patience, Pending, Question, Server};
use crate::interrupt::Interrupt;
use crate::membership::Health;
use crate::state::Shared;
use crate::{Error, Missed, Settings};
use probe::{Effort, Probe};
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

/// How long an HSM may need.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pace {
    Quick,
    /// Seconds, so that silence is no sign of trouble.
    Slow,
    /// It must not be done twice: after a lost answer, only the same HSM is asked again.
    Once,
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
    /// If none answers.
    pub async fn connect(&mut self) -> Result<(), Error> {
        self.prepare(Effort::Fresh).await;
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
        let name =
            self.shared.state().membership.endpoints.get(number).map(|endpoint| endpoint.dial.name.clone());
        format!("server {number}({})", name.unwrap_or_default())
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
    pub fn pending(&self) -> Pending {
        self.cluster.pending()
    }

    /// Asks every member something that may be repeated, and returns the replies. `keys` are those that it names.
    ///
    /// # Errors
    ///
    /// If there is no reply.
    pub async fn ask_all<O: Operation>(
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
    pub async fn ask<O: Operation>(&mut self, keys: &[&Key], operation: O) -> Result<O::Reply, Error> {
        Ok(self.fail_over(keys, &question(keys, operation)?, Pace::Quick).await?.1)
    }

    /// Asks one particular member, as for a user whose id is valid only there.
    ///
    /// # Errors
    ///
    /// If it has not done it.
    pub async fn ask_member<O: Operation>(&mut self, number: usize, operation: O) -> Result<O::Reply, Error> {
        let answers = self.round(&[number], &Question::new(operation)?).await;
        self.replies(&[], answers)?.pop().map(|(_, reply)| reply).ok_or(Error::Unreachable(Missed::default()))
    }

    /// Closes its links, which ends their session keys and tokens.
    pub async fn close(&mut self) {
        self.probes.clear();
        self.cluster.close().await;
    }

    /// Retries a throttled request three times, with exponential backoff, as AWS's retry mode `standard` does.
    async fn fail_over<O: Operation>(
        &mut self,
        keys: &[&Key],
        question: &Question<O>,
        pace: Pace,
    ) -> Result<(usize, O::Reply), Error> {
        let mut pauses = [50, 100, 200].map(Duration::from_millis).into_iter();
        loop {
            match (self.try_members(keys, question, pace).await, pauses.next()) {
                (Err(Error::Refused(Refusal::Busy)), Some(pause)) if self.settings().retries => {
                    tokio::time::sleep(pause).await;
                }
                (result, _) => return result,
            }
        }
    }

    /// The one failover loop. Where keys were last seen is only a hint: every member is asked before a call fails.
    async fn try_members<O: Operation>(
        &mut self,
        keys: &[&Key],
        question: &Question<O>,
        pace: Pace,
    ) -> Result<(usize, O::Reply), Error> {
        let (mut failures, mut in_doubt) = (BTreeMap::<usize, Failure>::new(), None);
        for is_last_resort in [false, true] {
            match (is_last_resort, pace) {
                (true, _) => self.prepare(Effort::Thorough).await,
                (false, Pace::Quick) => self.refresh().await,
                (false, Pace::Slow | Pace::Once) => self.prepare(Effort::Fresh).await,
            }
            let candidates = in_doubt.map_or_else(|| self.candidates(keys), |number| vec![number]);
            failures.retain(|number, _| candidates.contains(number));
            for number in candidates.iter().copied() {
                let is_hedged = pace == Pace::Quick && !is_last_resort && candidates.len() > 1;
                let failure = match self.attempt(number, question, is_hedged && self.settings().retries).await
                {
                    Some(Ok(reply)) => return Ok((number, reply)),
                    Some(Err(busy @ Failure::Refused(Refusal::Busy))) if self.settings().retries => busy,
                    Some(Err(Failure::Refused(refusal))) if !is_local(refusal) => {
                        return Err(Error::Refused(refusal));
                    }
                    Some(Err(failure @ Failure::Refused(_))) => failure,
                    Some(Err(failure))
                        if self.settings().retries && !self.cluster.interrupt().is_raised() =>
                    {
                        failure
                    }
                    Some(Err(failure)) => {
                        return Err(Error::Unreachable(Missed(vec![(self.name(number), failure)])));
                    }
                    None => self.absence(number),
                };
                in_doubt = (pace == Pace::Once && matches!(failure, Failure::NoAnswer(_))).then_some(number);
                failures.insert(number, failure);
                if in_doubt.is_some() {
                    break;
                }
            }
            if let refused @ Error::Refused(_) = self.why(keys, &failures) {
                return Err(refused);
            }
        }
        Err(self.why(keys, &failures))
    }

    /// `None` if nothing was sent.
    async fn attempt<O: Operation>(
        &mut self,
        number: usize,
        question: &Question<O>,
        is_hedged: bool,
    ) -> Option<Result<O::Reply, Failure>> {
        if !self.is_ready(number) && !self.prepare_one(number).await {
            return None;
        }
        self.cluster.patience =
            if is_hedged { Patience::AtMost(self.settings().failover_timeout) } else { Patience::Full };
        let approvals = self.cluster.approved.len();
        let done = ask_one_this(&mut self.cluster, &[number], question).await;
        self.take_stock();
        if self.cluster.approved.len() < approvals {
            // A slow HSM must not come back with its token of a spent approval.
            self.hang_up_on_absent();
        }
        match done {
            Ok((_, reply)) => Some(Ok(reply)),
            Err(NotDone::Failed(mut failures)) => failures.pop().map(|(_, failure)| Err(failure)),
            Err(NotDone::Unaskable(error)) => Some(Err(Failure::Refused(error.refusal()))),
        }
    }

    /// The members that may have these keys: first those that had them, and of these first those that are connected.
    fn candidates(&self, keys: &[&Key]) -> Vec<usize> {
        let mut members = self.members();
        let own = self.number.checked_rem(members.len()).unwrap_or_default();
        members.rotate_left(own);
        members.retain(|number| keys.iter().all(|key| key.may_be_on(*number)));
        members.sort_by_key(|number| (!is_holder(keys, *number), !self.is_ready(*number)));
        members
    }

    /// One answer for each member.
    async fn fan_out<O: Operation>(&mut self, question: &Question<O>, effort: Effort) -> Answers<O::Reply> {
        self.prepare(effort).await;
        let answers = self.round(&self.members(), question).await;
        let is_heard = answers.iter().any(|(_, answer)| matches!(answer, Ok(_) | Err(Failure::Refused(_))));
        if is_heard || !self.settings().retries || self.cluster.interrupt().is_raised() {
            return answers;
        }
        self.prepare(Effort::Thorough).await;
        self.round(&self.members(), question).await
    }

    async fn round<O: Operation>(&mut self, scope: &[usize], question: &Question<O>) -> Answers<O::Reply> {
        let (ready, mut answers) = self.split(scope);
        let heard = self.fan().perform(&ready, question).await;
        self.take_stock();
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
            self.shared.state().membership.record(server, Health::Slow, None);
            self.start_probe(server);
        }
        if take(&mut self.cluster.was_logged_out) {
            self.end_login();
        }
    }

    /// Those that can be asked, and the failures of the others.
    fn split<R>(&self, scope: &[usize]) -> (Vec<usize>, Answers<R>) {
        let (ready, absent): (Vec<_>, Vec<_>) = scope.iter().partition(|number| self.is_ready(**number));
        (ready, absent.into_iter().map(|number| (number, Err(self.absence(number)))).collect())
    }

    fn absence(&self, number: usize) -> Failure {
        Failure::NotReached(self.shared.state().membership.why_missing(number))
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
    fn why(&self, keys: &[&Key], failures: &BTreeMap<usize, Failure>) -> Error {
        let has_holder = failures.keys().any(|number| is_holder(keys, *number));
        let counts = |(number, failure): &(&usize, &Failure)| match failure {
            Failure::Refused(refusal) => *refusal != Refusal::InvalidHandle,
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
        Missed(failures.filter(|(_, failure)| *failure != not_asked()).collect())
    }
}

fn question<O: Operation>(keys: &[&Key], operation: O) -> Result<Question<O>, Error> {
    Ok(Question::new(operation)?.about(keys.iter().filter_map(|key| key.reference())))
}

fn is_holder(keys: &[&Key], number: usize) -> bool {
    keys.iter().all(|key| key.holders.contains(&number))
}

/// Whether a refusal is about one HSM, so that another may do better.
fn is_local(refusal: Refusal) -> bool {
    use Refusal::{InvalidHandle, OlderRelease, OutOfResources, ShuttingDown, StoreFailure};
    matches!(refusal, InvalidHandle | OlderRelease | OutOfResources | ShuttingDown | StoreFailure)
}

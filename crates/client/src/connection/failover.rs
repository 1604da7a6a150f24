//! Sending a request to one member after another until one has done it. [`schedule`] decides the order and the timeouts.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::{Connection, Key, is_holder, is_local};
use crate::ask::{NotDone, ask_one_this};
use crate::cluster::{Patience, PreparedRequest, ServerError, ServerResult};
use crate::schedule::{self, Attempt, Candidate, Effort, RetryPolicy};
use crate::{Error, Missed};
use protocol::{Operation, Refusal};

impl Connection {
    /// Retries a throttled request three times, with exponential backoff, as AWS's retry mode `standard` does.
    pub(super) async fn fail_over<O: Operation>(
        &mut self,
        keys: &[&Key],
        question: &PreparedRequest<O>,
        policy: RetryPolicy,
    ) -> Result<(usize, O::Reply), Error> {
        let is_replaceable = keys.iter().any(|key| key.is_replaceable) && self.can_fail_over();
        let policy = match policy {
            RetryPolicy::Failover if is_replaceable => RetryPolicy::GiveUp,
            RetryPolicy::Failover if !self.settings().retries => RetryPolicy::Off,
            other => other,
        };
        let mut pauses = [50, 100, 200].map(Duration::from_millis).into_iter();
        loop {
            match (self.try_members(keys, question, policy).await, pauses.next()) {
                (Err(Error::Refused(Refusal::Busy)), Some(pause)) if self.settings().retries => {
                    tokio::time::sleep(pause).await;
                }
                (result, _) => return result,
            }
        }
    }

    /// Returns whether another member could take over from one that is silent.
    pub(super) fn can_fail_over(&self) -> bool {
        self.settings().retries && self.members().len() > 1
    }

    /// The one failover loop. Where keys were last seen is only a hint: every member is asked before a call fails.
    async fn try_members<O: Operation>(
        &mut self,
        keys: &[&Key],
        question: &PreparedRequest<O>,
        policy: RetryPolicy,
    ) -> Result<(usize, O::Reply), Error> {
        let mut failures = BTreeMap::<usize, ServerError>::new();
        let mut in_doubt = None;
        for effort in schedule::passes(policy).iter().copied() {
            match effort {
                Effort::Routine => self.refresh().await,
                Effort::Fresh | Effort::Thorough => self.prepare(effort).await,
            }
            let members = in_doubt.map_or_else(|| self.rotated_members(), |member| vec![member]);
            let candidates = self.candidates(keys, members);
            failures.retain(|member, _| candidates.iter().any(|candidate| candidate.member == *member));
            for attempt in schedule::attempts(candidates, policy, effort, self.settings().failover_timeout) {
                let failure = match self.attempt(attempt, question).await {
                    Some(Ok(reply)) => return Ok((attempt.member, reply)),
                    Some(Err(failure)) => self.must_allow_failover(attempt.member, failure)?,
                    None => self.absence(attempt.member),
                };
                let is_in_doubt =
                    policy == RetryPolicy::SameMember && matches!(failure, ServerError::NoAnswer(_));
                in_doubt = is_in_doubt.then_some(attempt.member);
                failures.insert(attempt.member, failure);
                if is_in_doubt {
                    break;
                }
            }
            if let refused @ Error::Refused(_) = self.why(keys, &failures) {
                return Err(refused);
            }
        }
        Err(self.why(keys, &failures))
    }

    /// Has one particular member do something, without failover.
    pub(super) async fn ask_once<O: Operation>(
        &mut self,
        attempt: Attempt,
        operation: O,
    ) -> Result<O::Reply, Error> {
        let answer = self.attempt(attempt, &PreparedRequest::new(operation)?).await;
        let answer = answer.unwrap_or_else(|| Err(self.absence(attempt.member)));
        answer.map_err(|failure| self.why(&[], &BTreeMap::from([(attempt.member, failure)])))
    }

    /// Sends a request to one member. Returns `None` if nothing was sent.
    async fn attempt<O: Operation>(
        &mut self,
        Attempt { member, timeout }: Attempt,
        question: &PreparedRequest<O>,
    ) -> Option<ServerResult<O::Reply>> {
        if !self.is_ready(member) && !self.prepare_one(member).await {
            return None;
        }
        self.cluster.patience = timeout.map_or(Patience::Full, Patience::AtMost);
        let approvals = self.cluster.approved.len();
        let sent = Instant::now();
        let done = ask_one_this(&mut self.cluster, &[member], question).await;
        self.take_stock();
        self.record_timeouts(&[member], sent);
        if self.cluster.approved.len() < approvals {
            // A slow HSM must not come back with its token of a spent approval.
            self.hang_up_on_absent();
        }
        match done {
            Ok((_, reply)) => Some(Ok(reply)),
            Err(NotDone::Failed(mut failures)) => failures.pop().map(|(_, failure)| Err(failure)),
            Err(NotDone::Unaskable(error)) => Some(Err(ServerError::Refused(error.refusal()))),
        }
    }

    /// Returns the failure if another member may be tried after it, and otherwise the error of the whole call.
    fn must_allow_failover(&self, member: usize, failure: ServerError) -> Result<ServerError, Error> {
        let retries = self.settings().retries;
        match failure {
            ServerError::Refused(Refusal::Busy) if retries => Ok(failure),
            ServerError::Refused(refusal) if is_local(refusal) => Ok(failure),
            ServerError::Refused(refusal) => Err(Error::Refused(refusal)),
            _ if retries && !self.cluster.interrupt().is_raised() => Ok(failure),
            _ => Err(Error::Unreachable(Missed(vec![(self.name(member), failure)]))),
        }
    }

    /// Returns the members, beginning with another one for each connection, so that they share the work.
    fn rotated_members(&self) -> Vec<usize> {
        let mut members = self.members();
        let own = self.number.checked_rem(members.len()).unwrap_or_default();
        members.rotate_left(own);
        members
    }

    fn candidates(&self, keys: &[&Key], members: Vec<usize>) -> Vec<Candidate> {
        let candidate =
            |member| Candidate { member, has_keys: is_holder(keys, member), is_ready: self.is_ready(member) };
        let possible = members.into_iter().filter(|member| keys.iter().all(|key| key.may_be_on(*member)));
        possible.map(candidate).collect()
    }
}

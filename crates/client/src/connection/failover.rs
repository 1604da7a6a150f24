//! Failover: sending a request to one member after another until one has executed it.
//!
//! [`schedule`] decides the order and the timeouts. A request that must not run twice ([`RetryPolicy::SameMember`])
//! stops failing over once a response is lost: only the member that may have executed it recognizes the operation id.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::{Connection, Key, is_holder, is_local};
use crate::cluster::{PreparedRequest, ServerError, ServerResult, WaitPolicy};
use crate::dispatch::{DispatchError, send_prepared_to_first};
use crate::schedule::{self, Attempt, Candidate, ProbeEffort, RetryPolicy};
use crate::{Error, Missed};
use protocol::{Operation, Refusal};

impl Connection {
    /// Executes a request on one member, and returns that member with its reply. A throttled request is retried three
    /// times with exponential backoff, as in AWS's retry mode `standard`.
    pub(super) async fn fail_over<O: Operation>(
        &mut self,
        keys: &[&Key],
        request: &PreparedRequest<O>,
        policy: RetryPolicy,
    ) -> Result<(usize, O::Reply), Error> {
        let is_replaceable = keys.iter().any(|key| key.is_replaceable) && self.can_fail_over();
        let policy = match policy {
            // The caller can create the key again on another member instead of waiting: see `Key::replaceable`.
            RetryPolicy::Failover if is_replaceable => RetryPolicy::GiveUp,
            RetryPolicy::Failover if !self.settings().retries => RetryPolicy::Off,
            other => other,
        };
        let mut pauses = [50, 100, 200].map(Duration::from_millis).into_iter();
        loop {
            match (self.try_members(keys, request, policy).await, pauses.next()) {
                (Err(Error::Refused(Refusal::Busy)), Some(pause)) if self.settings().retries => {
                    tokio::time::sleep(pause).await;
                }
                (result, _) => {
                    self.follow_notices().await;
                    return result;
                }
            }
        }
    }

    /// Returns whether another member could take over from one that is silent.
    pub(super) fn can_fail_over(&self) -> bool {
        self.settings().retries && self.members().len() > 1
    }

    /// Tries the members in passes of increasing effort. Where keys were last seen is only a hint, because they
    /// replicate: every member is tried before a call fails.
    async fn try_members<O: Operation>(
        &mut self,
        keys: &[&Key],
        request: &PreparedRequest<O>,
        policy: RetryPolicy,
    ) -> Result<(usize, O::Reply), Error> {
        let mut errors = BTreeMap::<usize, ServerError>::new();
        let mut in_doubt = None;

        for effort in schedule::passes(policy).iter().copied() {
            match effort {
                ProbeEffort::Routine => self.refresh().await,
                ProbeEffort::Fresh | ProbeEffort::Thorough => self.prepare(effort).await,
            }
            let members = in_doubt.map_or_else(|| self.rotated_members(), |member| vec![member]);
            let candidates = self.candidates(keys, members);
            errors.retain(|member, _| candidates.iter().any(|candidate| candidate.member == *member));

            for attempt in schedule::attempts(candidates, policy, effort, self.settings().failover_timeout) {
                let renewed = request.renewed()?;
                let error = match self.attempt(attempt, renewed.as_ref().unwrap_or(request)).await {
                    Some(Ok(reply)) => return Ok((attempt.member, reply)),
                    Some(Err(error)) => self.check_failover(attempt.member, error)?,
                    None => self.absence_error(attempt.member),
                };

                let is_in_doubt =
                    policy == RetryPolicy::SameMember && matches!(error, ServerError::NoAnswer(_));
                in_doubt = is_in_doubt.then_some(attempt.member);
                errors.insert(attempt.member, error);
                if is_in_doubt {
                    break;
                }
            }

            if let refused @ Error::Refused(_) = self.call_error(keys, &errors) {
                return Err(refused);
            }
        }

        Err(self.call_error(keys, &errors))
    }

    /// Executes an operation on one particular member, without failover.
    pub(super) async fn send_once<O: Operation>(
        &mut self,
        attempt: Attempt,
        operation: O,
    ) -> Result<O::Reply, Error> {
        let result = self.attempt(attempt, &PreparedRequest::new(operation)?).await;
        let result = result.unwrap_or_else(|| Err(self.absence_error(attempt.member)));
        result.map_err(|error| self.call_error(&[], &BTreeMap::from([(attempt.member, error)])))
    }

    /// Sends a request to one member. Returns `None` if nothing was sent.
    async fn attempt<O: Operation>(
        &mut self,
        Attempt { member, timeout }: Attempt,
        request: &PreparedRequest<O>,
    ) -> Option<ServerResult<O::Reply>> {
        if !self.is_ready(member) && !self.prepare_one(member).await {
            return None;
        }
        self.cluster.wait_policy = timeout.map_or(WaitPolicy::Full, WaitPolicy::AtMost);
        let approvals = self.cluster.approved.len();
        let sent = Instant::now();
        let done = send_prepared_to_first(&mut self.cluster, &[member], request).await;
        self.update_health();
        self.record_timeouts(&[member], sent);
        if self.cluster.approved.len() < approvals {
            // A slow HSM must not come back with its token of a spent approval.
            self.disconnect_absent();
        }
        match done {
            Ok((_, reply)) => Some(Ok(reply)),
            Err(DispatchError::Failed(mut errors)) => errors.pop().map(|(_, error)| Err(error)),
            Err(DispatchError::Unaskable(error)) => Some(Err(ServerError::Refused(error.refusal()))),
        }
    }

    /// Returns the failure if another member may be tried after it, and otherwise the error of the whole call.
    fn check_failover(&self, member: usize, error: ServerError) -> Result<ServerError, Error> {
        let retries = self.settings().retries;
        match error {
            ServerError::Refused(Refusal::Busy) if retries => Ok(error),
            ServerError::Refused(refusal) if is_local(refusal) => Ok(error),
            ServerError::Refused(refusal) => Err(Error::Refused(refusal)),
            _ if retries && !self.cluster.interrupt().is_raised() => Ok(error),
            _ => Err(Error::Unreachable(Missed(vec![(self.name(member), error)]))),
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

//! Failover: sending a request to one member after another until one has executed it.
//!
//! [`schedule`] decides the order and the timeouts.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::{Connection, Key, is_holder_of_all, is_specific_to_hsm};
use crate::cluster::{PreparedRequest, ServerError, ServerResult, WaitPolicy};
use crate::dispatch::{DispatchError, send_prepared_to_first};
use crate::schedule::{self, Attempt, Candidate, ProbeEffort, RetryPolicy};
use crate::{Error, Missed};
use protocol::{Operation, Refusal};

/// The pauses before the retries of a request that the HSMs have throttled, in milliseconds.
const THROTTLE_PAUSES_MS: [u64; 3] = [50, 100, 200];

impl Connection {
    /// Executes a request on one member, and returns that member with its reply. A request that is throttled (refused
    /// as `Busy`) is retried three times with exponential backoff, as in AWS's retry mode `standard`.
    pub(super) async fn fail_over<O: Operation>(
        &mut self,
        keys: &[&Key],
        request: &PreparedRequest<O>,
        policy: RetryPolicy,
    ) -> Result<(usize, O::Reply), Error> {
        self.fail_over_from(None, keys, request, policy).await
    }

    /// Works like [`fail_over`](Self::fail_over), but tries the `preferred` member first.
    pub(super) async fn fail_over_from<O: Operation>(
        &mut self,
        preferred: Option<usize>,
        keys: &[&Key],
        request: &PreparedRequest<O>,
        policy: RetryPolicy,
    ) -> Result<(usize, O::Reply), Error> {
        let policy = match policy {
            RetryPolicy::Failover if !self.settings().retries => RetryPolicy::Off,
            other => other,
        };
        let mut pauses = THROTTLE_PAUSES_MS.map(Duration::from_millis).into_iter();
        loop {
            match (self.try_members(preferred, keys, request, policy).await, pauses.next()) {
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

    /// Returns whether another member could take over from one that does not respond.
    pub(super) fn can_fail_over(&self) -> bool {
        self.settings().retries && self.members().len() > 1
    }

    /// Offers the request to one member after another. If that fails, the policy may allow a second pass, which tries
    /// harder to reach the members.
    ///
    /// Members on which `keys` were last seen come first. But token keys replicate, so the other members are tried too
    /// before the call fails.
    async fn try_members<O: Operation>(
        &mut self,
        preferred: Option<usize>,
        keys: &[&Key],
        request: &PreparedRequest<O>,
        policy: RetryPolicy,
    ) -> Result<(usize, O::Reply), Error> {
        let mut errors = BTreeMap::<usize, ServerError>::new();

        for effort in schedule::passes(policy).iter().copied() {
            match effort {
                ProbeEffort::Routine => self.refresh().await,
                ProbeEffort::Fresh | ProbeEffort::Thorough => self.prepare(effort).await,
            }
            let candidates = self.candidates(keys, preferred);
            errors.retain(|member, _| candidates.iter().any(|candidate| candidate.member == *member));

            for attempt in schedule::attempts(candidates, policy, effort, self.settings().failover_timeout) {
                // The creation of a session key, for example, needs a new id for each attempt.
                let renewed = request.renewed()?;
                let error = match self.attempt(attempt, renewed.as_ref().unwrap_or(request)).await {
                    Some(Ok(reply)) => return Ok((attempt.member, reply)),
                    Some(Err(error)) => self.check_failover(attempt.member, error)?,
                    None => self.absence_error(attempt.member),
                };
                errors.insert(attempt.member, error);
            }

            // A further pass helps only if members did not respond, and not if the call was refused.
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
        let unspent_approvals = self.cluster.approved.len();
        let sent = Instant::now();
        let dispatched = send_prepared_to_first(&mut self.cluster, &[member], request).await;
        self.update_health();
        self.record_timeouts(&[member], sent);
        if self.cluster.approved.len() < unspent_approvals {
            // The request has spent a quorum approval, and the other HSMs were told to delete their tokens for it. A
            // slow HSM may have missed that, and could later accept the approval again. Closing its link deletes its
            // tokens.
            self.disconnect_absent();
        }
        match dispatched {
            Ok((_, reply)) => Some(Ok(reply)),
            Err(DispatchError::Failed(mut errors)) => errors.pop().map(|(_, error)| Err(error)),
            Err(DispatchError::Unaskable(error)) => Some(Err(ServerError::Refused(error.refusal()))),
        }
    }

    /// Decides whether to fail over after a member's error. Returns `Ok` with that error if another member may be
    /// tried, and otherwise `Err` with the error of the whole call.
    fn check_failover(&self, member: usize, error: ServerError) -> Result<ServerError, Error> {
        let retries = self.settings().retries;
        match error {
            ServerError::Refused(Refusal::Busy) if retries => Ok(error),
            ServerError::Refused(refusal) if is_specific_to_hsm(refusal) => Ok(error),
            ServerError::Refused(refusal) => Err(Error::Refused(refusal)),
            _ if retries && !self.cluster.interrupt().is_raised() => Ok(error),
            _ => Err(Error::Unreachable(Missed(vec![(self.name(member), error)]))),
        }
    }

    /// Returns the members in the order in which this connection tries them. To spread the load, the connection's
    /// number selects the first member. With three members, connections 1 and 4 get the order 1, 2, 0.
    fn rotated_members(&self) -> Vec<usize> {
        let mut members = self.members();
        let first = self.number.checked_rem(members.len()).unwrap_or_default();
        members.rotate_left(first);
        members
    }

    fn candidates(&self, keys: &[&Key], preferred: Option<usize>) -> Vec<Candidate> {
        let candidate = |member| Candidate {
            member,
            has_keys: is_holder_of_all(keys, member) && preferred.is_none_or(|preferred| preferred == member),
            is_ready: self.is_ready(member),
        };
        let possible =
            self.rotated_members().into_iter().filter(|member| keys.iter().all(|key| key.may_be_on(*member)));
        possible.map(candidate).collect()
    }
}

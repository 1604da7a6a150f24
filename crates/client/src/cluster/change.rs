//! Makes a change on every server of a scope, which is a list of server numbers, or on none.
//!
//! A change has two rounds. In the *dry run*, each server checks the request and *reserves* what it affects, such as
//! one key, so that no other client's change comes in between. The *commit* then makes the change. No server commits
//! before all have passed the dry run, or the caller's [`Supervisor`] has left out those that failed.

use std::collections::VecDeque;
use std::mem::replace;
use std::time::Instant;

use super::round::{DryRun, Execute, RoundKind};
use super::{
    Cluster, LoggedInUser, PreparedRequest, ReconnectOutcome, Server, ServerError, ServerResult, WaitPolicy,
};
use protocol::message::{LEASE, Reservation, Resource};
use protocol::{Operation, Refusal};

/// Decides how to handle errors during a change, and receives progress reports for each server.
///
/// A caller that needs only the outcome can pass a closure, which implements [`failed`](Self::failed).
pub trait Supervisor<O: Operation> {
    /// Decides what to do about a server that refused or did not respond, in either round.
    fn failed(&mut self, server: &Server, error: &ServerError) -> Choice;

    /// Reports a server's result of the dry run. All results are reported before the first call of
    /// [`failed`](Self::failed), because its decision may end the change. A server that passes is reported again later,
    /// because it may have passed only on a retry.
    fn dry_run_completed(&mut self, _server: &Server, _result: Result<(), &ServerError>) {}

    /// Returns the numbers of the servers on which to repeat the dry run before [`failed`](Self::failed) is asked about
    /// this failure. By default, there are none. This method is not called in the commit.
    ///
    /// Failures are settled one server at a time. So while server 0 is retried, the result of server 1 is still that of
    /// the first attempt. A supervisor that decides about both at once returns 1 here, and receives the new result in
    /// [`dry_run_completed`](Self::dry_run_completed). Only servers that follow this one in the scope are retried.
    fn servers_to_retry_first(&mut self, _server: &Server, _error: &ServerError) -> Vec<usize> {
        Vec::new()
    }

    /// Reports that no server will commit, because the dry runs show that the change is unsafe whichever servers take
    /// part. By default, [`failed`](Self::failed) is called, and its choice is ignored.
    fn vetoed(&mut self, server: &Server, error: &ServerError) {
        self.failed(server, error);
    }

    /// Reports that a server has committed the change.
    fn done(&mut self, _server: &Server, _reply: O::Reply) {}

    /// Reports the attempt to reconnect to a server before a retry.
    fn reconnected(&mut self, _server: &Server, _outcome: ReconnectOutcome) {}

    /// Reports that a retry has repeated a [kept login](Cluster::keep_login).
    fn logged_in_again(&mut self, _server: &Server, _user: &LoggedInUser) {}
}

impl<O: Operation, F: FnMut(&Server, &ServerError) -> Choice> Supervisor<O> for F {
    fn failed(&mut self, server: &Server, error: &ServerError) -> Choice {
        self(server, error)
    }
}

/// The decision about a server that fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    /// Reconnect to the server and send the request again.
    Retry,
    /// Make the change without this server.
    LeaveOut,
    /// In the dry run: make the change on no server, and report nothing more.
    ///
    /// In the commit, all servers have been sent the request already. This then only gives up on this server, and the
    /// results of the others are still reported.
    Stop,
    /// Like `Stop`, but in the dry run the supervisor first gets to decide about the other servers that failed.
    Veto,
}

/// A change that has passed its dry run, and is ready for [`Cluster::commit`].
#[derive(Debug, Default)]
pub struct PreparedChange {
    /// The servers that passed the dry run.
    servers: Vec<usize>,
    /// When the servers reserved the change, if they still hold the reservation.
    reserved: Option<Instant>,
    /// The servers that were left out, each with the reason.
    missing: Vec<(usize, ServerError)>,
}

/// The result of a change, server by server.
#[derive(Debug, Default)]
pub struct ChangeOutcome {
    /// The servers that committed the change.
    pub done: Vec<usize>,
    /// The servers that did not commit it, each with the reason.
    pub missing: Vec<(usize, ServerError)>,
    /// The servers that were sent the commit and did not respond.
    pub unknown: Vec<usize>,
}

impl PreparedChange {
    /// Returns the servers that passed the dry run; none if the supervisor stopped the change.
    #[must_use]
    pub fn servers(&self) -> &[usize] {
        &self.servers
    }

    /// Makes the commit reserve the change again. Call this after sending any other request to a server since the dry
    /// run, because that request has ended the server's reservation.
    pub fn forget_reservation(&mut self) {
        self.reserved = None;
    }

    /// Adds the servers that an earlier dry run of the same change left out.
    #[must_use]
    pub fn after(mut self, earlier: Self) -> Self {
        self.missing.extend(earlier.missing);
        self
    }
}

impl Cluster {
    /// Makes a change on every server of a scope, except those that the supervisor leaves out.
    ///
    /// No server commits before all have passed the dry run. After that, only the network or a disk can fail.
    pub async fn change<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> ChangeOutcome {
        let prepared = self.prepare(scope, request, supervisor).await;
        self.commit(prepared, request, supervisor).await
    }

    /// Runs the first phase of [`change`](Self::change): a dry run on every server. It reserves what the change
    /// affects, and changes nothing.
    pub async fn prepare<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> PreparedChange {
        self.prepare_reserving(scope, request, supervisor, Reservation::Take).await
    }

    /// Runs the dry run, and lets the supervisor decide about each server that fails. `reservation` is `Take` at first,
    /// and `Retake` when the dry run is repeated. The only difference is that a test's injected fault, which is due
    /// after a number of requests, does not count `Retake`.
    async fn prepare_reserving<O: Operation>(
        &mut self,
        scope: &[usize],
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
        reservation: Reservation,
    ) -> PreparedChange {
        let (results, reserved) = self.reserve(scope, request, reservation).await;
        for (number, result) in scope.iter().zip(&results) {
            if let Some(server) = self.servers.get(*number) {
                supervisor.dry_run_completed(server, result.as_ref().copied());
            }
        }

        let mut prepared = PreparedChange { reserved, ..PreparedChange::default() };
        let mut is_vetoed = false;
        let mut undecided: VecDeque<_> = scope.iter().copied().zip(results).collect();
        while let Some((number, result)) = undecided.pop_front() {
            match self.settle_dry_run(number, result, &mut undecided, request, supervisor).await {
                Ok(()) => {
                    if let Some(server) = self.servers.get(number) {
                        supervisor.dry_run_completed(server, Ok(()));
                    }
                    prepared.servers.push(number);
                }
                // Without servers, the commit does nothing.
                Err((_, Choice::Stop)) => return PreparedChange::default(),
                Err((error, choice)) => {
                    is_vetoed |= choice == Choice::Veto;
                    prepared.missing.push((number, error));
                }
            }
        }

        // After a veto nothing is committed, but by now the supervisor has received every server's result.
        if is_vetoed {
            return PreparedChange::default();
        }

        if matches!(request.resource, Some(Resource::Key(_)))
            && self.would_change_several_keys(&prepared.servers)
        {
            self.release(&prepared.servers, request).await;
            for server in prepared.servers.iter().filter_map(|number| self.servers.get(*number)) {
                supervisor.vetoed(server, &ServerError::Refused(Refusal::HandleAmbiguous));
            }
            return PreparedChange::default();
        }
        prepared
    }

    /// Returns whether the dry run of a change of a key has found different keys on these servers. Two HSMs can give
    /// one handle to different keys, for example if both were restored from the same backup.
    fn would_change_several_keys(&self, servers: &[usize]) -> bool {
        let mut keys = servers.iter().filter_map(|number| self.servers.get(*number)?.context.key);
        keys.next().is_some_and(|first| keys.any(|key| key != first))
    }

    /// Retries the dry run on one server for as long as it fails and the supervisor chooses to retry. `result` is the
    /// server's latest result, and `later` has those of the servers after it. A failure is returned with the
    /// supervisor's last choice.
    async fn settle_dry_run<O: Operation>(
        &mut self,
        number: usize,
        mut result: ServerResult<()>,
        later: &mut VecDeque<(usize, ServerResult<()>)>,
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> Result<(), (ServerError, Choice)> {
        while let Err(error) = result {
            let Some(server) = self.servers.get(number) else { return Err((error, Choice::Stop)) };
            // Only the HSM that has encrypted may know of that yet. The others would accept the trust, and replicate
            // it.
            if error == ServerError::Refused(Refusal::KeyHasEncrypted) {
                supervisor.vetoed(server, &error);
                return Err((error, Choice::Veto));
            }
            let retried_first = supervisor.servers_to_retry_first(server, &error);
            for (other, other_result) in &mut *later {
                if !retried_first.contains(other) {
                    continue;
                }
                *other_result = self.retry::<O, DryRun>(*other, request, supervisor).await;
                if let Some(server) = self.servers.get(*other) {
                    supervisor.dry_run_completed(server, other_result.as_ref().copied());
                }
            }

            let choice = self.choice_after::<O>(number, &error, supervisor);
            if choice != Choice::Retry {
                return Err((error, choice));
            }
            result = self.retry::<O, DryRun>(number, request, supervisor).await;
        }
        Ok(())
    }

    /// Runs the second phase of [`change`](Self::change): commits on the servers that passed the dry run.
    ///
    /// Each server's result is reported, whatever the supervisor decides about another one.
    pub async fn commit<O: Operation>(
        &mut self,
        mut prepared: PreparedChange,
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> ChangeOutcome {
        // An operator may have spent minutes at a prompt since the dry run, but a reservation expires after `LEASE`. If
        // half of that time has passed, the reservation is taken again, so that the commit arrives in time.
        //
        // The reservation makes all servers apply conflicting changes in the same order. It is not needed for a request
        // that conflicts with nothing, or if the cluster's only server has reserved nothing so far.
        let needs_reservation =
            request.resource.is_some() && (self.servers.len() > 1 || prepared.reserved.is_some());
        prepared.reserved = prepared.reserved.filter(|since| since.elapsed() < LEASE / 2);
        while needs_reservation
            && prepared.reserved.is_none()
            && !prepared.servers.is_empty()
            && !self.interrupt.is_raised()
        {
            let renewed =
                self.prepare_reserving(&prepared.servers, request, supervisor, Reservation::Retake).await;
            prepared = renewed.after(prepared);
        }

        let PreparedChange { servers, missing, .. } = prepared;
        let mut outcome = ChangeOutcome { missing, ..ChangeOutcome::default() };
        self.collect_context(&servers, request).await;

        // The commit waits for each server until the call's own timeout. Giving up earlier would not stop the commit,
        // and would only leave its outcome unknown.
        let wait_policy = replace(&mut self.wait_policy, WaitPolicy::Full);
        let results = self.commit_reserved(&servers, request).await;
        self.wait_policy = wait_policy;

        // The commits were sent concurrently, so `Stop` can no longer prevent any of them. Even after an interrupt, the
        // operator must learn the outcome on each server.
        for (number, result) in servers.into_iter().zip(results) {
            match self.settle_commit(number, result, request, supervisor).await {
                Ok(reply) => {
                    outcome.done.push(number);
                    if let Some(server) = self.servers.get(number) {
                        supervisor.done(server, reply);
                    }
                }
                Err(ServerError::NoAnswer(_)) => outcome.unknown.push(number),
                Err(error) => outcome.missing.push((number, error)),
            }
        }
        outcome
    }

    /// Retries a commit on one server for as long as it fails and the supervisor chooses to retry. `result` is that of
    /// the first attempt.
    async fn settle_commit<O: Operation>(
        &mut self,
        number: usize,
        mut result: ServerResult<O::Reply>,
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> ServerResult<O::Reply> {
        let mut no_answer_error = None;
        while let Err(error) = result {
            let choice = self.choice_after::<O>(number, &error, supervisor);
            if matches!(error, ServerError::NoAnswer(_)) {
                // The server may have made the change, and only a later success settles that. A later refusal does not,
                // because the lost call may still be under way and succeed afterwards. So this error is returned in
                // place of later ones.
                no_answer_error = Some(error.clone());
            }
            if choice != Choice::Retry {
                return Err(no_answer_error.unwrap_or(error));
            }

            result = self.retry::<O, Execute>(number, request, supervisor).await;
        }
        result
    }

    /// Lets the supervisor decide about a server's failure.
    fn choice_after<O: Operation>(
        &self,
        number: usize,
        error: &ServerError,
        supervisor: &mut impl Supervisor<O>,
    ) -> Choice {
        let choice = match self.servers.get(number) {
            Some(server) => supervisor.failed(server, error),
            None => Choice::Stop,
        };
        tracing::debug!(server = number, ?choice, "after a failure");
        choice
    }

    /// Sends a request again, after reconnecting if necessary. It logs in again only if the server requires that,
    /// because a server confirms a change that it has already made even without a login.
    async fn retry<O: Operation, K: RoundKind<O>>(
        &mut self,
        number: usize,
        request: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> ServerResult<K::Reply> {
        // If the failed call got no response, it has closed the connection.
        let mut reconnected = self.reconnect(&[number]).await.pop().map(|(_, outcome)| outcome);
        let result = self.call_one::<O, K>(number, request).await;

        // `resume_login` repeats the login from `keep_login`. `Ok(None)` means that no login was repeated.
        let resumed = match result {
            Err(ServerError::Refused(Refusal::NotLoggedIn)) => self.resume_login(number).await,
            _ => Ok(None),
        };

        // The outcome's `was` tells the supervisor who has to log in again. After a resumed login, nobody has to.
        if let (Ok(Some(_)), Some(ReconnectOutcome::Trusted { was })) = (&resumed, &mut reconnected) {
            *was = None;
        }
        if let (Some(outcome), Some(server)) = (reconnected, self.servers.get(number)) {
            supervisor.reconnected(server, outcome);
        }

        let (Some(user), Some(server)) = (resumed?, self.servers.get(number)) else { return result };
        supervisor.logged_in_again(server, &user);
        self.call_one::<O, K>(number, request).await
    }
}

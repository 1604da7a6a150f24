//! A change on every server of a scope or on none: all rehearse it before any performs it.

use std::mem::replace;
use std::time::Instant;

use super::round::{Perform, Rehearse, RoundKind};
use super::{
    Cluster, LoggedInUser, Patience, PreparedRequest, ReconnectOutcome, Server, ServerError, ServerResult,
};
use protocol::message::{LEASE, Reservation};
use protocol::{Operation, Refusal};

/// Decides what to do about failures while a change is made, and receives reports on each server.
///
/// A closure that decides is enough for a caller who needs only the result.
pub trait Supervisor<O: Operation> {
    /// A server refused, in either round, or did not answer.
    fn failed(&mut self, server: &Server, failure: &ServerError) -> Choice;

    /// A server has answered the rehearsal. All have been heard before the first failure is decided, as the decision
    /// about one may end the change without a look at the others.
    fn dry_run_completed(&mut self, server: &Server, result: Result<(), &ServerError>) {
        #[expect(deprecated, reason = "earlier programs implement this method")]
        self.rehearsed(server, result);
    }

    /// The earlier name of [`dry_run_completed`](Self::dry_run_completed).
    #[deprecated = "implement `dry_run_completed`"]
    fn rehearsed(&mut self, _server: &Server, _result: Result<(), &ServerError>) {}

    /// A server has made the change.
    fn done(&mut self, _server: &Server, _reply: O::Reply) {}

    /// A server that is asked again has been reconnected, or could not be.
    fn reconnected(&mut self, _server: &Server, _how: ReconnectOutcome) {}

    /// A retry has repeated a [kept login](Cluster::keep_login).
    fn logged_in_again(&mut self, _server: &Server, _user: &LoggedInUser) {}
}

impl<O: Operation, F: FnMut(&Server, &ServerError) -> Choice> Supervisor<O> for F {
    fn failed(&mut self, server: &Server, failure: &ServerError) -> Choice {
        self(server, failure)
    }
}

/// The decision about a server that fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    /// Reconnect to the server and ask it again.
    Retry,
    /// Make the change without this server.
    LeaveOut,
    /// Make the change on no server, if none has made it yet, and report nothing more.
    Stop,
    /// As `Stop`, but first report the answers of the other servers.
    Veto,
}

/// The servers that agreed to make a change; [`Cluster::commit`] makes it on them.
#[derive(Debug, Default)]
pub struct PreparedChange {
    willing: Vec<usize>,
    /// Since when they have reserved the change, if they still do.
    reserved: Option<Instant>,
    missing: Vec<(usize, ServerError)>,
}

/// The result of a change, server by server.
#[derive(Debug, Default)]
pub struct ChangeOutcome {
    /// The servers that made it.
    pub done: Vec<usize>,
    /// The servers that did not, with the reason.
    pub missing: Vec<(usize, ServerError)>,
    /// The servers that were asked to make it and did not answer.
    pub unknown: Vec<usize>,
}

impl PreparedChange {
    /// The servers that agreed; none if the supervisor stopped the change.
    #[must_use]
    pub fn servers(&self) -> &[usize] {
        &self.willing
    }

    /// Adds the servers that an earlier agreement on the same change left out.
    #[must_use]
    pub fn after(mut self, earlier: Self) -> Self {
        self.missing.extend(earlier.missing);
        self
    }
}

impl Cluster {
    /// Makes a change on every server of a scope, except those that the supervisor leaves out.
    ///
    /// No server makes it before all have agreed. After that only the network can fail.
    pub async fn change<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> ChangeOutcome {
        let agreement = self.prepare(scope, question, supervisor).await;
        self.commit(agreement, question, supervisor).await
    }

    /// The first half of [`change`](Self::change): asks every server whether it agrees, and changes nothing.
    pub async fn prepare<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> PreparedChange {
        self.agree_reserving(scope, question, supervisor, Reservation::Take).await
    }

    async fn agree_reserving<O: Operation>(
        &mut self,
        scope: &[usize],
        question: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
        how: Reservation,
    ) -> PreparedChange {
        let (answers, reserved) = self.reserve(scope, question, how).await;
        for (number, answer) in scope.iter().zip(&answers) {
            if let Some(server) = self.servers.get(*number) {
                supervisor.dry_run_completed(server, answer.as_ref().copied());
            }
        }
        let (mut agreement, mut is_vetoed) =
            (PreparedChange { reserved, ..PreparedChange::default() }, false);
        for (number, answer) in scope.iter().copied().zip(answers) {
            match self.settle::<O, Rehearse>(number, answer, question, supervisor).await {
                Ok(()) => {
                    // Once more, as it may have agreed only when it was asked again.
                    if let Some(server) = self.servers.get(number) {
                        supervisor.dry_run_completed(server, Ok(()));
                    }
                    agreement.willing.push(number);
                }
                // An empty agreement: no server will perform the change.
                Err((_, Choice::Stop)) => return PreparedChange::default(),
                Err((failure, choice)) => {
                    is_vetoed |= choice == Choice::Veto;
                    agreement.missing.push((number, failure));
                }
            }
        }
        // After a veto nothing is performed, but by now the supervisor has received every server's answer.
        if is_vetoed { PreparedChange::default() } else { agreement }
    }

    /// The second half of [`change`](Self::change): makes the change on the servers that agreed.
    ///
    /// Each of them is reported, whatever the supervisor chooses about another one.
    pub async fn commit<O: Operation>(
        &mut self,
        mut agreement: PreparedChange,
        question: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> ChangeOutcome {
        // One server has no order to keep with others, unless it could give a reservation away.
        let needs_order = question.is_ordered && (self.servers.len() > 1 || agreement.reserved.is_some());
        agreement.reserved = agreement.reserved.filter(|since| since.elapsed() < LEASE / 2);
        while needs_order
            && agreement.reserved.is_none()
            && !agreement.willing.is_empty()
            && !self.interrupt.is_raised()
        {
            let again =
                self.agree_reserving(&agreement.willing, question, supervisor, Reservation::Retake).await;
            agreement = again.after(agreement);
        }
        let PreparedChange { willing, missing, .. } = agreement;
        let mut changed = ChangeOutcome { missing, ..ChangeOutcome::default() };
        // Giving up early would only leave the outcome in doubt.
        let patience = replace(&mut self.patience, Patience::Full);
        let answers = self.commit_reserved(&willing, question).await;
        self.patience = patience;
        // The servers were asked all at once, so `Stop` cannot keep the change from any of them. After an interrupt,
        // too, the operator must learn which servers made it.
        for (number, answer) in willing.into_iter().zip(answers) {
            match self.settle::<O, Perform>(number, answer, question, supervisor).await {
                Ok(reply) => {
                    changed.done.push(number);
                    if let Some(server) = self.servers.get(number) {
                        supervisor.done(server, reply);
                    }
                }
                Err((ServerError::NoAnswer(_), _)) => changed.unknown.push(number),
                Err((failure, _)) => changed.missing.push((number, failure)),
            }
        }
        changed
    }

    /// Asks a server again for as long as it fails and the supervisor wants to retry.
    async fn settle<O: Operation, K: RoundKind<O>>(
        &mut self,
        number: usize,
        mut answer: ServerResult<K::Reply>,
        question: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> Result<K::Reply, (ServerError, Choice)> {
        let mut in_doubt = None;
        loop {
            let failure = match answer {
                Ok(reply) => return Ok(reply),
                Err(failure) => failure,
            };
            let choice = match self.servers.get(number) {
                Some(server) => supervisor.failed(server, &failure),
                None => Choice::Stop,
            };
            if matches!(failure, ServerError::NoAnswer(_)) {
                // Only a success ends the doubt. The lost call may still be under way and succeed after the server has
                // refused a later one.
                in_doubt = Some(failure.clone());
            }
            if choice != Choice::Retry {
                return Err((in_doubt.unwrap_or(failure), choice));
            }
            answer = self.retry::<O, K>(number, question, supervisor).await;
        }
    }

    /// Sends a request once more. It logs in again only if the server needs that: a change that it has made already is
    /// confirmed without a login.
    async fn retry<O: Operation, K: RoundKind<O>>(
        &mut self,
        number: usize,
        question: &PreparedRequest<O>,
        supervisor: &mut impl Supervisor<O>,
    ) -> ServerResult<K::Reply> {
        // A call without an answer has dropped its link.
        let mut reconnected = self.reconnect(&[number]).await.pop().map(|(_, how)| how);
        let answer = self.call_one::<O, K>(number, question).await;
        let resumed = match answer {
            Err(ServerError::Refused(Refusal::NotLoggedIn)) => self.resume_login(number).await,
            _ => Ok(None),
        };
        if let (Ok(Some(_)), Some(ReconnectOutcome::Trusted { was })) = (&resumed, &mut reconnected) {
            *was = None;
        }
        if let (Some(how), Some(server)) = (reconnected, self.servers.get(number)) {
            supervisor.reconnected(server, how);
        }
        let (Some(user), Some(server)) = (resumed?, self.servers.get(number)) else { return answer };
        supervisor.logged_in_again(server, &user);
        self.call_one::<O, K>(number, question).await
    }
}

//! A *call* is one request to one server.
//!
//! A call takes the server's *link*, which is its TLS connection, and gives it back at the end. The call therefore does
//! not borrow the cluster, which can be used for other servers meanwhile.

use std::fmt::Display;
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::future::join_all;
use tokio::time::Instant;

use super::login::LoginEffect;
use super::request_log::RequestLog;
use super::round::{DryRun, Execute, RoundKind};
use super::{Cluster, Dial, PreparedRequest, ServerError, ServerResult};
use protocol::message::{Reservation, Response, Terms};
use protocol::{Access, Effect, Operation, Refusal};
use wire::frame::with_terms;
use wire::link::Link;

/// The requests that a [`Cluster`] sends. A new cluster has the permit to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permit {
    /// No operation with [`Effect::Change`] is committed. It fails with [`Refusal::PolicyViolation`] instead. Its dry
    /// run is still sent, because that changes nothing.
    Read,
    /// Every request is sent.
    Change,
}

/// A call that has ended, with the link that [`Cluster::finish`] returns to its server.
pub struct CompletedCall<R> {
    number: usize,
    /// The link, if the call has one to give back. If no complete response arrived, the link is dropped, because the
    /// rest of the response, or a late one, would be taken for the response to the next request.
    link: Option<Link>,
    /// How the login on this server changes if the call has succeeded.
    login: LoginEffect,
    result: ServerResult<R>,
}

/// A call whose response is not yet checked against its request. All operations share this type, so that the code that
/// waits for servers is compiled only once.
pub(super) type RawCall = CompletedCall<Response>;

/// A call in progress.
pub(super) type CallFuture = Pin<Box<dyn Future<Output = RawCall> + Send>>;

/// The parts of a request that do not depend on the operation's type.
struct Outgoing {
    /// The encoded request.
    call: Bytes,
    /// The call's preconditions: the keys that its handles must still refer to, and the reservation to take or release.
    terms: Terms,
    access: Access,
    login: LoginEffect,
    /// Whether the server makes a lasting change.
    is_commit: bool,
    /// Builds the error for a missing response from its reason.
    no_response: fn(&dyn Display) -> ServerError,
    log: Option<RequestLog>,
}

impl Cluster {
    /// Sets the permit for all further requests.
    pub fn set_permit(&mut self, permit: Permit) {
        self.permit = permit;
    }

    /// Has the HSMs refuse every further request for which they would store more than a login and audit records. A
    /// [`Permit`] cannot ensure that, because only an HSM knows whether a use of a key leaves a mark.
    pub fn restrict_to_reads(&mut self) {
        self.only_reads = true;
    }

    /// Returns whether [`restrict_to_reads`](Self::restrict_to_reads) has been called.
    #[must_use]
    pub fn only_reads(&self) -> bool {
        self.only_reads
    }

    /// Sends each of these servers its own request, concurrently. The servers count as not connected until the results
    /// are passed to [`finish`](Self::finish).
    pub fn start<O: Operation>(
        &mut self,
        requests: &[(usize, PreparedRequest<O>)],
    ) -> impl Future<Output = Vec<CompletedCall<O::Reply>>> + use<O> {
        let calls: Vec<_> =
            requests.iter().map(|(number, request)| self.call::<O, Execute>(*number, request)).collect();
        async move { join_all(calls).await.into_iter().map(RawCall::decode::<O, Execute>).collect() }
    }

    /// Ends the calls of [`start`](Self::start), and returns their results in the order of the requests.
    pub fn finish<R>(&mut self, completed: Vec<CompletedCall<R>>) -> Vec<ServerResult<R>> {
        completed.into_iter().map(|completed| self.complete(completed)).collect()
    }

    /// Returns a call that sends a request to one server, as a dry run or for execution, depending on `K`.
    pub(super) fn call<O: Operation, K: RoundKind<O>>(
        &mut self,
        number: usize,
        request: &PreparedRequest<O>,
    ) -> CallFuture {
        self.call_with::<O, K>(number, request, None)
    }

    /// Returns a dry run that also takes or releases a reservation on what the request changes.
    pub(super) fn reserving_call<O: Operation>(
        &mut self,
        number: usize,
        request: &PreparedRequest<O>,
        reservation: Reservation,
    ) -> CallFuture {
        self.call_with::<O, DryRun>(number, request, Some(reservation))
    }

    fn call_with<O: Operation, K: RoundKind<O>>(
        &mut self,
        number: usize,
        request: &PreparedRequest<O>,
        reservation: Option<Reservation>,
    ) -> CallFuture {
        // The protocol has no flag for a request that injected faults must not count. But HSMs do not count a request
        // with `Reservation::Retake`, so that serves as the flag. It has no other effect on an unordered request, which
        // is one that conflicts with no other client's change and so has nothing to reserve.
        let needs_flag = self.is_uncounted && request.resource.is_none();
        let reservation = reservation.or(needs_flag.then_some(Reservation::Retake));

        let context = request.context.as_ref().filter(|_| K::IS_COMMIT).and_then(OnceLock::get).cloned();
        let terms = Terms { keys: request.keys.clone(), reservation, context, only_reads: self.only_reads };
        let variant = request.for_server(number);
        let call = if K::IS_COMMIT { variant.commit.clone() } else { variant.dry_run.clone() };
        let login = request.login.clone();
        let is_commit = K::IS_COMMIT && O::EFFECT == Effect::Change;

        let round_name = match (K::IS_COMMIT, reservation) {
            (false, Some(Reservation::Release)) => Some("release"),
            (false, _) => Some("dry run"),
            (true, _) => is_commit.then_some("commit"),
        };
        let log = RequestLog::start(request.name, round_name);

        self.send(
            number,
            Outgoing { call, terms, access: O::ACCESS, login, is_commit, no_response: K::no_response, log },
        )
    }

    fn send(&mut self, number: usize, outgoing: Outgoing) -> CallFuture {
        let Outgoing { call, terms, access, login, is_commit, no_response, log } = outgoing;
        let grace = self.grace;
        // Every request passes this point, so no caller can change an HSM past its permit.
        let taken = if is_commit && self.permit == Permit::Read {
            tracing::error!(server = number, "a change was not sent, because its caller may only read");
            Err(ServerError::Refused(Refusal::PolicyViolation))
        } else {
            self.take_link(number, access)
        };
        let limits = self.limits;
        let interrupt = self.interrupt.clone();
        let pending = self.pending();

        let exchange = async move {
            let (link, dial) = match taken {
                Ok(taken) => taken,
                Err(error) => return (None, Err(error)),
            };

            let Ok(call) = with_terms(call, &terms) else {
                return (Some(link), Err(ServerError::Refused(Refusal::InvalidInput)));
            };
            // After an interrupt, no commit is sent. Other requests are sent only if there is a grace period to
            // respond.
            if interrupt.is_raised() && (is_commit || grace.is_zero()) {
                return (Some(link), Err(ServerError::Interrupted));
            }

            // On every failure below the link is dropped with its connection.
            let deadline = Instant::now() + grace;
            let completed = tokio::select! {
                biased;
                // A response that has arrived wins over an interrupt.
                completed = pending.track(number, dial, link.call(call, &limits)) => completed,
                () = interrupt.raised_after(deadline) => {
                    return (None, Err(ServerError::interrupted(no_response(&"interrupted"))));
                }
            };

            match completed {
                Ok((link, response)) => (Some(link), Ok(response)),
                Err(error) => (None, Err(no_response(&error))),
            }
        };

        Box::pin(async move {
            let (link, result) = exchange.await;
            if let Some(log) = log {
                log.finish(&number, &result);
            }
            CompletedCall { number, link, login, result }
        })
    }

    /// Returns a call's result, gives the link back to the server, and updates the server's login.
    pub(super) fn complete<R>(&mut self, completed: CompletedCall<R>) -> ServerResult<R> {
        let CompletedCall { number, link, login, result } = completed;
        if let Some(server) = self.servers.get_mut(number) {
            if server.login().is_some() && matches!(result, Err(ServerError::Refused(Refusal::NotLoggedIn))) {
                self.was_logged_out = true;
                // An officer has closed the user's sessions. A server that was down at the time does not know that, so
                // no retry may repeat the login there.
                self.kept_logins.clear();
                server.restore_link(None, Some(&LoginEffect::LoggedOut));
            }
            server.restore_link(link, result.is_ok().then_some(&login));
        }
        result
    }

    fn take_link(&mut self, number: usize, access: Access) -> Result<(Link, Arc<Dial>), ServerError> {
        let Some(server) = self.servers.get_mut(number) else {
            return Err(ServerError::NotReached("no such server".to_owned()));
        };
        // A server that is connected but not trusted has not proved that it belongs to the cluster, and may be an
        // impostor. It gets only public requests, such as for the list of users: it must not see a password, and its
        // other responses must not be taken for the cluster's.
        if !server.is_trusted() && access != Access::Public && server.is_connected() {
            return Err(ServerError::Limited);
        }
        let reason = server.down_reason().to_owned();
        let link = server.take_link().ok_or(ServerError::NotReached(reason))?;
        Ok((link, server.dial()))
    }
}

impl RawCall {
    /// Returns the result that the caller gets in place of a call which it no longer waits for. The real call
    /// continues, and keeps the link.
    pub(super) fn overdue(number: usize, error: ServerError) -> Self {
        Self { number, link: None, login: LoginEffect::Unchanged, result: Err(error) }
    }

    pub(super) fn has_response(&self) -> bool {
        self.result.is_ok()
    }

    /// Returns what still matters of a call whose caller has stopped waiting: the link, and the effect on the login.
    pub(super) fn late(self) -> (Option<Link>, LoginEffect) {
        (self.link, if matches!(self.result, Ok(Ok(_))) { self.login } else { LoginEffect::Unchanged })
    }

    /// Decodes the response for this operation and round. If the response belongs to another operation or round, the
    /// link is dropped, because its responses no longer match its requests.
    pub(super) fn decode<O: Operation, K: RoundKind<O>>(self) -> CompletedCall<K::Reply> {
        let Self { number, link, login, result } = self;
        let (link, result) = match result.map(K::decode) {
            Ok(Some(result)) => (link, result),
            Ok(None) => (None, Err(K::no_response(&"the answer was to a different request"))),
            Err(error) => (link, Err(error)),
        };
        CompletedCall { number, link, login, result }
    }
}

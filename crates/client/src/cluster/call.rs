//! Calls of servers. A call owns what it needs, so that the cluster can be used for other servers meanwhile.

use std::fmt::Display;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join_all;
use tokio::time::Instant;

use super::login::LoginEffect;
use super::round::{Perform, RoundKind};
use super::{Cluster, Dial, PreparedRequest, ServerError, ServerResult};
use protocol::message::{Reservation, Response, Terms};
use protocol::release::EIGHTH;
use protocol::{Access, Effect, Operation, Refusal};
use wire::frame::with_terms;
use wire::link::Link;

/// The result of a call.
pub struct CompletedCall<R> {
    number: usize,
    /// `None` if there was no whole answer: the rest of it, or a late one, would be taken for the answer to the next
    /// question.
    link: Option<Link>,
    login: LoginEffect,
    answer: ServerResult<R>,
}

/// A call before anybody looks whether it is the answer to this question. All operations share this type, so that the code
/// that waits for servers is compiled once and not for each of them.
pub(super) type Heard = CompletedCall<Response>;

/// A call under way.
pub(super) type Calling = Pin<Box<dyn Future<Output = Heard> + Send>>;

/// A question, as far as a call has to know it.
struct Asked {
    call: Bytes,
    terms: Terms,
    access: Access,
    login: LoginEffect,
    since: u16,
    /// Whether the server makes a lasting change.
    is_commit: bool,
    silence: fn(&dyn Display) -> ServerError,
}

impl Cluster {
    /// Begins to make each of these servers do something of its own, all at once. They count as not connected until
    /// [`finish`](Self::finish) has what came of it.
    pub fn start<O: Operation>(
        &mut self,
        asked: &[(usize, PreparedRequest<O>)],
    ) -> impl Future<Output = Vec<CompletedCall<O::Reply>>> + use<O> {
        let calls: Vec<_> =
            asked.iter().map(|(number, question)| self.call::<O, Perform>(*number, question)).collect();
        async move { join_all(calls).await.into_iter().map(Heard::understood::<O, Perform>).collect() }
    }

    /// The answers, in the order of what was asked.
    pub fn finish<R>(&mut self, called: Vec<CompletedCall<R>>) -> Vec<ServerResult<R>> {
        called.into_iter().map(|called| self.end(called)).collect()
    }

    pub(super) fn call<O: Operation, K: RoundKind<O>>(
        &mut self,
        number: usize,
        question: &PreparedRequest<O>,
    ) -> Calling {
        self.call_reserving::<O, K>(number, question, None)
    }

    pub(super) fn call_reserving<O: Operation, K: RoundKind<O>>(
        &mut self,
        number: usize,
        question: &PreparedRequest<O>,
        reservation: Option<Reservation>,
    ) -> Calling {
        let terms = Terms { keys: question.keys.clone(), reservation };
        let (call, login, since) = (K::call(question, number), question.login.clone(), question.since);
        let is_commit = K::IS_COMMIT && O::EFFECT == Effect::Change;
        self.send(
            number,
            Asked { call, terms, access: O::ACCESS, login, since, is_commit, silence: K::silence },
        )
    }

    fn send(&mut self, number: usize, asked: Asked) -> Calling {
        let Asked { call, terms, access, login, since, is_commit, silence } = asked;
        let grace = self.grace;
        let taken = self.take_link(number, access);
        let (limits, interrupt, pending) = (self.limits, self.interrupt.clone(), self.pending());
        let answered = async move {
            let (link, dial) = match taken {
                Ok(taken) => taken,
                Err(failure) => return (None, Err(failure)),
            };
            // It would hang up, and the login would be lost.
            if link.version() < since {
                return (Some(link), Err(ServerError::Refused(Refusal::OlderRelease)));
            }
            let Ok(call) = (if link.version() < EIGHTH { Ok(call) } else { with_terms(call, &terms) }) else {
                return (Some(link), Err(ServerError::Refused(Refusal::InvalidInput)));
            };
            if interrupt.is_raised() && (is_commit || grace.is_zero()) {
                return (Some(link), Err(ServerError::Interrupted));
            }
            // On every failure below the link is dropped with its connection.
            let deadline = Instant::now() + grace;
            let called = tokio::select! {
                biased;
                // An answer that is there counts.
                called = pending.during(number, dial, link.call(call, &limits)) => called,
                () = interrupt.raised_after(deadline) => {
                    return (None, Err(ServerError::interrupted(silence(&"interrupted"))));
                }
            };
            match called {
                Ok((link, response)) => (Some(link), Ok(response)),
                Err(error) => (None, Err(silence(&error))),
            }
        };
        Box::pin(async move {
            let (link, answer) = answered.await;
            CompletedCall { number, link, login, answer }
        })
    }

    /// Returns the answer, gives the connection back to the server, and updates who is logged in.
    pub(super) fn end<R>(&mut self, called: CompletedCall<R>) -> ServerResult<R> {
        let CompletedCall { number, link, login, answer } = called;
        if let Some(server) = self.servers.get_mut(number) {
            if server.login().is_some() && matches!(answer, Err(ServerError::Refused(Refusal::NotLoggedIn))) {
                self.was_logged_out = true;
                // An officer has closed the user's sessions, perhaps while another server was down.
                self.kept_logins.clear();
                server.take_back(None, Some(&LoginEffect::Gone));
            }
            server.take_back(link, answer.is_ok().then_some(&login));
        }
        answer
    }

    fn take_link(&mut self, number: usize, access: Access) -> Result<(Link, Arc<Dial>), ServerError> {
        let Some(server) = self.servers.get_mut(number) else {
            return Err(ServerError::NotReached("no such server".to_owned()));
        };
        // In limited commands mode the other end may be an impostor: it must not see a password, and its answers must
        // not be taken for the cluster's.
        if !server.is_trusted() && access != Access::Public && server.is_connected() {
            return Err(ServerError::Limited);
        }
        let why = server.down_reason().to_owned();
        let link = server.take_link().ok_or(ServerError::NotReached(why))?;
        Ok((link, server.dial()))
    }
}

impl Heard {
    /// Stands in for a call that is still under way.
    pub(super) fn overdue(number: usize, failure: ServerError) -> Self {
        Self { number, link: None, login: LoginEffect::Unchanged, answer: Err(failure) }
    }

    pub(super) fn is_answered(&self) -> bool {
        self.answer.is_ok()
    }

    /// The remains of an answer that nobody waits for any more.
    pub(super) fn late(self) -> (Option<Link>, LoginEffect) {
        (self.link, if matches!(self.answer, Ok(Ok(_))) { self.login } else { LoginEffect::Unchanged })
    }

    /// Reads the response as one to this question in this round.
    pub(super) fn understood<O: Operation, K: RoundKind<O>>(self) -> CompletedCall<K::Reply> {
        let Self { number, link, login, answer } = self;
        let (link, answer) = match answer.map(K::understand) {
            Ok(Some(answer)) => (link, answer),
            Ok(None) => (None, Err(K::silence(&"the answer was to a different request"))),
            Err(failure) => (link, Err(failure)),
        };
        CompletedCall { number, link, login, answer }
    }
}

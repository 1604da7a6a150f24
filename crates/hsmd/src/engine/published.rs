//! The copy of the HSM that serves reads. Each connection decides its reads on this copy, without the core or a lock.
//!
//! The `core` publishes each new state after it is durable, and before it sends any response that is based on it. So a
//! client can read what was acknowledged to it, and nobody sees what a crash could undo.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use tokio::sync::Notify;

use super::attempt::Attempt;
use super::clock::Clock;
use super::reservations::Subject;
use super::{Numbering, Violations};
use hsm::{Certificates, Decision, Env, Hsm, Stamper, Verdict};
use protocol::ClusterType;
use protocol::device::Member;
use protocol::dots::ChangeContext;
use protocol::message::Round;
use protocol::mutual_tls::MutualTls;
use protocol::quorum::Service;
use protocol::user::UserId;
use protocol::{Effect, Request};

/// The last durable state, and the facts that never change.
pub(super) struct PublishedState {
    state: ArcSwap<Snapshot>,
    pub(super) max_connections: u32,
    pub(super) certificates: Certificates,
    pub(super) clock: Clock,
    stamper: Stamper,
    /// The counts of requests that a cluster at AWS would reject. Set only if someone uses the counts, because counting
    /// can take a pass over all keys.
    pub(super) violations: OnceLock<Arc<Violations>>,
    /// The key handles and user IDs that a test has chosen. Set only on a test cluster.
    pub(super) numbering: OnceLock<Numbering>,
    /// Whether the store has failed. The dry run of a change then goes to the core, which makes it wait for an attempt
    /// to reopen the store.
    pub(super) is_store_failed: AtomicBool,
    /// Signals that clients need a certificate.
    enforced: Notify,
}

/// The part of the published state that changes.
struct Snapshot {
    hsm: Hsm,
    members: Arc<[Member]>,
}

impl PublishedState {
    pub(super) fn new(
        hsm: &Hsm,
        members: &Arc<[Member]>,
        max_connections: u32,
        certificates: Certificates,
        clock: Clock,
        stamper: Stamper,
    ) -> Self {
        let state = ArcSwap::from_pointee(Snapshot { hsm: hsm.clone(), members: Arc::clone(members) });
        Self {
            state,
            max_connections,
            certificates,
            clock,
            stamper,
            violations: OnceLock::new(),
            numbering: OnceLock::new(),
            is_store_failed: AtomicBool::new(false),
            enforced: Notify::new(),
        }
    }

    pub(super) fn publish(&self, hsm: &Hsm, members: &Arc<[Member]>) {
        self.state.store(Arc::new(Snapshot { hsm: hsm.clone(), members: Arc::clone(members) }));
        if hsm.mutual_tls().is_enforced {
            self.enforced.notify_waiters();
        }
    }

    /// Waits until clients need a certificate.
    pub(super) async fn mutual_tls_enforced(&self) {
        // Subscribe first, so that no signal is missed.
        let enforced = self.enforced.notified();
        let is_enforced = self.state.load().hsm.mutual_tls().is_enforced;
        if !is_enforced {
            enforced.await;
        }
    }

    pub(super) fn members(&self) -> Arc<[Member]> {
        Arc::clone(&self.state.load().members)
    }

    /// Returns the type and lower-case name of the user with this ID, which is how reservations identify a user.
    pub(super) fn subject(&self, id: UserId) -> Option<Subject> {
        let state = self.state.load();
        let (_, user) = state.hsm.users().find(|(other, _)| *other == id)?;
        Some((user.user_type, user.name.folded()))
    }

    pub(super) fn change_context(&self, request: &Request) -> ChangeContext {
        let Snapshot { hsm, members } = &**self.state.load();
        hsm.change_context(request, members, &self.stamper, self.clock.now())
    }

    pub(super) fn mutual_tls(&self) -> MutualTls {
        self.state.load().hsm.mutual_tls().clone()
    }

    /// Decides a request that has no side effects; `None` if only the core can decide it.
    pub(super) fn decide(&self, attempt: &Attempt) -> Option<Verdict> {
        let needs_store =
            attempt.request.effect() == Effect::Change && self.is_store_failed.load(Ordering::SeqCst);
        if needs_store || !may_read(&attempt.request, attempt.round) {
            return None;
        }
        let Snapshot { hsm, members } = &**self.state.load();
        let decision =
            hsm.decide(&attempt.request, attempt.round, attempt.caller, &self.env(members, attempt));
        // Only the core can apply events, or count the request of an unauthenticated client for the audit log.
        if !decision.events.is_empty() || decision.unauthenticated.is_some() {
            return None;
        }
        self.count_violations(hsm, attempt, &decision);
        Some(decision.verdict)
    }

    /// If a test has chosen handles or IDs, and `decision` may create a key or a user, decides the request again with
    /// those numbers, and replaces `decision`.
    pub(super) fn renumber(&self, hsm: &Hsm, attempt: &Attempt, env: &Env<'_>, decision: &mut Decision) {
        if let Some(numbering) = self.numbering.get()
            && decision.may_assign_numbers()
            && let Err(error) = numbering.update_if_used(|chosen| {
                *decision = hsm.decide_with(chosen, &attempt.request, attempt.round, attempt.caller, env);
            })
        {
            tracing::error!(%error, "the chosen handles and IDs are unavailable");
        }
    }

    pub(super) fn cluster_type(&self) -> ClusterType {
        self.state.load().hsm.cluster_type()
    }

    pub(super) fn count_violations(&self, hsm: &Hsm, attempt: &Attempt, decision: &Decision) {
        if let Some(violations) = self.violations.get() {
            violations.count(hsm, attempt, decision);
        }
    }

    pub(super) fn env<'a>(&'a self, members: &'a [Member], attempt: &'a Attempt) -> Env<'a> {
        Env {
            now: self.clock.now(),
            members,
            max_connections: self.max_connections,
            certificates: &self.certificates,
            worked: attempt.worked.as_ref(),
            terms: &attempt.terms,
            stamper: &self.stamper,
        }
    }
}

/// Returns whether a request may turn out to have no side effects, so that it is worth deciding on the published state.
///
/// A request that is signed with a second factor always goes to the core. Its signature answers a challenge, and the
/// core does not publish a new state when it issues a challenge.
fn may_read(request: &Request, round: Round) -> bool {
    let reads = match request.effect() {
        Effect::None => true,
        // Using a key has a side effect only if it consumes a quorum token, or is the key's first encryption.
        Effect::Session => request.service() == Some(Service::UseKey),
        Effect::Change => false,
    };
    (reads || round == Round::Rehearse) && !request.is_signed()
}

#[cfg(test)]
impl PublishedState {
    pub(super) fn without_certificates(hsm: &Hsm) -> Self {
        let none = || protocol::certificate::Certificate(Vec::new());
        let certificates = Certificates {
            manufacturer_root: none(),
            hardware: none(),
            cluster_by_hardware: none(),
            owner: None,
        };
        Self::new(hsm, &Vec::new().into(), 1, certificates, Clock::default(), Stamper::new(1))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{Attempt, Hsm, PublishedState, Round, Verdict};
    use hsm::SessionId;
    use protocol::message::OperationId;
    use protocol::session::Logout;
    use protocol::user::{DeleteUser, ListUsers, UserType};
    use protocol::{Operation, Request};

    #[test]
    fn requests_with_side_effects_are_left_to_the_core() {
        let published = PublishedState::without_certificates(&Hsm::default());
        let decide = |request: Request, round| {
            let request = Arc::new(request);
            let caller = SessionId(1);
            published.decide(&Attempt { request, round, caller, worked: None, terms: Default::default() })
        };
        let commit = Round::Perform(OperationId(1));
        assert!(matches!(decide(ListUsers.into_request(), commit), Some(Verdict::Reply(_))));
        assert!(decide(Logout.into_request(), commit).is_none());
        let delete = DeleteUser { user_type: UserType::Cu, name: "alice".to_owned() };
        assert!(decide(delete.clone().into_request(), commit).is_none());
        // A refusal is audited.
        assert!(decide(delete.into_request(), Round::Rehearse).is_none());
    }
}

//! Decides one request: permissions, then approvals, then the operation's rule, and finally the audit
//! records.

use super::done::Performed;
use super::{
    AuditedCommand, Decision, Env, Event, Hsm, PasswordHash, SessionId, User, Verdict, Work, Worked,
};
use protocol::key::KeyHandle;
use protocol::message::OperationId;
use protocol::user::UserId;
use protocol::{Effect, Operation, Refusal, Reply, Request, Visit};

/// The rule for one operation. Permissions and approvals are checked before it runs.
pub(super) trait Decide: Operation {
    fn decide(&self, case: &Case<'_>) -> Ruling<Self::Reply>;
}

/// The context of one decision: the HSM, the caller, and the environment.
#[derive(Clone, Copy)]
pub(super) struct Case<'a> {
    pub(super) hsm: &'a Hsm,
    pub(super) caller: SessionId,
    pub(super) env: &'a Env<'a>,
}

/// The result of a rule.
pub(super) type Ruling<R> = Result<Decided<R>, No>;

/// A successful reply, and the events that put it into effect.
pub(super) struct Decided<R> {
    pub(super) reply: R,
    /// The events, to be stored and then applied in this order.
    pub(super) events: Vec<Event>,
    /// The key for the audit record, if the request could not name it because it is created or inserted. For
    /// a pair, this is the public key.
    pub(super) key: Option<KeyHandle>,
    /// The items of a batch, each of which gets its own audit record. `None` for a single command.
    pub(super) batch: Option<Vec<Part>>,
}

/// The outcome of one item of a batch.
#[derive(Clone, Copy)]
pub(super) struct Part {
    pub(super) key: Option<KeyHandle>,
    pub(super) refusal: Option<Refusal>,
}

/// The reason why a rule gives no reply.
pub(super) enum No {
    Refused(Refusal),
    /// The user's password or second factor was wrong, which counts toward a lockout.
    LoginFailed(UserId, Refusal),
    /// The rule cannot decide until this work is done.
    Needs(Work),
}

impl Case<'_> {
    /// Decides a request without changing anything. A refusal is still audited: it ends the command for the
    /// client, so no other record of the attempt would follow.
    pub(super) fn rehearse(&self, request: &Request) -> Decision {
        match self.answer(request) {
            Ok(decided) => Decision::quiet(Verdict::Reply(decided.reply)),
            Err(No::Needs(work)) => Decision::quiet(Verdict::Needs(work)),
            Err(No::Refused(refusal) | No::LoginFailed(_, refusal)) => {
                let part = Part { key: None, refusal: Some(refusal) };
                self.recorded(Verdict::Refused(refusal), Vec::new(), self.deeds(request, &[part], &[]))
            }
        }
    }

    /// Decides a request, and returns the events that commit it.
    pub(super) fn perform(&self, id: OperationId, request: &Request) -> Decision {
        if let Some(earlier) = self.hsm.done.earlier(id, request) {
            return Decision::quiet(earlier.map_or_else(Verdict::Refused, |earlier| self.repeated(earlier)));
        }
        let refused = |refusal| vec![Part { key: None, refusal: Some(refusal) }];
        let (verdict, mut events, parts) = match self.answer(request) {
            Ok(Decided { reply, events, key, batch }) => {
                let parts = batch.unwrap_or_else(|| vec![Part { key, refusal: None }]);
                (Verdict::Reply(reply), events, parts)
            }
            Err(No::Refused(refusal)) => (Verdict::Refused(refusal), Vec::new(), refused(refusal)),
            Err(No::LoginFailed(user, refusal)) => {
                (Verdict::Refused(refusal), vec![Event::LoginFailed(user)], refused(refusal))
            }
            Err(No::Needs(work)) => return Decision::quiet(Verdict::Needs(work)),
        };
        // A digest can be used only once, even if the request fails.
        events.extend(request.is_signed().then_some(Event::ChallengeUsed(self.caller)));
        let caller = self.user().ok().map(|(id, _)| id);
        events.extend(Performed::of(id, request, caller, &verdict, &events).map(Event::Performed));
        let deeds = self.deeds(request, &parts, &events);
        self.recorded(verdict, events, deeds)
    }

    /// Adds the audit records to a decision. An unauthenticated command that changes nothing is only counted,
    /// because such a client can send without limit.
    fn recorded(&self, verdict: Verdict, mut events: Vec<Event>, mut deeds: Vec<AuditedCommand>) -> Decision {
        if self.user().is_err() && !events.iter().any(Event::is_lasting) {
            return Decision { verdict, events, by_stranger: deeds.pop() };
        }
        let mut head = self.hsm.audit.clone();
        for deed in deeds {
            let record = head.next(deed, self.env.now, self.hsm.reboots);
            head = record.head();
            events.push(record.into());
        }
        Decision { verdict, events, by_stranger: None }
    }

    /// Replays the reply to an operation that was already committed, if the request has the same password.
    ///
    /// The password is compared with the one that the operation set, not with the user's current one. The
    /// caller already knows the former, so the comparison reveals nothing.
    fn repeated(&self, earlier: &Performed) -> Verdict {
        match earlier.gave.as_ref().map_or(Ok(true), |gave| self.checked(&gave.password)) {
            Ok(true) => Verdict::Reply(earlier.reply.clone()),
            Ok(false) => Verdict::Refused(Refusal::OperationIdReused),
            Err(work) => Verdict::Needs(work),
        }
    }

    /// Returns whether the request's password matches this hash, or the work that finds out.
    pub(super) fn checked(&self, password: &PasswordHash) -> Result<bool, Work> {
        match self.env.worked {
            Some(Worked::Checked { hash, right }) if hash == password => Ok(*right),
            // Either nothing was compared yet, or the password has changed since.
            _ => Err(Work::CheckPassword(password.clone())),
        }
    }

    /// Returns the user who is logged in on the caller's session.
    pub(super) fn user(&self) -> Result<(UserId, &User), Refusal> {
        self.hsm.user_of(self.caller).ok_or(Refusal::NotLoggedIn)
    }

    /// Runs all checks, and then the rule.
    ///
    /// The order matters. Until a cluster has an owner, clients cannot know who receives their secrets. A
    /// caller without permission must learn nothing about approvals, and one without approvals nothing about
    /// the rule's result.
    fn answer(&self, request: &Request) -> Ruling<Reply> {
        self.must_have_owner(request)?;
        self.permit(request)?;
        self.must_mean_these_keys()?;
        let tokens = self.approvals(request)?;
        let ruling = request.visit(self);
        match &ruling {
            Ok(decided) => self.hsm.enforce_policy(request, &decided.events)?,
            Err(No::Needs(_)) => self.hsm.enforce_policy(request, &[])?,
            Err(No::Refused(_) | No::LoginFailed(..)) => {}
        }
        let mut decided = ruling?;
        // Inserting a copy that equals the existing object changes nothing, so it consumes no approvals.
        let is_used = request.effect() != Effect::Change || !decided.events.is_empty();
        decided.events.extend(tokens.into_iter().filter(|_| is_used).map(Event::TokenRemoved));
        Ok(decided)
    }
}

/// Dispatches to the rules. [`Request::visit`] does not compile unless every operation has one.
impl<O: Decide> Visit<O> for Case<'_> {
    type Output = Ruling<Reply>;

    fn visit(&self, operation: &O) -> Self::Output {
        let Decided { reply, events, key, batch } = operation.decide(self)?;
        Ok(Decided { reply: O::wrap(reply), events, key, batch })
    }
}

impl Decision {
    /// Returns a decision without events.
    fn quiet(verdict: Verdict) -> Self {
        Self { verdict, events: Vec::new(), by_stranger: None }
    }
}

impl<R> Decided<R> {
    pub(super) fn new(reply: R, events: Vec<Event>) -> Self {
        Self { reply, events, key: None, batch: None }
    }

    /// Returns a reply that changes nothing.
    pub(super) fn read(reply: R) -> Self {
        Self::new(reply, Vec::new())
    }
}

impl Decided<()> {
    pub(super) fn done(event: Event) -> Self {
        Self::new((), vec![event])
    }
}

impl From<Work> for No {
    fn from(work: Work) -> Self {
        Self::Needs(work)
    }
}

impl From<Refusal> for No {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

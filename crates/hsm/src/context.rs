//! Decides one request: checks the permissions and the quorum approvals, runs the operation's *rule* (its
//! implementation of [`Decide`]), and adds the audit records.
//!
//! A request is decided in one of two rounds. A *dry run* only finds out whether the request would succeed. A *commit*
//! also returns the events that make the change.

use super::idempotency::CommittedOperation;
use super::{
    AuditedCommand, ChosenNumbers, Decision, Env, Event, Hsm, PasswordHash, SessionId, User, Verdict, Work,
    WorkOutput,
};
use protocol::key::KeyHandle;
use protocol::message::{OperationId, Round};
use protocol::user::UserId;
use protocol::{Effect, Operation, Refusal, Reply, Request, Visit};

/// The rule for one operation. Permissions and approvals are checked before it runs.
pub(super) trait Decide: Operation {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Self::Reply>;
}

/// The context of one decision: the HSM, the caller, and the environment.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub(super) hsm: &'a Hsm,
    pub(super) caller: SessionId,
    pub(super) env: &'a Env<'a>,
    /// The key handles and user IDs that a test has chosen, if there are any.
    pub(super) chosen: Option<&'a ChosenNumbers>,
}

/// The result of a rule.
pub(super) type RuleResult<R> = Result<Accepted<R>, RuleError>;

/// A successful reply, and the events that put it into effect.
pub(super) struct Accepted<R> {
    pub(super) reply: R,
    /// The events, to be stored and then applied in this order.
    pub(super) events: Vec<Event>,
    /// The key that the audit record names, if the request creates or inserts the key and so could not name it. For a
    /// pair, this is the public key.
    pub(super) key: Option<KeyHandle>,
    /// The items of a batch, each of which gets its own audit record. `None` for a single command.
    pub(super) batch: Option<Vec<BatchItem>>,
}

/// The outcome of one item of a batch, for its audit record. A single command counts as one item.
#[derive(Clone, Copy)]
pub(super) struct BatchItem {
    pub(super) key: Option<KeyHandle>,
    pub(super) refusal: Option<Refusal>,
}

/// The reason why a rule gives no reply.
pub(super) enum RuleError {
    Refused(Refusal),
    /// The user's password or second factor was wrong, which counts toward a lockout.
    LoginFailed(UserId, Refusal),
    /// The rule cannot decide until this work is done.
    Needs(Work),
}

impl Context<'_> {
    pub(super) fn decide_round(&self, request: &Request, round: Round) -> Decision {
        match round {
            Round::Rehearse => self.dry_run(request),
            Round::Perform(id) => self.commit(id, request),
        }
    }

    /// Decides a request without changing anything. A refusal is still audited: the client sends no commit after a
    /// refused dry run, so the attempt would otherwise leave no record.
    fn dry_run(&self, request: &Request) -> Decision {
        match self.evaluate(request) {
            Ok(accepted) => Decision::without_events(Verdict::Reply(accepted.reply)),
            Err(RuleError::Needs(work)) => Decision::without_events(Verdict::Needs(work)),
            Err(RuleError::Refused(refusal) | RuleError::LoginFailed(_, refusal)) => {
                let item = BatchItem { key: None, refusal: Some(refusal) };
                let commands = self.audited_commands(request, &[item], &[]);
                self.with_audit_records(Verdict::Refused(refusal), Vec::new(), commands)
            }
        }
    }

    /// Decides a request, and returns the events that commit it.
    fn commit(&self, id: OperationId, request: &Request) -> Decision {
        // A client that has lost a response sends the request again with the same ID. It gets the earlier reply, or a
        // refusal if the ID was used for a different request.
        if let Some(earlier) = self.hsm.committed.earlier(id, request) {
            return Decision::without_events(
                earlier.map_or_else(Verdict::Refused, |earlier| self.replay(earlier)),
            );
        }
        let refused = |refusal| vec![BatchItem { key: None, refusal: Some(refusal) }];
        let (verdict, mut events, items) = match self.evaluate_commit(request) {
            Ok(accepted)
                if self.env.terms.only_reads && accepted.events.iter().any(Event::changes_contents) =>
            {
                let refusal = Refusal::CallerOnlyReads;
                (Verdict::Refused(refusal), Vec::new(), refused(refusal))
            }
            Ok(Accepted { reply, events, key, batch }) => {
                let items = batch.unwrap_or_else(|| vec![BatchItem { key, refusal: None }]);
                (Verdict::Reply(reply), events, items)
            }
            Err(RuleError::Refused(refusal)) => (Verdict::Refused(refusal), Vec::new(), refused(refusal)),
            Err(RuleError::LoginFailed(user, refusal)) => {
                (Verdict::Refused(refusal), vec![Event::LoginFailed(user)], refused(refusal))
            }
            Err(RuleError::Needs(work)) => return Decision::without_events(Verdict::Needs(work)),
        };
        // A second-factor challenge can be used only once, even if the request fails.
        if request.is_signed() {
            events.push(Event::ChallengeUsed(self.caller));
        }
        let caller = self.user().ok().map(|(id, _)| id);
        events.extend(CommittedOperation::of(id, request, caller, &verdict, &events).map(Event::Performed));
        let commands = self.audited_commands(request, &items, &events);
        self.with_audit_records(verdict, events, commands)
    }

    /// Returns a decision with an audit record for each of `commands`. If an unauthenticated client's command changes
    /// nothing in the store, the command is only counted instead, because such a client can send without limit.
    fn with_audit_records(
        &self,
        verdict: Verdict,
        mut events: Vec<Event>,
        mut commands: Vec<AuditedCommand>,
    ) -> Decision {
        if self.user().is_err() && !events.iter().any(Event::is_lasting) {
            return Decision { verdict, events, unauthenticated: commands.pop() };
        }

        // A session that has joined another session's login gets its login record before its first audited command.
        if let Some(first) = commands.first()
            && let Some(login) = self.unrecorded_login_before(first)
        {
            commands.insert(0, login);
        }

        let mut head = self.hsm.audit.clone();
        for command in commands {
            let record = head.next(command, self.env.now, self.hsm.reboots);
            head = record.head();
            events.push(record.into());
        }
        Decision { verdict, events, unauthenticated: None }
    }

    /// Replays the reply to an operation that was already committed, if the request has the same password.
    ///
    /// The request's password is compared with the password that the operation set, not with the user's current
    /// password. The caller chose the password that the operation set, so the comparison reveals nothing.
    fn replay(&self, earlier: &CommittedOperation) -> Verdict {
        let is_same_password = match &earlier.gave {
            Some(credentials) => self.password_matches(&credentials.password),
            None => Ok(true),
        };
        match is_same_password {
            Ok(true) => Verdict::Reply(earlier.reply.clone()),
            Ok(false) => Verdict::Refused(Refusal::OperationIdReused),
            Err(work) => Verdict::Needs(work),
        }
    }

    /// Returns whether the request's password matches this hash, or the work that finds out.
    pub(super) fn password_matches(&self, password: &PasswordHash) -> Result<bool, Work> {
        match self.env.worked {
            Some(WorkOutput::Checked { hash, right }) if hash == password => Ok(*right),
            // Either nothing was compared yet, or the password has changed since.
            _ => Err(Work::CheckPassword(password.clone())),
        }
    }

    /// Returns the user who is logged in on the caller's session.
    pub(super) fn user(&self) -> Result<(UserId, &User), Refusal> {
        self.hsm.user_of(self.caller).ok_or(Refusal::NotLoggedIn)
    }

    /// Like [`evaluate`](Self::evaluate), but returns the events in the form in which they replicate.
    fn evaluate_commit(&self, request: &Request) -> RuleResult<Reply> {
        match self.evaluate(request) {
            Ok(accepted) => Ok(Accepted { events: self.recorded(request, accepted.events)?, ..accepted }),
            Err(RuleError::Refused(refusal))
                if let Some(reply) = self.reply_if_replicated(request, refusal) =>
            {
                Ok(Accepted::read(reply))
            }
            Err(error) => Err(error),
        }
    }

    /// Runs all checks, and then the rule.
    ///
    /// The order matters. Initialization is checked first, because until a cluster has an owner, clients cannot know
    /// who receives their secrets. A caller without permission must learn nothing about approvals, and a caller without
    /// approvals must learn nothing about the rule's result.
    fn evaluate(&self, request: &Request) -> RuleResult<Reply> {
        self.check_initialized(request)?;
        self.check_permission(request)?;
        self.check_key_refs()?;
        let tokens = self.approvals(request)?;
        let result = request.visit(self);
        // The cluster type may forbid the request or its events. If the rule needs slow work first, there are no events
        // yet, so the request alone is checked.
        match &result {
            Ok(accepted) => self.hsm.enforce_policy(request, &accepted.events)?,
            Err(RuleError::Needs(_)) => self.hsm.enforce_policy(request, &[])?,
            Err(RuleError::Refused(_) | RuleError::LoginFailed(..)) => {}
        }
        let mut accepted = result?;
        // A request normally consumes its quorum tokens. A change that turns out to have no events does not, such as
        // inserting a copy that equals the existing object.
        let consumes_tokens = request.effect() != Effect::Change || !accepted.events.is_empty();
        if consumes_tokens {
            accepted.events.extend(tokens.into_iter().map(Event::TokenRemoved));
        }
        Ok(accepted)
    }
}

/// Dispatches to the rules. [`Request::visit`] does not compile unless every operation has a rule.
impl<O: Decide> Visit<O> for Context<'_> {
    type Output = RuleResult<Reply>;

    fn visit(&self, operation: &O) -> Self::Output {
        let Accepted { reply, events, key, batch } = operation.decide(self)?;
        Ok(Accepted { reply: O::wrap(reply), events, key, batch })
    }
}

impl Decision {
    fn without_events(verdict: Verdict) -> Self {
        Self { verdict, events: Vec::new(), unauthenticated: None }
    }
}

impl<R> Accepted<R> {
    pub(super) fn new(reply: R, events: Vec<Event>) -> Self {
        Self { reply, events, key: None, batch: None }
    }

    /// Returns a reply that changes nothing.
    pub(super) fn read(reply: R) -> Self {
        Self::new(reply, Vec::new())
    }
}

impl Accepted<()> {
    pub(super) fn with_event(event: Event) -> Self {
        Self::new((), vec![event])
    }
}

impl From<Work> for RuleError {
    fn from(work: Work) -> Self {
        Self::Needs(work)
    }
}

impl From<Refusal> for RuleError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

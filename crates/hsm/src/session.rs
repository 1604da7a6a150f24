//! Sessions and logins.

use std::fmt;

use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::audit::LOGIN;
use super::hash::sha256;
use super::{Accepted, Context, Decide, Event, Hsm, RuleError, RuleResult, User, Work, WorkOutput};
use protocol::session::{GetTicket, JoinLogin, Login, Logout, ResumeLogin, Ticket};
use protocol::user::UserId;
use protocol::{Refusal, SecretBytes};

/// Identifies one connection to one HSM. The audit log calls it the session handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SessionId(pub u32);

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

/// The logins, by session.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Sessions {
    users: OrdMap<SessionId, UserId>,
    /// The hash of each session's ticket.
    tickets: OrdMap<SessionId, [u8; 32]>,
    /// The sessions that have joined a login with a ticket, and have no login record in the audit log yet.
    unrecorded_joins: OrdSet<SessionId>,
}

impl Sessions {
    pub(super) fn len(&self) -> usize {
        self.users.len()
    }

    pub(super) fn give_ticket(&mut self, session: SessionId, hash: [u8; 32]) {
        self.tickets.insert(session, hash);
    }

    /// Returns whether a session has joined a login with a ticket, and has no login record in the audit log yet.
    pub(super) fn is_join_unrecorded(&self, session: SessionId) -> bool {
        self.unrecorded_joins.contains(&session)
    }

    /// Takes note of an event that is applied. If the event is the audit record of a successful login, that
    /// session needs no further login record.
    pub(super) fn note_login_record(&mut self, event: &Event) {
        if let Event::Recorded(record) = event
            && record.opcode == LOGIN
            && record.refusal.is_none()
        {
            self.unrecorded_joins.remove(&record.session);
        }
    }

    /// Logs a user in. The previous user's ticket is invalidated.
    fn open(&mut self, session: SessionId, user: UserId) {
        self.users.insert(session, user);
        self.tickets.remove(&session);
    }
}

impl Decide for Login {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (id, user) = context.hsm.find_user(self.user_type, &self.name)?;
        if user.is_locked_out() {
            return Err(Refusal::UserLockedOut.into());
        }
        context.check_second_factor((id, user), self.second_factor.as_ref())?;
        if context.password_matches(&user.password)? {
            Ok(Accepted::with_event(Event::LoggedIn { session: context.caller, user: id }))
        } else {
            Err(RuleError::LoginFailed(id, Refusal::LoginFailure))
        }
    }
}

impl Decide for ResumeLogin {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (id, _) = context.hsm.find_user(self.login.user_type, &self.login.name)?;
        let began = context.env.now.saturating_sub(self.age_ms.saturating_mul(1000));
        if context.hsm.closed_at(id) > began {
            Err(Refusal::LoginEnded.into())
        } else {
            self.login.decide(context)
        }
    }
}

impl Decide for Logout {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        Ok(Accepted::with_event(Event::LoggedOut(context.caller)))
    }
}

/// A ticket's proof has these fields. Only its hash grants a login; the fields tell [`JoinLogin`] why it does not.
///
/// | Offset | Bytes | Field |
/// | --- | --- | --- |
/// | 0 | 8 | `issuer`: the beginning of the hash of the HSM's ID |
/// | 8 | 8 | `closed`: when the user's sessions were last closed |
/// | 16 | 16 | random bytes |
/// | 32 | 32 | `method`: the hash of the password's parameters |
/// | 64 | 32 | `password`: the hash of the password's hash |
impl Decide for GetTicket {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Ticket> {
        let Some(WorkOutput::Random(random)) = context.env.worked else {
            return Err(RuleError::Needs(Work::Random));
        };
        let (id, user) = context.user()?;
        let generation = context.hsm.generation(id);
        let random = random.get(..generation.as_flattened().len()).unwrap_or_default();
        let proof =
            SecretBytes::new([generation.as_flattened(), random, stamp(user).as_flattened()].concat().into());
        let given = Event::TicketGiven { session: context.caller, hash: sha256(proof.expose()) };
        Ok(Accepted::new(Ticket { session: context.caller.0, proof }, vec![given]))
    }
}

/// A wrong ticket does not count as a failed login, because tickets cannot be guessed. Their layout is described above.
impl Decide for JoinLogin {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let Ticket { session, proof } = &self.ticket;
        let is_known =
            context.hsm.sessions.tickets.get(&SessionId(*session)) == Some(&sha256(proof.expose()));
        let (named, user) =
            context.hsm.find_user(self.user_type, &self.name).map_err(|_| Refusal::LoginFailure)?;
        let [method, password] = stamp(user);
        let given = proof.expose().get(32..).and_then(|given| given.strip_prefix(&method));
        let is_stale = given.is_some_and(|given| sha256(given) != sha256(&password));
        let [issuer, closed] = context.hsm.generation(named);
        let is_closed = proof.expose().strip_prefix(&issuer).is_some_and(|rest| !rest.starts_with(&closed));
        match context.hsm.user_of(SessionId(*session)) {
            Some((user, _)) if is_known && user == named => {
                Ok(Accepted::with_event(Event::LoginJoined { session: context.caller, user }))
            }
            None if is_known => Err(Refusal::LoginEnded.into()),
            _ if is_closed => Err(Refusal::LoginEnded.into()),
            _ if is_stale => Err(Refusal::PasswordChanged.into()),
            _ => Err(Refusal::LoginFailure.into()),
        }
    }
}

/// Returns hashes of the password's parameters and of its whole hash. They do not help to guess it, as the
/// salt is a secret of the clone family.
fn stamp(user: &User) -> [[u8; 32]; 2] {
    let hash = user.password.0.as_str();
    [hash.rsplit_once('$').unwrap_or_default().0, hash].map(|part| sha256(part.as_bytes()))
}

impl Hsm {
    /// Forgets a session whose connection has ended.
    pub fn close(&mut self, session: SessionId) {
        self.sessions.tickets.remove(&session);
        self.log_out(session);
    }

    /// Ends a session's login. The ticket is kept, so that whoever presents it learns that the login has
    /// ended.
    pub(super) fn log_out(&mut self, session: SessionId) {
        self.sessions.users.remove(&session);
        self.sessions.unrecorded_joins.remove(&session);
        self.tokens.end_session(session);
        self.challenges.remove(session);
        self.keys.end_session(Some(session));
    }

    /// Returns when a user's sessions were last closed, or 0.
    pub(super) fn closed_at(&self, user: UserId) -> u64 {
        self.sessions_closed.get(&user).copied().unwrap_or_default()
    }

    /// Returns the prefix of a ticket: the issuing HSM, and when the user's sessions were last closed.
    fn generation(&self, user: UserId) -> [[u8; 8]; 2] {
        let issuer = sha256(self.identity.hsm_id.as_bytes()).first_chunk().copied().unwrap_or_default();
        [issuer, self.closed_at(user).to_be_bytes()]
    }

    /// Returns the user who is logged in on a session.
    pub(super) fn user_of(&self, session: SessionId) -> Option<(UserId, &User)> {
        let id = self.sessions.users.get(&session)?;
        Some((*id, self.users.get(id)?))
    }

    /// Returns the sessions on which a user is logged in.
    pub(super) fn sessions_of(&self, user: UserId) -> impl Iterator<Item = SessionId> {
        self.sessions.users.iter().filter(move |(_, of)| **of == user).map(|(session, _)| *session)
    }

    /// Returns whether a user is logged in on any session other than `except`.
    pub(super) fn has_session(&self, user: UserId, except: Option<SessionId>) -> bool {
        self.sessions_of(user).any(|session| Some(session) != except)
    }

    pub(super) fn log_in(&mut self, session: SessionId, user: UserId) {
        self.set_session_user(session, user);
        self.forget_failures(user);
    }

    /// Logs in a session that has presented a ticket. Unlike a login with a password, this does not reset the
    /// failure count, and the audit log has no record of it yet.
    pub(super) fn join(&mut self, session: SessionId, user: UserId) {
        self.set_session_user(session, user);
        self.sessions.unrecorded_joins.insert(session);
    }

    fn set_session_user(&mut self, session: SessionId, user: UserId) {
        // The session's previous user may have been a different one.
        self.tokens.end_session(session);
        self.sessions.open(session, user);
    }
}

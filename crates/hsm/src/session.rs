//! Sessions and logins. A session is one connection to the HSM.
//!
//! Checking a password is slow. So a session that is logged in can request a *ticket*, which the client's other
//! sessions present to *join* that login without the password.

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

/// The number of random bytes in a ticket's proof.
const PROOF_RANDOM_LEN: usize = 16;

/// The offset of the field `method` in a ticket's proof.
const PROOF_METHOD_OFFSET: usize = 32;

const MICROS_PER_MILLI: u64 = 1000;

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
}

impl Decide for Login {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (id, user) = context.hsm.find_user(self.user_type, &self.name)?;
        if user.is_locked_out() {
            return Err(Refusal::UserLockedOut.into());
        }
        if context.env.terms.only_reads && user.has_one_try_left() {
            return Err(Refusal::LastTry.into());
        }
        context.check_second_factor((id, user), self.second_factor.as_ref())?;
        if context.password_matches(&user.password)? {
            Ok(Accepted::with_event(Event::LoggedIn { session: context.caller, user: id }))
        } else {
            Err(RuleError::LoginFailed(id, Refusal::LoginFailure))
        }
    }
}

/// A client repeats an earlier login, for example after reconnecting. That fails if an officer has closed the user's
/// sessions since the earlier login.
impl Decide for ResumeLogin {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (id, _) = context.hsm.find_user(self.login.user_type, &self.login.name)?;
        let logged_in_at = context.env.now.saturating_sub(self.age_ms.saturating_mul(MICROS_PER_MILLI));
        if context.hsm.closed_at(id) > logged_in_at {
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

/// The secret in a ticket is its `proof`. The HSM keeps a hash of the whole proof, and only a match with that hash
/// grants a login. If there is no match, the proof's fields let [`JoinLogin`] tell the client why:
///
/// | Offset | Bytes | Field |
/// | --- | --- | --- |
/// | 0 | 8 | `issuer`: the beginning of the hash of the HSM's ID |
/// | 8 | 8 | `closed`: when the user's sessions were last closed |
/// | 16 | 16 | random bytes |
/// | 32 | 32 | `method`: the hash of the algorithm, parameters and salt of the password's hash |
/// | 64 | 32 | `password`: the hash of the password's hash |
impl Decide for GetTicket {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Ticket> {
        let Some(WorkOutput::Random(random)) = context.env.worked else {
            return Err(RuleError::Needs(Work::Random));
        };
        let (id, user) = context.user()?;
        let prefix = context.hsm.proof_prefix(id);
        let random = random.get(..PROOF_RANDOM_LEN).unwrap_or_default();
        let proof = SecretBytes::new(
            [prefix.as_flattened(), random, proof_suffix(user).as_flattened()].concat().into(),
        );
        let given = Event::TicketGiven { session: context.caller, hash: sha256(proof.expose()) };
        Ok(Accepted::new(Ticket { session: context.caller.0, proof }, vec![given]))
    }
}

/// A wrong ticket does not count as a failed login, because tickets cannot be guessed. The fields of a ticket's proof
/// are described at the rule for [`GetTicket`].
impl Decide for JoinLogin {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let Ticket { session, proof } = &self.ticket;
        let is_known =
            context.hsm.sessions.tickets.get(&SessionId(*session)) == Some(&sha256(proof.expose()));
        let (named_id, named_user) =
            context.hsm.find_user(self.user_type, &self.name).map_err(|_| Refusal::LoginFailure)?;

        // The ticket shows a change of password if its `method` is the current one, but its `password` is not.
        let [method, password] = proof_suffix(named_user);
        let password_in_ticket =
            proof.expose().get(PROOF_METHOD_OFFSET..).and_then(|suffix| suffix.strip_prefix(&method));
        let has_password_changed =
            password_in_ticket.is_some_and(|in_ticket| sha256(in_ticket) != sha256(&password));

        // The ticket shows that the sessions were closed if this HSM is its `issuer`, but `closed` is another time.
        let [issuer, closed] = context.hsm.proof_prefix(named_id);
        let were_sessions_closed =
            proof.expose().strip_prefix(&issuer).is_some_and(|rest| !rest.starts_with(&closed));

        match context.hsm.user_of(SessionId(*session)) {
            Some((user, _)) if is_known && user == named_id => {
                Ok(Accepted::with_event(Event::LoginJoined { session: context.caller, user }))
            }
            None if is_known => Err(Refusal::LoginEnded.into()),
            _ if were_sessions_closed => Err(Refusal::LoginEnded.into()),
            _ if has_password_changed => Err(Refusal::PasswordChanged.into()),
            _ => Err(Refusal::LoginFailure.into()),
        }
    }
}

/// Returns the fields `method` and `password` of a ticket's proof. They do not help to guess the password, because the
/// salt is a secret of the cluster and its clones.
fn proof_suffix(user: &User) -> [[u8; 32]; 2] {
    let hash = user.password.0.as_str();
    // The hash is a PHC string, such as `$argon2id$v=19$<parameters>$<salt>$<output>`.
    let (method, _output) = hash.rsplit_once('$').unwrap_or_default();
    [method, hash].map(|part| sha256(part.as_bytes()))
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

    /// Returns when an officer last closed a user's sessions, in microseconds since the Unix epoch, or 0 for never.
    pub(super) fn closed_at(&self, user: UserId) -> u64 {
        self.sessions_closed.get(&user).copied().unwrap_or_default()
    }

    /// Returns the fields `issuer` and `closed` of a ticket's proof.
    fn proof_prefix(&self, user: UserId) -> [[u8; 8]; 2] {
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
        self.sessions
            .users
            .iter()
            .filter(move |(_, logged_in)| **logged_in == user)
            .map(|(session, _)| *session)
    }

    /// Returns whether a user is logged in on any session other than `except`.
    pub(super) fn has_session(&self, user: UserId, except: Option<SessionId>) -> bool {
        self.original_logins.contains(&user) || self.sessions_of(user).any(|session| Some(session) != except)
    }

    /// Returns the users who are logged in on any session.
    #[must_use]
    pub fn logged_in_users(&self) -> Vec<UserId> {
        self.users.keys().copied().filter(|id| self.has_session(*id, None)).collect()
    }

    /// Tells a rehearsal's copy who is logged in on its original, so that it refuses what the original would refuse.
    pub fn set_original_logins(&mut self, users: &[UserId]) {
        self.original_logins = users.iter().copied().collect();
    }

    pub(super) fn note_closed_sessions(&mut self, user: UserId, at: u64) {
        self.sessions_closed.insert(user, at);
        self.original_logins.remove(&user);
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
        // The session's quorum tokens end, because they may have been issued to a different user.
        self.tokens.end_session(session);
        self.sessions.users.insert(session, user);
        // The previous user's ticket is invalidated.
        self.sessions.tickets.remove(&session);
    }
}

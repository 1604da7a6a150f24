//! The users of an HSM, and the rules for listing, creating and deleting users, changing their passwords and ending
//! their sessions.
//!
//! The user types are AWS's: the crypto officer (CO) manages users, the crypto user (CU) owns keys, the PRECO is a
//! preliminary CO, and the appliance user (AU) comes with the HSM.
//!
//! Each rule implements `Decide`: it works out a request's reply and its *events*, without changing the HSM. Applying
//! the events later makes the change. The caller's permissions have been checked before a rule runs.

use serde::{Deserialize, Serialize};

use super::{Accepted, Context, Decide, Env, Event, Hsm, QuorumKey, RuleError, RuleResult, Work, WorkOutput};
use protocol::compare::Stamps;
use protocol::direction::Account;
use protocol::obstacles::{ListObstacles, Obstacles};
use protocol::second_factor::Purpose;
use protocol::user::MAX_USERS;
use protocol::user::{
    ChangePassword, CreateUser, DeleteUser, EndSessions, ForceDeleteUser, LOCKOUT, ListUsers, MAX_NAME,
    PASSWORD_LENGTHS, ResetCredentials, UserId, UserRow, UserType, is_name,
};
use protocol::{Operation, Refusal, Secret};

/// A user of an HSM.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct User {
    /// The user's type, which is never [`UserType::Unknown`].
    pub user_type: UserType,
    /// The name, which is unique within the type, ignoring case.
    pub name: UserName,
    /// The hash of the user's password.
    pub password: PasswordHash,
    /// The number of wrong passwords and second factors since the last login.
    failures: u32,
    /// The public key that the user registered to approve operations that need a quorum, or as a second factor.
    pub(super) quorum_key: Option<QuorumKey>,
}

impl User {
    /// Creates a user without failed logins.
    #[must_use]
    pub fn new(user_type: UserType, name: UserName, password: PasswordHash) -> Self {
        Self { user_type, name, password, failures: 0, quorum_key: None }
    }

    pub(super) fn with_quorum_key(self, quorum_key: Option<QuorumKey>) -> Self {
        Self { quorum_key, ..self }
    }

    pub(super) fn has_second_factor(&self) -> bool {
        self.second_factor().is_some()
    }

    pub(super) fn second_factor(&self) -> Option<&QuorumKey> {
        self.quorum_key.as_ref().filter(|key| key.is_second_factor)
    }

    pub(super) fn account(&self) -> Account {
        Account::new(self.user_type, self.name.as_str())
    }

    pub(super) fn has_name(&self, user_type: UserType, name: &str) -> bool {
        self.user_type == user_type && self.name.0.eq_ignore_ascii_case(name)
    }

    pub(super) fn is_locked_out(&self) -> bool {
        self.failures >= LOCKOUT
    }

    pub(super) fn has_one_try_left(&self) -> bool {
        self.failures == LOCKOUT - 1
    }
}

/// A user name: 1 to 31 ASCII letters, digits and `_`, with its case preserved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserName(String);

impl UserName {
    /// The maximum length of a name, in characters.
    pub const MAX: usize = MAX_NAME;

    /// Validates a name.
    ///
    /// # Errors
    ///
    /// Returns [`Refusal::InvalidInput`] if it has the wrong length or other characters.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        if is_name(text) { Ok(Self(text.to_owned())) } else { Err(Refusal::InvalidInput) }
    }

    /// Returns the name as it was typed when the user was created.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the name in lower case, for comparisons.
    #[must_use]
    pub fn folded(&self) -> String {
        self.0.to_ascii_lowercase()
    }
}

/// An Argon2id hash in PHC string format. Any other string matches no password.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordHash(pub String);

impl Decide for ListUsers {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<UserRow>> {
        let row = |(id, user): (&UserId, &User)| UserRow {
            id: *id,
            user_type: user.user_type,
            name: user.name.0.clone(),
            quorum_key: user.quorum_key.is_some(),
            login_failures: user.failures,
            second_factor: user.has_second_factor(),
        };
        Ok(Accepted::read(context.hsm.users.iter().map(row).collect()))
    }
}

impl Decide for CreateUser {
    fn decide(&self, context: &Context<'_>) -> RuleResult<UserId> {
        check_manageable(self.user_type)?;
        let name = UserName::parse(&self.name)?;
        check_password_length(&self.password)?;
        if let Ok((_, user)) = context.hsm.find_user(self.user_type, &self.name) {
            return Err(already_exists_error(self, context, user));
        }

        let id = context.new_user_id(self.user_type, &self.name)?;
        let second_factor = self.second_factor.as_ref();
        let subject = (self.user_type, self.name.as_str());
        let quorum_key = context.new_second_factor(second_factor, Purpose::CreateUser, subject)?;

        let user =
            User::new(self.user_type, name, new_password_hash(context.env)?).with_quorum_key(quorum_key);
        Ok(Accepted::new(id, vec![Event::UserCreated { id, user }]))
    }
}

/// Returns the refusal for creating a user who exists.
///
/// A caller who lost the response may repeat the command. That caller gets a special refusal, which says that the first
/// attempt succeeded.
///
/// Recognizing a repetition means comparing the request's password with the user's. That is done only if the same
/// caller set the user's current password, so nobody can use this function to guess a password.
fn already_exists_error(create: &CreateUser, context: &Context<'_>, user: &User) -> RuleError {
    let caller = context.user().ok().map(|(id, _)| id);
    let earlier_creation = context.hsm.committed.last(&create.clone().into_request());
    let given_credentials = earlier_creation.and_then(|created| created.gave.as_ref());
    let caller_set_password = given_credentials.is_some_and(|credentials| {
        let given_by_caller = Some(credentials.by) == caller;
        given_by_caller && credentials.are_those_of(user)
    });
    if !caller_set_password || create.second_factor.is_some() {
        return Refusal::UserExists.into();
    }

    match context.password_matches(&user.password) {
        Ok(true) if user.has_second_factor() => Refusal::CreatedWithSecondFactor.into(),
        Ok(true) => Refusal::CreatedAlready.into(),
        Ok(false) => Refusal::UserExists.into(),
        // Comparing is slow, so the error requests that work, and the request is then decided again.
        Err(work) => work.into(),
    }
}

impl Decide for DeleteUser {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let id = deletable_user(self, context)?;
        if context.hsm.keys_needing(id).next().is_some() {
            return Err(Refusal::KeyQuorumNeedsUser.into());
        }
        Ok(Accepted::with_event(Event::UserDeleted(id)))
    }
}

impl Decide for ForceDeleteUser {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        Ok(Accepted::with_event(Event::UserDeleted(deletable_user(&self.0, context)?)))
    }
}

/// Returns the ID of the user to delete, after the checks that even a forced deletion must pass.
fn deletable_user(delete: &DeleteUser, context: &Context<'_>) -> Result<UserId, Refusal> {
    check_manageable(delete.user_type)?;
    let (id, user) = context
        .hsm
        .find_user(delete.user_type, &delete.name)
        .map_err(|_| not_found_error(delete, context))?;
    if context.hsm.has_session(id, None) {
        return Err(Refusal::UserIsLoggedIn);
    }
    if context.hsm.keys.owns_any(id) {
        return Err(Refusal::UserOwnsKeys);
    }
    // Enough COs must remain to reach every quorum.
    context.hsm.check_dispensable(user)?;
    Ok(id)
}

/// Returns the refusal for deleting a user who does not exist. If the HSM recently committed the same deletion, the
/// caller may be repeating it after a lost response, so the refusal says that the deletion succeeded.
fn not_found_error(delete: &DeleteUser, context: &Context<'_>) -> Refusal {
    let forms = [delete.clone().into_request(), ForceDeleteUser(delete.clone()).into_request()];
    if forms.iter().any(|request| context.hsm.committed.last(request).is_some()) {
        Refusal::DeletedAlready
    } else {
        Refusal::NoSuchUser
    }
}

impl Decide for ListObstacles {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Obstacles> {
        let hsm = context.hsm;
        let (id, user) = hsm.find_user(self.user_type, &self.name)?;
        let name_of = |id| hsm.users.get(&id).map(|user| user.name.folded()).unwrap_or_default();
        let mut obstacles = Obstacles {
            is_logged_in: hsm.has_session(id, None),
            is_needed_officer: hsm.check_dispensable(user).is_err(),
            ..Obstacles::default()
        };
        for (handle, key) in hsm.token_keys().filter(|(_, key)| key.owner == id) {
            obstacles.owned.insert(handle);
            for other in &key.shared_with {
                obstacles.shared.entry(name_of(*other)).or_default().insert(handle);
            }
        }
        for (handle, key) in hsm.keys_needing(id) {
            obstacles.needing.entry(name_of(key.owner)).or_default().insert(handle);
        }
        Ok(Accepted::read(obstacles))
    }
}

impl Decide for EndSessions {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (id, _) = context.hsm.find_user(self.user_type, &self.name)?;
        let sessions = context.hsm.sessions_of(id).filter(|session| *session != context.caller);
        // A ticket, with which another connection can join a login, contains the time when the user's sessions were
        // last closed. That time must change even if the clock was set back, so that a client with an old ticket is
        // told that the login has ended.
        let at = context.env.now.max(context.hsm.closed_at(id).saturating_add(1));
        let closed = Event::SessionsClosed { user: id, at };
        Ok(Accepted::new((), sessions.map(Event::LoggedOut).chain([closed]).collect()))
    }
}

impl Decide for ChangePassword {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let user_type = after_password_change(self.user_type)?;
        check_password_length(&self.password)?;
        let (id, user) = context.hsm.find_user(self.user_type, &self.name)?;

        // A user who is logged in cannot be given a new password. Users must be logged in to change their own password,
        // though, so the caller's session does not count.
        let is_own_password = context.user().is_ok_and(|(caller, _)| caller == id);
        let exempt_session = is_own_password.then_some(context.caller);
        if context.hsm.has_session(id, exempt_session) {
            return Err(Refusal::UserIsLoggedIn.into());
        }
        // A PRECO cannot become a CO if a CO has the same name.
        if user_type != self.user_type && context.hsm.find_user(user_type, &self.name).is_ok() {
            return Err(Refusal::UserExists.into());
        }

        let second_factor = self.second_factor.as_ref();
        let subject = (self.user_type, self.name.as_str());
        let key = context.new_second_factor(second_factor, Purpose::ChangePassword, subject)?;
        let mut events =
            vec![Event::PasswordChanged { id, user_type, password: new_password_hash(context.env)? }];
        // Without a new second factor, the old one is removed. A key that was only registered for approvals
        // stays.
        if key.is_some() || user.has_second_factor() {
            events.push(Event::QuorumKeySet { id, key });
        }
        Ok(Accepted::new((), events))
    }
}

impl Decide for ResetCredentials {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let Self(change) = self;
        let mut accepted = change.decide(context)?;
        // A change of password that involves a second factor has replaced or removed the key already. Otherwise the
        // removal is recorded even if this HSM has no key, so that it counts as newer than a key on another HSM.
        let (id, user) = context.hsm.find_user(change.user_type, &change.name)?;
        if change.second_factor.is_none() && !user.has_second_factor() {
            accepted.events.push(Event::QuorumKeySet { id, key: None });
        }
        Ok(accepted)
    }
}

impl Hsm {
    pub(super) fn find_user(&self, user_type: UserType, name: &str) -> Result<(UserId, &User), Refusal> {
        self.users.find(user_type, name).ok_or(Refusal::NoSuchUser)
    }

    /// Returns the ID for the next user. IDs are never reused, because a client may still have an old list of users,
    /// and would take a reused ID for the deleted user.
    pub(super) fn free_user_id(&self) -> Result<UserId, Refusal> {
        if self.users.len() < MAX_USERS && self.next_user < u32::MAX {
            Ok(UserId(self.next_user.max(1)))
        } else {
            Err(Refusal::TooManyUsers)
        }
    }

    pub(super) fn insert_user(&mut self, id: UserId, user: User) {
        self.next_user = self.next_user.max(id.0.saturating_add(1));
        if user.user_type == UserType::Cu {
            self.give_shares(id, &user.name.folded());
        }
        self.users.insert(id, user);
    }

    pub(super) fn stamps_of(&self, id: UserId) -> Stamps {
        self.credentials_stamps.get(&id).copied().unwrap_or_default()
    }

    /// Removes a user from this HSM. Only [`Event::SharesEnded`] also withdraws the user's shares from the records.
    pub(super) fn remove_user(&mut self, id: UserId) {
        self.credentials_stamps.remove(&id);
        self.lives.remove(id);
        self.users.remove(id);
        self.sessions_closed.remove(&id);
        self.original_logins.remove(&id);
        self.keys.forget_user(id);
    }

    pub(super) fn lose_user(&mut self, id: UserId) {
        if let Some(user) = self.users.get(&id) {
            self.lives.forget_undone_deletion(&user.account(), id);
        }
        self.remove_user(id);
    }

    pub(super) fn replace_password(&mut self, id: UserId, user_type: UserType, password: &PasswordHash) {
        if let Some(user) = self.users.get_mut(id) {
            user.user_type = user_type;
            user.password = password.clone();
            user.failures = 0;
        }
    }

    pub(super) fn count_failure(&mut self, id: UserId) {
        if let Some(user) = self.users.get_mut(id) {
            user.failures = user.failures.saturating_add(1);
        }
    }

    pub(super) fn forget_failures(&mut self, id: UserId) {
        // Any call of `get_mut` makes `has_keys_and_users_of` report a change, so that replication hashes all keys
        // again. Most logins have no failures to forget, so check that first.
        let has_failures = self.users.get(&id).is_some_and(|user| user.failures > 0);
        if has_failures && let Some(user) = self.users.get_mut(id) {
            user.failures = 0;
        }
    }
}

/// Rejects user types that COs cannot create, copy or delete. The AU comes with the HSM.
pub(super) fn check_manageable(user_type: UserType) -> Result<(), Refusal> {
    match user_type {
        UserType::Co | UserType::Cu | UserType::PreCo => Ok(()),
        UserType::Unknown | UserType::Au => Err(Refusal::InvalidUserType),
    }
}

/// Returns a user's type after a password change. A PRECO becomes a CO. When the first PRECO does so, the HSM is
/// activated.
fn after_password_change(user_type: UserType) -> Result<UserType, Refusal> {
    match user_type {
        UserType::PreCo => Ok(UserType::Co),
        UserType::Co | UserType::Cu => Ok(user_type),
        UserType::Unknown | UserType::Au => Err(Refusal::InvalidUserType),
    }
}

fn check_password_length(password: &Secret) -> Result<(), Refusal> {
    let length = password.expose().chars().count();
    if PASSWORD_LENGTHS.contains(&length) { Ok(()) } else { Err(Refusal::PasswordLength) }
}

/// Returns the hash of the request's new password. If the hash is not computed yet, the error requests that work, and
/// the request is then decided again.
fn new_password_hash(env: &Env<'_>) -> Result<PasswordHash, RuleError> {
    match env.worked {
        Some(WorkOutput::Hashed(hash)) => Ok(hash.clone()),
        _ => Err(RuleError::Needs(Work::HashPassword)),
    }
}

#[cfg(test)]
mod tests {
    use super::UserName;

    #[test]
    fn names_are_words_of_up_to_31_characters() {
        for good in ["a", "crypto_user1", "A_1", &"x".repeat(31)] {
            assert!(UserName::parse(good).is_ok(), "{good}");
        }
        for bad in ["", "a-b", "a b", "é", "a\0", &"x".repeat(32)] {
            assert!(UserName::parse(bad).is_err(), "{bad}");
        }
    }
}

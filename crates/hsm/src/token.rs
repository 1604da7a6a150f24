//! Quorum tokens, which collect the approvals for an operation that M of N users must approve. They are unrelated to
//! PKCS #11 tokens and token keys.
//!
//! A session requests a token for a [`Service`], which is a class of operations. The client writes the tokens of one or
//! more HSMs to a *token file*. Each approver signs that file, and the session submits the signatures. The approved
//! operation then consumes the token.
//!
//! Tokens are not stored. A token ends with its session's login, so it never outlives a restart.

use std::collections::BTreeMap;

use super::approval::RequiredApproval;
use super::{
    Accepted, Context, Decide, Event, Hsm, Identity, PublicKey, RuleError, RuleResult, SessionId, Work,
    WorkOutput,
};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::quorum::{
    ApproveToken, DeleteTokens, GetToken, ListTokens, Service, Token, TokenInfo, TokenRow,
};
use protocol::user::{UserId, UserType};

/// The maximum number of tokens on an HSM.
pub const MAX_TOKENS: usize = 1024;

/// The handle in a token whose service is not about a key.
const NO_KEY: KeyHandle = KeyHandle(0);

const MICROS_PER_SECOND: u64 = 1_000_000;

/// How long a token can be approved and used, in microseconds.
const VALIDITY: u64 = 600 * MICROS_PER_SECOND;

/// How far the clock may be set back behind a token's time of issue before the token expires, in microseconds.
const CLOCK_STEP: u64 = 60 * MICROS_PER_SECOND;

/// All tokens of an HSM, by ID.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Tokens {
    held: BTreeMap<u32, HeldToken>,
    last_id: u32,
}

/// A token that the HSM has issued, with the session and user that requested it, and its approvals so far.
#[derive(Clone, PartialEq, Eq)]
struct HeldToken {
    token: Token,
    session: SessionId,
    user: UserId,
    /// The time of issue, in microseconds since the Unix epoch.
    issued: u64,
    /// The public key with which each approver has signed. An approval lapses if the approver registers another key.
    /// The same key cannot approve twice, even if another user has registered it since.
    approvals: BTreeMap<UserId, PublicKey>,
}

impl HeldToken {
    /// Returns the remaining validity in microseconds. Even if the clock was set back, that is at most [`VALIDITY`].
    fn time_left(&self, now: u64) -> u64 {
        if now.saturating_add(CLOCK_STEP) < self.issued {
            return 0;
        }
        self.issued.saturating_add(VALIDITY).saturating_sub(now).min(VALIDITY)
    }

    fn is_expired(&self, now: u64) -> bool {
        self.time_left(now) == 0
    }
}

impl Tokens {
    pub(super) fn add(&mut self, token: Token, session: SessionId, user: UserId, issued: u64) {
        self.last_id = self.last_id.max(token.about.id);
        let approvals = BTreeMap::new();
        self.held.insert(token.about.id, HeldToken { token, session, user, issued, approvals });
    }

    pub(super) fn approve(&mut self, token: u32, approver: UserId, key: PublicKey) {
        if let Some(held) = self.held.get_mut(&token) {
            held.approvals.insert(approver, key);
        }
    }

    /// Removes the tokens for a handle. Call this when the handle's key is deleted or replaced, so that the tokens
    /// cannot approve anything for another key.
    pub(super) fn remove_for_key(&mut self, handle: KeyHandle) {
        self.held.retain(|_, held| held.token.about.key != handle);
    }

    pub(super) fn remove(&mut self, token: u32) {
        self.held.remove(&token);
    }

    pub(super) fn end_session(&mut self, session: SessionId) {
        self.held.retain(|_, held| held.session != session);
    }

    pub(super) fn len(&self) -> usize {
        self.held.len()
    }
}

impl Decide for GetToken {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Token> {
        let (user, name) = context.check_requester(self)?;
        if context.hsm.required_m(self.service, self.key).is_none() {
            return Err(Refusal::NoQuorum.into());
        }
        let evicted = context.token_to_evict(self)?;
        let Some(WorkOutput::Random(nonce)) = context.env.worked else {
            return Err(RuleError::Needs(Work::Random));
        };
        let Identity { hsm_id, node_id, .. } = &context.hsm.identity;
        let id = context.hsm.tokens.last_id.saturating_add(1);
        let about = TokenInfo { id, service: self.service, node: *node_id, key: self.key, user: name };
        let token = Token { about, hsm_id: hsm_id.clone(), nonce: *nonce };
        let session = context.caller;
        let issued = context.env.now;
        let event = Event::TokenIssued { token: token.clone(), session, user, issued };
        Ok(Accepted::new(token, evicted.map(Event::TokenRemoved).into_iter().chain([event]).collect()))
    }
}

impl Decide for ApproveToken {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (token, held) = context.own_token_in(&self.tokens)?;
        if held.is_expired(context.env.now) {
            return Err(Refusal::TokenExpired.into());
        }
        let TokenInfo { service, key, .. } = held.token.about;
        let (approver, user) = context.hsm.find_user(self.user_type, &self.name)?;
        if !context.hsm.may_approve(approver, service, key) {
            return Err(Refusal::NotAnApprover.into());
        }
        let registered = user.quorum_key.as_ref().ok_or(Refusal::ApproverNotRegistered)?;
        if !registered.public_key.verifies(&self.tokens, &self.signature) {
            return Err(Refusal::SignatureInvalid.into());
        }
        if held.approvals.values().any(|key| *key == registered.public_key) {
            return Err(Refusal::AlreadyApproved.into());
        }
        let key = registered.public_key.clone();
        Ok(Accepted::with_event(Event::TokenApproved { token, approver, key }))
    }
}

impl Decide for ListTokens {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<TokenRow>> {
        let row = |held: &HeldToken| {
            let about = held.token.about.clone();
            TokenRow {
                validity: u32::try_from(held.time_left(context.env.now) / MICROS_PER_SECOND)
                    .unwrap_or_default(),
                required: context.hsm.required_m(about.service, about.key).unwrap_or(1),
                approvers: context.hsm.valid_approvers(held).map(str::to_owned).collect(),
                about,
            }
        };
        Ok(Accepted::read(context.hsm.tokens.held.values().map(row).collect()))
    }
}

impl Decide for DeleteTokens {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (user, &super::User { user_type, .. }) = context.user()?;
        let held = &context.hsm.tokens.held;
        match self {
            Self::OfFile(file) => match context.hsm.token_in(file)? {
                (_, held) if held.user != user => Err(Refusal::TokenOfAnother.into()),
                (token, _) => Ok(Accepted::with_event(Event::TokenRemoved(token))),
            },
            Self::All => {
                let callers_tokens = held.iter().filter(|(_, held)| held.user == user);
                Ok(Accepted::new((), callers_tokens.map(|(token, _)| Event::TokenRemoved(*token)).collect()))
            }
            Self::OfEverybody if user_type == UserType::Co => {
                Ok(Accepted::new((), held.keys().map(|token| Event::TokenRemoved(*token)).collect()))
            }
            Self::OfEverybody => Err(Refusal::NotAuthorized.into()),
        }
    }
}

impl Context<'_> {
    /// Returns a token of this session that has enough valid approvals for the requirement.
    pub(super) fn approved_token(&self, required: RequiredApproval) -> Option<u32> {
        let is_approved = |held: &HeldToken| {
            let RequiredApproval { service, key, m } = required;
            let about = &held.token.about;
            (held.session, about.service, about.key) == (self.caller, service, key)
                && !held.is_expired(self.env.now)
                && self.hsm.valid_approvers(held).count() >= usize::from(m)
        };
        self.hsm.tokens.held.iter().find(|(_, held)| is_approved(held)).map(|(id, _)| *id)
    }

    /// Returns the ID of an expired token to evict if there is no room for the requested token, or `None` if there is
    /// room. Fails if there is no room, and no expired token would make room.
    fn token_to_evict(&self, op: &GetToken) -> Result<Option<u32>, Refusal> {
        let held = &self.hsm.tokens.held;
        let is_for_key = |held: &&HeldToken| held.token.about.key != NO_KEY;
        // Tokens for keys get only half of the capacity. The other half is reserved for crypto officers, because any
        // crypto user can create a key that needs approvals, and request tokens for it.
        let exceeds_half = op.key != NO_KEY && held.values().filter(is_for_key).count() >= MAX_TOKENS / 2;
        if !exceeds_half && held.len() < MAX_TOKENS {
            return Ok(None);
        }
        // If the half for keys is full, evicting a crypto officer's token would make no room in that half.
        let makes_room = |held: &HeldToken| !exceeds_half || is_for_key(&held);
        let expired = held.iter().find(|(_, held)| held.is_expired(self.env.now) && makes_room(held));
        expired.map(|(id, _)| Some(*id)).ok_or(Refusal::TooManyTokens)
    }

    /// Checks that the caller may request this token, and returns the caller's ID and name.
    fn check_requester(&self, op: &GetToken) -> Result<(UserId, String), Refusal> {
        let (id, user) = self.user()?;
        let is_for_officers = match op.service {
            Service::UseKey => {
                self.usable_key(op.key)?;
                false
            }
            Service::ManageKey => {
                self.own_key(op.key)?;
                false
            }
            Service::UserManagement | Service::MiscCo | Service::Cluster => true,
            Service::BackupByCu | Service::BackupByCo | Service::Cloning => {
                return Err(Refusal::ServiceNotOffered);
            }
        };
        if is_for_officers && user.user_type != UserType::Co {
            return Err(Refusal::NotAuthorized);
        }
        if is_for_officers && op.key != NO_KEY {
            return Err(Refusal::InvalidInput);
        }
        if !user.has_name(user.user_type, &op.name) {
            return Err(Refusal::TokenForAnother);
        }
        Ok((id, user.name.as_str().to_owned()))
    }

    /// Returns this HSM's token in a token file, with its ID. Fails unless the token was issued to the caller's
    /// session.
    fn own_token_in(&self, file: &[u8]) -> Result<(u32, &HeldToken), Refusal> {
        let (user, _) = self.user()?;
        match self.hsm.token_in(file)? {
            (_, held) if held.user != user => Err(Refusal::TokenOfAnother),
            (_, held) if held.session != self.caller => Err(Refusal::TokenOfAnotherSession),
            own => Ok(own),
        }
    }
}

impl Hsm {
    /// Returns this HSM's token in a token file, with its ID.
    fn token_in(&self, file: &[u8]) -> Result<(u32, &HeldToken), Refusal> {
        let tokens = Token::parse_file(file).map_err(|_| Refusal::InvalidInput)?;
        // The file must have exactly one token of this HSM. With two, it would be ambiguous which token a signature
        // approves.
        let mut own_tokens = tokens.iter().filter(|token| token.hsm_id == self.identity.hsm_id);
        let token = own_tokens.next().ok_or(Refusal::TokenForeign)?;
        if own_tokens.next().is_some() {
            return Err(Refusal::InvalidInput);
        }
        let held = self.tokens.held.get(&token.about.id).filter(|held| held.token == *token);
        held.map(|held| (token.about.id, held)).ok_or(Refusal::TokenGone)
    }

    /// Returns the names of the approvers who still count: those who still have the permission, and the key
    /// that they signed with.
    fn valid_approvers<'a>(&'a self, held: &'a HeldToken) -> impl Iterator<Item = &'a str> {
        let TokenInfo { service, key, .. } = held.token.about;
        held.approvals.iter().filter_map(move |(id, signed_with)| {
            let user = self.users.get(id).filter(|_| self.may_approve(*id, service, key))?;
            let has_key_still =
                user.quorum_key.as_ref().is_some_and(|current| current.public_key == *signed_with);
            has_key_still.then_some(user.name.as_str())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{BTreeMap, HeldToken, Service, Token, TokenInfo};
    use crate::SessionId;
    use protocol::key::KeyHandle;
    use protocol::user::UserId;

    #[test]
    fn setting_the_clock_back_slightly_neither_expires_nor_extends_a_token() {
        const SECOND: u64 = 1_000_000;
        let issued = 1000 * SECOND;
        let service = Service::MiscCo;
        let user = "ann".to_owned();
        let about = TokenInfo { id: 1, service, node: 0, key: KeyHandle(0), user };
        let token = Token { about, hsm_id: "hsm-1".to_owned(), nonce: [0; 32] };
        let session = SessionId(1);
        let user = UserId(1);
        let approvals = BTreeMap::new();
        let held = HeldToken { token, session, user, issued, approvals };
        let whole = 600 * SECOND;
        let back = issued - 60 * SECOND;
        assert_eq!([back - 1, back, issued].map(|now| held.time_left(now)), [0, whole, whole]);
        let end = issued + whole;
        assert_eq!([end - 1, end, end + 1].map(|now| held.time_left(now)), [1, 0, 0]);
        assert_eq!([end - 1, end].map(|now| held.is_expired(now)), [false, true]);
    }
}

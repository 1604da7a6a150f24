//! The rules for second factors. A second factor is an RSA key with which a user signs a challenge, in addition to
//! giving a password.
//!
//! The client first requests a challenge, and gets its SHA-256 *digest*. It sends the signature with its next login, or
//! with the request that sets the second factor. A challenge is valid for only one session, user and purpose.

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::hash::sha256;
use super::public_key::PublicKey;
use super::quorum::QuorumKey;
use super::{
    Accepted, Context, Decide, Event, Hsm, RuleError, RuleResult, SessionId, User, UserName, Work, WorkOutput,
};
use protocol::Refusal;
use protocol::second_factor::{Digest, GetDigest, NewSecondFactor, Purpose, SignedDigests};
use protocol::user::{UserId, UserType};

/// The pending challenge of each session. The maps share their contents with their clones, so cloning is cheap.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Challenges {
    /// Each session's challenge, with the challenge's serial number.
    given: OrdMap<SessionId, (u64, Challenge)>,
    /// The sessions by the serial number of their challenge, oldest first.
    order: OrdMap<u64, SessionId>,
    next_serial: u64,
}

/// The maximum number of pending challenges. This equals the highest connection limit that an HSM can be given. A
/// session has only one challenge, so clients that are not logged in cannot evict another session's challenge.
const CAPACITY: usize = 10_000;

/// A challenge that a user signs as a second factor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Challenge {
    purpose: Purpose,
    /// The message whose hash is signed.
    message: Vec<u8>,
    /// The hash of the message, which the client receives.
    digest: Digest,
}

/// The prefix of each message, so that its signature is valid for nothing else.
const MAGIC: &[u8; 8] = b"CHSM2FA1";

impl Challenge {
    fn new(hsm_id: &str, op: &GetDigest, random: &[u8; 32]) -> Self {
        let user = format!("{hsm_id};{:?};{};{};", op.purpose, op.user_type, op.name.to_ascii_lowercase());
        let message = [MAGIC.as_slice(), random, user.as_bytes()].concat();
        Self { purpose: op.purpose, digest: Digest(sha256(&message)), message }
    }

    /// Returns whether the challenge was issued for this user. To find out, it builds the user's challenge from the
    /// same random bytes, and compares the two.
    fn is_for(&self, hsm_id: &str, user_type: UserType, name: &str) -> bool {
        let op = GetDigest { purpose: self.purpose, user_type, name: name.to_owned() };
        let random = self.message.get(MAGIC.len()..).and_then(<[u8]>::first_chunk::<32>);
        random.is_some_and(|random| Self::new(hsm_id, &op, random) == *self)
    }
}

impl Challenges {
    /// Stores a session's challenge, replacing its previous one. Evicts the oldest challenge if the map is
    /// full.
    pub(super) fn give(&mut self, session: SessionId, challenge: Challenge) {
        self.remove(session);
        if self.given.len() >= CAPACITY
            && let Some((_, oldest)) = self.order.get_min().copied()
        {
            self.remove(oldest);
        }
        self.given.insert(session, (self.next_serial, challenge));
        self.order.insert(self.next_serial, session);
        self.next_serial = self.next_serial.saturating_add(1);
    }

    pub(super) fn remove(&mut self, session: SessionId) {
        if let Some((serial, _)) = self.given.remove(&session) {
            self.order.remove(&serial);
        }
    }

    fn get(&self, session: SessionId) -> Option<&Challenge> {
        self.given.get(&session).map(|(_, challenge)| challenge)
    }
}

/// Anyone may request a digest, before the login and for any name. The digest reveals nothing about the user, and is
/// useless without the user's private key.
impl Decide for GetDigest {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Digest> {
        check_user_type(self.purpose, self.user_type)?;
        if self.name.len() > UserName::MAX {
            return Err(Refusal::InvalidInput.into());
        }
        let Some(WorkOutput::Random(random)) = context.env.worked else {
            return Err(RuleError::Needs(Work::Random));
        };
        let challenge = Challenge::new(&context.hsm.identity.hsm_id, self, random);
        let digest = challenge.digest;
        Ok(Accepted::new(digest, vec![Event::ChallengeGiven { session: context.caller, challenge }]))
    }
}

impl Context<'_> {
    /// Returns the key of the second factor that a request sets for the user `subject`, or `None` if the request sets
    /// none. The request must prove possession of the private key by signing the session's challenge.
    pub(super) fn new_second_factor(
        &self,
        new: Option<&NewSecondFactor>,
        purpose: Purpose,
        subject: (UserType, &str),
    ) -> Result<Option<QuorumKey>, Refusal> {
        let Some(new) = new else { return Ok(None) };
        let (user_type, name) = subject;
        check_user_type(purpose, user_type)?;
        let user = self.hsm.find_user(user_type, name).ok().map(|(id, _)| id);
        let public_key = self.hsm.key_for((user_type, user), &new.public_key)?;
        self.verify_signature(&new.signed, &public_key, purpose, subject)?;
        Ok(Some(QuorumKey { public_key, is_second_factor: true }))
    }

    /// Rejects a login that lacks the user's second factor. This precedes the password check, so that only
    /// the key's holder can learn whether a password is right.
    pub(super) fn check_second_factor(
        &self,
        (id, user): (UserId, &User),
        signed: Option<&SignedDigests>,
    ) -> Result<(), RuleError> {
        let Some(key) = user.second_factor() else { return Ok(()) };
        let signed = signed.ok_or(Refusal::SecondFactorMissing)?;
        let subject = (user.user_type, user.name.as_str());
        match self.verify_signature(signed, &key.public_key, Purpose::Login, subject) {
            // A wrong signature counts as a failed login, like a wrong password. The other refusals mean that no
            // signature was checked.
            Err(refusal @ Refusal::SignatureInvalid) => Err(RuleError::LoginFailed(id, refusal)),
            checked => Ok(checked?),
        }
    }

    fn verify_signature(
        &self,
        signed: &SignedDigests,
        key: &PublicKey,
        purpose: Purpose,
        (user_type, name): (UserType, &str),
    ) -> Result<(), Refusal> {
        let Hsm { identity, challenges, .. } = self.hsm;
        let given = challenges
            .get(self.caller)
            .filter(|given| given.purpose == purpose && given.is_for(&identity.hsm_id, user_type, name));
        let given = given.ok_or(Refusal::DigestUnknown)?;
        let signature = signed.0.iter().find(|(digest, _)| *digest == given.digest);
        let (_, signature) = signature.ok_or(Refusal::DigestUnsigned)?;
        if key.verifies(&given.message, signature) { Ok(()) } else { Err(Refusal::SignatureInvalid) }
    }
}

/// Rejects a purpose that is not available to this type of user.
///
/// A crypto officer may be created with a second factor. A crypto user can add one only later, by changing the password
/// with `cloudhsm-cli`. AWS's `cloudhsm_mgmt_util` has no second factors for crypto users.
fn check_user_type(purpose: Purpose, user_type: UserType) -> Result<(), Refusal> {
    match (purpose, user_type) {
        (Purpose::Login, _)
        | (_, UserType::Co | UserType::PreCo)
        | (Purpose::ChangePassword, UserType::Cu) => Ok(()),
        (Purpose::CreateUser | Purpose::ChangePassword, UserType::Unknown | UserType::Cu | UserType::Au) => {
            Err(Refusal::SecondFactorForOfficers)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{CAPACITY, Challenge, Challenges, GetDigest, Purpose};
    use crate::SessionId;
    use protocol::user::UserType;

    #[test]
    fn the_oldest_challenge_is_evicted_at_capacity() {
        let op = GetDigest { purpose: Purpose::Login, user_type: UserType::Co, name: "admin".to_owned() };
        let challenge = Challenge::new("hsm-1", &op, &[0; 32]);
        let mut challenges = Challenges::default();
        let last = u32::try_from(CAPACITY).unwrap();
        (0..last).for_each(|session| challenges.give(SessionId(session), challenge.clone()));
        // A session's second challenge does not evict another session's.
        challenges.give(SessionId(0), challenge.clone());
        challenges.give(SessionId(last), challenge.clone());
        assert_eq!(challenges.given.len(), CAPACITY);
        assert!(challenges.get(SessionId(0)).is_some() && challenges.get(SessionId(1)).is_none());
        challenges.remove(SessionId(2));
        assert_eq!((challenges.given.len(), challenges.order.len()), (CAPACITY - 1, CAPACITY - 1));
    }
}

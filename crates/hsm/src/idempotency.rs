//! The idempotency cache, which lets a client that has lost a response safely send its request again.
//!
//! The client gives each operation a random ID. The HSM remembers the recent changes by their IDs. If an ID arrives a
//! second time, the HSM repeats its reply instead of making the change again.

use std::sync::Arc;

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize};

use super::hash::sha256;
use super::user::{PasswordHash, User};
use super::{Event, QuorumKey, Verdict};
use protocol::message::OperationId;
use protocol::user::UserId;
use protocol::{Effect, Refusal, Reply, Request};

/// The most recent committed operations.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vector<Arc<CommittedOperation>>", into = "Vector<Arc<CommittedOperation>>")]
pub struct IdempotencyCache {
    /// The operations, oldest first. Only this list is stored, and `by_id` is rebuilt from it.
    order: Vector<Arc<CommittedOperation>>,
    by_id: OrdMap<OperationId, Arc<CommittedOperation>>,
}

/// An operation that has changed the HSM, with what is needed to recognize and answer a retry.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommittedOperation {
    /// The idempotency key that the client chose.
    pub id: OperationId,
    /// A hash of the request, so that the ID cannot be used for a different request.
    pub mark: RequestHash,
    /// The reply, which is replayed to a client that retries.
    pub reply: Reply,
    /// The credentials that the operation gave a user, if the request had a password.
    pub gave: Option<Credentials>,
}

/// The credentials that an operation gave a user.
///
/// A [`RequestHash`] does not cover the password. To recognize a retry, the HSM compares the retry's password with the
/// hash that is kept here.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credentials {
    /// The user who sent the request, and so knows the password.
    pub by: UserId,
    /// The hash of the password.
    pub password: PasswordHash,
    /// The second factor that the user was created with, if any. This is always `None` for a change of password.
    second_factor: Option<QuorumKey>,
}

impl Credentials {
    /// Returns the credentials that this event gives a user.
    fn of(event: &Event, caller: UserId) -> Option<Self> {
        let (password, second_factor) = if let Event::UserCreated { user, .. } = event {
            (&user.password, user.second_factor())
        } else if let Event::PasswordChanged { password, .. } = event {
            (password, None)
        } else {
            return None;
        };
        Some(Self { by: caller, password: password.clone(), second_factor: second_factor.cloned() })
    }

    /// Returns whether the user still has these credentials.
    pub(super) fn are_those_of(&self, user: &User) -> bool {
        self.password == user.password && self.second_factor.as_ref() == user.second_factor()
    }
}

impl CommittedOperation {
    /// Returns the cache entry for a request, or `None` unless the request is a change that has succeeded.
    pub(super) fn of(
        id: OperationId,
        request: &Request,
        caller: Option<UserId>,
        verdict: &Verdict,
        events: &[Event],
    ) -> Option<Self> {
        let (Effect::Change, Verdict::Reply(reply)) = (request.effect(), verdict) else { return None };
        let mark = RequestHash::of(request)?;
        let gave = match (request.password(), caller) {
            (Some(_), Some(caller)) => events.iter().find_map(|event| Credentials::of(event, caller)),
            _ => None,
        };
        Some(Self { id, mark, reply: reply.clone(), gave })
    }
}

/// A hash of a request. If the request has a password, the hash covers only the operation's name and the user whom the
/// request names, so that the password cannot be guessed from the hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestHash([u8; 32]);

impl RequestHash {
    /// Hashes a request. Returns `None` if the request cannot be encoded, so that it matches no cached request.
    fn of(request: &Request) -> Option<Self> {
        let encoded = match request.password() {
            Some(_) => postcard::to_vec(&(request.name(), request.subject())),
            None => postcard::to_vec(request),
        };
        encoded.ok().map(|encoded| Self(sha256(&encoded)))
    }
}

/// The number of operations that an HSM remembers. A client retries within minutes, and one console makes
/// only a few changes a minute.
const CAPACITY: usize = 1024;

impl IdempotencyCache {
    /// Returns the committed operation with this ID, or `None` if the ID is unknown. Returns a refusal if the ID was
    /// used for a different request.
    ///
    /// This runs before any check of login and permissions, because a client that reconnects is not logged in
    /// yet. That is safe: an ID is 128 random bits, known only to the client that made the change, and valid
    /// only for an equal request.
    pub(super) fn earlier(
        &self,
        id: OperationId,
        request: &Request,
    ) -> Option<Result<&CommittedOperation, Refusal>> {
        let earlier = self.get(id)?;
        let is_equal = RequestHash::of(request) == Some(earlier.mark);
        Some(if is_equal { Ok(earlier) } else { Err(Refusal::OperationIdReused) })
    }

    /// Returns the latest operation whose request had the same [`RequestHash`], regardless of its caller and ID.
    pub(super) fn last(&self, request: &Request) -> Option<&CommittedOperation> {
        let mark = RequestHash::of(request)?;
        self.order.iter().rev().find(|earlier| earlier.mark == mark).map(Arc::as_ref)
    }

    pub(super) fn get(&self, id: OperationId) -> Option<&CommittedOperation> {
        self.by_id.get(&id).map(Arc::as_ref)
    }

    pub(super) fn remember(&mut self, operation: CommittedOperation) {
        if self.order.len() == CAPACITY
            && let Some(oldest) = self.order.pop_front()
        {
            self.by_id.remove(&oldest.id);
        }
        let operation = Arc::new(operation);
        self.by_id.insert(operation.id, Arc::clone(&operation));
        self.order.push_back(operation);
    }
}

impl From<Vector<Arc<CommittedOperation>>> for IdempotencyCache {
    fn from(order: Vector<Arc<CommittedOperation>>) -> Self {
        let by_id = order.iter().map(|operation| (operation.id, Arc::clone(operation))).collect();
        Self { order, by_id }
    }
}

impl From<IdempotencyCache> for Vector<Arc<CommittedOperation>> {
    fn from(cache: IdempotencyCache) -> Self {
        cache.order
    }
}

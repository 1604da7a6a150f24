//! The idempotency cache: recent changes, so that a client that lost a response can safely retry.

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
    /// The operations, oldest first. Only this is stored.
    order: Vector<Arc<CommittedOperation>>,
    by_id: OrdMap<OperationId, Arc<CommittedOperation>>,
}

/// A committed operation.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommittedOperation {
    /// The idempotency key that the client chose.
    pub id: OperationId,
    /// A hash of the request, so that the ID cannot be used for a different one.
    pub mark: RequestHash,
    /// The reply, which is replayed to a client that retries.
    pub reply: Reply,
    /// The credentials that the operation gave a user, if the request had a password.
    pub gave: Option<Credentials>,
}

/// The credentials that an operation gave a user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credentials {
    /// The user who chose the password, and so knows it.
    pub by: UserId,
    /// The hash of the password.
    pub password: PasswordHash,
    /// The second factor, or `None` if only the password was changed.
    second_factor: Option<QuorumKey>,
}

impl Credentials {
    /// Returns the credentials that this event gives a user.
    fn of(event: &Event, by: UserId) -> Option<Self> {
        let (password, second_factor) = if let Event::UserCreated { user, .. } = event {
            (&user.password, user.second_factor())
        } else if let Event::PasswordChanged { password, .. } = event {
            (password, None)
        } else {
            return None;
        };
        Some(Self { by, password: password.clone(), second_factor: second_factor.cloned() })
    }

    /// Returns whether the user still has these credentials.
    pub(super) fn are_those_of(&self, user: &User) -> bool {
        self.password == user.password && self.second_factor.as_ref() == user.second_factor()
    }
}

impl CommittedOperation {
    /// Returns the cache entry for a request, or `None` unless it made a change. `by` is the logged-in user.
    pub(super) fn of(
        id: OperationId,
        request: &Request,
        by: Option<UserId>,
        verdict: &Verdict,
        events: &[Event],
    ) -> Option<Self> {
        let (Effect::Change, Verdict::Reply(reply)) = (request.effect(), verdict) else { return None };
        let gave = |by| events.iter().find_map(|event| Credentials::of(event, by));
        Some(Self {
            id,
            mark: RequestHash::of(request)?,
            reply: reply.clone(),
            gave: request.password().and(by).and_then(gave),
        })
    }
}

/// A hash of a request. For a request with a password, it covers only the operation and the user, so that the
/// password cannot be guessed from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestHash([u8; 32]);

impl RequestHash {
    /// Hashes a request. Returns `None` if it cannot be encoded, in which case it equals no other.
    fn of(request: &Request) -> Option<Self> {
        let encoded = match request.password() {
            Some(_) => postcard::to_stdvec(&(request.name(), request.subject())),
            None => postcard::to_stdvec(request),
        };
        encoded.ok().map(|encoded| Self(sha256(&encoded)))
    }
}

/// The number of operations that an HSM remembers. A client retries within minutes, and one console makes
/// only a few changes a minute.
const CAPACITY: usize = 1024;

impl IdempotencyCache {
    /// Returns the stored result for an operation ID.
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

    /// Returns the last operation with an equal request, regardless of its caller and ID.
    pub(super) fn last(&self, request: &Request) -> Option<&CommittedOperation> {
        let mark = RequestHash::of(request)?;
        self.order.iter().rev().find(|earlier| earlier.mark == mark).map(Arc::as_ref)
    }

    pub(super) fn get(&self, id: OperationId) -> Option<&CommittedOperation> {
        self.by_id.get(&id).map(Arc::as_ref)
    }

    pub(super) fn remember(&mut self, performed: CommittedOperation) {
        if self.order.len() == CAPACITY
            && let Some(oldest) = self.order.pop_front()
        {
            self.by_id.remove(&oldest.id);
        }
        let performed = Arc::new(performed);
        self.by_id.insert(performed.id, Arc::clone(&performed));
        self.order.push_back(performed);
    }
}

impl From<Vector<Arc<CommittedOperation>>> for IdempotencyCache {
    fn from(order: Vector<Arc<CommittedOperation>>) -> Self {
        let by_id = order.iter().map(|performed| (performed.id, Arc::clone(performed))).collect();
        Self { order, by_id }
    }
}

impl From<IdempotencyCache> for Vector<Arc<CommittedOperation>> {
    fn from(done: IdempotencyCache) -> Self {
        done.order
    }
}

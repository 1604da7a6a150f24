//! An operation, encoded for sending to several servers.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::OnceLock;

use aws_lc_rs::rand;
use bytes::Bytes;

use super::login::LoginEffect;
use protocol::dots::ChangeContext;
use protocol::masked::MAX_BATCH_BYTES;
use protocol::message::{Call, OperationId, Resource, Round};
use protocol::search::KeyRef;
use protocol::{Operation, Refusal, Request};
use wire::frame::{self, MAX_BATCH_CALL, MAX_CALL, MessageError};

// A full batch of masked objects, which are keys encrypted for copying between HSMs, must fit in one frame. 8192 bytes
// are left for the rest of the request.
const _: () = assert!(MAX_BATCH_BYTES + 8192 <= MAX_BATCH_CALL);

/// An operation that is ready to be sent. It is encoded once for all servers, both as a dry run and as a commit.
///
/// Each prepared request has a random id. An HSM that has already made the change with this id only repeats its
/// response, so executing the same request twice makes the change once.
pub struct PreparedRequest<O> {
    pub(crate) id: OperationId,
    /// The operation's name, for the log.
    pub(super) name: &'static str,
    pub(super) dry_run: Bytes,
    /// The encoded commit. A read, which has no dry run, is sent in this form too.
    pub(super) commit: Bytes,
    pub(super) login: LoginEffect,
    /// The keys that the request's handles must still refer to: see [`with_keys`](Self::with_keys).
    pub(super) keys: Vec<KeyRef>,
    /// What the request changes, if all servers must apply it and other clients' changes of the same thing in the same
    /// order. The dry run then reserves that resource.
    pub(super) resource: Option<Resource>,
    /// See [`Request::needs_every_member`].
    pub(crate) needs_every_member: bool,
    /// The context of the change, if [it has one](Request::has_context). The first commit sets it, so that every
    /// server and every retry gets the same.
    pub(super) context: Option<OnceLock<ChangeContext>>,
    /// Whether the request deletes a key.
    pub(super) deletes_key: bool,
    /// The requests that particular servers get instead of this one, by server number: see
    /// [`with_variant`](Self::with_variant).
    variants: BTreeMap<usize, Self>,
    /// The request before encoding. It is kept only if each attempt needs [a new id](Self::never_replayed).
    renewable: Option<Box<Request>>,
    operation: PhantomData<O>,
}

/// An error that prevents an operation from being sent to any server.
#[derive(Debug, thiserror::Error)]
pub enum PrepareError {
    /// The request is longer than an HSM accepts; it would close the connection.
    #[error("the arguments are too long")]
    TooLong,
    /// The operation id could not be generated.
    #[error("no random numbers are available")]
    NoRandom,
    /// Encoding failed, which is a bug: every operation can be encoded.
    #[error("the operation cannot be encoded")]
    Unencodable(#[from] MessageError),
}

impl PrepareError {
    /// Returns the closest refusal, for callers that report refusals only.
    #[must_use]
    pub fn refusal(&self) -> Refusal {
        match self {
            Self::TooLong | Self::Unencodable(_) => Refusal::InvalidInput,
            Self::NoRandom => Refusal::OutOfResources,
        }
    }
}

impl<O: Operation> PreparedRequest<O> {
    /// Prepares an operation under a new id.
    ///
    /// # Errors
    ///
    /// If the operation is longer than an HSM accepts, or no random numbers are available.
    pub fn new(operation: O) -> Result<Self, PrepareError> {
        Self::with_id(new_id()?, &operation.into_request())
    }

    /// Prepares an operation whose result exists only as long as its connection, such as the creation of a session key.
    ///
    /// If the response is lost, so is the connection, and with it the key. A retry under the same id would make the HSM
    /// repeat its response about a key that is gone. So each attempt is sent under a new id, which
    /// [`renewed`](Self::renewed) provides.
    pub(crate) fn never_replayed(operation: O) -> Result<Self, PrepareError> {
        let request = operation.into_request();
        let prepared = Self::with_id(new_id()?, &request)?;
        Ok(Self { renewable: Some(Box::new(request)), ..prepared })
    }

    /// Returns the request under a new id, if it must [never be replayed](Self::never_replayed).
    pub(crate) fn renewed(&self) -> Result<Option<Self>, PrepareError> {
        let Some(request) = &self.renewable else { return Ok(None) };
        Ok(Some(Self::with_id(new_id()?, request)?.with_keys(self.keys.clone())))
    }

    /// Makes server `number` get `operation` instead, as part of the same change. This is needed if the arguments
    /// differ from HSM to HSM, as user IDs do.
    ///
    /// # Errors
    ///
    /// If the operation is longer than an HSM accepts.
    pub fn with_variant(mut self, number: usize, operation: O) -> Result<Self, PrepareError> {
        self.variants.insert(number, Self::with_id(self.id, &operation.into_request())?);
        Ok(self)
    }

    pub(super) fn for_server(&self, number: usize) -> &Self {
        self.variants.get(&number).unwrap_or(self)
    }

    fn with_id(id: OperationId, request: &Request) -> Result<Self, PrepareError> {
        let login = LoginEffect::of(request);
        let limit = if request.is_batch() { MAX_BATCH_CALL } else { MAX_CALL };
        let dry_run = frame::encode(&Call { round: Round::Rehearse, request })?;
        let commit = frame::encode(&Call { round: Round::Perform(id), request })?;
        // Only the commit is checked. The dry run has no id, and so is shorter.
        if commit.len() > limit {
            return Err(PrepareError::TooLong);
        }
        Ok(Self {
            id,
            name: request.name(),
            dry_run,
            commit,
            login,
            keys: Vec::new(),
            resource: Resource::of(request),
            needs_every_member: request.needs_every_member(),
            context: request.has_context().then(OnceLock::new),
            deletes_key: matches!(request, Request::DeleteKey(_)),
            variants: BTreeMap::new(),
            renewable: None,
            operation: PhantomData,
        })
    }

    /// Makes HSMs refuse the request unless these handles still refer to these keys.
    #[must_use]
    pub fn with_keys(self, keys: impl IntoIterator<Item = KeyRef>) -> Self {
        Self { keys: keys.into_iter().collect(), ..self }
    }
}

/// Returns a random id. No two clients may ever use the same id, and they cannot coordinate with each other.
fn new_id() -> Result<OperationId, PrepareError> {
    let mut id = [0; 16];
    rand::fill(&mut id).map_err(|_| PrepareError::NoRandom)?;
    Ok(OperationId(u128::from_be_bytes(id)))
}

//! An operation, encoded for sending to several servers.

use std::collections::BTreeMap;
use std::marker::PhantomData;

use aws_lc_rs::rand;
use bytes::Bytes;

use super::login::LoginEffect;
use protocol::masked::MAX_BATCH_BYTES;
use protocol::message::{Call, OperationId, Resource, Round};
use protocol::search::KeyRef;
use protocol::{Operation, Refusal, Request};
use wire::frame::{self, MAX_BATCH_CALL, MAX_CALL, MessageError};

// A full batch of masked objects must fit in one frame.
const _: () = assert!(MAX_BATCH_BYTES + 8192 <= MAX_BATCH_CALL);

/// An operation, encoded once for all servers and both rounds, under one id.
///
/// An HSM that has made the change with this id repeats its response, so executing the same request twice makes the
/// change once.
pub struct PreparedRequest<O> {
    pub(crate) id: OperationId,
    /// The operation's name, for the log.
    pub(super) name: &'static str,
    pub(super) dry_run: Bytes,
    pub(super) commit: Bytes,
    pub(super) login: LoginEffect,
    /// The first protocol version that can decode the request.
    pub(super) since: u16,
    pub(super) keys: Vec<KeyRef>,
    /// Whether the request conflicts with other clients' changes of the same resource, and so needs a reservation.
    pub(super) is_ordered: bool,
    /// The servers that get another form of the operation.
    variants: BTreeMap<usize, Self>,
    /// The request, if each attempt needs [a new id](Self::never_replayed).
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

    /// Prepares an operation whose result ends with its connection, such as a session key. After a lost response, an HSM
    /// would repeat its response about a result that is gone, so failover sends it under a new id.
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

    /// Sends one server this form of the operation instead, as part of the same change. User IDs, for example, differ
    /// from HSM to HSM.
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
        let since = request.since();
        let limit = if matches!(request, Request::InsertKeys(_)) { MAX_BATCH_CALL } else { MAX_CALL };
        let dry_run = frame::encode(&Call { round: Round::Rehearse, request })?;
        let commit = frame::encode(&Call { round: Round::Perform(id), request })?;
        // The dry run is shorter: it has no id.
        if commit.len() > limit {
            return Err(PrepareError::TooLong);
        }
        let is_ordered = Resource::of(request).is_some();
        Ok(Self {
            id,
            name: request.name(),
            dry_run,
            commit,
            login,
            since,
            keys: Vec::new(),
            is_ordered,
            variants: BTreeMap::new(),
            renewable: None,
            operation: PhantomData,
        })
    }

    /// Makes HSMs refuse the request unless these handles still refer to these keys. HSMs of earlier releases cannot
    /// check that.
    #[must_use]
    pub fn with_keys(self, keys: impl IntoIterator<Item = KeyRef>) -> Self {
        Self { keys: keys.into_iter().collect(), ..self }
    }
}

/// Clients do not know each other, and no two may ever use the same id.
fn new_id() -> Result<OperationId, PrepareError> {
    let mut id = [0; 16];
    rand::fill(&mut id).map_err(|_| PrepareError::NoRandom)?;
    Ok(OperationId(u128::from_be_bytes(id)))
}

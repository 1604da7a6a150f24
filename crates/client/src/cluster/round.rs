//! The two rounds of a change, and the answers that each can bring.

use std::fmt::Display;

use bytes::Bytes;

use super::{PreparedRequest, ServerError, ServerResult};
use protocol::{Effect, Operation, message};

/// One of the two rounds.
pub(super) trait RoundKind<O: Operation> {
    /// The reply of a server that does not refuse.
    type Reply;

    /// Whether this is the second round.
    const IS_COMMIT: bool;

    /// The bytes to send to a server.
    fn call(question: &PreparedRequest<O>, number: usize) -> Bytes;

    /// Reads the answer to this round; `None` if it is an answer to something else.
    fn understand(answer: message::Response) -> Option<ServerResult<Self::Reply>>;

    /// The failure to report for a server that was asked and did not answer.
    fn silence(reason: &dyn Display) -> ServerError;
}

/// The servers decide and change nothing.
pub(super) struct Rehearse;

/// The servers make the change, or reply to a read.
pub(super) struct Perform;

impl<O: Operation> RoundKind<O> for Rehearse {
    type Reply = ();

    const IS_COMMIT: bool = false;

    fn call(question: &PreparedRequest<O>, number: usize) -> Bytes {
        question.for_server(number).dry_run.clone()
    }

    fn understand(answer: message::Response) -> Option<ServerResult<()>> {
        match answer {
            Err(refusal) => Some(Err(ServerError::Refused(refusal))),
            Ok(None) => Some(Ok(())),
            Ok(Some(_)) => None,
        }
    }

    fn silence(reason: &dyn Display) -> ServerError {
        // A rehearsal changes nothing, so it makes no difference whether it reached the server.
        ServerError::NotReached(reason.to_string())
    }
}

impl<O: Operation> RoundKind<O> for Perform {
    type Reply = O::Reply;

    const IS_COMMIT: bool = true;

    fn call(question: &PreparedRequest<O>, number: usize) -> Bytes {
        question.for_server(number).execute.clone()
    }

    fn understand(answer: message::Response) -> Option<ServerResult<O::Reply>> {
        match answer {
            Err(refusal) => Some(Err(ServerError::Refused(refusal))),
            Ok(Some(reply)) => Some(Ok(O::reply(reply)?)),
            Ok(None) => None,
        }
    }

    fn silence(reason: &dyn Display) -> ServerError {
        match O::EFFECT {
            // A read without an answer leaves no doubt: nothing can have changed.
            Effect::None => ServerError::NotReached(reason.to_string()),
            // Perhaps only the answer was lost, and the login is in effect or the change is made.
            Effect::Session | Effect::Change => ServerError::NoAnswer(reason.to_string()),
        }
    }
}

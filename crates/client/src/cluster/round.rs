//! The two rounds of a change, the dry run and the commit, as types that the sending code is generic over. The rounds
//! differ in the bytes that are sent, in their replies, and in what a missing response means.

use std::fmt::Display;

use super::{ServerError, ServerResult};
use protocol::{Effect, Operation, message};

/// One of the two rounds.
pub(super) trait RoundKind<O: Operation> {
    /// The reply of a server that does not refuse.
    type Reply;

    /// Whether this is [`Execute`], as opposed to [`DryRun`].
    const IS_COMMIT: bool;

    /// Decodes the response to this round; `None` if it belongs to another round or operation.
    fn decode(response: message::Response) -> Option<ServerResult<Self::Reply>>;

    /// Returns the error for a server that was sent the request and did not respond.
    fn no_response(reason: &dyn Display) -> ServerError;
}

/// The first round of a change: the servers check whether they would accept the request, and change nothing.
pub(super) struct DryRun;

/// The second round of a change, in which the servers make the change. It is also the only round of a read or a login.
pub(super) struct Execute;

impl<O: Operation> RoundKind<O> for DryRun {
    type Reply = ();

    const IS_COMMIT: bool = false;

    fn decode(response: message::Response) -> Option<ServerResult<()>> {
        match response {
            Err(refusal) => Some(Err(ServerError::Refused(refusal))),
            Ok(None) => Some(Ok(())),
            Ok(Some(_)) => None,
        }
    }

    fn no_response(reason: &dyn Display) -> ServerError {
        // A dry run changes nothing, so it makes no difference whether it reached the server.
        ServerError::NotReached(reason.to_string())
    }
}

impl<O: Operation> RoundKind<O> for Execute {
    type Reply = O::Reply;

    const IS_COMMIT: bool = true;

    fn decode(response: message::Response) -> Option<ServerResult<O::Reply>> {
        match response {
            Err(refusal) => Some(Err(ServerError::Refused(refusal))),
            Ok(Some(reply)) => Some(Ok(O::reply(reply)?)),
            Ok(None) => None,
        }
    }

    fn no_response(reason: &dyn Display) -> ServerError {
        match O::EFFECT {
            // A read without a response leaves no doubt: nothing can have changed.
            Effect::None => ServerError::NotReached(reason.to_string()),
            // Perhaps only the response was lost, and the login is in effect or the change is made.
            Effect::Session | Effect::Change => ServerError::NoAnswer(reason.to_string()),
        }
    }
}

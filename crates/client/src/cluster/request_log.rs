//! The debug log's line for a request. It has no content of the request or the response, which may be secret.

use std::fmt::Debug;
use std::time::Instant;

use tracing::{Level, debug};

use super::{ServerError, ServerResult};
use protocol::message::Response;

/// A request in flight.
pub(super) struct RequestLog {
    operation: &'static str,
    /// The round of a change. Other operations have only one.
    round: Option<&'static str>,
    started: Instant,
}

impl RequestLog {
    /// Returns `None` if the sender does not log. That still holds if the response arrives during another command.
    pub(super) fn start(operation: &'static str, round: Option<&'static str>) -> Option<Self> {
        tracing::event_enabled!(Level::DEBUG).then(|| Self { operation, round, started: Instant::now() })
    }

    pub(super) fn finish(self, server: &dyn Debug, result: &ServerResult<Response>) {
        let outcome = match result {
            Ok(Ok(_)) => "ok",
            Ok(Err(refusal)) | Err(ServerError::Refused(refusal)) => &format!("{refusal:?}"),
            Err(ServerError::NotReached(_)) => "NotReached",
            Err(ServerError::NoAnswer(_)) => "NoAnswer",
            Err(ServerError::Interrupted) => "Interrupted",
            Err(ServerError::Limited) => "Limited",
        };
        let Self { operation, round, started } = self;
        debug!(?server, %operation, round, %outcome, elapsed = ?started.elapsed(), "request");
    }
}

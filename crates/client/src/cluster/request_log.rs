//! Writes one line to the debug log for each request. The line has none of the content of the request or the response,
//! which may be secret.

use std::fmt::Debug;
use std::time::Instant;

use tracing::{Level, debug};

use super::{ServerError, ServerResult};
use protocol::message::Response;

/// A request in flight.
pub(super) struct RequestLog {
    operation: &'static str,
    /// The step of a change that this request is, such as `dry run` or `commit`. It is `None` if the request
    /// executes an operation that is not a change, such as a read.
    round: Option<&'static str>,
    started: Instant,
}

impl RequestLog {
    /// Starts to time a request, or returns `None` if the debug log is off. This is decided when the request is sent,
    /// even if the response arrives only during a later command.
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

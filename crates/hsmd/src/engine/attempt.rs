//! The input of a decision.

use std::sync::Arc;

use hsm::{SessionId, WorkOutput};
use protocol::Request;
use protocol::message::Round;
use protocol::search::KeyRef;

/// A request with everything that its decision depends on, except for the time.
#[expect(missing_docs, reason = "the types say it")]
pub struct Attempt {
    pub request: Arc<Request>,
    pub round: Round,
    pub keys: Vec<KeyRef>,
    pub caller: SessionId,
    /// The result of the work that an earlier attempt at the same request needed.
    pub worked: Option<WorkOutput>,
}

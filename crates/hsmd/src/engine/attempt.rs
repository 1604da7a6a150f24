//! The input for one attempt at deciding a request.
//!
//! A request can take several attempts. If the HSM needs slow work, such as hashing a password, the caller does that
//! work, and makes another attempt with the result.

use std::sync::Arc;

use hsm::{SessionId, WorkOutput};
use protocol::Request;
use protocol::message::{Round, Terms};

/// A request with everything that its decision depends on, except for the time.
#[expect(missing_docs, reason = "the types say it")]
pub struct Attempt {
    pub request: Arc<Request>,
    pub round: Round,
    pub terms: Terms,
    pub caller: SessionId,
    /// The result of the work that an earlier attempt at the same request needed.
    pub worked: Option<WorkOutput>,
}

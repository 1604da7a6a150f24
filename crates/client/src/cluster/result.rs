//! The result of a request on one server.

use protocol::Refusal;

/// One server's reply, or the reason why there is none.
pub type ServerResult<R> = Result<R, ServerError>;

/// The reason why a server has not confirmed a request. After `NoAnswer`, it may have executed the request all the
/// same.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ServerError {
    /// The request did not reach the server, or it got no response but changes nothing, as with a read or a dry run.
    /// Either way, nothing happened there.
    #[error("HSM CLUSTER ERROR: Server in cluster is unavailable ({0})")]
    NotReached(String),
    /// The operator interrupted the command before the server responded; nothing happened there.
    #[error("interrupted before the server answered")]
    Interrupted,
    /// The server was sent a change and did not respond; whether it made the change is unknown.
    #[error("HSM CLUSTER ERROR: No answer from the server; it may or may not have done this ({0})")]
    NoAnswer(String),
    /// The server refused and changed nothing, apart from counting a failed login.
    #[error("{}", .0.text())]
    Refused(Refusal),
    /// The server has not proved that it belongs to the cluster, so only public requests are sent to it.
    #[error("not allowed in limited commands mode until enable_e2e succeeds")]
    Limited,
}

impl ServerError {
    /// Returns the error of an interrupted call. `no_response` is the error that the call would have had if the server
    /// had just not responded.
    ///
    /// A call that may have changed something stays [`NoAnswer`](Self::NoAnswer): the interrupt does not undo it.
    pub(super) fn interrupted(no_response: Self) -> Self {
        match no_response {
            Self::NotReached(_) => Self::Interrupted,
            other => other,
        }
    }
}

/// Returns the servers of a scope whose request has succeeded. `results` must be in the order of `scope`.
pub(crate) fn successful<R>(scope: &[usize], results: &[ServerResult<R>]) -> Vec<usize> {
    scope.iter().zip(results).filter(|(_, result)| result.is_ok()).map(|(number, _)| *number).collect()
}

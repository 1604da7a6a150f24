//! Why a cluster, as a whole, did not do something.

use std::fmt;

use crate::cluster::{MixedClustersError, PrepareError, ServerError};
use crate::input_error::InputError;
use protocol::Refusal;

/// Why a call of a [`Connection`](crate::Connection) failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An HSM said no, and nothing was changed.
    #[error("{}", .0.text())]
    Refused(Refusal),
    /// No HSM that could do it has answered. That says nothing about whether a key exists.
    #[error("{0}")]
    Unreachable(Missed),
    /// The change needs every member, and was made on none.
    #[error("nothing was changed, as not every HSM answers: {0}")]
    NotStarted(Missed),
    /// The change was made on some members, and not or only perhaps on these.
    #[error("done on {done} of {} HSMs only: {missed}", done + missed.0.len())]
    Partial {
        /// How many have made it.
        done: usize,
        /// The others.
        missed: Missed,
    },
    /// Too few HSMs have a token key for it to be used.
    #[error("the key must be available on at least 2 HSMs before being used")]
    Unavailable,
    /// Too few HSMs could get a new token key, so there is none.
    #[error("only {0} HSMs had the key, so it was deleted again")]
    TooFewCopies(usize),
    /// No HSM was asked.
    #[error(transparent)]
    Unaskable(#[from] PrepareError),
    /// The configuration lists several clusters as one, so the client serves none of them.
    #[error(transparent)]
    MixedClusters(#[from] MixedClustersError),
    /// The key, the parameters or the data do not suit a key operation.
    #[error(transparent)]
    Input(#[from] InputError),
    /// An HSM's response does not match the request.
    #[error("an HSM's response does not match the request")]
    BadResponse,
    /// This machine's random number generator has failed.
    #[error("the random number generator has failed")]
    Random,
}

/// HSMs by name, each with its failure.
#[derive(Debug, Default)]
pub struct Missed(pub Vec<(String, ServerError)>);

impl Error {
    /// Whether it says that a key or certificate does not exist, or no longer does for this user.
    #[must_use]
    pub fn is_gone(&self) -> bool {
        matches!(self, Self::Refused(Refusal::InvalidHandle | Refusal::KeyAccessDenied))
    }
}

impl Missed {
    /// A refusal decides: the other HSMs would refuse, too.
    pub(crate) fn refusal_or(self, silence: fn(Self) -> Error) -> Error {
        let refusal = |(_, failure): &(_, ServerError)| {
            if let ServerError::Refused(refusal) = failure { Some(*refusal) } else { None }
        };
        self.0.iter().find_map(refusal).map_or_else(|| silence(self), Error::Refused)
    }
}

impl fmt::Display for Missed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let each: Vec<_> = self.0.iter().map(|(server, failure)| format!("{server}: {failure}")).collect();
        f.write_str(&each.join("; "))
    }
}

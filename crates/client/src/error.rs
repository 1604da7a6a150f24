//! The errors of calls that treat the cluster as one HSM. The error of a single HSM is a [`ServerError`].

use std::fmt;

use crate::cluster::{MixedClustersError, PrepareError, ServerError};
use crate::input_error::InputError;
use protocol::Refusal;
use protocol::key::FindKeys;

/// The error of a call to a [`Client`](crate::Client) or a [`Connection`](crate::Connection).
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An HSM refused the request, and nothing was changed.
    #[error("{}", .0.text())]
    Refused(Refusal),
    /// No HSM that could serve the request has responded. This says nothing about whether a key exists.
    #[error("{0}")]
    Unreachable(Missed),
    /// The change needs every member, and was made on none.
    #[error("nothing was changed, as not every HSM answers: {0}")]
    NotStarted(Missed),
    /// The change was made on some members only.
    #[error("done on {done} of {} HSMs only: {missed}", done + missed.0.len())]
    Partial {
        /// The number of members that have made the change.
        done: usize,
        /// The members that have not made it, or may not have.
        missed: Missed,
    },
    /// Some HSMs have accepted a login, but these others have refused it. Nobody is logged in.
    #[error(
        "only some HSMs accept this password: {}. To repair that, an admin sets the password again with `user \
         change-password`, or creates a missing user with `user create`. The only admin uses changePswd in the server \
         mode of cloudhsm_mgmt_util",
        .0.describe_login_refusals()
    )]
    PartialLogin(Missed),
    /// Too few HSMs have a token key for it to be used.
    #[error("the key must be available on at least 2 HSMs before being used")]
    Unavailable,
    /// Only this many HSMs could get a new token key, which is too few, so the key was deleted again.
    #[error("only {0} HSMs had the key, so it was deleted again")]
    TooFewCopies(usize),
    /// The request could not be prepared, so it was not sent.
    #[doc(alias = "NotSent")]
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

/// The HSMs on which a call has not succeeded, each with its name and its error.
#[derive(Debug, Default)]
pub struct Missed(pub Vec<(String, ServerError)>);

impl Error {
    /// Returns whether the error says that a key or certificate does not exist, or is no longer visible to this user.
    #[must_use]
    pub fn is_gone(&self) -> bool {
        matches!(self, Self::Refused(Refusal::InvalidHandle | Refusal::KeyAccessDenied))
    }

    /// Returns the refusal of an HSM, also if it has refused a login that other HSMs have accepted.
    #[must_use]
    pub fn refusal(&self) -> Option<Refusal> {
        match self {
            Self::Refused(refusal) => Some(*refusal),
            Self::PartialLogin(refused) => refused.first_refusal(),
            _ => None,
        }
    }
}

impl Missed {
    /// Confirms that a search for token keys, which has missed these HSMs and has found nothing, shows that there is no
    /// such key. A token key is on at least two HSMs, so one HSM that is down cannot hide it.
    ///
    /// # Errors
    ///
    /// Fails if the search has missed two or more HSMs.
    pub fn confirm_absence(self) -> Result<(), Error> {
        if self.0.len() >= 2 {
            return Err(Error::Unreachable(self));
        }
        self.warn_of_empty_result();
        Ok(())
    }

    /// Accepts the empty result of a search for token keys that has missed these HSMs.
    ///
    /// An application that does not find a key by its label or ID goes on to create that key, so such a search must
    /// [confirm the absence](Self::confirm_absence). Any other search is a listing, which may be incomplete whether or
    /// not it is empty. For example, Java's SunPKCS11 lists the secret keys before it signs with a private key.
    ///
    /// # Errors
    ///
    /// Fails if the search names a key, and has missed two or more HSMs.
    pub fn accept_empty_result(self, search: &FindKeys) -> Result<(), Error> {
        if search.label.is_some() || search.id.is_some() {
            return self.confirm_absence();
        }
        self.warn_of_empty_result();
        Ok(())
    }

    fn warn_of_empty_result(&self) {
        if !self.0.is_empty() {
            tracing::warn!("a search found no key, but not every HSM took part: {self}");
        }
    }

    /// Returns the first refusal, because the other HSMs would refuse too. Without a refusal, the HSMs are unreachable.
    pub(crate) fn into_error(self) -> Error {
        self.first_refusal().map_or(Error::Unreachable(self), Error::Refused)
    }

    fn first_refusal(&self) -> Option<Refusal> {
        let refusal = |(_, error): &(_, ServerError)| {
            if let ServerError::Refused(refusal) = error { Some(*refusal) } else { None }
        };
        self.0.iter().find_map(refusal)
    }

    fn describe_login_refusals(&self) -> String {
        let describe = |(server, error): &(String, ServerError)| match error {
            ServerError::Refused(Refusal::NoSuchUser) => format!("{server} lacks the user"),
            ServerError::Refused(Refusal::UserLockedOut) => format!("{server} has locked the user out"),
            _ => format!("{server} has another password"),
        };
        self.0.iter().map(describe).collect::<Vec<_>>().join(", ")
    }
}

impl fmt::Display for Missed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let each: Vec<_> = self.0.iter().map(|(server, error)| format!("{server}: {error}")).collect();
        f.write_str(&each.join("; "))
    }
}

//! How a command ends: `{"error_code": 0, "data": …}`, or 1 and the reason.

use serde::Serialize;

use crate::common::without_kind;
use crate::foreign::escaped;
use client::cluster::Unaskable;
use client::ops::InputError;
use client::{Error, Missed};
use protocol::Refusal;

/// The text of an answer, or why there is none.
pub type Answer = Result<String, Failure>;

/// Why a command failed, in one sentence.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Failure(pub String);

impl Failure {
    /// Says so.
    pub(super) fn new(why: impl Into<String>) -> Self {
        Self(why.into())
    }

    /// Returns this failure, which says that `what` is not there, only if no HSM has missed the search.
    pub(super) fn unless_missed(self, what: &str, missed: &Missed) -> Self {
        if missed.0.is_empty() {
            return self;
        }
        Self(format!(
            "Cannot tell whether there is {what}, as not every HSM answers. {missed}. Repeat the command when all HSMs can \
             be reached"
        ))
    }
}

impl From<Unaskable> for Failure {
    fn from(error: Unaskable) -> Self {
        Self(error.to_string())
    }
}

/// The answer where too few HSMs have a key.
const TOO_FEW: &str = "Cannot perform the requested key operation as the key must be available on at least 2 HSMs. \
    Either increase the number of HSMs in the cluster, or disable the key availability check.";

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Refused(refusal) => refusal.into(),
            // The messages do not depend on whether the client or an HSM has found the fault.
            Error::Input(InputError::KeyType | InputError::NotPermitted(_)) => Refusal::KeyUnfit.into(),
            Error::Input(InputError::DataLength) => Refusal::InvalidInput.into(),
            Error::Unavailable | Error::TooFewCopies(_) => Self::new(TOO_FEW),
            Error::NotStarted(missed) => Self(format!(
                "Nothing was changed, as not every HSM answers. {missed}. Repeat the command when all HSMs can be reached; \
                 --allow-unreachable changes only the others"
            )),
            Error::Partial { done, missed } => Self(format!(
                "Done on {done} of {} HSMs only. {missed}. Repeat the command when all HSMs can be reached",
                done + missed.0.len()
            )),
            other => Self(other.to_string()),
        }
    }
}

impl From<Refusal> for Failure {
    /// The words of programs that scripts know, or those of the consoles without what stands before them.
    fn from(refusal: Refusal) -> Self {
        let why = match refusal {
            Refusal::Busy => "Received error response code from Server. Response Code: 187",
            Refusal::UserExists => "User already exists",
            Refusal::NoSuchUser => "User does not exist",
            Refusal::LoginFailure => "Wrong password",
            Refusal::UserLockedOut => {
                "The user is locked after too many wrong passwords; an admin unlocks it with user change-password"
            }
            Refusal::NotLoggedIn => {
                "Nobody is logged in: use login, or for a single command set CLOUDHSM_ROLE and CLOUDHSM_PIN"
            }
            Refusal::NotAuthorized => "This command is not for the role of the user who is logged in",
            Refusal::UserIsLoggedIn => {
                "The user is logged in, here or in another program; log out there first"
            }
            Refusal::UserOwnsKeys => "The user owns keys; delete them first",
            Refusal::MxnAuthFailed => "Quorum approval is required for this operation",
            Refusal::MValueInvalid => "Invalid quorum value provided.",
            Refusal::MValueOrder => {
                "Invalid quorum value provided. Set user first, and quorum to no less than user"
            }
            Refusal::SecondFactorMissing => "The user logs in with MFA: login … mfa-token-sign --token FILE",
            Refusal::InvalidHandle => "No key has this reference",
            Refusal::KeyAccessDenied => "The key belongs to another user",
            Refusal::KeyUnfit => {
                "An attribute of the key forbids this, or the mechanism does not fit the key"
            }
            other => without_kind(other.text()),
        };
        Self::new(why)
    }
}

#[derive(Serialize)]
struct Envelope<T> {
    error_code: u8,
    data: T,
}

/// The answer of a command that is done.
pub(super) fn done(data: impl Serialize) -> Answer {
    whole(&Envelope { error_code: 0, data })
}

/// The text of either kind of answer, with its line end.
#[must_use]
pub fn text(answer: &Answer) -> String {
    match answer {
        Ok(text) => text.clone(),
        Err(Failure(why)) => whole(&Envelope { error_code: 1, data: why }).unwrap_or_default(),
    }
}

fn whole(envelope: &Envelope<impl Serialize>) -> Answer {
    let json = serde_json::to_string_pretty(envelope).map_err(|error| Failure(error.to_string()))?;
    Ok(escaped(&json).into_owned() + "\n")
}

#[cfg(test)]
mod tests {
    use super::{Failure, done, text};

    #[test]
    fn an_answer_is_what_scripts_read() {
        assert_eq!(
            text(&done("Logout successful")),
            "{\n  \"error_code\": 0,\n  \"data\": \"Logout successful\"\n}\n"
        );
        let failed = text(&Err(Failure::new("a\u{202e}b")));
        assert_eq!(failed, "{\n  \"error_code\": 1,\n  \"data\": \"a\\u202eb\"\n}\n");
    }
}

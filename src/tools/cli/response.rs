//! The JSON response of a command: `{"error_code": 0, "data": …}`, or the code 1 and the reason.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::tools::advice::without_kind;
use crate::ui::sanitize::escaped;
use client::ops::InputError;
use client::{Error, Missed};
use protocol::Refusal;

/// The JSON text of a successful command, or its error.
pub(crate) type CliResult = Result<String, CliError>;

/// The reason why a command failed, in one sentence.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct CliError(pub String);

impl CliError {
    pub(super) fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }

    /// Returns the error of a change that only some HSMs have made. `done` is their number, and `missed` has the
    /// others.
    pub(super) fn partial(done: usize, missed: &Missed, advice: &str) -> Self {
        Self(format!("Done on {done} of {} HSMs only. {missed}. {advice}", done + missed.0.len()))
    }

    /// Call this on an error which says that a search has not found `what`. If some HSMs have `missed` the search, they
    /// may have the object, so the error is replaced by one that says that the answer is unknown.
    pub(super) fn unless_missed(self, what: &str, missed: &Missed) -> Self {
        if missed.0.is_empty() { self } else { Self::unknown(what, missed) }
    }

    pub(super) fn no_key() -> Self {
        Self::new("No key matches the filter")
    }

    /// Returns the error of a search for `what` that has found nothing, but that some HSMs have `missed`.
    pub(super) fn unknown(what: &str, missed: &Missed) -> Self {
        Self(format!(
            "Cannot tell whether there is {what}, as not every HSM answers. {missed}. Repeat the command when all HSMs can \
             be reached"
        ))
    }
}

/// AWS's message for a key that too few HSMs have.
const TOO_FEW_COPIES: &str = "Cannot perform the requested key operation as the key must be available on at least 2 HSMs. \
    Either increase the number of HSMs in the cluster, or disable the key availability check.";

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Refused(refusal) => refusal.into(),
            // The client finds some faults before it asks an HSM. These get the same message as the HSM's refusal.
            Error::Input(InputError::KeyType | InputError::NotPermitted(_)) => Refusal::KeyUnfit.into(),
            Error::Input(InputError::DataLength) => Refusal::InvalidInput.into(),
            Error::Unavailable | Error::TooFewCopies(_) => Self::new(TOO_FEW_COPIES),
            Error::NotStarted(missed) => Self(format!(
                "Nothing was changed, as not every HSM answers. {missed}. Repeat the command when all HSMs can be reached; \
                 --allow-unreachable changes only the others"
            )),
            Error::Partial { done, missed } => {
                Self::partial(done, &missed, "Repeat the command when all HSMs can be reached")
            }
            partial @ Error::PartialLogin(_) => Self(format!("The login has failed, as {partial}")),
            other => Self(other.to_string()),
        }
    }
}

impl From<Refusal> for CliError {
    /// Uses AWS's wording where scripts depend on it, and this tool's own for some other refusals. The rest get the
    /// text of the Client SDK 3 tools, without a prefix such as `HSM Error: `.
    fn from(refusal: Refusal) -> Self {
        let reason = match refusal {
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
            Refusal::CopyDiffers => {
                "The destination has a different version. Replacing it could bring back a revoked share or a retired \
                 password; if the source's version is right, pass --replace"
            }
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
        Self::new(reason)
    }
}

#[derive(Serialize)]
struct Envelope<T> {
    error_code: u8,
    data: T,
}

/// Returns the response of a successful command.
pub(super) fn success(data: impl Serialize) -> CliResult {
    to_json(&Envelope { error_code: 0, data })
}

/// Returns the response of a successful command whose data is an object with one field, such as `{"users": […]}`.
pub(super) fn success_with(field: &str, value: impl Serialize) -> CliResult {
    success(BTreeMap::from([(field, value)]))
}

/// Returns the JSON text of a success or an error, with a final newline.
#[must_use]
pub(crate) fn text(result: &CliResult) -> String {
    match result {
        Ok(text) => text.clone(),
        Err(CliError(reason)) => to_json(&Envelope { error_code: 1, data: reason }).unwrap_or_default(),
    }
}

fn to_json(envelope: &Envelope<impl Serialize>) -> CliResult {
    let json = serde_json::to_string_pretty(envelope).map_err(|error| CliError(error.to_string()))?;
    Ok(escaped(&json).into_owned() + "\n")
}

#[cfg(test)]
mod tests {
    use super::{CliError, success, text};

    #[test]
    fn responses_have_the_format_that_scripts_read() {
        assert_eq!(
            text(&success("Logout successful")),
            "{\n  \"error_code\": 0,\n  \"data\": \"Logout successful\"\n}\n"
        );
        let failed = text(&Err(CliError::new("a\u{202e}b")));
        assert_eq!(failed, "{\n  \"error_code\": 1,\n  \"data\": \"a\\u202eb\"\n}\n");
    }
}

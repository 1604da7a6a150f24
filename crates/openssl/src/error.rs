//! The errors that are put on OpenSSL's error queue.

use std::ffi::CStr;
use std::sync::Arc;

use client::Missed;
use protocol::key::KeyHandle;

use crate::setup::SetupError;

/// The reason why an operation with a key in the HSMs failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OperationError {
    #[error(transparent)]
    Setup(#[from] Arc<SetupError>),
    #[error("cannot log in as {user}: {source}{}", origin_if_refused(.source, .pin_variable))]
    Login { user: String, pin_variable: &'static str, source: client::Error },
    #[error(
        "{user} has no private key with the public key in this file: key {handle} was deleted, is not shared with this \
         user, or belongs to another cluster"
    )]
    KeyNotFound { user: String, handle: KeyHandle },
    /// The key was not found, but the search has failed on these HSMs, which may have it.
    #[error("the key is on none of the HSMs that responded; the others: {0}")]
    IncompleteSearch(Missed),
    #[error(transparent)]
    Client(#[from] client::Error),
    #[error("{0} is not supported with a key in the HSM")]
    Unsupported(&'static str),
    #[error("libcrypto cannot {0}")]
    Libcrypto(&'static str),
    #[error("the library has a bug; standard error has the details")]
    Panic,
}

/// OpenSSL's reason code for an error.
#[derive(Clone, Copy)]
pub(crate) enum Reason {
    // The codes start at 100, because OpenSSL uses lower numbers for the reasons that all its libraries share.
    NotConfigured = 100,
    LoginFailed,
    KeyNotFound,
    OperationFailed,
    Unsupported,
    Internal,
}

impl OperationError {
    pub(crate) fn reason(&self) -> Reason {
        match self {
            Self::Setup(_) => Reason::NotConfigured,
            Self::Login { .. } => Reason::LoginFailed,
            Self::KeyNotFound { .. } => Reason::KeyNotFound,
            Self::IncompleteSearch(_) | Self::Client(_) => Reason::OperationFailed,
            Self::Unsupported(_) => Reason::Unsupported,
            Self::Libcrypto(_) | Self::Panic => Reason::Internal,
        }
    }
}

impl Reason {
    pub(crate) const TEXTS: [(Self, &CStr); 6] = [
        (Self::NotConfigured, c"not configured"),
        (Self::LoginFailed, c"login failed"),
        (Self::KeyNotFound, c"key not found"),
        (Self::OperationFailed, c"HSM operation failed"),
        (Self::Unsupported, c"operation not supported"),
        (Self::Internal, c"internal error"),
    ];
}

/// Returns the end of the message about a failed login. If the HSMs have refused the login, it names the variable, which
/// may be outdated, and which the command line does not show.
fn origin_if_refused(error: &client::Error, pin_variable: &str) -> String {
    if matches!(error, client::Error::Refused(_)) {
        format!("; the credentials come from {pin_variable}")
    } else {
        String::new()
    }
}

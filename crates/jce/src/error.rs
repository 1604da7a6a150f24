//! The errors of requests. Java gets an error's message and its [`JceErrorKind`], by which it chooses the exception.

use std::io;

use serde::Serialize;

use client::cluster::PrepareError;
use client::ops::{InputError, Usage};
use embedding::config::SetupError;
use embedding::import::{ImportError, KeyValueError};
use protocol::Refusal;

/// The reason why a request has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JceError {
    #[error(transparent)]
    Client(client::Error),
    /// A login was refused, and the password is empty or has [notes](files::password_notes). The text says which.
    #[error("{0}. {1}")]
    SuspectPassword(client::Error, String),
    /// HSMs do not accept the value of a key to import. The first field has the reason for the message, and the second
    /// determines the [`JceErrorKind`].
    #[error("the key cannot be imported: {0}")]
    KeyValue(KeyValueError, client::Error),
    #[error(transparent)]
    Setup(#[from] SetupError),
    #[error("the configuration has no cluster")]
    NoCluster,
    #[error("no user is logged in")]
    NotLoggedIn,
    #[error("the key no longer exists")]
    NoSuchKey,
    #[error("a key of this class and type cannot have the usage {0:?}")]
    Usage(Usage),
    /// An HSM is too busy. The message is that of AWS's provider.
    #[error("The HSM could not queue the request for processing.")]
    Throttled,
    #[error(
        "the key does not meet the availability requirements: it must be on at least 2 HSMs; add an HSM, or run \
         `configure-jce --disable-key-availability-check`"
    )]
    Unavailable,
    /// The request cannot be decoded. That happens if the application has passed a number that is out of range, such as
    /// a port or a salt length.
    #[error("invalid argument: {0}")]
    Request(#[from] ciborium::de::Error<io::Error>),
    #[error("the provider is closed")]
    Closed,
    #[error("the native library has panicked")]
    Panic,
}

/// The kind of an error. The Java classes `NativeLibrary` and `RejectedException` match on the serialized names, such
/// as `DATA_LENGTH`.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum JceErrorKind {
    Unauthenticated,
    ConnectionLost,
    WrongCredentials,
    LockedOut,
    DataLength,
    BadCiphertext,
    /// The caller's key, parameters or data are at fault.
    InvalidRequest,
    /// The caller is not at fault.
    Internal,
}

impl From<client::Error> for JceError {
    fn from(error: client::Error) -> Self {
        match error {
            client::Error::Refused(Refusal::Busy) => Self::Throttled,
            client::Error::Refused(Refusal::InvalidHandle) => Self::NoSuchKey,
            client::Error::Unavailable => Self::Unavailable,
            other => Self::Client(other),
        }
    }
}

impl From<ImportError> for JceError {
    fn from(error: ImportError) -> Self {
        match error {
            ImportError::Value(cause, error) => Self::KeyValue(cause, error),
            ImportError::Other(error) => error.into(),
        }
    }
}

impl From<InputError> for JceError {
    fn from(error: InputError) -> Self {
        Self::Client(error.into())
    }
}

impl JceError {
    /// Converts the error of a login. If the login was refused, and the password is empty or has
    /// [notes](files::password_notes), the message says so. That goes into the exception because few applications read
    /// the provider's log.
    pub(crate) fn of_login(error: client::Error, password: &str) -> Self {
        let notes = if password.is_empty() {
            vec!["The password is empty."]
        } else {
            files::password_notes(password)
        };
        match Self::from(error) {
            Self::Client(error @ client::Error::Refused(_)) if !notes.is_empty() => {
                Self::SuspectPassword(error, notes.join(" "))
            }
            error => error,
        }
    }

    pub(crate) fn kind(&self) -> JceErrorKind {
        match self {
            Self::Client(error) | Self::SuspectPassword(error, _) | Self::KeyValue(_, error) => {
                client_kind(error)
            }
            Self::NotLoggedIn => JceErrorKind::Unauthenticated,
            Self::Setup(_) | Self::NoCluster | Self::NoSuchKey | Self::Usage(_) | Self::Request(_) => {
                JceErrorKind::InvalidRequest
            }
            Self::Throttled | Self::Unavailable | Self::Closed | Self::Panic => JceErrorKind::Internal,
        }
    }
}

fn client_kind(error: &client::Error) -> JceErrorKind {
    use client::Error::{Input, NotStarted, Partial, Refused, TooFewCopies, Unreachable};
    match error {
        Refused(refusal) => refusal_kind(*refusal),
        Unreachable(_) | NotStarted(_) | Partial { .. } | TooFewCopies(_) => JceErrorKind::ConnectionLost,
        Input(InputError::DataLength | InputError::CiphertextLength | InputError::CounterOverflow(_))
        | client::Error::Unaskable(PrepareError::TooLong) => JceErrorKind::DataLength,
        Input(InputError::Padding) => JceErrorKind::BadCiphertext,
        Input(_) => JceErrorKind::InvalidRequest,
        other => other.refusal().map_or(JceErrorKind::Internal, refusal_kind),
    }
}

fn refusal_kind(refusal: Refusal) -> JceErrorKind {
    match refusal {
        Refusal::NotLoggedIn | Refusal::LoginEnded | Refusal::PasswordChanged => {
            JceErrorKind::Unauthenticated
        }
        Refusal::LoginFailure | Refusal::NoSuchUser | Refusal::PasswordLength => {
            JceErrorKind::WrongCredentials
        }
        Refusal::UserLockedOut => JceErrorKind::LockedOut,
        Refusal::DataTooLong => JceErrorKind::DataLength,
        Refusal::WrappedKeyInvalid => JceErrorKind::BadCiphertext,
        Refusal::OutOfResources
        | Refusal::Reserved
        | Refusal::ShuttingDown
        | Refusal::StoreFailure
        | Refusal::TooManyKeys => JceErrorKind::Internal,
        _ => JceErrorKind::InvalidRequest,
    }
}

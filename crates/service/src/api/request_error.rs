//! The error of an API request, whichever layer it comes from.

use hyper::StatusCode;

use super::http_error::HttpError;
use super::protocol::Exception;
use crate::error::ApiError;
use crate::model::decode::DecodeError;

/// A request that the server rejected, or an operation that failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error(transparent)]
    Refused(#[from] HttpError),
    #[error(transparent)]
    Failed(#[from] ApiError),
}

impl From<DecodeError> for RequestError {
    fn from(error: DecodeError) -> Self {
        match error {
            DecodeError::Type { .. } => Self::Refused(HttpError::Serialization(error.to_string())),
            DecodeError::Value(error) => Self::Failed(error),
        }
    }
}

impl RequestError {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Refused(error) => error.name(),
            Self::Failed(error) => error.kind(),
        }
    }

    pub(super) fn status(&self) -> StatusCode {
        match self {
            Self::Refused(error) => error.status(),
            Self::Failed(error) => {
                StatusCode::from_u16(error.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
            }
        }
    }

    /// Returns the error as an exception. The service model's exceptions have a `Message`; those common to all AWS
    /// services have a `message`.
    pub(super) fn exception(&self) -> Exception<'static> {
        let member = match self {
            Self::Refused(_) => "message",
            Self::Failed(_) => "Message",
        };
        Exception { name: self.name(), member, text: self.to_string() }
    }
}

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
    Http(#[from] HttpError),
    #[error(transparent)]
    Api(#[from] ApiError),
}

impl From<DecodeError> for RequestError {
    fn from(error: DecodeError) -> Self {
        match error {
            DecodeError::Type { .. } => Self::Http(HttpError::Serialization(error.to_string())),
            DecodeError::Value(error) => Self::Api(error),
        }
    }
}

impl RequestError {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Http(error) => error.name(),
            Self::Api(error) => error.kind(),
        }
    }

    pub(super) fn status(&self) -> StatusCode {
        match self {
            Self::Http(error) => error.status(),
            Self::Api(error) => {
                StatusCode::from_u16(error.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
            }
        }
    }

    /// Returns the error as an exception. CloudHSM's own exceptions have their text under the key `Message`. The
    /// exceptions that all AWS services share have it under `message`, in lower case.
    pub(super) fn exception(&self) -> Exception<'static> {
        let member = match self {
            Self::Http(_) => "message",
            Self::Api(_) => "Message",
        };
        Exception { name: self.name(), member, text: self.to_string() }
    }
}

//! The error of an API request, whichever layer it comes from.

use bytes::Bytes;
use hyper::StatusCode;
use serde_json::json;

use super::http_error::HttpError;
use super::protocol::Protocol;
use crate::account::operation::Encode;
use crate::error::ApiError;
use crate::model::decode::DecodeError;

/// The prefix of exception names in CBOR. That protocol requires names to include their namespace.
const NAMESPACE: &str = "com.amazonaws.cloudhsmv2#";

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
            Self::Api(error) => error.status(),
        }
    }

    /// Encodes the error as an exception. CloudHSM's own exceptions have their text under the key `Message`. The
    /// exceptions that all AWS services share have it under `message`, in lower case.
    pub(super) fn encode(&self, protocol: Protocol) -> Bytes {
        let message_key = match self {
            Self::Http(_) => "message",
            Self::Api(_) => "Message",
        };
        let type_name = match protocol {
            Protocol::Json => self.name().to_owned(),
            Protocol::Cbor => format!("{NAMESPACE}{}", self.name()),
        };
        protocol.encode(&json!({ "__type": type_name, (message_key): self.to_string() })).unwrap_or_default()
    }
}

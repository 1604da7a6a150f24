//! The errors of API operations.

use std::fmt::Display;

use hyper::StatusCode;

/// An exception of the service model, which is AWS's definition of the API. Each variant holds its message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "named as in the service model")]
pub enum ApiError {
    #[error("{0}")]
    AccessDenied(String),
    /// A bug or a failure of the host. Clients retry.
    #[error("{0}")]
    InternalFailure(String),
    #[error("{0}")]
    InvalidRequest(String),
    #[error("{0}")]
    ResourceLimitExceeded(String),
    #[error("{0}")]
    ResourceNotFound(String),
    #[error("{0}")]
    Service(String),
    #[error("{0}")]
    Tag(String),
}

impl ApiError {
    /// Returns the exception's name, which is the `__type` of the response.
    #[must_use]
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::AccessDenied(_) => "CloudHsmAccessDeniedException",
            Self::InternalFailure(_) => "CloudHsmInternalFailureException",
            Self::InvalidRequest(_) => "CloudHsmInvalidRequestException",
            Self::ResourceLimitExceeded(_) => "CloudHsmResourceLimitExceededException",
            Self::ResourceNotFound(_) => "CloudHsmResourceNotFoundException",
            Self::Service(_) => "CloudHsmServiceException",
            Self::Tag(_) => "CloudHsmTagException",
        }
    }

    /// Returns the HTTP status. The service model treats only an internal failure as a server error.
    #[must_use]
    pub const fn status(&self) -> StatusCode {
        match self {
            Self::InternalFailure(_) => StatusCode::INTERNAL_SERVER_ERROR,
            Self::AccessDenied(_)
            | Self::InvalidRequest(_)
            | Self::ResourceLimitExceeded(_)
            | Self::ResourceNotFound(_)
            | Self::Service(_)
            | Self::Tag(_) => StatusCode::BAD_REQUEST,
        }
    }

    pub(crate) fn invalid(reason: impl Display) -> Self {
        Self::InvalidRequest(reason.to_string())
    }

    pub(crate) fn internal(reason: impl Display) -> Self {
        Self::InternalFailure(reason.to_string())
    }
}

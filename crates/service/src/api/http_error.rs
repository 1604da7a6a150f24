//! Errors that reject a request before it reaches the account. They use AWS's wording where that is public.

use hyper::StatusCode;

/// A transport, routing or authentication error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum HttpError {
    #[error("Missing Authentication Token")]
    MissingAuthenticationToken,
    #[error("{0}")]
    IncompleteSignature(String),
    #[error("The security token included in the request is invalid.")]
    UnrecognizedClient,
    #[error("{0}")]
    InvalidSignature(String),
    /// The `Host` header is not an IP address, `localhost` or a subdomain of `localhost`, so the request could be a DNS
    /// rebinding attack.
    #[error("Without --credentials, this service is only called by an IP address or as localhost.")]
    OtherHost,
    #[error(
        "This service accepts only the user who runs it, and root. To admit others, start it with --credentials or \
         --allow-other-users."
    )]
    OtherUser,
    #[error("{0}")]
    Serialization(String),
    #[error("This service has no such operation.")]
    UnknownOperation,
    #[error("The content type of this protocol is {0}.")]
    UnsupportedMediaType(&'static str),
    #[error("The request is larger than {0} bytes.")]
    TooLarge(usize),
    #[error("The request's first line and headers are larger than {0} bytes.")]
    HeadTooLarge(usize),
    #[error("The request did not arrive in time.")]
    TooSlow,
    /// The connection broke, so the response will not be read.
    #[error("The request did not arrive whole.")]
    Truncated,
}

impl HttpError {
    /// Returns the exception name that SDKs recognize.
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::MissingAuthenticationToken => "MissingAuthenticationTokenException",
            Self::IncompleteSignature(_) => "IncompleteSignatureException",
            Self::UnrecognizedClient => "UnrecognizedClientException",
            Self::InvalidSignature(_) => "InvalidSignatureException",
            Self::OtherHost | Self::OtherUser => "AccessDeniedException",
            Self::Serialization(_) | Self::Truncated => "SerializationException",
            Self::UnknownOperation => "UnknownOperationException",
            Self::UnsupportedMediaType(_) => "UnsupportedMediaTypeException",
            Self::TooLarge(_) => "RequestEntityTooLargeException",
            Self::HeadTooLarge(_) => "RequestHeaderFieldsTooLargeException",
            Self::TooSlow => "RequestTimeoutException",
        }
    }

    pub(super) const fn status(&self) -> StatusCode {
        match self {
            Self::MissingAuthenticationToken
            | Self::UnrecognizedClient
            | Self::InvalidSignature(_)
            | Self::OtherHost
            | Self::OtherUser => StatusCode::FORBIDDEN,
            Self::IncompleteSignature(_) | Self::Serialization(_) | Self::Truncated => {
                StatusCode::BAD_REQUEST
            }
            Self::UnknownOperation => StatusCode::NOT_FOUND,
            Self::UnsupportedMediaType(_) => StatusCode::UNSUPPORTED_MEDIA_TYPE,
            Self::TooLarge(_) => StatusCode::PAYLOAD_TOO_LARGE,
            Self::HeadTooLarge(_) => StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
            Self::TooSlow => StatusCode::REQUEST_TIMEOUT,
        }
    }
}

//! The earlier names of renamed items.

use bytes::Bytes;
use rustls_pki_types::PrivateKeyDer;
use serde::de::DeserializeOwned;

use crate::Limits;
use crate::link::{CallError, Link};

/// The earlier name of [`MessageError`](crate::frame::MessageError).
#[deprecated = "use `MessageError`"]
pub type Garbage = crate::frame::MessageError;

/// The earlier name of [`MessageError`](crate::frame::MessageError).
#[deprecated = "use `MessageError`"]
#[expect(non_upper_case_globals, reason = "stands in for a unit struct")]
pub const Garbage: crate::frame::MessageError = crate::frame::MessageError;

/// The earlier name of [`TrustError`](crate::certificate::TrustError).
#[deprecated = "use `TrustError`"]
pub use crate::certificate::TrustError as Distrust;

/// The earlier name of [`IdentityError`](crate::verifier::IdentityError).
#[deprecated = "use `IdentityError`"]
pub use crate::verifier::IdentityError as Unusable;

/// The earlier name of [`TimeoutError`](crate::TimeoutError).
#[deprecated = "use `TimeoutError`"]
pub type TimedOut = crate::TimeoutError;

/// The earlier name of [`MAX_RESPONSE`](crate::frame::MAX_RESPONSE).
#[deprecated = "use `MAX_RESPONSE`"]
pub const MAX_ANSWER: usize = crate::frame::MAX_RESPONSE;

/// The earlier name of [`matches_private_key`](crate::certificate::matches_private_key).
#[deprecated = "use `matches_private_key`"]
pub fn is_about(certificate: &[u8], key: &PrivateKeyDer<'_>) -> bool {
    crate::certificate::matches_private_key(certificate, key)
}

/// The earlier name of [`is_trusted_version_1`](crate::certificate::is_trusted_version_1).
#[deprecated = "use `is_trusted_version_1`"]
pub fn vouches_for_version_1(ca: &[u8], leaf: &[u8], intermediates: &[impl AsRef<[u8]>], now: i64) -> bool {
    crate::certificate::is_trusted_version_1(ca, leaf, intermediates, now)
}

impl Link {
    /// The earlier name of [`request`](Self::request).
    #[deprecated = "use `request`"]
    pub async fn ask<T: DeserializeOwned>(
        self,
        payload: Bytes,
        limits: &Limits,
    ) -> Result<(Self, T), CallError> {
        self.request(payload, limits).await
    }
}

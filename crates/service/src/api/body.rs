//! Reads a request's body, within limits of size and time.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, LengthLimitError, Limited};
use hyper::body::Incoming;
use tokio::time::timeout;

use super::http_error::HttpError;

/// The size limit in bytes. Two certificates of the maximum length fit, even with every character escaped.
const MAX_BODY: usize = 512 * 1024;

pub(super) async fn read(body: Incoming, time_limit: Duration) -> Result<Bytes, HttpError> {
    let read =
        timeout(time_limit, Limited::new(body, MAX_BODY).collect()).await.map_err(|_| HttpError::TooSlow)?;
    match read {
        Ok(body) => Ok(body.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => Err(HttpError::TooLarge(MAX_BODY)),
        Err(_) => Err(HttpError::Truncated),
    }
}

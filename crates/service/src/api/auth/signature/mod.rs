//! Verifies Signature Version 4, by signing the request again and comparing the signatures.

use std::time::SystemTime;

use aws_credential_types::Credentials as AwsCredentials;
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use hyper::http::request::Parts;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;
use time::{Duration, OffsetDateTime, PrimitiveDateTime};

use super::authorization::Authorization;
use super::credentials::{Credentials, Secret};
use crate::api::http_error::HttpError;

/// The service name in the credential scope.
const SERVICE: &str = "cloudhsm";

/// The tolerated clock skew, which also limits how long a recorded request can be replayed.
const MAX_SKEW: Duration = Duration::minutes(15);

const X_AMZ_DATE: &str = "x-amz-date";
const SECURITY_TOKEN: &str = "x-amz-security-token";

/// The format of `X-Amz-Date`, as in `20150830T123600Z`.
const DATE_FORMAT: &[BorrowedFormatItem<'_>] =
    format_description!("[year][month][day]T[hour][minute][second]Z");

/// Verifies that a request was signed recently, for this service, with one of the known credentials.
pub(super) fn verify(
    request: &Parts,
    body: &[u8],
    signed: &Authorization<'_>,
    known: &Credentials,
    now: SystemTime,
) -> Result<(), HttpError> {
    let secret = known.secret_of(signed.access_key).ok_or(HttpError::UnrecognizedClient)?;
    check_session_token(request, secret)?;
    if signed.scope.service != SERVICE {
        let sentence = format!("Credential should be scoped to correct service: '{SERVICE}'.");
        return Err(HttpError::InvalidSignature(sentence));
    }
    let time = check_time(request, signed, now)?;
    check_signed_headers(request, signed)?;
    let expected = signature(request, body, signed, secret, time).ok_or_else(mismatch)?;
    verify_slices_are_equal(expected.as_bytes(), signed.signature.as_bytes()).map_err(|_| mismatch())
}

/// Checks that the request has the session token that belongs to its access key. If the key has no token, the request
/// must not have a token either.
fn check_session_token(request: &Parts, secret: &Secret) -> Result<(), HttpError> {
    let sent = header(request, SECURITY_TOKEN).unwrap_or_default();
    let expected = secret.session_token.as_ref().map(|token| token.as_str()).unwrap_or_default();
    verify_slices_are_equal(sent.as_bytes(), expected.as_bytes()).map_err(|_| HttpError::UnrecognizedClient)
}

/// Returns the signing time, if it is within the tolerated skew and its day is that of the credential scope. The time
/// is read only from `X-Amz-Date`, although the error message also mentions `Date`.
fn check_time(request: &Parts, signed: &Authorization<'_>, now: SystemTime) -> Result<SystemTime, HttpError> {
    let text = header(request, X_AMZ_DATE).ok_or_else(|| {
        let sentence = "Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header.";
        HttpError::IncompleteSignature(sentence.to_owned())
    })?;
    let stamp = PrimitiveDateTime::parse(text, DATE_FORMAT).map_err(|_| {
        let what = "Date must be in ISO-8601 'basic format'.";
        let where_to_read = "See http://en.wikipedia.org/wiki/ISO_8601";
        HttpError::IncompleteSignature(format!("{what} Got '{text}'. {where_to_read}"))
    })?;
    let day = text.split('T').next().unwrap_or_default();
    if signed.scope.date != day {
        return Err(HttpError::InvalidSignature(format!(
            "Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: \
             '{}' != '{day}', from '{text}'.",
            signed.scope.date
        )));
    }
    let time = stamp.assume_utc();
    let now = OffsetDateTime::from(now);
    check_skew(text, time, now)?;
    Ok(time.into())
}

/// Fails if the signing time is too far from now. That happens if a recorded request is sent again later, or if the
/// client's clock is wrong. `text` is the signing time as the client wrote it.
fn check_skew(text: &str, time: OffsetDateTime, now: OffsetDateTime) -> Result<(), HttpError> {
    let show = |time: OffsetDateTime| time.format(DATE_FORMAT).unwrap_or_default();
    let age = now - time;
    if age > MAX_SKEW {
        let limit = show(now - MAX_SKEW);
        let now = show(now);
        let sentence = format!("Signature expired: {text} is now earlier than {limit} ({now} - 15 min.)");
        return Err(HttpError::InvalidSignature(sentence));
    }
    if age < -MAX_SKEW {
        let limit = show(now + MAX_SKEW);
        let now = show(now);
        let sentence =
            format!("Signature not yet current: {text} is still later than {limit} ({now} + 15 min.)");
        return Err(HttpError::InvalidSignature(sentence));
    }
    Ok(())
}

/// Requires the host and the `x-amz-` headers to be signed. Otherwise a recorded request could be replayed with another
/// operation or to another host.
fn check_signed_headers(request: &Parts, signed: &Authorization<'_>) -> Result<(), HttpError> {
    let unsigned = |name: &str| {
        HttpError::InvalidSignature(format!("'{name}' must be a 'SignedHeader' in the AWS Authorization."))
    };
    if !signed.signs("host") {
        return Err(unsigned("Host"));
    }
    let mut names = request.headers.keys().map(hyper::header::HeaderName::as_str);
    // Some clients add the session token after signing, so it need not be signed. `check_session_token` checks it.
    let must_be_signed = |name: &&str| name.starts_with("x-amz-") && *name != SECURITY_TOKEN;
    match names.find(|name| must_be_signed(name) && !signed.signs(name)) {
        Some(name) => Err(unsigned(name)),
        None => Ok(()),
    }
}

/// Computes the expected signature. Returns `None` if the request cannot be signed.
fn signature(
    request: &Parts,
    body: &[u8],
    signed: &Authorization<'_>,
    secret: &Secret,
    time: SystemTime,
) -> Option<String> {
    let keys = AwsCredentials::new(signed.access_key, secret.key.as_str(), None, None, "file").into();
    let mut settings = SigningSettings::default();
    // By default, the signer leaves out some headers, such as `User-Agent`. Here it must sign every header that the
    // client has signed.
    settings.excluded_headers = None;
    let params = SigningParams::builder()
        .identity(&keys)
        .region(signed.scope.region)
        .name(signed.scope.service)
        .time(time)
        .settings(settings)
        .build()
        .ok()?
        .into();
    let path = request.uri.path_and_query()?.as_str();
    let headers = signed_headers(request, signed)?;
    // The URI's host is a placeholder: the signature covers the `Host` header.
    let uri = format!("http://localhost{path}");
    let body = SignableBody::Bytes(body);
    let request = SignableRequest::new(request.method.as_str(), uri, headers.into_iter(), body).ok()?;
    Some(sign(request, &params).ok()?.signature().to_owned())
}

/// Returns the signed headers, or `None` if one is missing or is not text.
fn signed_headers<'a>(request: &'a Parts, signed: &'a Authorization<'_>) -> Option<Vec<(&'a str, &'a str)>> {
    let mut headers = Vec::new();
    for name in &signed.signed_headers {
        let mut values = request.headers.get_all(name).into_iter().peekable();
        // Give up if the request lacks this header.
        values.peek()?;
        for value in values {
            headers.push((name.as_str(), value.to_str().ok()?));
        }
    }
    Some(headers)
}

fn header<'a>(request: &'a Parts, name: &str) -> Option<&'a str> {
    request.headers.get(name)?.to_str().ok()
}

fn mismatch() -> HttpError {
    HttpError::InvalidSignature(
        "The request signature we calculated does not match the signature you provided. Check your AWS Secret Access \
         Key and signing method. Consult the service documentation for details."
            .to_owned(),
    )
}

#[cfg(test)]
mod tests;

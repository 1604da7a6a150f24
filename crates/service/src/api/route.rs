//! Routes requests by their method, path and headers.

use hyper::Method;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Parts;

use super::http_error::HttpError;
use super::protocol::Protocol;
use crate::account::operation::Operation;

/// The target of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Health,
    Metrics,
    Call(Protocol, Operation),
}

/// A routing error, and the protocol in which to report it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct RouteError {
    pub(super) protocol: Protocol,
    pub(super) error: HttpError,
}

/// In Smithy RPC v2 CBOR, the path is this prefix and the operation's name. `BaldrApiService` is AWS's name for the
/// CloudHSM API in both protocols.
const CBOR_PATH_PREFIX: &str = "/service/BaldrApiService/operation/";

/// In AWS JSON, the `X-Amz-Target` header is this prefix and the operation's name.
const JSON_TARGET_PREFIX: &str = "BaldrApiService.";

/// The size limit of the request line and headers, in bytes. It leaves space for long session tokens.
pub(super) const MAX_HEAD: usize = 64 * 1024;

pub(super) fn route(request: &Parts) -> Result<Route, RouteError> {
    if head_length(request) > MAX_HEAD {
        return Err(RouteError { protocol: Protocol::Json, error: HttpError::HeadTooLarge(MAX_HEAD) });
    }
    let path = request.uri.path();
    let is_get_or_head = matches!(request.method, Method::GET | Method::HEAD);
    match path {
        "/health" if is_get_or_head => Ok(Route::Health),
        "/metrics" if is_get_or_head => Ok(Route::Metrics),
        _ => route_call(request, path),
    }
}

/// Returns the size of the request line and headers, apart from optional white space.
fn head_length(request: &Parts) -> usize {
    let request_line = request.method.as_str().len() + request.uri.to_string().len() + " HTTP/1.1\r\n".len();
    let header_length =
        |(name, value): (&HeaderName, &HeaderValue)| name.as_str().len() + value.len() + ": \r\n".len();
    request.headers.iter().map(header_length).sum::<usize>() + request_line
}

/// Determines the protocol and the operation of an API call.
fn route_call(request: &Parts, path: &str) -> Result<Route, RouteError> {
    let name_in_path = path.strip_prefix(CBOR_PATH_PREFIX);
    let protocol = if name_in_path.is_some() { Protocol::Cbor } else { Protocol::Json };
    let rejected = |error| RouteError { protocol, error };

    // A CBOR request names its operation in the path. If it also named one in a header, a proxy might authorize the
    // header's operation while this service runs the path's. So the protocol forbids these headers.
    let target_header =
        ["X-Amz-Target", "X-Amzn-Target"].into_iter().find(|name| request.headers.contains_key(*name));
    if protocol == Protocol::Cbor
        && let Some(name) = target_header
    {
        return Err(rejected(HttpError::Serialization(format!(
            "A CBOR request must not have the header {name}."
        ))));
    }

    let name = match name_in_path {
        Some(name) if header(request, "smithy-protocol") == "rpc-v2-cbor" => Some(name),
        None if path == "/" => header(request, "x-amz-target").strip_prefix(JSON_TARGET_PREFIX),
        Some(_) | None => None,
    };
    let operation = if request.method == Method::POST { name.and_then(Operation::parse) } else { None };
    let operation = operation.ok_or_else(|| rejected(HttpError::UnknownOperation))?;

    // A browser lets any web page send a form or plain text to a loopback address, without a CORS preflight. Requiring
    // the protocol's own content type prevents such cross-site requests.
    if !has_content_type(protocol, header(request, CONTENT_TYPE.as_str())) {
        return Err(rejected(HttpError::UnsupportedMediaType(protocol.content_type())));
    }
    Ok(Route::Call(protocol, operation))
}

/// Returns whether a content type is the protocol's, ignoring parameters such as `; charset=utf-8`.
fn has_content_type(protocol: Protocol, content_type: &str) -> bool {
    let name = content_type.split(';').next().unwrap_or_default().trim();
    name.eq_ignore_ascii_case(protocol.content_type())
}

/// Returns a header's value, or an empty string if the header is missing or is not text.
fn header<'a>(request: &'a Parts, name: &str) -> &'a str {
    request.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::*;

    const JSON: &str = "application/x-amz-json-1.1";
    const CBOR: &str = "application/cbor";

    fn routed(method: &str, path: &str, headers: &[(&str, &str)]) -> Result<Route, (Protocol, &'static str)> {
        let mut request = Request::builder().method(method).uri(path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let parts = request.body(()).unwrap().into_parts().0;
        route(&parts).map_err(|rejected| (rejected.protocol, rejected.error.name()))
    }

    #[test]
    fn both_protocols_name_the_operation_in_their_own_way() {
        let json = [("x-amz-target", "BaldrApiService.CreateHsm"), ("content-type", JSON)];
        let call = |protocol| Ok(Route::Call(protocol, Operation::CreateHsm));
        assert_eq!(routed("POST", "/", &json), call(Protocol::Json));
        let with_charset = [json[0], ("content-type", "Application/X-Amz-Json-1.1 ; charset=utf-8")];
        assert_eq!(routed("POST", "/", &with_charset), call(Protocol::Json));
        let cbor = [("smithy-protocol", "rpc-v2-cbor"), ("content-type", CBOR)];
        assert_eq!(
            routed("POST", "/service/BaldrApiService/operation/CreateHsm", &cbor),
            call(Protocol::Cbor)
        );
        assert_eq!(routed("GET", "/health", &[]), Ok(Route::Health));
        assert_eq!(routed("HEAD", "/metrics", &[]), Ok(Route::Metrics));
    }

    #[test]
    fn other_requests_are_unknown_operations() {
        let unknown = |protocol| Err((protocol, "UnknownOperationException"));
        let target = [("x-amz-target", "BaldrApiService.CreateHsm"), ("content-type", JSON)];
        assert_eq!(routed("GET", "/", &target), unknown(Protocol::Json));
        assert_eq!(routed("POST", "/other", &target), unknown(Protocol::Json));
        assert_eq!(routed("POST", "/health", &[]), unknown(Protocol::Json));
        for target in
            ["", "CreateHsm", "BaldrApiService", "BaldrApiService.", "BaldrApiService.Create", "a.CreateHsm"]
        {
            assert_eq!(routed("POST", "/", &[("x-amz-target", target)]), unknown(Protocol::Json), "{target}");
        }
        let path = "/service/BaldrApiService/operation/CreateHsm";
        assert_eq!(routed("POST", path, &[("content-type", CBOR)]), unknown(Protocol::Cbor));
        let json = [("smithy-protocol", "rpc-v2-json"), ("content-type", CBOR)];
        assert_eq!(routed("POST", path, &json), unknown(Protocol::Cbor));
    }

    #[test]
    fn a_form_of_a_browser_is_refused() {
        for content_type in ["text/plain", "application/x-www-form-urlencoded", "application/json", ""] {
            let headers = [("x-amz-target", "BaldrApiService.CreateHsm"), ("content-type", content_type)];
            let refused = Err((Protocol::Json, "UnsupportedMediaTypeException"));
            assert_eq!(routed("POST", "/", &headers), refused, "{content_type}");
        }
    }
}

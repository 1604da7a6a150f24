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

/// The path prefix of operations in Smithy RPC v2.
const OPERATIONS: &str = "/service/BaldrApiService/operation/";

/// The prefix of the `X-Amz-Target` header in AWS JSON.
const TARGETS: &str = "BaldrApiService.";

/// The size limit of the request line and headers, in bytes. It leaves space for long session tokens.
pub(super) const MAX_HEAD: usize = 64 * 1024;

pub(super) fn route(request: &Parts) -> Result<Route, RouteError> {
    if head_length(request) > MAX_HEAD {
        return Err(RouteError { protocol: Protocol::Json, error: HttpError::HeadTooLarge(MAX_HEAD) });
    }
    let path = request.uri.path();
    let reads = matches!(request.method, Method::GET | Method::HEAD);
    match path {
        "/health" if reads => Ok(Route::Health),
        "/metrics" if reads => Ok(Route::Metrics),
        _ => call(request, path),
    }
}

/// Returns the size of the request line and headers, apart from optional white space.
fn head_length(request: &Parts) -> usize {
    let first = request.method.as_str().len() + request.uri.to_string().len() + " HTTP/1.1\r\n".len();
    let header =
        |(name, value): (&HeaderName, &HeaderValue)| name.as_str().len() + value.len() + ": \r\n".len();
    request.headers.iter().map(header).sum::<usize>() + first
}

fn call(request: &Parts, path: &str) -> Result<Route, RouteError> {
    let rpc = path.strip_prefix(OPERATIONS);
    let protocol = if rpc.is_some() { Protocol::Cbor } else { Protocol::Json };
    let rejected = |error| RouteError { protocol, error };

    // The protocol requires this check: a proxy might authorize the header's operation while this service runs the
    // path's.
    let target =
        ["X-Amz-Target", "X-Amzn-Target"].into_iter().find(|name| request.headers.contains_key(*name));
    if let Some(name) = target.filter(|_| rpc.is_some()) {
        return Err(rejected(HttpError::Serialization(format!(
            "A CBOR request must not have the header {name}."
        ))));
    }

    let name = match rpc {
        Some(name) => Some(name).filter(|_| header(request, "smithy-protocol") == "rpc-v2-cbor"),
        None if path == "/" => header(request, "x-amz-target").strip_prefix(TARGETS),
        None => None,
    };
    let operation = name.filter(|_| request.method == Method::POST).and_then(Operation::parse);
    let operation = operation.ok_or_else(|| rejected(HttpError::UnknownOperation))?;

    // This prevents cross-site requests: a web page can send form and text content to a loopback address without a CORS
    // preflight.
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

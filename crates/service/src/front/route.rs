//! Routing of requests, by their first line and headers alone.

use hyper::Method;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Parts;

use super::protocol::Protocol;
use super::refusal::Refusal;
use crate::account::operation::Operation;

/// The target of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Health,
    Metrics,
    Call(Protocol, Operation),
}

/// A request that leads nowhere, and the protocol to say so in.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Astray {
    pub(super) protocol: Protocol,
    pub(super) refusal: Refusal,
}

/// In the URLs of Smithy RPC v2.
const OPERATIONS: &str = "/service/BaldrApiService/operation/";

/// In the `X-Amz-Target` header of AWS JSON.
const TARGETS: &str = "BaldrApiService.";

/// Bytes of a request's first line and headers; session tokens are the longest of them.
pub(super) const MAX_HEAD: usize = 64 * 1024;

pub(super) fn route(request: &Parts) -> Result<Route, Astray> {
    if head_length(request) > MAX_HEAD {
        return Err(Astray { protocol: Protocol::Json, refusal: Refusal::HeadTooLarge(MAX_HEAD) });
    }
    let path = request.uri.path();
    let reads = matches!(request.method, Method::GET | Method::HEAD);
    match path {
        "/health" if reads => Ok(Route::Health),
        "/metrics" if reads => Ok(Route::Metrics),
        _ => call(request, path),
    }
}

/// As sent, but for blanks that may be there or not.
fn head_length(request: &Parts) -> usize {
    let first = request.method.as_str().len() + request.uri.to_string().len() + " HTTP/1.1\r\n".len();
    let header =
        |(name, value): (&HeaderName, &HeaderValue)| name.as_str().len() + value.len() + ": \r\n".len();
    request.headers.iter().map(header).sum::<usize>() + first
}

fn call(request: &Parts, path: &str) -> Result<Route, Astray> {
    let rpc = path.strip_prefix(OPERATIONS);
    let protocol = if rpc.is_some() { Protocol::Cbor } else { Protocol::Json };
    let astray = |refusal| Astray { protocol, refusal };
    // The protocol requires it: a proxy might authorize the header's operation, and this service run the path's.
    let target =
        ["X-Amz-Target", "X-Amzn-Target"].into_iter().find(|name| request.headers.contains_key(*name));
    if let Some(name) = target.filter(|_| rpc.is_some()) {
        return Err(astray(Refusal::Serialization(format!(
            "A CBOR request must not have the header {name}."
        ))));
    }
    let name = match rpc {
        Some(name) => Some(name).filter(|_| header(request, "smithy-protocol") == "rpc-v2-cbor"),
        None if path == "/" => header(request, "x-amz-target").strip_prefix(TARGETS),
        None => None,
    };
    let operation = name.filter(|_| request.method == Method::POST).and_then(Operation::parse);
    let operation = operation.ok_or_else(|| astray(Refusal::UnknownOperation))?;
    // Before anything else is looked at: a page in a browser can send other types of content to a loopback address
    // without asking first.
    if !is_of(protocol, header(request, CONTENT_TYPE.as_str())) {
        return Err(astray(Refusal::UnsupportedMediaType(protocol.content_type())));
    }
    Ok(Route::Call(protocol, operation))
}

/// A content type may have parameters, as in `application/x-amz-json-1.1; charset=utf-8`.
fn is_of(protocol: Protocol, content_type: &str) -> bool {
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
        route(&parts).map_err(|astray| (astray.protocol, astray.refusal.name()))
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
    fn the_rest_is_no_operation() {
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

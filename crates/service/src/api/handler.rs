//! Handles one HTTP request, which is an API call, a health check or a request for the metrics.

use std::fmt;
use std::time::SystemTime;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Request, Response, StatusCode};

use super::ApiServer;
use super::auth::caller::Caller;
use super::body;
use super::protocol::Protocol;
use super::request_error::RequestError;
use super::request_id::RequestId;
use super::route::{Route, RouteError, route};
use crate::account::operation::Operation;
use crate::model::names::Region;
use monitoring::metrics::{health_response, metrics_response};

const REQUEST_ID: HeaderName = HeaderName::from_static("x-amzn-requestid");
const SMITHY_PROTOCOL: HeaderName = HeaderName::from_static("smithy-protocol");
const RPC_V2_CBOR: HeaderValue = HeaderValue::from_static("rpc-v2-cbor");

type Body = Full<Bytes>;

pub(super) async fn handle(api: &ApiServer, caller: Caller, request: Request<Incoming>) -> Response<Body> {
    let id = RequestId::new();
    let (head, body) = request.into_parts();
    let mut response = match route(&head) {
        Ok(Route::Health) => health_response(&api.account.health_problems().await).map(Body::from),
        Ok(Route::Metrics) => metrics_response(metrics(api).await).map(Body::from),
        Ok(Route::Call(protocol, operation)) => {
            match api.call_and_record(caller, protocol, operation, &head, body, id).await {
                Ok(body) => protocol_response(protocol, StatusCode::OK, body),
                Err(error) => exception(protocol, &error),
            }
        }
        Err(RouteError { protocol, error }) => {
            tracing::info!(request_id = %id, outcome = error.name(), "request");
            exception(protocol, &error.into())
        }
    };
    if let Ok(id) = HeaderValue::from_str(&id.to_string()) {
        response.headers_mut().insert(REQUEST_ID, id);
    }
    response
}

impl ApiServer {
    /// Runs an API call, and records it in the metrics and the log.
    async fn call_and_record(
        &self,
        caller: Caller,
        protocol: Protocol,
        operation: Operation,
        head: &Parts,
        body: Incoming,
        id: RequestId,
    ) -> Result<Bytes, RequestError> {
        let mut region = None;
        let outcome = self.call(caller, protocol, operation, head, body, &mut region).await;
        self.calls.count(operation, outcome.as_ref().err());
        let operation = operation.name();
        let region = region.as_ref().map_or("", Region::as_str);
        match &outcome {
            Ok(_) => tracing::info!(request_id = %id, operation, region, outcome = "ok", "call"),
            Err(error) if error.status().is_server_error() => {
                tracing::error!(request_id = %id, operation, region, outcome = error.name(), %error, "call");
            }
            Err(error) => {
                tracing::info!(request_id = %id, operation, region, outcome = error.name(), "call");
            }
        }
        outcome
    }

    /// Reads, authenticates and runs an API call. `region_for_log` is set as soon as the region is known, so that the
    /// log has the region even if the call fails afterwards.
    async fn call(
        &self,
        caller: Caller,
        protocol: Protocol,
        operation: Operation,
        head: &Parts,
        body: Incoming,
        region_for_log: &mut Option<Region>,
    ) -> Result<Bytes, RequestError> {
        let body = body::read(body, self.limits.body).await?;
        let region = self.authenticator.authenticate(caller, head, &body, SystemTime::now())?;
        *region_for_log = Some(region.clone());
        let input = protocol.read(&body)?;
        Ok(self.account.call(operation, &region, &input, &protocol).await?)
    }
}

/// Returns the HSMs' metrics followed by the API's own.
async fn metrics(api: &ApiServer) -> Result<String, fmt::Error> {
    let account = api.account.metrics().await?;
    let calls = api.calls.render(api.account.hsms())?;
    // OpenMetrics text ends with the line `# EOF`, so the first of the two texts must lose that line.
    Ok(format!("{}{calls}", account.trim_end_matches("# EOF\n")))
}

fn exception(protocol: Protocol, error: &RequestError) -> Response<Body> {
    protocol_response(protocol, error.status(), error.encode(protocol))
}

fn protocol_response(protocol: Protocol, status: StatusCode, body: Bytes) -> Response<Body> {
    let mut response = Response::new(Full::new(body));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(protocol.content_type()));
    if protocol == Protocol::Cbor {
        response.headers_mut().insert(SMITHY_PROTOCOL, RPC_V2_CBOR);
    }
    response
}

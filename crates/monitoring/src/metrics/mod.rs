//! The monitoring endpoint: `/metrics` and `/health` over plain HTTP.
//!
//! The endpoint needs no login and shows no secrets. Requests are limited in number, size and time, so that a stalled
//! or overeager scraper cannot delay an HSM's clients.

pub mod page;

use std::convert::Infallible;
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::body::Incoming;
use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use page::Waiting;

use hsmd::serving::probe::{Probe, sample_all};
use hsmd::serving::server;

/// A bound monitoring endpoint that is not being served yet.
pub struct MetricsServer {
    /// The bound address, including the port that the system chose for port 0.
    pub address: SocketAddr,
    listener: TcpListener,
}

/// The limit on concurrent connections. Further ones wait.
const MAX_CONNECTIONS: usize = 8;

/// The time limit of a connection, which carries one request.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The size limit of a request, in bytes.
const MAX_REQUEST: usize = 8 * 1024;

const OPEN_METRICS: HeaderValue =
    HeaderValue::from_static("application/openmetrics-text; version=1.0.0; charset=utf-8");

const PLAIN: HeaderValue = HeaderValue::from_static("text/plain; charset=utf-8");

impl MetricsServer {
    /// Binds an address, and logs a warning if other machines may reach it.
    ///
    /// # Errors
    ///
    /// Fails if the address is in use or is not local.
    pub async fn listen(address: SocketAddr) -> io::Result<Self> {
        let listener = TcpListener::bind(address).await?;
        let address = listener.local_addr()?;
        if !address.ip().to_canonical().is_loopback() {
            tracing::warn!(%address, "anyone who can reach this address can read the metrics");
        }
        Ok(Self { address, listener })
    }

    /// Serves the metrics of these HSMs until `stop` is cancelled.
    pub async fn serve(self, hsms: Vec<Probe>, stop: CancellationToken) {
        let hsms: Arc<[Probe]> = hsms.into();
        let permits = Arc::new(Semaphore::new(MAX_CONNECTIONS));
        while let Some((tcp, client)) = server::accept(&self.listener, &stop).await {
            let acquiring = Arc::clone(&permits).acquire_owned();
            let permit = tokio::select! { permit = acquiring => permit, () = stop.cancelled() => return };
            let hsms = Arc::clone(&hsms);
            tokio::spawn(async move {
                let _permit = permit;
                match timeout(TIMEOUT, serve_connection(tcp, hsms)).await {
                    Ok(Ok(())) => {}
                    Ok(Err(error)) => tracing::debug!(%client, %error, "a request for metrics failed"),
                    Err(_) => tracing::debug!(%client, "a request for metrics timed out"),
                }
            });
        }
    }
}

/// Returns the response to `/metrics`, given the result of rendering the page.
#[must_use]
pub fn metrics_response(page: Result<String, fmt::Error>) -> Response<String> {
    match page {
        Ok(page) => response(StatusCode::OK, OPEN_METRICS, page),
        Err(fmt::Error) => text(StatusCode::INTERNAL_SERVER_ERROR, "cannot write the page\n"),
    }
}

/// Returns the response to `/health`. `problems` has a line for each unhealthy HSM.
#[must_use]
pub fn health_response(problems: &str) -> Response<String> {
    if problems.is_empty() {
        return text(StatusCode::OK, "ok\n");
    }
    text(StatusCode::SERVICE_UNAVAILABLE, problems)
}

async fn serve_connection(tcp: TcpStream, hsms: Arc<[Probe]>) -> hyper::Result<()> {
    let service = service_fn(|request| {
        let hsms = Arc::clone(&hsms);
        async move { Ok::<_, Infallible>(handle(&request, &hsms).await) }
    });
    let mut http = http1::Builder::new();
    http.keep_alive(false).max_buf_size(MAX_REQUEST);
    http.serve_connection(TokioIo::new(tcp), service).await
}

async fn handle(request: &Request<Incoming>, hsms: &[Probe]) -> Response<String> {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        let mut response = text(StatusCode::METHOD_NOT_ALLOWED, "GET only\n");
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
        return response;
    }
    match request.uri().path() {
        "/metrics" => metrics_response(page::metrics(sample_all(hsms).await)),
        // This endpoint reports an uninitialized HSM as unhealthy.
        "/health" => health_response(&page::health_problems(&sample_all(hsms).await, Waiting::IsUnhealthy)),
        _ => text(StatusCode::NOT_FOUND, "only /metrics and /health exist\n"),
    }
}

fn text(status: StatusCode, text: &str) -> Response<String> {
    response(status, PLAIN, text.to_owned())
}

fn response(status: StatusCode, content_type: HeaderValue, body: String) -> Response<String> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    response
}

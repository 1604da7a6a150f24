//! `hsmd service --check`: a health check for places without an HTTP client, such as the container image.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use hyper::Request;

use crate::http::exchange;
use files::os_error_text;

/// A failed health check.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum HealthCheckError {
    #[error("{0}: {error}", error = os_error_text(.1))]
    Unreachable(SocketAddr, io::Error),
    /// The service's description of its unhealthy HSMs.
    #[error("{0}")]
    Unhealthy(String),
}

/// Checks the health of the service that listens on an address.
///
/// # Errors
///
/// Fails if the service does not respond or reports an unhealthy HSM.
pub fn check(listen: SocketAddr) -> Result<(), HealthCheckError> {
    let address = address_to_connect_to(listen);
    let request = Request::get("/health").header("host", "localhost").body(String::new());
    let response = request.map_err(io::Error::other).and_then(|request| exchange(address, request));
    let response = response.map_err(|error| HealthCheckError::Unreachable(address, error))?;
    if response.status().is_success() {
        return Ok(());
    }
    Err(HealthCheckError::Unhealthy(String::from_utf8_lossy(response.body()).trim_end().to_owned()))
}

/// Returns the address at which a listener can be reached. A wildcard address, such as 0.0.0.0, becomes the loopback
/// address.
fn address_to_connect_to(listen: SocketAddr) -> SocketAddr {
    let ip = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, listen.port())
}

//! A minimal HTTP client, with which `check` and `describe` send their requests to `hsmd service`.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use files::os_error_text;

/// The timeout of each read and write.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The size limit of a response, in bytes.
const MAX_RESPONSE: u64 = 4 * 1024 * 1024;

/// A response, without its headers.
pub(crate) struct Response {
    /// Whether the status is 200.
    pub(crate) is_ok: bool,
    pub(crate) body: String,
}

/// Sends a request and reads until the server closes, so the request must have `Connection: close`.
pub(crate) fn exchange(mut tcp: TcpStream, request: &[u8]) -> io::Result<Response> {
    tcp.set_read_timeout(Some(TIMEOUT))?;
    tcp.set_write_timeout(Some(TIMEOUT))?;
    tcp.write_all(request)?;
    let mut response = Vec::new();
    tcp.take(MAX_RESPONSE).read_to_end(&mut response)?;
    let response = String::from_utf8_lossy(&response);
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or((&response, ""));
    Ok(Response { is_ok: head.starts_with("HTTP/1.1 200 "), body: body.to_owned() })
}

/// Returns an error's message without the error number.
pub(crate) fn reason(error: &io::Error) -> String {
    os_error_text(error).to_string()
}

//! The HTTP client with which `check` and `describe` send their requests to `hsmd service`.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpStream, ToSocketAddrs};
use tokio::runtime;
use tokio::time::timeout;

/// The time limit of a whole exchange.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The size limit of a response's body, in bytes.
const MAX_BODY: usize = 4 * 1024 * 1024;

/// Sends one request on a new connection, and waits for the whole response.
pub(crate) fn exchange(address: impl ToSocketAddrs, request: Request<String>) -> io::Result<Response<Bytes>> {
    let exchange = async {
        let tcp = TokioIo::new(TcpStream::connect(address).await?);
        let (mut sender, connection) = http1::handshake(tcp).await.map_err(io::Error::other)?;
        tokio::spawn(connection);

        let response = sender.send_request(request.map(Full::<Bytes>::from)).await;
        let (head, body) = response.map_err(io::Error::other)?.into_parts();
        let body = Limited::new(body, MAX_BODY).collect().await.map_err(io::Error::other)?;
        Ok(Response::from_parts(head, body.to_bytes()))
    };
    let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async { timeout(TIMEOUT, exchange).await? })
}

//! Accepts and serves HTTP connections until the service stops.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::ApiServer;
use super::auth::caller::Caller;
use super::handler::handle;
use super::route::MAX_HEAD;
use hsmd::serving::server;

/// A bound socket that is not being served yet.
pub struct Listener {
    /// The bound address. If port 0 was requested, this has the port that the system chose.
    pub address: SocketAddr,
    listener: TcpListener,
}

/// How long sent data may remain unacknowledged, in milliseconds.
#[cfg(target_os = "linux")]
const SEND_TIMEOUT_MS: u32 = 30_000;

/// How long pending requests may take once the service is told to stop. This is less than the 10 seconds after which
/// container runtimes kill a process that does not stop.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(8);

impl Listener {
    /// Binds an address.
    ///
    /// # Errors
    ///
    /// Fails if the address is in use or is not local.
    pub fn on(address: SocketAddr) -> io::Result<Self> {
        let listener = server::listen(address)?;
        Ok(Self { address: listener.local_addr()?, listener })
    }

    /// Serves until `stop` is cancelled, and then drains the pending requests.
    pub async fn serve(self, api: ApiServer, stop: CancellationToken) {
        let api = Arc::new(api);
        let address = self.address;
        let tasks = TaskTracker::new();
        let permits = Arc::new(Semaphore::new(api.limits.connections));
        while let Some((tcp, client)) = server::accept(&self.listener, &stop).await {
            let permit = Arc::clone(&permits).acquire_owned();
            let permit = tokio::select! { permit = permit => permit, () = stop.cancelled() => break };
            let api = Arc::clone(&api);
            let stop = stop.clone();
            tasks.spawn(async move {
                let _permit = permit;
                let caller = api.authenticator.identify(client, address).await;
                if let Err(error) = serve_connection(tcp, caller, api, &stop).await {
                    tracing::debug!(%client, %error, "connection ended");
                }
            });
        }
        drop(self.listener);
        tasks.close();
        if timeout(DRAIN_TIMEOUT, tasks.wait()).await.is_err() {
            tracing::warn!("stopped with {} requests pending", tasks.len());
        }
    }
}

async fn serve_connection(
    tcp: TcpStream,
    caller: Caller,
    api: Arc<ApiServer>,
    stop: &CancellationToken,
) -> hyper::Result<()> {
    if let Err(error) = set_options(&tcp) {
        tracing::debug!(%error, "could not set the connection's options");
    }
    let service = service_fn(|request| {
        let api = Arc::clone(&api);
        async move { Ok::<_, Infallible>(handle(&api, caller, request).await) }
    });
    let mut http = http1::Builder::new();
    // If a request's line and headers overflow hyper's buffer, hyper refuses the request without an AWS exception. So
    // the buffer is larger than `MAX_HEAD`, which lets `route` report a moderate excess in AWS's format.
    http.timer(TokioTimer::new()).header_read_timeout(api.limits.head).max_buf_size(2 * MAX_HEAD);
    // A client such as socat closes its sending side after the request, and then waits for the response.
    http.half_close(true);
    let mut connection = pin!(http.serve_connection(TokioIo::new(tcp), service));
    tokio::select! {
        done = connection.as_mut() => return done,
        () = stop.cancelled() => connection.as_mut().graceful_shutdown(),
    }
    connection.await
}

fn set_options(tcp: &TcpStream) -> io::Result<()> {
    // The client waits for each complete response, so Nagle's algorithm would only add delay.
    tcp.set_nodelay(true)?;
    #[cfg(target_os = "linux")]
    rustix::net::sockopt::set_tcp_user_timeout(tcp, SEND_TIMEOUT_MS)?;
    Ok(())
}

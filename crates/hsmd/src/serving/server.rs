//! Accepts connections for one HSM, runs their TLS handshakes, and hands each connection to the module `session`.
//!
//! Each open connection holds a *permit* of a semaphore, which limits the number of connections. Each connection also
//! registers with the HSM's *gate*, which has the faults that a test has injected.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, TryAcquireError};
use tokio::task::{unconstrained, yield_now};
use tokio::time::error::Elapsed;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::gate::Admission;
use super::listener::Listener;
use super::session;
use super::shared::Shared;
use super::throttle::Throttle;
use super::unauthenticated::{Stage, TrackedConnection};
use crate::faults::damage;
use crate::faults::fault::ConnectionFault;
use wire::keepalive;

pub(crate) use super::listener::ClosedPort;
pub use super::listener::{accept, close, listen};

/// How long requests in progress may take once the HSM is stopping. This is less than a service manager waits
/// before it kills the process.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a client whose handshake failed may take to read the TLS alert.
const LINGER: Duration = Duration::from_millis(500);

/// The number of connections accepted before yielding to other tasks.
///
/// A flood of connections fills the listen backlog. The kernel then drops the connection attempts of all clients,
/// which try again only after a second. The batch is therefore large enough to drain the backlog in one go.
const ACCEPT_BATCH: u32 = 1024;

/// How long to wait for a permit before evicting another unauthenticated connection.
const EVICTION_INTERVAL: Duration = Duration::from_millis(100);

/// Serves until `stop` is cancelled, then finishes the requests in progress.
pub fn serve(
    listener: TcpListener,
    shared: Arc<Shared>,
    stop: CancellationToken,
) -> impl Future<Output = ()> {
    // Register with the gate outside the future, because a fault may be injected before the future is first polled.
    let listener = Listener::new(listener, &shared.gate);
    // Opt out of tokio's cooperative budget, which would make the loop yield long before `ACCEPT_BATCH` connections.
    unconstrained(accept_all(listener, shared, stop))
}

async fn accept_all(mut listener: Listener, shared: Arc<Shared>, stop: CancellationToken) {
    let tasks = TaskTracker::new();
    let abandon = CancellationToken::new();
    let warning_throttle = Throttle::default();
    let mut accepted = 0_u32;

    while let Some((tcp, client)) = listener.accept(&stop).await {
        accepted = accepted.wrapping_add(1);
        if accepted.is_multiple_of(ACCEPT_BATCH) {
            yield_now().await;
        }

        // Take the permit before TLS begins, because the handshake is the most expensive part of a
        // connection.
        let permit = tokio::select! {
            permit = acquire_permit(&shared, &warning_throttle) => permit,
            () = stop.cancelled() => break,
        };
        let tracked = shared.unauthenticated.admit(client.ip());
        let admission = shared.gate.admit();

        let shared = Arc::clone(&shared);
        let stop = stop.clone();
        let abandon = abandon.clone();
        tasks.spawn(async move {
            let connection = serve_connection(tcp, client, tracked, &admission, &shared, &stop);
            tokio::select! { () = connection => {}, () = abandon.cancelled() => {} }
            drop(permit);
        });
    }

    listener.close();
    tasks.close();
    if timeout(DRAIN_TIMEOUT, tasks.wait()).await.is_err() {
        tracing::warn!(hsm_id = %shared.hsm_id, "stopped with {} calls unfinished", tasks.len());
        abandon.cancel();
        tasks.wait().await;
    }
}

/// Acquires a permit for one more connection. Returns `None` if the semaphore is closed.
///
/// If no permit is free, this function evicts (closes) a connection that has no login, and waits for its permit. If
/// there is no connection to evict, it logs a warning and keeps waiting.
async fn acquire_permit(shared: &Shared, warning_throttle: &Throttle) -> Option<OwnedSemaphorePermit> {
    let mut has_evicted = false;
    let mut has_warned = false;
    loop {
        let permits = Arc::clone(&shared.connections);
        match permits.try_acquire_owned() {
            Ok(permit) => return Some(permit),
            Err(TryAcquireError::NoPermits) => {
                if shared.unauthenticated.evict_one() {
                    has_evicted = true;
                }
            }
            Err(TryAcquireError::Closed) => return None,
        }

        if !has_evicted && !has_warned && warning_throttle.take().is_some() {
            has_warned = true;
            tracing::warn!(
                hsm_id = %shared.hsm_id,
                max_connections = shared.max_connections,
                "all connections are in use, so new clients wait; raise max_connections in hsmd.json"
            );
        }

        // Retry periodically: a client that logs out becomes evictable.
        if let Ok(permit) = timeout(EVICTION_INTERVAL, Arc::clone(&shared.connections).acquire_owned()).await
        {
            return permit.ok();
        }
    }
}

/// Runs the TLS handshake and then the session of one connection, and logs any failure.
async fn serve_connection(
    tcp: TcpStream,
    client: SocketAddr,
    mut tracked: TrackedConnection,
    admission: &Admission,
    shared: &Shared,
    stop: &CancellationToken,
) {
    if let Err(error) = set_options(&tcp) {
        tracing::debug!(%client, %error, "could not set the connection's options");
    }

    let evicted = tracked.eviction_token();
    let handshake = tokio::select! {
        biased;
        () = admission.hang_up.cancelled() => return,
        () = evicted.cancelled() => return,
        () = stop.cancelled() => return,
        done = start_tls(tcp, &tracked, admission.connection_fault, shared) => done,
    };

    let Some(handshake) = handshake else { return };
    match handshake {
        Ok(Ok(stream)) => {
            if let Err(error) = session::serve(
                stream,
                client.ip().to_canonical(),
                &mut tracked,
                &admission.hang_up,
                shared,
                stop,
            )
            .await
            {
                report(shared, |more| tracing::info!(%client, %error, more, "connection ended"));
            }
        }
        Ok(Err((error, tcp))) => {
            report(shared, |more| tracing::info!(%client, %error, more, "TLS handshake failed"));
            tokio::select! { () = linger(tcp) => {}, () = evicted.cancelled() => {} }
        }
        Err(_) => report(shared, |more| tracing::info!(%client, more, "no TLS handshake in time")),
    }
}

/// The result of a TLS handshake. An error includes the TCP stream, so that the caller can [`linger`] on it.
type Handshake = Result<TlsStream<TcpStream>, (io::Error, TcpStream)>;

/// Runs the TLS handshake, or misbehaves as an injected connection fault demands. Returns `None` if the fault ends the
/// connection, and `Elapsed` if the handshake times out.
async fn start_tls(
    tcp: TcpStream,
    tracked: &TrackedConnection,
    connection_fault: ConnectionFault,
    shared: &Shared,
) -> Option<Result<Handshake, Elapsed>> {
    let tls = match connection_fault {
        ConnectionFault::Open => shared.tls.tls.clone(),
        ConnectionFault::WrongCertificate => damage::untrusted_tls().ok()?,
        ConnectionFault::StallsInHandshake => {
            sleep(damage::STALL).await;
            return None;
        }
        ConnectionFault::SpeaksNoTls => {
            damage::send_ssh_banner(tcp).await;
            return None;
        }
        // The connection was accepted just before the listener closed.
        ConnectionFault::Refuses => return None,
    };
    Some(timeout(shared.limits.handshake, handshake(tcp, tracked, &tls)).await)
}

/// Waits for the client's first bytes, records that the connection is no longer silent, and then runs the handshake.
async fn handshake(tcp: TcpStream, tracked: &TrackedConnection, tls: &TlsAcceptor) -> Handshake {
    if let Err(error) = tcp.readable().await {
        return Err((error, tcp));
    }
    tracked.set_stage(Stage::Handshake);
    tls.accept(tcp).into_fallible().await
}

/// Logs a client's error, subject to rate limiting. `log` receives the number of lines that were suppressed
/// since the last logged line, or `None` if there were none. The log shows that number as the field `more`.
fn report(shared: &Shared, log: impl FnOnce(Option<u64>)) {
    if let Some(suppressed) = shared.error_log_throttle.take() {
        log(suppressed.get());
    }
}

fn set_options(tcp: &TcpStream) -> io::Result<()> {
    // A response is one small frame that the client waits for: Nagle's algorithm would only delay it.
    tcp.set_nodelay(true)?;
    keepalive::enable(tcp)
}

/// Gives the client time to read the TLS alert after a failed handshake. Closing a socket with unread input would send
/// a TCP reset, which makes the client discard the alert, so this function reads until the client closes its side,
/// for at most [`LINGER`].
async fn linger(mut tcp: TcpStream) {
    let drain = async {
        tcp.shutdown().await?;
        let mut unread = [0; 512];
        while tcp.read(&mut unread).await? > 0 {}
        io::Result::Ok(())
    };
    // A slower client misses the alert.
    let _ = timeout(LINGER, drain).await;
}

//! A listener that closes while a fault makes the HSM refuse connections.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use rustix::net::{Shutdown, shutdown};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::gate::{Address, Gate};

/// Connections that are not accepted yet; a system has a limit of its own, by default 4096.
const QUEUE: u32 = 4096;

/// How long to wait before another attempt to listen.
const RETRY: Duration = Duration::from_millis(100);

/// The listener of one address.
pub(super) struct Listener {
    /// `None` if the HSM stopped while it refused connections.
    socket: Option<TcpListener>,
    gate: Gate,
    registration: Address,
}

impl Listener {
    pub(super) fn new(socket: TcpListener, gate: &Gate) -> Self {
        Self { socket: Some(socket), gate: gate.clone(), registration: gate.serve_address() }
    }

    /// Returns the next connection; `None` after `stop`.
    pub(super) async fn accept(&mut self, stop: &CancellationToken) -> Option<(TcpStream, SocketAddr)> {
        loop {
            tokio::select! {
                accepted = accept(self.socket.as_ref()?, stop) => return accepted,
                () = self.gate.refusing() => {}
            }
            stop.run_until_cancelled(self.refuse()).await??;
        }
    }

    pub(super) fn close(&mut self) {
        self.socket.take().into_iter().for_each(close);
    }

    /// Stops listening until the fault ends.
    async fn refuse(&mut self) -> Option<()> {
        let address = self.socket.as_ref()?.local_addr().ok()?;
        self.close();
        // Keeps the system from giving the port to another program.
        let _reserved = bind(address);
        self.registration.set_listening(false);
        while self.socket.is_none() {
            self.gate.accepting().await;
            match listen(address) {
                Ok(socket) => self.socket = Some(socket),
                Err(_) => sleep(RETRY).await,
            }
        }
        self.registration.set_listening(true);
        Some(())
    }
}

/// Listens on an address.
///
/// # Errors
///
/// If the system does not allow that.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    bind(address)?.listen(QUEUE)
}

/// Takes an address without listening on it.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// Stops listening, so that the address is free. To drop the listener is not enough: a program that is being started
/// holds a copy of it until it runs.
pub fn close(listener: TcpListener) {
    // A socket that listens can be shut down.
    let _ = shutdown(listener, Shutdown::Both);
}

/// The next connection; `None` after `stop`.
pub async fn accept(listener: &TcpListener, stop: &CancellationToken) -> Option<(TcpStream, SocketAddr)> {
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            () = stop.cancelled() => return None,
        };
        match accepted {
            Ok(connection) => return Some(connection),
            Err(error) => {
                tracing::warn!(%error, "could not accept a connection");
                // Most likely out of file descriptors: wait until one is closed, instead of spinning.
                sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

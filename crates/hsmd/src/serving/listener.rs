//! A TCP listener that closes while an injected fault makes the HSM refuse connections. The [`Gate`] tells the listener
//! when such a fault begins and ends.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use rustix::net::{Shutdown, shutdown};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::gate::{AddressGuard, Gate};

/// The listen backlog. The kernel has its own limit, 4096 by default.
const BACKLOG: u32 = 4096;

/// The delay between attempts to listen again.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// The listener of one address.
pub(super) struct Listener {
    /// The socket, or `None` if the HSM stopped while it was refusing connections.
    socket: Option<TcpListener>,
    gate: Gate,
    registration: AddressGuard,
}

impl Listener {
    pub(super) fn new(socket: TcpListener, gate: &Gate) -> Self {
        Self { socket: Some(socket), gate: gate.clone(), registration: gate.serve_address() }
    }

    /// Returns the next connection, or `None` after `stop`.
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

    /// Stops listening until the fault ends, and then listens again. Returns `None` if there is no socket whose address
    /// can be read.
    async fn refuse(&mut self) -> Option<()> {
        let address = self.socket.as_ref()?.local_addr().ok()?;
        self.close();
        let mut port = ClosedPort::new(address);
        self.registration.set_listening(false);
        while self.socket.is_none() {
            self.gate.accepting().await;
            match port.listen() {
                Ok(socket) => self.socket = Some(socket),
                Err(_) => sleep(RETRY_DELAY).await,
            }
        }
        self.registration.set_listening(true);
        Some(())
    }
}

/// An address that refuses connections for now, and on which its owner will listen again.
pub(crate) struct ClosedPort {
    address: SocketAddr,
    /// A socket that is bound but does not listen, so that the kernel does not give the port to another process.
    reservation: Option<TcpSocket>,
}

impl ClosedPort {
    /// Takes an address on which nothing listens any more. The port is reserved only on Linux. macOS does not refuse
    /// a connection to a bound socket, but lets it time out.
    pub(crate) fn new(address: SocketAddr) -> Self {
        let reservation = if cfg!(target_os = "linux") { bind(address).ok() } else { None };
        Self { address, reservation }
    }

    /// Listens again. This uses the reserved socket if there is one, because not every system binds a second socket to
    /// the same address.
    pub(crate) fn listen(&mut self) -> io::Result<TcpListener> {
        match self.reservation.take() {
            Some(socket) => socket.listen(BACKLOG),
            None => listen(self.address),
        }
    }
}

/// Listens on an address.
///
/// # Errors
///
/// Fails if the address is in use or not permitted.
pub fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    bind(address)?.listen(BACKLOG)
}

/// Binds an address without listening on it.
fn bind(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// Stops listening, so that the address is free. Dropping the listener is not enough: a child process holds a
/// copy of it between `fork` and `exec`.
pub fn close(listener: TcpListener) {
    // On Linux, this does not fail. Where it does, dropping the listener has to suffice.
    let _ = shutdown(listener, Shutdown::Both);
}

/// Returns the next connection, or `None` after `stop`. Errors are logged and retried.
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

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::net::TcpStream;

    use rustix::fs::fstat;

    use super::{ClosedPort, close, listen};

    fn closed_port() -> ClosedPort {
        let listener = listen("127.0.0.1:0".parse().unwrap()).unwrap();
        let address = listener.local_addr().unwrap();
        close(listener);
        ClosedPort::new(address)
    }

    #[tokio::test]
    async fn a_closed_port_refuses_and_then_listens_on_its_reserved_socket() {
        let mut port = closed_port();
        let reserved = fstat(port.reservation.as_ref().unwrap()).unwrap().st_ino;
        assert_eq!(TcpStream::connect(port.address).unwrap_err().kind(), ErrorKind::ConnectionRefused);

        let listener = port.listen().unwrap();

        assert_eq!(fstat(&listener).unwrap().st_ino, reserved);
        TcpStream::connect(port.address).unwrap();
    }

    #[tokio::test]
    async fn a_port_without_a_reservation_listens_again() {
        let mut port = ClosedPort { reservation: None, ..closed_port() };
        assert_eq!(port.listen().unwrap().local_addr().unwrap(), port.address);
    }
}

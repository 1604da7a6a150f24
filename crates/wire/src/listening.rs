//! Tells whether a program of this host listens on an address.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;

use tokio::net::TcpSocket;

/// Returns whether a program listens on a socket. An address that this host lacks is not in use, because an HSM may
/// be meant for another host.
#[must_use]
pub fn is_in_use(socket: SocketAddr) -> bool {
    // The probe is bound, but does not listen. So it takes no connection, and keeps no HSM from starting meanwhile.
    let bind = || -> io::Result<()> {
        let probe = if socket.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
        probe.set_reuseaddr(true)?;
        probe.bind(socket)
    };
    bind().is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}

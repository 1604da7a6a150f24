//! Compares the address on which an HSM listens with one that a client connects to.

use std::net::SocketAddr;

/// Returns whether a listener on `listen` gets the connections to an address of this host. For example, a listener on
/// `0.0.0.0:2225` gets those to `127.0.0.1:2225`.
pub(crate) fn covers(listen: SocketAddr, address: SocketAddr) -> bool {
    listen.port() == address.port() && (listen.ip().is_unspecified() || listen.ip() == address.ip())
}

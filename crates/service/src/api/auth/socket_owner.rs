//! Asks Linux which user has created a TCP socket of this machine.

use std::net::{IpAddr, SocketAddr};

use procfs_core::net::TcpNetEntries;
use procfs_core::{ExplicitSystemInfo, FromReadSI};
use rustix::process::Uid;

/// The lists of the TCP sockets. A program with an IPv6 socket, as in Java, can also connect to an IPv4 address. A
/// systemd unit may hide `/proc/net`, but not these files.
const SOCKET_LISTS: [&str; 2] = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

/// How often a socket is sought. The kernel writes a list in pieces, and may skip a socket if another closes meanwhile.
const ATTEMPTS: usize = 3;

/// Returns the user of the socket at `local` that is connected to `remote`, or that listens if `remote` is `None`.
pub(super) fn owner_of_socket(local: SocketAddr, remote: Option<SocketAddr>) -> Option<Uid> {
    // A list of sockets depends only on the byte order.
    let system = ExplicitSystemInfo {
        boot_time_secs: 0,
        ticks_per_second: 0,
        page_size: 0,
        is_little_endian: cfg!(target_endian = "little"),
    };
    let lists = SOCKET_LISTS.iter().cycle().take(ATTEMPTS * SOCKET_LISTS.len());
    let mut sockets =
        lists.filter_map(|list| TcpNetEntries::from_file(list, &system).ok()).flat_map(|list| list.0);
    let wanted = (endpoint(local), remote.map(endpoint));
    let socket = sockets.find(|socket| {
        let peer = Some(socket.remote_address).filter(|peer| peer.port() != 0);
        (endpoint(socket.local_address), peer.map(endpoint)) == wanted
    })?;
    // A socket that its program has closed has no inode, and may be listed as root's, whoever has created it.
    (socket.inode != 0).then(|| Uid::from_raw(socket.uid))
}

/// Returns an address in a form in which `::ffff:127.0.0.1` equals `127.0.0.1`.
fn endpoint(address: SocketAddr) -> (IpAddr, u16) {
    (address.ip().to_canonical(), address.port())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::owner_of_socket;

    #[test]
    fn a_socket_is_found_only_while_it_is_open() {
        for (listen, connect) in
            [("127.0.0.1", "127.0.0.1"), ("127.0.0.1", "::ffff:127.0.0.1"), ("::1", "::1")]
        {
            // The kernel may lack IPv6.
            let Ok(listener) = TcpListener::bind((listen, 0)) else { continue };
            let server = listener.local_addr().unwrap();
            let Ok(socket) = TcpStream::connect((connect, server.port())) else { continue };
            let (_accepted, client) = listener.accept().unwrap();

            for (local, remote) in [(server, None), (client, Some(server))] {
                assert_eq!(owner_of_socket(local, remote), Some(rustix::process::geteuid()));
            }
            // A listener does not stand in for a connection from its port.
            assert_eq!(owner_of_socket(server, Some(server)), None);
            drop(socket);
            assert_eq!(owner_of_socket(client, Some(server)), None);
        }
    }
}

//! Finds out which user of this machine has opened a connection to the API.
//!
//! TCP does not carry that information. But without credentials, the API listens only on a loopback address, so the
//! caller's own socket is on this machine, too. Linux lists each socket with the user who has created it.

use std::net::{IpAddr, SocketAddr};

use procfs_core::net::TcpNetEntries;
use procfs_core::{ExplicitSystemInfo, FromReadSI};
use rustix::process::{Uid, geteuid};

/// The lists of the TCP sockets. A program with an IPv6 socket, as in Java, can also connect to an IPv4 address. A
/// systemd unit may hide `/proc/net`, but not these files.
const SOCKET_LISTS: [&str; 2] = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

/// How often a socket is sought. The kernel writes a list in pieces, and may skip a socket if another closes meanwhile.
const ATTEMPTS: usize = 3;

/// Who has opened a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::api) enum Caller {
    /// The user who runs the service, or root.
    ServiceUser,
    /// Another user, or a user who is not known.
    Other,
}

impl Caller {
    /// Identifies the caller of the connection from `client` to `server`. This function blocks.
    pub(in crate::api) fn of(client: SocketAddr, server: SocketAddr) -> Self {
        match owner_of_socket(client, Some(server)) {
            Some(user) if user == geteuid() || user.is_root() => Self::ServiceUser,
            Some(_) | None => Self::Other,
        }
    }
}

/// Returns whether this system tells who has opened a connection, which macOS does not. The test is whether the system
/// names this process's user as the owner of the API's own listening socket.
#[must_use]
pub fn can_identify_callers(listener: SocketAddr) -> bool {
    owner_of_socket(listener, None) == Some(geteuid())
}

/// Returns the user of the socket at `local` that is connected to `remote`, or that listens if `remote` is `None`.
fn owner_of_socket(local: SocketAddr, remote: Option<SocketAddr>) -> Option<Uid> {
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
    use std::net::{Ipv4Addr, TcpListener, TcpStream};

    use super::{Caller, can_identify_callers};

    #[test]
    fn a_caller_is_known_only_while_its_socket_is_open() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let server = listener.local_addr().unwrap();
        assert!(can_identify_callers(server));

        let socket = TcpStream::connect(server).unwrap();
        let (_accepted, client) = listener.accept().unwrap();
        assert_eq!(Caller::of(client, server), Caller::ServiceUser);
        drop(socket);
        assert_eq!(Caller::of(client, server), Caller::Other);
    }

    #[test]
    fn a_caller_with_an_ipv6_socket_is_known() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let server = listener.local_addr().unwrap();
        // The kernel may lack IPv6.
        let Ok(_socket) = TcpStream::connect((Ipv4Addr::LOCALHOST.to_ipv6_mapped(), server.port())) else {
            return;
        };

        let (_accepted, client) = listener.accept().unwrap();
        assert_eq!(Caller::of(client, server), Caller::ServiceUser);
    }
}

//! Asks Linux which user has created a TCP socket of this machine.
//!
//! The kernel finds one socket in a few microseconds, through `sock_diag(7)`. A sandbox may forbid that request, and a
//! kernel may lack it. The socket is then sought in the lists of all sockets, which takes milliseconds.

use std::net::{IpAddr, SocketAddr};

use procfs_core::net::TcpNetEntries;
use procfs_core::{ExplicitSystemInfo, FromReadSI};
use rustix::process::Uid;

/// The lists of the TCP sockets. A program with an IPv6 socket, as in Java, can also connect to an IPv4 address. A
/// systemd unit may hide `/proc/net`, but not these files.
const SOCKET_LISTS: [&str; 2] = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

/// How often a socket is sought. The kernel writes a list in pieces, and may skip a socket if another closes meanwhile.
const ATTEMPTS: usize = 3;

/// What the kernel says about a socket.
#[derive(Debug, PartialEq, Eq)]
struct Socket {
    user: u32,
    inode: u64,
}

/// Returns the user of the socket at `local` that is connected to `remote`, or that listens if `remote` is `None`.
pub(super) fn owner_of_socket(local: SocketAddr, remote: Option<SocketAddr>) -> Option<Uid> {
    let socket = request_socket(local, remote).or_else(|| search_lists(local, remote))?;
    // A socket that its program has closed has no inode, and may be listed as root's, whoever has created it.
    (socket.inode != 0).then(|| Uid::from_raw(socket.user))
}

#[cfg(target_os = "linux")]
fn request_socket(local: SocketAddr, remote: Option<SocketAddr>) -> Option<Socket> {
    use rustix::net::{
        AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with,
    };

    const SOCK_DIAG_BY_FAMILY: u16 = 20;
    const NLM_F_REQUEST: u16 = 1;
    const IPPROTO_TCP: u8 = 6;
    const LOOPBACK_INTERFACE: u32 = 1;
    const REQUEST_LENGTH: u32 = 72;
    // The offsets in a reply, which is a `nlmsghdr` followed by an `inet_diag_msg`.
    const TYPE: usize = 4;
    const PORTS: usize = 20;
    const USER: usize = 80;
    const INODE: usize = 84;

    let is_ipv4 = local.ip().to_canonical().is_ipv4();
    let family = if is_ipv4 { AddressFamily::INET } else { AddressFamily::INET6 };
    let ports = [local.port(), remote.map_or(0, |remote| remote.port())].map(u16::to_be_bytes).concat();
    let padded = |address: SocketAddr| match address.ip().to_canonical() {
        IpAddr::V4(address) => (u128::from(address.to_bits()) << 96).to_be_bytes(),
        IpAddr::V6(address) => address.octets(),
    };
    let request: [&[u8]; _] = [
        // A `nlmsghdr`, without a sequence number or a sender.
        &REQUEST_LENGTH.to_ne_bytes(),
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &NLM_F_REQUEST.to_ne_bytes(),
        &[0; 8],
        // An `inet_diag_req_v2`, for a socket in any state and with any cookie.
        &[u8::try_from(family.as_raw()).ok()?, IPPROTO_TCP, 0, 0],
        &[0xff; 4],
        &ports,
        &padded(local),
        &remote.map(padded).unwrap_or_default(),
        &LOOPBACK_INTERFACE.to_ne_bytes(),
        &[0xff; 8],
    ];

    let kernel = socket_with(
        AddressFamily::NETLINK,
        SocketType::DGRAM,
        SocketFlags::CLOEXEC,
        Some(netlink::SOCK_DIAG),
    )
    .ok()?;
    send(&kernel, &request.concat(), SendFlags::empty()).ok()?;
    // The kernel has replied before `send` returns. The attributes after the inode are cut off.
    let mut reply = [0; INODE + 4];
    recv(&kernel, &mut reply, RecvFlags::DONTWAIT).ok()?;

    // If the connection is gone, the kernel describes any socket that listens at `local`, whose remote port is 0.
    let has = |offset: usize, bytes: &[u8]| reply.get(offset..).is_some_and(|rest| rest.starts_with(bytes));
    if !has(TYPE, &SOCK_DIAG_BY_FAMILY.to_ne_bytes()) || !has(PORTS, &ports) {
        return None;
    }
    let number = |offset: usize| Some(u32::from_ne_bytes(*reply.get(offset..)?.first_chunk()?));
    Some(Socket { user: number(USER)?, inode: number(INODE)?.into() })
}

#[cfg(not(target_os = "linux"))]
fn request_socket(_: SocketAddr, _: Option<SocketAddr>) -> Option<Socket> {
    None
}

fn search_lists(local: SocketAddr, remote: Option<SocketAddr>) -> Option<Socket> {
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
    Some(Socket { user: socket.uid, inode: socket.inode })
}

/// Returns an address in a form in which `::ffff:127.0.0.1` equals `127.0.0.1`.
fn endpoint(address: SocketAddr) -> (IpAddr, u16) {
    (address.ip().to_canonical(), address.port())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::{owner_of_socket, request_socket, search_lists};

    #[test]
    fn both_ways_find_a_socket_only_while_it_is_open() {
        for (listen, connect) in
            [("127.0.0.1", "127.0.0.1"), ("127.0.0.1", "::ffff:127.0.0.1"), ("::1", "::1")]
        {
            // The kernel may lack IPv6.
            let Ok(listener) = TcpListener::bind((listen, 0)) else { continue };
            let server = listener.local_addr().unwrap();
            let Ok(socket) = TcpStream::connect((connect, server.port())) else { continue };
            let (_accepted, client) = listener.accept().unwrap();

            for (local, remote) in [(server, None), (client, Some(server))] {
                assert_eq!(request_socket(local, remote), search_lists(local, remote), "{connect}");
                assert_eq!(owner_of_socket(local, remote), Some(rustix::process::geteuid()));
            }
            // A listener does not stand in for a connection from its port.
            assert_eq!(owner_of_socket(server, Some(server)), None);
            drop(socket);
            assert_eq!(owner_of_socket(client, Some(server)), None);
        }
    }
}

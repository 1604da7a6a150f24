//! Chooses the addresses of a clone that runs beside its source.
//!
//! All clusters of a clone family have the same certificate. If the clone's configuration had an address of the source
//! or of another clone, its clients would use that cluster without an error.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use tokio::net::TcpSocket;

use super::{CloneError, NewClone};
use crate::provisioning::init::{Names, NewCluster, Options, members};
use crate::provisioning::pki::CaChoice;
use crate::storage::settings::HashCost;
use protocol::device::Member;
use protocol::message::PORT;

/// The third octet of the first net that a clone may get, 127.0.2.0. New clusters get 127.0.1.0.
const FIRST_NET: u8 = 2;

/// The distance between the ports that are tried. It leaves room for the later members of a cluster whose HSMs have
/// consecutive ports.
const PORT_STEP: usize = 100;

/// The highest port that is tried.
const LAST_PORT: u16 = 9999;

/// The sockets at which the source's HSMs may be reached. An unspecified address, such as 0.0.0.0, stands for any.
pub(super) struct SourceAddresses(Vec<SocketAddr>);

impl SourceAddresses {
    /// `listeners` are the sockets of those `members` whose settings are known.
    pub(super) fn new(members: &[Member], listeners: Vec<SocketAddr>) -> Self {
        let mut source = Self(listeners);
        // If one member listens on all interfaces, the members whose settings are unknown probably do so too.
        let is_on_all_interfaces = source.is_on_all_interfaces();

        for member in members {
            let address = match member.hostname.parse() {
                Ok(address) if !is_on_all_interfaces => address,
                Err(_) if member.hostname.eq_ignore_ascii_case("localhost") => Ipv4Addr::LOCALHOST.into(),
                Ok(_) | Err(_) => Ipv4Addr::UNSPECIFIED.into(),
            };
            source.0.push(SocketAddr::new(address, member.port));
        }
        source
    }

    fn is_on_all_interfaces(&self) -> bool {
        self.0.iter().any(|socket| socket.ip().is_unspecified())
    }

    fn has_address(&self, address: Ipv4Addr) -> bool {
        self.0.iter().any(|socket| socket.ip() == address)
    }

    /// Returns whether a connection could reach either the source or an HSM that listens on `socket`.
    fn overlaps(&self, socket: SocketAddr) -> bool {
        // A client resolves the name `localhost` to either of two addresses, so those count as one.
        let unified = |address: IpAddr| {
            if address == Ipv6Addr::LOCALHOST { Ipv4Addr::LOCALHOST.into() } else { address }
        };
        let mut on_same_port = self.0.iter().filter(|own| own.port() == socket.port()).map(SocketAddr::ip);
        on_same_port.any(|own| {
            own.is_unspecified() || socket.ip().is_unspecified() || unified(own) == unified(socket.ip())
        })
    }
}

/// Returns the parameters of a clone of `nodes` HSMs. What `wanted` leaves open is chosen so that no address is taken.
pub(super) fn choose_addresses(
    source: &SourceAddresses,
    wanted: &NewClone,
    nodes: u32,
    options: &Options,
) -> Result<NewCluster, CloneError> {
    let on_port = |port| {
        let net = wanted.net.unwrap_or_else(|| free_net(source, port));
        // A clone keeps the cost of password hashes and the CA of its source, so the last two values are not used.
        let cluster = NewCluster {
            nodes,
            net,
            port,
            names: Names::Random,
            password_hash: HashCost::default(),
            vouching: CaChoice::MadeHere,
        };
        check_free(source, &cluster, options).map(|()| cluster)
    };

    // If the user has named a net that is taken, another net is the remedy, and not another port. That does not hold if
    // the source has its port on every net.
    let has_fixed_port = wanted.port.is_some() || (wanted.net.is_some() && !source.is_on_all_interfaces());
    if has_fixed_port {
        return on_port(wanted.port.unwrap_or(PORT));
    }

    let first_free = (PORT..=LAST_PORT).step_by(PORT_STEP).find_map(|port| on_port(port).ok());
    // If no port is free, report what is in the way on the first one.
    first_free.map_or_else(|| on_port(PORT), Ok)
}

/// Returns the first net in which the source has no address, and nothing listens on the port. If there is no such net,
/// returns 127.0.2.0.
fn free_net(source: &SourceAddresses, port: u16) -> Ipv4Addr {
    let is_taken = |address: Ipv4Addr| source.has_address(address) || is_in_use((address, port).into());
    let is_free = |net: &u8| !(1..u8::MAX).any(|host| is_taken(Ipv4Addr::new(127, 0, *net, host)));
    Ipv4Addr::new(127, 0, (FIRST_NET..=u8::MAX).find(is_free).unwrap_or(FIRST_NET), 0)
}

fn check_free(source: &SourceAddresses, cluster: &NewCluster, options: &Options) -> Result<(), CloneError> {
    for member in members(cluster, options)? {
        let socket = options.listen_address(&member)?;
        if source.overlaps(socket) {
            return Err(CloneError::AddressOfSource(socket));
        }
        if is_in_use(socket) {
            return Err(CloneError::AddressInUse(socket));
        }
    }
    Ok(())
}

/// Returns whether a program listens on a socket. An address that this host lacks is not in use, because the clone may
/// be meant for another host.
fn is_in_use(socket: SocketAddr) -> bool {
    // The probe is bound, but does not listen. So it takes no connection, and keeps no HSM from starting meanwhile.
    let bind = || -> io::Result<()> {
        let probe = if socket.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
        probe.set_reuseaddr(true)?;
        probe.bind(socket)
    };
    bind().is_err_and(|error| error.kind() == ErrorKind::AddrInUse)
}

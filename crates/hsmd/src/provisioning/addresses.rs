//! Tells whether an address is taken by a cluster, which may be stopped.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use protocol::device::Member;

/// The sockets at which a cluster's HSMs may be reached. An unspecified address, such as 0.0.0.0, stands for any.
pub(super) struct Addresses(Vec<SocketAddr>);

impl Addresses {
    /// `listeners` are the sockets of those `members` whose settings are known.
    pub(super) fn new(members: &[Member], listeners: Vec<SocketAddr>) -> Self {
        let mut addresses = Self(listeners);
        // If one member listens on all interfaces, the members whose settings are unknown probably do so too.
        let is_on_all_interfaces = addresses.is_on_all_interfaces();

        for member in members {
            let address = match member.hostname.parse() {
                Ok(address) if !is_on_all_interfaces => address,
                Err(_) if member.hostname.eq_ignore_ascii_case("localhost") => Ipv4Addr::LOCALHOST.into(),
                Ok(_) | Err(_) => Ipv4Addr::UNSPECIFIED.into(),
            };
            addresses.0.push(SocketAddr::new(address, member.port));
        }
        addresses
    }

    pub(super) fn is_on_all_interfaces(&self) -> bool {
        self.0.iter().any(|socket| socket.ip().is_unspecified())
    }

    pub(super) fn has_address(&self, address: Ipv4Addr) -> bool {
        self.0.iter().any(|socket| socket.ip() == address)
    }

    /// Returns whether a connection could reach either the cluster or an HSM that listens on `socket`.
    pub(super) fn overlaps(&self, socket: SocketAddr) -> bool {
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

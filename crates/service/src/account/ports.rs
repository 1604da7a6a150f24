//! The ports on which HSMs can be reached from other machines, or from outside a container.
//!
//! An HSM's own address is a loopback address. With `--hsm-ports`, each HSM also listens on all interfaces, on a port
//! of its own.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::net::{HOSTS, NETS};

/// A range of ports on all interfaces. An HSM's port depends only on its address, so it can be published before the HSM
/// exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ports {
    first: u16,
    last: u16,
}

impl Ports {
    /// Parses a range such as `20000-20199`.
    ///
    /// # Errors
    ///
    /// Fails unless the text is two non-zero ports in ascending order.
    pub fn parse(text: &str) -> Result<Self, String> {
        let invalid = || "not a range of ports, such as 20000-20199".to_owned();
        let (first, last) = text.split_once('-').ok_or_else(invalid)?;
        let port = |text: &str| text.parse().ok().filter(|port| *port > 0).ok_or_else(invalid);
        let first = port(first)?;
        let last = port(last)?;
        if first > last { Err(invalid()) } else { Ok(Self { first, last }) }
    }

    /// Returns the address on all interfaces for the HSM with this loopback address, or `None` if the HSM gets no port.
    ///
    /// A loopback address has the form 127.NET.ZONE.HOST, and the first one is 127.10.1.4. The port is the first of the
    /// range, plus 100 for each earlier NET, 10 for each earlier ZONE, and 1 for each earlier HOST. In the range
    /// 20000-20199, 127.11.2.5 thus gets port 20111. An HSM gets no port if that would be beyond the range, or if its
    /// ZONE or HOST is beyond the tenth.
    pub(super) fn published(self, hsm: SocketAddr) -> Option<SocketAddr> {
        let IpAddr::V4(address) = hsm.ip() else { return None };
        let [_, net, zone, host] = address.octets();
        let digits =
            [net.checked_sub(*NETS.start())?, zone.checked_sub(1)?, host.checked_sub(*HOSTS.start())?];
        let [cluster, zone, hsm] = digits.map(u16::from);
        if zone > 9 || hsm > 9 {
            return None;
        }
        let port = self.first.checked_add(cluster.checked_mul(100)?)?.checked_add(zone * 10 + hsm)?;
        (port <= self.last).then(|| (Ipv4Addr::UNSPECIFIED, port).into())
    }
}

#[cfg(test)]
mod tests {
    use super::Ports;

    #[test]
    fn a_port_follows_from_the_address() {
        let ports = Ports::parse("20000-20199").unwrap();
        let port = |address: &str| ports.published(address.parse().unwrap()).map(|address| address.port());
        assert_eq!(port("127.10.1.4:2225"), Some(20000));
        assert_eq!(port("127.10.2.5:2225"), Some(20011));
        assert_eq!(port("127.11.1.13:2225"), Some(20109));
        assert_eq!(port("127.11.1.14:2225"), None);
        assert_eq!(port("127.12.1.4:2225"), None);
        assert_eq!(port("127.0.1.1:2225"), None);
    }

    #[test]
    fn a_range_has_two_ends_in_order() {
        for invalid in ["", "20000", "20000-", "-20000", "20001-20000", "0-10", "1-65536", "a-b", "1-2-3"] {
            assert!(Ports::parse(invalid).is_err(), "{invalid}");
        }
        assert!(Ports::parse("20000-20000").is_ok());
    }
}

//! Refuses an HSM that is not of the cluster which the configuration file is meant for, its [`Home`].
//!
//! TLS cannot do that, because a clone has its source's certificate. A clone has its own cluster ID, but a copy of a
//! cluster's directory even has its original's. So an HSM on this host must also run from the right directory.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpStream, UdpSocket};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;

use super::Dial;
use files::config::{self, Home};
use files::layout::{CONTROL_SOCKET, SETTINGS, present_hsm_directories};
use files::{FileId, limit, read_regular_text, shell_argument};
use protocol::device::Member;
use wire::cluster_name::{cluster_id, read_cluster_name};
use wire::link::Link;

/// The addresses in the settings of an HSM.
#[derive(Deserialize)]
struct Addresses {
    listen: SocketAddr,
    members: Vec<Member>,
}

impl Dial {
    /// Returns why a new link must not be used, if it has led to an HSM that does not belong to this server's home.
    ///
    /// The home is examined anew for each link, because its members may change while a client runs.
    pub(super) fn refusal_by_home(&self, link: &mut Link) -> Option<String> {
        // In a rehearsal, every HSM that responds is a copy, and is meant to be one.
        let Home(directory) = self.home.as_ref().filter(|_| !files::rehearsal::is_active())?;
        let hsms = present_hsm_directories(directory);
        let is_member = hsms.iter().any(|hsm| FileId::of(hsm) == Some(link.directory()));
        let is_wrong = !is_member && self.takes_place_of_member(&hsms, link);
        is_wrong.then(|| {
            format!(
                "another cluster or a copy is at this address, not {}; name that cluster's own directory, or stop \
                 that cluster",
                shell_argument(directory)
            )
        })
    }

    /// Returns whether the HSM of a link, which runs from none of the directories `hsms`, has the address of a member
    /// without being that member. A directory that this user cannot read gives no evidence.
    fn takes_place_of_member(&self, hsms: &[PathBuf], link: &mut Link) -> bool {
        let Some(peer) = link.peer() else { return false };
        let settings: Vec<_> = hsms.iter().filter_map(|hsm| Some((hsm, read_addresses(hsm)?))).collect();
        if settings.iter().any(|(_, addresses)| covers(addresses.listen, peer)) && is_local(peer.ip()) {
            return true;
        }

        // The member runs on another host, or its directory lies elsewhere. Only its cluster can be compared then. A
        // copy has its original's ID, but is betrayed by a stopped member whose address answers.
        let is_dialed = |member: &Member| {
            self.is_at(member) || (member.hostname == peer.ip().to_string() && member.port == peer.port())
        };
        let ids: Vec<_> =
            hsms.iter().filter_map(|hsm| Some(cluster_id(&read_cluster_name(hsm).ok()?))).collect();
        let is_other_cluster = !ids.is_empty() && !ids.contains(&link.cluster_id());
        settings.iter().flat_map(|(_, addresses)| &addresses.members).any(is_dialed)
            && (is_other_cluster
                || settings.iter().any(|(hsm, addresses)| is_displaced(hsm, addresses.listen)))
    }
}

/// Returns whether the HSM of a directory is stopped, while another program listens on its address.
fn is_displaced(hsm: &Path, listen: SocketAddr) -> bool {
    /// An address of this host accepts or refuses a connection at once.
    const TIMEOUT: Duration = Duration::from_millis(100);
    let is_stopped = UnixStream::connect(hsm.join(CONTROL_SOCKET))
        .is_err_and(|error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused));
    is_stopped && is_local(listen.ip()) && TcpStream::connect_timeout(&listen, TIMEOUT).is_ok()
}

/// Returns whether a listener on `listen` gets the connections to an address of this host. For example, a listener on
/// `0.0.0.0:2225` gets those to `127.0.0.1:2225`.
#[must_use]
pub fn covers(listen: SocketAddr, address: SocketAddr) -> bool {
    listen.port() == address.port() && (listen.ip().is_unspecified() || listen.ip() == address.ip())
}

/// Returns whether an address is known to be this host's.
fn is_local(address: IpAddr) -> bool {
    // A socket can be bound only to an address of this host, unless the host allows any address, as load balancers do.
    // It then also allows this address, which is reserved for documentation.
    const NOBODYS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 213);
    let can_bind = |address: IpAddr| UdpSocket::bind((address, 0)).is_ok();
    address.is_loopback() || (can_bind(address) && !can_bind(NOBODYS.into()))
}

fn read_addresses(hsm: &Path) -> Option<Addresses> {
    let path = hsm.join(SETTINGS);
    let (addresses, _warnings) = config::read(&path, &read_regular_text(&path, limit::CONFIG).ok()?).ok()?;
    Some(addresses)
}

//! Allocates the loopback addresses of HSMs.
//!
//! An address has the form 127.NET.ZONE.HOST. Each cluster has its own NET, ZONE is 1 for Availability Zone a, 2 for
//! zone b and so on, and HOST tells the HSMs in a zone apart. The first HSM in zone b of the first cluster is
//! 127.10.2.4.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};

use super::state::{Cluster, Phase, State};
use crate::error::ApiError;
use crate::model::names::{AvailabilityZone, IpAddress};

/// The second octets that clusters may use. `hsmd cluster init` and `--dev` use 127.0.x.y.
pub(super) const NETS: std::ops::RangeInclusive<u8> = 10..=250;

/// The last octets that HSMs may use. As in a subnet of a VPC, those below 4 are reserved.
pub(super) const HOSTS: std::ops::RangeInclusive<u8> = 4..=254;

/// Finds a second octet for a new cluster that neither another cluster nor another account on this machine uses.
pub(super) fn free_net(state: &State, port: u16) -> Result<u8, ApiError> {
    let is_alive = |cluster: &&Cluster| cluster.phase != Phase::Deleted || !cluster.hsms.is_empty();
    let taken: BTreeSet<u8> = state.clusters.values().filter(is_alive).map(|cluster| cluster.net).collect();
    // Another account's use of a network is detected only by trying to bind the network's first HSM address.
    let is_unused = |net: &u8| is_free(Ipv4Addr::new(127, *net, 1, *HOSTS.start()), port);
    let free = NETS.filter(|net| !taken.contains(net)).find(is_unused);
    free.ok_or_else(|| ApiError::Service("No network is left for another cluster.".to_owned()))
}

/// Validates the requested address of a new HSM, or else finds the first free one.
pub(super) fn free_address(
    cluster: &Cluster,
    zone: &AvailabilityZone,
    wanted: Option<&IpAddress>,
    port: u16,
) -> Result<Ipv4Addr, ApiError> {
    let subnet = subnet(cluster, zone);
    let taken: BTreeSet<Ipv4Addr> = cluster.hsms.values().map(|hsm| hsm.address).collect();

    let Some(wanted) = wanted else {
        let free = |address: &Ipv4Addr| !taken.contains(address) && is_free(*address, port);
        let found = HOSTS.map(|host| address(subnet, host)).find(free);
        let exhausted = || {
            ApiError::Service(format!(
                "No address is free in the subnet of {zone}, {}/24.",
                address(subnet, 0)
            ))
        };
        return found.ok_or_else(exhausted);
    };

    let requested: Ipv4Addr = wanted
        .as_str()
        .parse()
        .map_err(|_| ApiError::invalid(format!("{wanted} is not an IPv4 address.")))?;
    let [_, _, _, host] = requested.octets();
    let is_in_subnet = requested == address(subnet, host);
    if !is_in_subnet || !HOSTS.contains(&host) {
        let [first, last] = [HOSTS.start(), HOSTS.end()].map(|host| address(subnet, *host));
        let reason =
            format!("IP address {requested} is not in the subnet of {zone}: use one of {first} to {last}.");
        return Err(ApiError::InvalidRequest(reason));
    }

    if taken.contains(&requested) || !is_free(requested, port) {
        return Err(ApiError::InvalidRequest(format!(
            "IP address {requested} is already in use (port {port})."
        )));
    }
    Ok(requested)
}

/// Returns the first three octets of a cluster's addresses in a zone, such as 127.10.2 for `us-east-1b`.
fn subnet(cluster: &Cluster, zone: &AvailabilityZone) -> [u8; 3] {
    let letter = zone.as_str().bytes().last().unwrap_or(b'a');
    [127, cluster.net, letter.saturating_sub(b'a').saturating_add(1)]
}

fn address([first, second, third]: [u8; 3], host: u8) -> Ipv4Addr {
    Ipv4Addr::new(first, second, third, host)
}

/// Returns whether the address can be bound. If another process binds it later, the HSM's start reports that.
fn is_free(address: Ipv4Addr, port: u16) -> bool {
    TcpListener::bind(SocketAddr::from((address, port))).is_ok()
}

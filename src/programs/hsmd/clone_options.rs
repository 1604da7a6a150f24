//! Finds the options with which `hsmd cluster init --from-backup` creates a clone that can run beside its source.
//! `hsmd restore` advises that command if the backup's own addresses are taken.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use files::shell_argument;
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::init::{Names, NewCluster, Options};
use hsmd::provisioning::pki::CaChoice;
use hsmd::provisioning::placement::collision_warning;
use hsmd::storage::settings::{HashCost, Settings};
use protocol::message::PORT;

/// The third octet of the first net that is tried, 127.0.2.0. New clusters get 127.0.1.0.
const FIRST_NET: u8 = 2;

/// If another net does not help, the ports 2225, 2325 and so on are tried.
const PORT_STEP: usize = 100;
const LAST_PORT: u16 = 9999;

/// A node ID that no HSM can have. With this ID, only the addresses of a clone can collide.
const NO_NODE: u32 = u32::MAX;

/// The number of node IDs that are tried.
const MAX_NODE_IDS: usize = 1000;

/// Returns options such as `--nodes 3 --net 127.0.2.0 --first-node 3` for a clone in `dir`, or `None` if no values are
/// free. `first_node` is the user's own choice, which is kept.
pub(super) fn find(dir: &Path, backup: &Backup, first_node: Option<u32>) -> Option<String> {
    let members = &backup.settings.members;
    let nodes = u32::try_from(members.len()).ok()?;
    let mut options = Options::default();
    options.host = host_to_keep(&backup.settings);
    // Addresses and node IDs are free if `hsmd cluster init` would not warn of them.
    let is_free = |clone: &NewCluster, first_node| {
        collision_warning(dir, clone, backup, Some(first_node), &options).is_none()
    };

    let may_keep_port = options.host.is_none() && !backup.settings.listen.ip().is_unspecified();
    let same_port = may_keep_port.then_some(members.first()?.port);
    let clone = candidates(nodes, same_port).find(|clone| is_free(clone, NO_NODE))?;
    let after_source = members.iter().map(|member| member.node_id).max()?.saturating_add(1);
    let free_node = || (after_source..NO_NODE).take(MAX_NODE_IDS).find(|id| is_free(&clone, *id));
    let first_node = first_node.or_else(free_node)?;

    let place = match &options.host {
        Some(host) => format!("--host {}", shell_argument(host)),
        None => format!("--net {}", clone.net),
    };
    let port = if clone.port == PORT { String::new() } else { format!(" --port {}", clone.port) };
    Some(format!("--nodes {nodes} {place}{port} --first-node {first_node}"))
}

/// Returns the host that all HSMs of the source share, if the clone should have that host too, because its clients may
/// reach no other.
fn host_to_keep(Settings { members, listen, .. }: &Settings) -> Option<String> {
    let host = &members.first()?.hostname;
    let is_shared = members.iter().all(|member| member.hostname == *host);
    let is_suitable = match host.parse::<IpAddr>() {
        Ok(address) if address.is_unspecified() => false,
        // The clone of a single HSM at an address such as 127.0.1.1 can have a net of its own.
        Ok(address) if address.is_loopback() => members.len() > 1 || address == Ipv4Addr::LOCALHOST,
        Err(_) if host.eq_ignore_ascii_case("localhost") => true,
        // With any other `--host`, the clone listens on all interfaces. It must not be more exposed than its source.
        Ok(_) | Err(_) => listen.ip().is_unspecified(),
    };
    (is_shared && is_suitable).then(|| host.clone())
}

/// Returns the clusters to try: first on other nets with `same_port`, if that is given, and then on other ports.
fn candidates(nodes: u32, same_port: Option<u16>) -> impl Iterator<Item = NewCluster> {
    let other_nets = (FIRST_NET..=u8::MAX).filter_map(move |net| Some((net, same_port?)));
    let other_ports = (PORT..=LAST_PORT).step_by(PORT_STEP).map(|port| (FIRST_NET, port));
    // `names`, `password_hash` and `vouching` have no effect on the addresses.
    other_nets.chain(other_ports).map(move |(net, port)| NewCluster {
        nodes,
        net: Ipv4Addr::new(127, 0, net, 0),
        port,
        names: Names::Random,
        password_hash: HashCost::default(),
        vouching: CaChoice::MadeHere,
    })
}

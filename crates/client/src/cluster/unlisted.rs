//! Finds the HSMs of a cluster that are missing from the configuration, and that changes would therefore not reach.
//!
//! The *members* of a cluster are its HSMs, as one of them lists them, each with an address and a node ID. An *entry*
//! is an address in the configuration. For each enabled address, the [`Cluster`] has a *server*, which connects to that
//! address. The *source* is the server that has supplied a list of members.
//!
//! A member is first looked for among the entries by its address. Behind a tunnel or a port mapping, a member has
//! another address than the listed one. So the servers at other addresses are then matched with members by their
//! cluster and node ID. The node ID also decides if a host name resolves to the addresses of several members, because
//! the server with that name connects to only one of them.

use std::net::IpAddr;
use std::sync::Arc;

use tokio::net::lookup_host;

use super::{Cluster, Dial, Server, members};
use crate::interrupt::Interrupt;
use files::config::{Config, ServerConfig};
use protocol::device::{DescribePartition, ListMembers, Member};
use wire::Limits;
use wire::link::Address;

/// The HSMs that a server lists as members of its cluster, and that the configuration lacks.
pub struct UnlistedMembers {
    /// The server that named them.
    #[doc(alias = "source")]
    pub asked: Arc<Dial>,
    /// The missing members, in the order of their node ids; never empty.
    pub members: Vec<Member>,
    /// Whether the configuration has HSMs of one cluster only.
    pub clusters: Clusters,
}

/// Whether the HSMs of a configuration are one cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clusters {
    /// All belong to the cluster of the server that listed the members.
    One,
    /// Some belong to other clusters, or may do so. For example, an operator lists HSMs of a cluster and of its clone
    /// in order to copy between them.
    Several,
}

/// The members of one cluster, as a server has listed them.
struct MemberList {
    /// The number of that server.
    source: usize,
    dial: Arc<Dial>,
    members: Vec<Member>,
}

/// Returns the first result of [`all_unlisted`].
pub async fn unlisted(cluster: &mut Cluster, config: &Config) -> Option<UnlistedMembers> {
    all_unlisted(cluster, config).await.into_iter().next()
}

/// Returns the members that the configuration lacks, with one result for each cluster that has any. The members are
/// requested from a server of that cluster which has authenticated. A cluster whose servers do not respond is left out.
pub async fn all_unlisted(cluster: &mut Cluster, config: &Config) -> Vec<UnlistedMembers> {
    let mut lists: Vec<MemberList> = Vec::new();
    for number in cluster.server_numbers() {
        let server =
            cluster.servers().get(number).filter(|server| server.is_trusted() && server.is_connected());
        let Some(dial) = server.map(Server::dial) else { continue };
        // A server at the address of a known member would only repeat a list.
        if lists.iter().flat_map(|list| &list.members).any(|member| dial.is_at(member)) {
            continue;
        }

        match members::request_members(cluster, number).await {
            Ok(members) => {
                // A server that is configured by its host name passes the check above, and may still repeat a list. But
                // an equal list alone does not prove that, because clusters on different networks may list the same
                // addresses.
                let is_known = lists.iter().any(|list| {
                    list.members == members && in_same_cluster(cluster, number, list.source) != Some(false)
                });
                if !is_known {
                    lists.push(MemberList { source: number, dial, members });
                }
            }
            Err(reason) => tracing::debug!(number, reason, "the members are not known"),
        }
    }

    let is_single_cluster = lists.len() == 1;
    let mut unlisted = Vec::new();
    for MemberList { source, dial, members } in lists {
        let (missing, clusters) = missing_members(cluster, config, source, &members).await;
        let clusters = if is_single_cluster { clusters } else { Clusters::Several };
        if !missing.is_empty() {
            unlisted.push(UnlistedMembers { asked: dial, members: missing, clusters });
        }
    }

    unlisted
}

/// The other members of a server's cluster.
#[derive(Default)]
pub struct Peers {
    /// The server numbers of the members that are configured. They are recognized by their addresses or their node IDs.
    pub listed: Vec<usize>,
    /// The addresses of the members that are not configured.
    pub unlisted: Vec<Dial>,
}

/// Requests the other members of the cluster of server `number`. The result is empty if that server does not respond.
pub async fn peers(cluster: &mut Cluster, config: &Config, number: usize) -> Peers {
    peers_of_each(cluster, config, &[number]).await.pop().unwrap_or_default()
}

/// Returns the [`peers`] of each of these servers, which get their requests concurrently.
pub async fn peers_of_each(cluster: &mut Cluster, config: &Config, numbers: &[usize]) -> Vec<Peers> {
    let mut responses = cluster.read(numbers, ListMembers).await.unwrap_or_default().into_iter();
    let mut all = Vec::new();
    for number in numbers {
        let members = responses.next().and_then(Result::ok).unwrap_or_default();
        all.push(peers_among(cluster, config, *number, members).await);
    }
    all
}

async fn peers_among(
    cluster: &mut Cluster,
    config: &Config,
    number: usize,
    mut members: Vec<Member>,
) -> Peers {
    members.sort_by_key(|member| member.node_id);
    let Some(dial) = cluster.servers().get(number).map(Server::dial) else { return Peers::default() };
    let (unlisted, _) = missing_members(cluster, config, number, &members).await;

    let is_member = |server: &&Server| {
        members
            .iter()
            .any(|member| server.dial().is_at(member) || has_led_to(cluster, number, server, member))
    };
    let others = cluster.servers().iter().filter(|server| server.number() != number);
    let listed = others.filter(is_member).map(Server::number).collect();
    Peers { listed, unlisted: unlisted.iter().map(|member| dial.with_address_of(member)).collect() }
}

/// Returns the enabled servers of a configuration, followed by all other members of their clusters. A server that does
/// not respond, or does not authenticate, adds none.
///
/// If a server's host name resolves to the addresses of several members, the name is replaced with the address of the
/// member that has responded. The other members are added as servers of their own. With a name server that rotates its
/// answers, the name could otherwise lead to one of those next time, and two servers would be the same HSM.
pub async fn with_all_members(config: &Config, limits: Limits) -> Config {
    let (entries, dials): (Vec<_>, Vec<_>) =
        config.servers().filter_map(|entry| Some((entry, Dial::new(entry).ok()?))).unzip();
    let mut cluster = Cluster::new(dials, limits, Interrupt::default());
    cluster.open(&cluster.server_numbers(), |_| (), |_, _| ()).await;

    // A server that has not authenticated may be an impostor, which would list servers of its own as members.
    let trusted: Vec<_> =
        cluster.servers().iter().filter(|server| server.is_trusted()).map(Server::number).collect();
    let lists = cluster.read(&trusted, ListMembers).await.unwrap_or_default();

    let mut servers: Vec<ServerConfig> = config.servers().cloned().collect();
    for (number, members) in trusted.into_iter().zip(lists) {
        let (Some(entry), Ok(mut members)) = (entries.get(number), members) else { continue };
        members.sort_by_key(|member| member.node_id);
        let (missing, _) =
            missing_members(&mut cluster, &Config::of(servers.clone()), number, &members).await;
        servers.extend(missing.iter().map(|member| entry.sibling_at(&member.hostname, member.port)));

        if let Some(reached) = member_behind_shared_name(&cluster, number, entry, &members).await
            && let Some(server) = servers.iter_mut().find(|server| server.is_at(&entry.hostname, entry.port))
        {
            server.hostname = reached.hostname;
        }
    }

    cluster.close().await;
    Config::of(servers)
}

/// Returns the member that server `number` has led to, if the host name of its `entry` has the addresses of several
/// members.
async fn member_behind_shared_name(
    cluster: &Cluster,
    number: usize,
    entry: &ServerConfig,
    members: &[Member],
) -> Option<Member> {
    let reached_node = node_id(cluster.servers().get(number)?)?;
    let named = members_with_name(entry, members).await;
    if named.len() < 2 {
        return None;
    }
    named.into_iter().find(|member| member.node_id == reached_node)
}

impl Dial {
    /// Returns whether this is the address of a member.
    #[must_use]
    pub fn is_at(&self, member: &Member) -> bool {
        self.hostname == member.hostname && self.port == member.port
    }

    /// Returns the same credentials with the address of another member.
    pub(crate) fn with_address_of(&self, Member { hostname, port, .. }: &Member) -> Self {
        let address = Address::Named(hostname.clone(), *port);
        Self { name: hostname.clone(), hostname: hostname.clone(), port: *port, address, ..self.clone() }
    }
}

/// Returns the members of the cluster of server `source` that no entry of the configuration names, and that no server
/// has led to.
pub(super) async fn missing_members(
    cluster: &mut Cluster,
    config: &Config,
    source: usize,
    members: &[Member],
) -> (Vec<Member>, Clusters) {
    // If an entry is a tunnel, its address is no member's, so `missing_from_config` returns `Clusters::Several`. That
    // result is kept even if the node ID then shows a member behind the tunnel. With `Clusters::One`, the operator
    // would be advised to run `configure --cmu`, which would replace the tunnel's address.
    let (mut missing, clusters) = missing_from_config(cluster, config, source, members).await;
    if !missing.is_empty() {
        request_node_ids(cluster, source, members).await;
        missing.retain(|member| {
            !cluster.servers().iter().any(|server| has_led_to(cluster, source, server, member))
        });
    }
    (missing, clusters)
}

/// Requests the unknown node IDs of the servers that are in the cluster of `source`, but at no member's address.
async fn request_node_ids(cluster: &mut Cluster, source: usize, members: &[Member]) {
    let is_unidentified = |server: &&Server| {
        server.is_trusted()
            && node_id(server).is_none()
            && in_same_cluster(cluster, source, server.number()) == Some(true)
            && !members.iter().any(|member| server.dial().is_at(member))
    };
    let scope: Vec<_> = cluster.servers().iter().filter(is_unidentified).map(Server::number).collect();
    let responses = cluster.uncounted(async |cluster| cluster.read(&scope, DescribePartition).await).await;

    for (number, response) in scope.iter().zip(responses.unwrap_or_default()) {
        let reached = cluster.servers.get_mut(*number).and_then(|server| server.history.latest.as_mut());
        if let (Some(reached), Ok(partition)) = (reached, response) {
            reached.node_id = Some(partition.node_id);
        }
    }
}

/// Returns whether a server has last led to this member of the cluster of `source`.
fn has_led_to(cluster: &Cluster, source: usize, server: &Server, member: &Member) -> bool {
    node_id(server) == Some(member.node_id) && in_same_cluster(cluster, source, server.number()) == Some(true)
}

fn node_id(server: &Server) -> Option<u32> {
    server.history.latest.as_ref()?.node_id
}

/// Returns whether two servers have last led to the same cluster. Returns `None` if either was never reached.
pub(super) fn in_same_cluster(cluster: &Cluster, one: usize, other: usize) -> Option<bool> {
    let latest = |number: usize| cluster.servers().get(number)?.history.latest.as_ref();
    Some(latest(one)?.cluster == latest(other)?.cluster)
}

/// Returns the members of the cluster of `source` that no entry of the configuration stands for, by its address or its
/// host name.
///
/// The second result is `Clusters::Several` if some entry stands for no member. It is meaningful only if members are
/// missing, because the search stops as soon as all are found.
///
/// A host name stands for all members whose addresses it has, unless its server is known to lead elsewhere.
async fn missing_from_config(
    cluster: &mut Cluster,
    config: &Config,
    source: usize,
    members: &[Member],
) -> (Vec<Member>, Clusters) {
    let is_at = |entry: &ServerConfig, member: &Member| entry.is_at(&member.hostname, member.port);
    let mut missing = members.to_vec();
    let mut clusters = Clusters::One;
    missing.retain(|member| !config.entries().iter().any(|entry| is_at(entry, member)));

    // Members are listed by address. Host names are looked up last, and only while members remain: a slow name server
    // must not delay the start of a console whose configuration lists addresses.
    for entry in config.entries().iter().filter(|entry| !members.iter().any(|member| is_at(entry, member))) {
        if missing.is_empty() {
            break;
        }
        let mut named = members_with_name(entry, members).await;
        if named.len() > 1 {
            request_node_ids(cluster, source, members).await;
        }
        named.retain(|member| may_lead_to(cluster, source, entry, member));
        if named.is_empty() {
            clusters = Clusters::Several;
        }
        missing.retain(|member| !named.contains(member));
    }
    (missing, clusters)
}

/// Returns the members that have the port of an entry, and one of the addresses of its host name. There are none if the
/// entry has an IP address instead of a name, or if the name cannot be resolved.
pub(super) async fn members_with_name(entry: &ServerConfig, members: &[Member]) -> Vec<Member> {
    if entry.hostname.parse::<IpAddr>().is_ok() {
        return Vec::new();
    }
    let Ok(found) = lookup_host((entry.hostname.as_str(), entry.port)).await else { return Vec::new() };

    let addresses: Vec<_> = found.map(|address| address.ip().to_string()).collect();
    let has_name = |member: &&Member| member.port == entry.port && addresses.contains(&member.hostname);
    members.iter().filter(has_name).cloned().collect()
}

/// Returns whether an entry may lead to this member of the cluster of `source`. That is ruled out only if the entry's
/// server has last led to another cluster, or to another node ID.
fn may_lead_to(cluster: &Cluster, source: usize, entry: &ServerConfig, member: &Member) -> bool {
    let is_of_entry = |server: &&Server| entry.is_at(&server.dial().hostname, server.dial().port);
    let leads_elsewhere = |server: &&Server| {
        let is_other_cluster = in_same_cluster(cluster, source, server.number()) == Some(false);
        let is_other_node = node_id(server).is_some_and(|node_id| node_id != member.node_id);
        is_other_cluster || is_other_node
    };

    // A disabled entry has no server, so nothing is ruled out. If several servers have the entry's address, the member
    // is ruled out only if all of them lead elsewhere.
    let servers: Vec<_> = cluster.servers().iter().filter(is_of_entry).collect();
    servers.is_empty() || !servers.iter().all(leads_elsewhere)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{Cluster, Clusters, Interrupt, Limits, missing_from_config};
    use files::config::{Config, ServerConfig};
    use protocol::device::Member;

    /// Returns a cluster without servers, so that only the configuration decides.
    fn no_servers() -> Cluster {
        Cluster::new(Vec::new(), Limits::default(), Interrupt::default())
    }

    #[tokio::test]
    async fn a_member_is_known_by_address_and_port_even_if_listed_by_name() {
        let member = |hostname: &str, port| Member { node_id: 0, hostname: hostname.to_owned(), port };
        let members = ["10.0.0.1", "127.0.0.1", "127.0.0.2"].map(|hostname| member(hostname, 2225));
        let config = |entries: &[(&str, u16)]| {
            Config::of(
                entries.iter().map(|(hostname, port)| ServerConfig::new(hostname, *port, Path::new(""))),
            )
        };
        for (entries, missing) in [
            (&[("10.0.0.1", 2225), ("localhost", 2225)][..], &members[2..]),
            (&[("10.0.0.1", 2225), ("localhost", 2226)], &members[1..]),
            (&[("10.0.0.1", 2226), ("127.0.0.1", 2225), ("127.0.0.2", 2225)], &members[..1]),
            (&[("127.0.0.2", 2225), ("127.0.0.1", 2225), ("10.0.0.1", 2225)], &[]),
        ] {
            let (found, clusters) =
                missing_from_config(&mut no_servers(), &config(entries), 0, &members).await;
            assert_eq!(found, missing, "{entries:?}");
            let is_foreign = |(_, port): &(&str, u16)| *port != 2225;
            let is_known = missing.is_empty() || !entries.iter().any(is_foreign);
            assert_eq!(clusters == Clusters::One, is_known, "{entries:?}");
        }
    }

    #[tokio::test]
    async fn an_entry_that_is_no_member_is_of_another_cluster() {
        let member = |hostname: &str| Member { node_id: 0, hostname: hostname.to_owned(), port: 2225 };
        let members = || ["10.0.0.1", "10.0.0.2"].map(member).to_vec();
        for (other, expected) in
            [("10.0.0.1", Clusters::One), ("10.9.0.1", Clusters::Several), ("no.invalid", Clusters::Several)]
        {
            let entries = ["10.0.0.1", other].map(|name| ServerConfig::new(name, 2225, Path::new("")));
            let config = Config::of(entries.into_iter());
            let (missing, clusters) = missing_from_config(&mut no_servers(), &config, 0, &members()).await;
            assert_eq!((missing, clusters), (vec![member("10.0.0.2")], expected), "{other}");
        }
    }
}

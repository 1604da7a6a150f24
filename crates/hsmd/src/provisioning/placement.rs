//! Keeps a new clone apart from its source and its *relatives*, the other clusters of its clone family that lie
//! nearby. This module chooses free addresses and node IDs, and describes the collisions of a clone that has others.
//! It also warns if a running program has an address of a cluster that is no clone.

use std::iter;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use super::addresses::Addresses;
use super::backup::Backup;
use super::clone::next_node_id;
use super::init::{InitError, Names, NewCluster, Options, members};
use super::pki::CaChoice;
use super::relatives::{Relative, clusters_beside, describe_taken_nodes, relatives};
use crate::storage::settings::{HashCost, Settings};
use files::shell_argument;
use protocol::device::Member;
use protocol::message::PORT;
use wire::listening::is_in_use;

/// The third octet of the first net that a clone may get, 127.0.2.0. New clusters get 127.0.1.0.
const FIRST_NET: u8 = 2;

/// The distance between the ports that are tried. It leaves room for the later members of a cluster whose HSMs have
/// consecutive ports.
const PORT_STEP: usize = 100;

/// The highest port that is tried.
const LAST_PORT: u16 = 9999;

/// What a warning calls the unknown holder of an address.
const LISTENER: &str = "a running program";

/// Returns a warning if the cluster that [`clone_cluster`](super::clone::clone_cluster) has created from these
/// arguments has an address or a node ID that is taken. That is no error, because the cluster may replace a lost one.
#[must_use]
pub fn collision_warning(
    dir: &Path,
    new: &NewCluster,
    backup: &Backup,
    first_node: u32,
    options: &Options,
) -> Option<String> {
    let source = &backup.settings;
    let neighbours = Neighbours::new(&source.members, vec![source.listen], relatives(backup, &[dir]));
    neighbours.collision_warning(dir, new, first_node, options)
}

/// Returns options of `hsmd cluster init --from-backup`, such as `--nodes 3 --net 127.0.2.0 --first-node 3`, for a
/// clone in `dir` that can run beside its source. Returns `None` if no addresses are free. `first_node` is the user's
/// own choice, which is kept.
#[must_use]
pub fn free_clone_options(dir: &Path, backup: &Backup, first_node: Option<u32>) -> Option<String> {
    let source = &backup.settings;
    let nodes = u32::try_from(source.members.len()).ok()?;
    let neighbours = Neighbours::new(&source.members, vec![source.listen], relatives(backup, &[dir]));
    let options = Options { host: host_to_keep(source), ..Options::default() };
    let port = if options.host.is_none() { source.members.first()?.port } else { PORT };
    let clone =
        neighbours.on_free_port(&new_clone(nodes, neighbours.free_net(port), port), None, &options)?;

    let place = match &options.host {
        Some(host) => format!("--host {}", shell_argument(host)),
        None => format!("--net {}", clone.net),
    };
    // Without a port, a host would leave the choice of addresses to the command.
    let port = if clone.port == PORT && options.host.is_none() {
        String::new()
    } else {
        format!(" --port {}", clone.port)
    };
    let first_node = first_node.unwrap_or_else(|| neighbours.first_free_node(nodes));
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

/// Returns the parameters of a clone at these addresses.
pub(super) fn new_clone(nodes: u32, net: Ipv4Addr, port: u16) -> NewCluster {
    // A clone keeps the cost of password hashes and the CA of its source, so the last two values are not used.
    NewCluster {
        nodes,
        net,
        port,
        names: Names::Random,
        password_hash: HashCost::default(),
        vouching: CaChoice::MadeHere,
    }
}

/// Returns a warning if a program listens at an address of the cluster that [`cluster`](super::init::cluster)
/// has created from these arguments. That is no error, because the cluster may be meant to run later.
#[must_use]
pub fn address_warning(dir: &Path, new: &NewCluster, options: &Options) -> Option<String> {
    // Without a source and relatives, only a running program can have an address.
    let taken = Neighbours::new(&[], Vec::new(), Vec::new()).taken_addresses(new, options);
    let taken = taken.ok().filter(|taken| !taken.is_empty())?;
    Some(describe_listener(
        &taken.join("; "),
        dir,
        &Neighbours::beside(dir).free_address_options(new, options),
    ))
}

/// Like [`address_warning`], for the single HSM that [`hsm`](super::init::hsm) has created.
#[must_use]
pub fn listen_warning(dir: &Path, listen: SocketAddr) -> Option<String> {
    if !is_in_use(listen) {
        return None;
    }

    let mut sockets = (PORT..=LAST_PORT).step_by(PORT_STEP).map(|port| SocketAddr::new(listen.ip(), port));
    let neighbours = Neighbours::beside(dir);
    let free = sockets
        .find(|socket| !neighbours.is_taken(*socket))
        .map_or("ADDRESS".to_owned(), |it| it.to_string());
    let taken = format!("{LISTENER} also has {listen}");
    Some(describe_listener(&taken, dir, &format!("--listen {}", shell_argument(free))))
}

fn describe_listener(taken: &str, dir: &Path, free_options: &str) -> String {
    format!(
        "{taken}; no new HSM can start there while that program runs. To run both, remove {}, and create it again with \
         `{free_options}`",
        shell_argument(dir)
    )
}

/// The clusters whose addresses and node IDs a new clone should avoid.
pub(super) struct Neighbours {
    source_members: Vec<Member>,
    pub(super) source: Addresses,
    relatives: Vec<Relative>,
}

impl Neighbours {
    /// `listeners` are the sockets of those `source_members` whose settings are known.
    pub(super) fn new(
        source_members: &[Member],
        listeners: Vec<SocketAddr>,
        relatives: Vec<Relative>,
    ) -> Self {
        Self {
            source_members: source_members.to_vec(),
            source: Addresses::new(source_members, listeners),
            relatives,
        }
    }

    /// Returns the neighbours of a new cluster that is no clone: all clusters beside its directory.
    fn beside(dir: &Path) -> Self {
        Self::new(&[], Vec::new(), clusters_beside(dir))
    }

    /// Returns the first of `nodes` consecutive node IDs after the source's that no relative has.
    pub(super) fn first_free_node(&self, nodes: u32) -> u32 {
        let is_free = |first: &u32| self.relatives.iter().all(|it| it.shared_nodes(*first, nodes).is_empty());
        (next_node_id(&self.source_members)..u32::MAX).find(is_free).unwrap_or(u32::MAX)
    }

    /// Returns `cluster` on the first port at which its addresses are free, beginning with its own port. Without a
    /// `net`, a free net is chosen too.
    pub(super) fn on_free_port(
        &self,
        cluster: &NewCluster,
        net: Option<Ipv4Addr>,
        options: &Options,
    ) -> Option<NewCluster> {
        let ports = iter::once(cluster.port).chain((PORT..=LAST_PORT).step_by(PORT_STEP));
        let on_port = |port| NewCluster { port, net: net.unwrap_or_else(|| self.free_net(port)), ..*cluster };
        let is_taken = |socket| self.is_taken(socket);
        ports.map(on_port).find(|it| sockets(it, options).is_ok_and(|all| !all.into_iter().any(is_taken)))
    }

    /// Returns the first net in which no neighbour has an address, and nothing listens on the port. If there is no such
    /// net, returns 127.0.2.0.
    pub(super) fn free_net(&self, port: u16) -> Ipv4Addr {
        let is_taken =
            |address| self.addresses().any(|it| it.has_address(address)) || is_in_use((address, port).into());
        let is_free = |net: &u8| !(1..u8::MAX).any(|host| is_taken(Ipv4Addr::new(127, 0, *net, host)));
        Ipv4Addr::new(127, 0, (FIRST_NET..=u8::MAX).find(is_free).unwrap_or(FIRST_NET), 0)
    }

    pub(super) fn is_any_on_all_interfaces(&self) -> bool {
        self.addresses().any(Addresses::is_on_all_interfaces)
    }

    /// Returns a warning if the new clone in `dir` has an address or a node ID that is taken. The warning advises
    /// options with free values.
    pub(super) fn collision_warning(
        &self,
        dir: &Path,
        cluster: &NewCluster,
        first_node: u32,
        options: &Options,
    ) -> Option<String> {
        let mut sentences = Vec::new();
        let mut free_values = Vec::new();

        let taken = self.taken_addresses(cluster, options).unwrap_or_default();
        if !taken.is_empty() {
            sentences.push(format!(
                "{}; the clone cannot start while another cluster runs there",
                taken.join("; ")
            ));
            free_values.push(self.free_address_options(cluster, options));
        }

        if let Some(taken) = describe_taken_nodes(&self.relatives, first_node, cluster.nodes) {
            sentences.push(taken);
            free_values.push(format!("--first-node {}", self.first_free_node(cluster.nodes)));
        }

        if sentences.is_empty() {
            return None;
        }
        Some(format!(
            "{}. To keep the clusters apart, remove {}, and create the clone again with `{}`",
            sentences.join(". In addition, "),
            shell_argument(dir),
            free_values.join(" ")
        ))
    }

    fn is_taken(&self, socket: SocketAddr) -> bool {
        self.addresses().any(|it| it.overlaps(socket)) || is_in_use(socket)
    }

    fn addresses(&self) -> impl Iterator<Item = &Addresses> {
        iter::once(&self.source).chain(self.relatives.iter().map(|relative| &relative.addresses))
    }

    /// Says who else has the addresses of a cluster, in clauses such as `dr also has 127.0.2.1:2225`.
    fn taken_addresses(&self, cluster: &NewCluster, options: &Options) -> Result<Vec<String>, InitError> {
        let address = |member: &Member| format!("{}:{}", member.hostname, member.port);
        let mut clauses: Vec<(String, Vec<String>)> = Vec::new();
        for member in members(cluster, options)? {
            let socket = options.listen_address(&member)?;
            let holder = if self.source_members.iter().any(|other| address(other) == address(&member)) {
                "the source cluster".to_owned()
            } else if let Some(relative) = self.relatives.iter().find(|it| it.addresses.overlaps(socket)) {
                relative.directory.display().to_string()
            } else if is_in_use(socket) {
                LISTENER.to_owned()
            } else {
                continue;
            };
            match clauses.last_mut() {
                Some((last, addresses)) if *last == holder => addresses.push(address(&member)),
                Some(_) | None => clauses.push((holder, vec![address(&member)])),
            }
        }
        Ok(clauses.iter().map(|(holder, all)| format!("{holder} also has {}", all.join(", "))).collect())
    }

    /// Returns the options of `hsmd cluster` that move a cluster to free addresses, such as `--net 127.0.3.0`.
    fn free_address_options(&self, cluster: &NewCluster, options: &Options) -> String {
        match self.on_free_port(cluster, None, options) {
            // `--net` conflicts with `--host`.
            Some(free) if options.host.is_some() => format!("--port {}", free.port),
            Some(free) if free.port == cluster.port => format!("--net {}", free.net),
            Some(free) => format!("--net {} --port {}", free.net, free.port),
            None => "--port PORT".to_owned(),
        }
    }
}

/// Returns the sockets on which the HSMs of a new cluster will listen.
pub(super) fn sockets(cluster: &NewCluster, options: &Options) -> Result<Vec<SocketAddr>, InitError> {
    members(cluster, options)?.iter().map(|member| options.listen_address(member)).collect()
}

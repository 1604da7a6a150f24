//! The running HSMs of a cluster and its clones, as the servers of a client in this process.

use std::path::PathBuf;
use std::time::Duration;

use client::cluster::{self, Dial};
use client::interrupt::Interrupt;
use files::config::Config;
use hsmd::faults::{self, Injector};
use wire::Limits;

use crate::cluster::Cluster;
use crate::process::{Process, wait_limit};

/// The faults that apply to any request, as they are written before `after N`.
pub const REQUEST_FAULTS: [&str; 10] = [
    "dies",
    "hangs up",
    "hangs up on a call",
    "loses an answer",
    "sends garbage",
    "sends half an answer",
    "sends too much",
    "sends another answer",
    "stalls",
    "trickles",
];

/// Timeouts for a step that waits for them to expire. Other steps should run without them.
pub const SHORT_TIMEOUTS: Limits = Limits {
    connect: Duration::from_secs(2),
    handshake: Duration::from_secs(2),
    hello: Duration::from_secs(2),
    call: Duration::from_secs(4),
};

/// One `hsmd run` for each HSM. They are numbered in the order in which they were added.
pub struct Servers {
    /// Each process, with the index of its cluster and its node there.
    daemons: Vec<(Option<Process>, usize, u32)>,
    clusters: Vec<Cluster>,
    /// The timeouts of all clients.
    pub limits: Limits,
}

impl Servers {
    /// Starts a new cluster, which is not activated.
    pub fn start(nodes: u32) -> Self {
        Self::of(Cluster::new(nodes))
    }

    pub fn of(cluster: Cluster) -> Self {
        let limit = wait_limit();
        let limits = Limits { connect: limit, handshake: limit, hello: limit, call: limit };
        let mut servers = Self { daemons: Vec::new(), clusters: Vec::new(), limits };
        servers.add(cluster);
        servers
    }

    /// Appends a clone of the first HSM as it is now.
    pub fn add_clone(&mut self) {
        self.add(self.clusters[0].cloned(1));
    }

    /// Returns the path of a file in the first cluster's directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.clusters[0].path(name)
    }

    pub fn dials(&self) -> Vec<Dial> {
        let configs: Vec<_> = self.clusters.iter().map(|it| Config::load(&it.config()).unwrap()).collect();
        configs.iter().flat_map(Config::servers).map(|server| Dial::new(server).unwrap()).collect()
    }

    pub fn console(&self, interrupt: &Interrupt) -> cluster::Cluster {
        cluster::Cluster::new(self.dials(), self.limits, interrupt.clone())
    }

    /// Injects a fault, such as `dies after 2`, as `hsmd fault` does.
    pub fn inject(&self, server: usize, fault: &str) {
        let all: Vec<_> =
            self.clusters.iter().flat_map(|it| Injector::all_in(&it.path("")).unwrap()).collect();
        faults::inject(&all, &format!("server {server} {fault}").parse().unwrap(), None).unwrap();
    }

    /// Kills an HSM, so that requests in flight get no response, and starts it again.
    pub fn kill(&mut self, server: usize) {
        let (daemon, cluster, node) = &mut self.daemons[server];
        *daemon = None;
        *daemon = Some(self.clusters[*cluster].run_hsm(*node));
    }

    fn add(&mut self, cluster: Cluster) {
        let nodes = 0..u32::try_from(cluster.servers().len()).unwrap();
        self.daemons.extend(nodes.map(|node| (Some(cluster.run_hsm(node)), self.clusters.len(), node)));
        self.clusters.push(cluster);
    }
}

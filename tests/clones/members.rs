//! The replicating HSMs of one cluster, in this process. Each has a proxy that counts the traffic.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use client::cluster::{Cluster, Dial};
use client::interrupt::Interrupt;
use files::config::Config;
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::init::{self, Names, NewCluster, identity};
use hsmd::provisioning::member;
use hsmd::provisioning::pki::CaChoice;
use hsmd::serving::run::RunningHsm;
use hsmd::storage::directory::{CONFIG, SETTINGS};
use protocol::device::Member;
use protocol::key::KeyHandle;
use serde_json::Value;
use tempfile::TempDir;
use testutils::process::wait_limit;
use testutils::slot::{unused_net, unused_port};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use wire::Limits;

use crate::console::Console;
use hsmd::storage::settings::HashCost;

/// HSMs with the same cluster name replicate from each other.
const NAME: &str = "cluster";

pub(crate) struct Members {
    home: TempDir,
    net: Ipv4Addr,
    port: u16,
    proxy_port: u16,
    hsms: Vec<Option<RunningHsm>>,
    traffic: Arc<Traffic>,
}

/// The replication traffic between the HSMs.
#[derive(Default)]
struct Traffic {
    exchanges: AtomicU64,
    bytes: AtomicU64,
}

/// The traffic during some period.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TrafficCount {
    pub(crate) exchanges: u64,
    pub(crate) bytes: u64,
}

impl Members {
    /// Starts the HSMs, and returns them with a client that is logged in as the CU alice.
    pub(crate) async fn start(nodes: u32) -> (Self, Console) {
        let (net, port) = unused_net();
        let net = format!("{net}.0").parse().unwrap();
        let home = tempfile::tempdir().unwrap();
        let names = Names::Random;
        let vouching = CaChoice::MadeHere;
        let new = NewCluster { nodes, net, port, names, password_hash: HashCost::LEAST, vouching };
        init::cluster(&home.path().join("cluster"), &new, &init::Options::default()).unwrap();
        let hsms = (0..nodes).map(|_| None).collect();
        let mut members = Self { home, net, port, proxy_port: unused_port(), hsms, traffic: Arc::default() };
        for node in 0..nodes {
            members.start_proxy(node).await;
            members.run(node).await;
        }
        let mut console = Console::open(members.console()).await;
        console.activate().await;
        console.create_user("alice").await;
        console.as_cu("alice").await;
        (members, console)
    }

    /// Starts an HSM, which then contacts all others.
    pub(crate) async fn run(&mut self, node: u32) {
        self.set(node, "members", serde_json::to_value(self.all()).unwrap());
        self.set(node, "follow_keys_seconds", 1.into());
        let running = RunningHsm::start(&self.directory(node), None).await.unwrap();
        running.start_replication_in(NAME);
        self.hsms[node as usize] = Some(running);
    }

    pub(crate) async fn stop(&mut self, node: u32) {
        self.hsms[node as usize].take().unwrap().stop().await;
    }

    /// Creates the directory of one more HSM from a backup of this one, and returns its node id.
    pub(crate) async fn add_from_backup(&mut self, of: u32) -> u32 {
        let node = u32::try_from(self.hsms.len()).unwrap();
        self.hsms.push(None);
        let backup = Backup::of(&self.directory(of)).unwrap();
        let own = identity(Names::Random, node).unwrap();
        member::joining(&self.directory(node), &own, &self.all(), &backup).unwrap();
        self.set(node, "listen", SocketAddr::from((self.address(node), self.port)).to_string().into());
        self.start_proxy(node).await;
        node
    }

    /// Sets the list of members on all running HSMs.
    pub(crate) fn set_members(&self, nodes: &[u32]) {
        let members: Vec<Member> = nodes.iter().map(|node| self.member(*node)).collect();
        self.hsms.iter().flatten().for_each(|hsm| hsm.set_members(&members));
    }

    /// Returns the path of the console's configuration.
    pub(crate) fn config(&self) -> PathBuf {
        self.home.path().join("cluster").join(CONFIG)
    }

    pub(crate) fn console(&self) -> Cluster {
        let config = Config::load(&self.config()).unwrap();
        let dials = config.servers().map(|server| Dial::new(server).unwrap()).collect();
        Cluster::new(dials, Limits::default(), Interrupt::default())
    }

    /// Returns the traffic since the last call.
    pub(crate) fn count(&self) -> TrafficCount {
        let take = |number: &AtomicU64| number.swap(0, Ordering::SeqCst);
        TrafficCount { exchanges: take(&self.traffic.exchanges), bytes: take(&self.traffic.bytes) }
    }

    /// Waits for a second in which the HSMs have had no more than their periodic exchanges. That second's traffic is
    /// not part of the next [`count`](Self::count).
    pub(crate) async fn wait_until_quiet(&self) {
        let deadline = Instant::now() + wait_limit();
        self.count();
        loop {
            sleep(Duration::from_secs(1)).await;
            let count = self.count();
            if count.exchanges <= self.hsms.len() as u64 {
                return;
            }
            assert!(Instant::now() < deadline, "the HSMs stay busy: {count:?}");
        }
    }

    /// Returns whether a running HSM has a key, as opposed to its tombstone; `None` also if that has settled.
    pub(crate) async fn exists(&self, node: u32, handle: KeyHandle) -> Option<bool> {
        let engine = self.hsms[node as usize].as_ref().unwrap().engine().unwrap();
        let hsm = engine.snapshot().await.unwrap();
        let key = hsm.compared_keys().find(|key| key.handle == handle)?;
        Some(hsm.record(key)?.exists())
    }

    /// Returns how many keys an HSM has.
    pub(crate) async fn keys(&self, node: u32) -> usize {
        let engine = self.hsms[node as usize].as_ref().unwrap().engine().unwrap();
        engine.snapshot().await.unwrap().token_keys().count()
    }

    /// Waits until a key's state satisfies a predicate on all running HSMs. Meanwhile it must never exist on those in
    /// `without`.
    pub(crate) async fn wait(
        &self,
        handle: KeyHandle,
        without: &[u32],
        predicate: impl Fn(Option<bool>) -> bool,
    ) {
        let start = Instant::now();
        loop {
            let mut all_match = true;
            for node in 0..u32::try_from(self.hsms.len()).unwrap() {
                if self.hsms[node as usize].is_some() {
                    let state = self.exists(node, handle).await;
                    assert!(state != Some(true) || !without.contains(&node), "the key is back on {node}");
                    all_match &= predicate(state);
                }
            }
            if all_match {
                return;
            }
            assert!(start.elapsed() < wait_limit(), "it never is");
            sleep(Duration::from_millis(20)).await;
        }
    }

    fn directory(&self, node: u32) -> PathBuf {
        self.home.path().join(format!("cluster/hsm{node}"))
    }

    fn all(&self) -> Vec<Member> {
        (0..u32::try_from(self.hsms.len()).unwrap()).map(|node| self.member(node)).collect()
    }

    /// Returns a member with the address of its proxy.
    fn member(&self, node_id: u32) -> Member {
        Member { node_id, hostname: self.address(node_id).to_string(), port: self.proxy_port }
    }

    fn address(&self, node: u32) -> Ipv4Addr {
        Ipv4Addr::from(u32::from(self.net) + node + 1)
    }

    fn set(&self, node: u32, key: &str, value: Value) {
        let path = self.directory(node).join(SETTINGS);
        let mut settings: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
        settings[key] = value;
        std::fs::write(path, settings.to_string()).unwrap();
    }

    async fn start_proxy(&self, node: u32) {
        let listener = TcpListener::bind((self.address(node), self.proxy_port)).await.unwrap();
        let hsm = SocketAddr::from((self.address(node), self.port));
        let traffic = Arc::clone(&self.traffic);
        tokio::spawn(async move {
            while let Ok((caller, _)) = listener.accept().await {
                tokio::spawn(pass(caller, hsm, Arc::clone(&traffic)));
            }
        });
    }
}

async fn pass(mut caller: TcpStream, hsm: SocketAddr, traffic: Arc<Traffic>) -> Option<()> {
    let mut hsm = TcpStream::connect(hsm).await.ok()?;
    traffic.exchanges.fetch_add(1, Ordering::SeqCst);
    let (to, back) = copy_bidirectional(&mut caller, &mut hsm).await.ok()?;
    traffic.bytes.fetch_add(to + back, Ordering::SeqCst);
    Some(())
}

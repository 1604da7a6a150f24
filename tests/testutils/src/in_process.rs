//! A real cluster in this process, each HSM behind a relay that can fail in a chosen way.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use client::cluster::{Cluster, Dial};
use client::interrupt::Interrupt;
use files::config::Config;
use hsmd::engine::clock::Clock;
use hsmd::faults::{FaultKind, FaultSpec, Relay};
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::clone::clone_cluster;
use hsmd::provisioning::init::{self, Names, NewCluster};
use hsmd::provisioning::pki::CaChoice;
use hsmd::serving::probe::Probe;
use hsmd::serving::run::RunningHsm;
use hsmd::storage::directory::{CONFIG, hsm_directories};
use hsmd::storage::settings::HashCost;
use tempfile::TempDir;
use tokio::time::sleep;
use wire::Limits;
use wire::link::Address;

/// Timeouts that suffice on a loaded machine, even for generating an RSA key pair.
const LONG_TIMEOUTS: Limits = Limits {
    connect: Duration::from_secs(10),
    handshake: Duration::from_secs(10),
    hello: Duration::from_secs(10),
    call: Duration::from_secs(60),
};

/// Timeouts for a test that waits for them to expire.
pub const SHORT_TIMEOUTS: Limits = Limits {
    connect: Duration::from_secs(2),
    handshake: Duration::from_secs(2),
    hello: Duration::from_secs(2),
    call: Duration::from_secs(4),
};

/// HSMs named 127.0.1.1, 127.0.1.2, and so on, which listen on ephemeral ports behind relays.
pub struct TestCluster {
    directory: TempDir,
    hsm_directories: Vec<PathBuf>,
    servers: Vec<Dial>,
    hsms: Vec<Option<RunningHsm>>,
    /// The timeouts of all consoles.
    pub limits: Limits,
    /// The clock of all HSMs.
    pub clock: Clock,
    pub relays: Vec<Relay>,
}

impl TestCluster {
    pub async fn start(nodes: u32) -> Self {
        Self::start_with(nodes, HashCost::LEAST).await
    }

    pub async fn start_with(nodes: u32, password_hash: HashCost) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let new = NewCluster { password_hash, ..new_cluster(nodes) };
        init::cluster(&directory.path().join("cluster"), &new).unwrap();
        let mut cluster = Self {
            directory,
            hsm_directories: Vec::new(),
            servers: Vec::new(),
            hsms: Vec::new(),
            relays: Vec::new(),
            limits: LONG_TIMEOUTS,
            clock: Clock::default(),
        };
        cluster.add(&cluster.path()).await;
        cluster
    }

    /// Appends an HSM with another clone family and another owner.
    pub async fn add_foreign_hsm(&mut self) {
        let directory = self.directory.path().join("foreign");
        let new = NewCluster { net: "127.0.3.0".parse().unwrap(), names: Names::Random, ..new_cluster(1) };
        init::cluster(&directory, &new).unwrap();
        self.add(&directory).await;
    }

    /// Starts the HSMs in a cluster directory.
    async fn add(&mut self, directory: &Path) {
        let config = Config::load(&directory.join(CONFIG)).unwrap();
        for (hsm, server) in hsm_directories(directory).unwrap().into_iter().zip(config.servers()) {
            let running = run(&hsm, &self.clock).await;
            self.relays.push(Relay::start(&running, any_port()).unwrap());
            self.hsms.push(Some(running));
            self.servers.push(Dial::new(server).unwrap());
            self.hsm_directories.push(hsm);
        }
    }

    fn hsm_directory(&self, number: usize) -> PathBuf {
        self.hsm_directories[number].clone()
    }

    pub fn path(&self) -> PathBuf {
        self.directory.path().join("cluster")
    }

    /// Returns the connection parameters of the relays.
    pub fn dials(&self) -> Vec<Dial> {
        let dial = |(server, relay): (&Dial, &Relay)| Dial {
            address: Address::Socket(relay.address),
            ..server.clone()
        };
        self.servers.iter().zip(&self.relays).map(dial).collect()
    }

    pub fn console(&self, interrupt: &Interrupt) -> Cluster {
        Cluster::new(self.dials(), self.limits, interrupt.clone())
    }

    /// Closes a console's connections, and waits until the HSMs have ended its logins. The wait is short, because a
    /// connection may have been broken already.
    pub async fn disconnect(&self, mut console: Cluster) {
        let mut before = Vec::new();
        for server in console.servers().iter().filter(|server| server.is_connected()) {
            let probe = Probe::of(self.hsms[server.number()].as_ref().unwrap());
            let connections = probe.sample().await.connections;
            before.push((probe, connections));
        }
        console.close().await;
        let deadline = Instant::now() + LONG_TIMEOUTS.hello / 5;
        for (probe, before) in before {
            while probe.sample().await.connections >= before && Instant::now() < deadline {
                sleep(Duration::from_millis(5)).await;
            }
        }
    }

    /// Appends the HSMs of a cloned cluster, created from a backup of a running HSM.
    pub async fn add_clone(&mut self, of: usize, nodes: u32) {
        let original = self.hsm_directory(of);
        let beside = |what: &str| self.directory.path().join(format!("{what}{}", self.hsms.len()));
        let file = beside("backup");
        let key = beside("key");
        Backup::of(&original).unwrap().write(&file, &key).unwrap();
        let clone = beside("clone");
        let new = NewCluster { net: "127.0.2.0".parse().unwrap(), ..new_cluster(nodes) };
        clone_cluster(&clone, &new, &Backup::read(&file, &key).unwrap(), None).unwrap();
        self.add(&clone).await;
    }

    /// Injects a fault. Advancing the clock affects all HSMs.
    pub async fn inject(&mut self, direction: &FaultSpec) {
        let number = direction.server.unwrap_or(0);
        match &direction.what {
            FaultKind::Door(fault) => self.relays[number].set_connection_fault(*fault).await.unwrap(),
            FaultKind::Fault(calls, fault) => self.relays[number].fail_after(*calls, *fault),
            FaultKind::Restarts => self.restart(number).await,
            FaultKind::Lacks(lost) => self.hsms[number].as_ref().unwrap().lose(lost.clone()).await.unwrap(),
            FaultKind::ClockAhead(time) => self.clock.advance(*time),
            FaultKind::Condition(_) => panic!("{direction}: only a development cluster supports this"),
        }
    }

    /// Restarts an HSM from its directory. Only connections and logins are lost.
    pub async fn restart(&mut self, number: usize) {
        self.hsms[number].take().unwrap().stop().await;
        self.relays[number].emptied().await;
        self.start_again(number).await;
    }

    /// Kills an HSM, so that requests in flight get no response, and restarts it from its store.
    pub async fn kill(&mut self, number: usize) {
        self.relays[number].hang_up().await;
        let killed = self.hsms[number].take().unwrap();
        killed.abort();
        killed.stop().await;
        self.start_again(number).await;
    }

    async fn start_again(&mut self, number: usize) {
        let running = run(&self.hsm_directory(number), &self.clock).await;
        self.relays[number].lead_to(running.address);
        self.hsms[number] = Some(running);
    }
}

fn new_cluster(nodes: u32) -> NewCluster {
    NewCluster {
        nodes,
        net: "127.0.1.0".parse().unwrap(),
        port: 2225,
        names: Names::Numbered,
        password_hash: HashCost::LEAST,
        vouching: CaChoice::MadeHere,
    }
}

/// Starts an HSM. Retries, because a killed predecessor may still be writing to the store.
async fn run(directory: &Path, clock: &Clock) -> RunningHsm {
    let deadline = Instant::now() + LONG_TIMEOUTS.hello;
    loop {
        match RunningHsm::start_at(directory, Some(any_port()), clock.clone()).await {
            Ok(running) => return running,
            Err(error) => assert!(Instant::now() < deadline, "{error}"),
        }
        sleep(Duration::from_millis(5)).await;
    }
}

fn any_port() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

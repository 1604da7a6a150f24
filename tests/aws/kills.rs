//! Random concurrent calls, with SIGKILL during calls and during startup. Afterwards, every answered call must have
//! taken effect, and every interrupted call either completely or not at all.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use crate::client::{send, snapshot};
use crate::console::{activate, log_in};
use crate::kill_point::{KillPoint, Watch};
use crate::model::{Call, Exchange, Id, Model, Snapshot, State};
use crate::owner::Owner;
use crate::random_call::random_call;
use crate::service::Service;
use testutils::random::{SeededRandom, seed};
use testutils::slot::unused_port;

/// A service that is repeatedly killed and restarted, with a model of its account.
struct Simulation {
    dir: tempfile::TempDir,
    owner: Owner,
    port: u16,
    service: Service,
    random: SeededRandom,
    model: Model,
    /// Every ID seen so far.
    used: BTreeSet<Id>,
    /// The address of each HSM.
    addresses: BTreeMap<Id, String>,
    kills: usize,
    trace: Vec<String>,
}

/// The time that an HSM may take to start on a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// `SEED=… SECONDS=… cargo test --test aws -- kills` repeats the calls, but not the exact timing of the kills.
#[test]
fn interrupted_calls_are_atomic_and_ids_are_never_reused() {
    let number = |name| env::var(name).ok().map(|number| number.parse::<u64>().unwrap());
    let seed = seed();
    let end = Instant::now() + Duration::from_secs(number("SECONDS").unwrap_or(25));
    println!("SEED={seed}");
    let mut simulation = Simulation::start(seed);
    simulation.prepare();
    let mut steps = 0;
    while Instant::now() < end || simulation.kills < 10 {
        simulation.step();
        steps += 1;
    }
    println!("{steps} steps, {} kills, {} ids", simulation.kills, simulation.used.len());
}

impl Simulation {
    /// Starts the service, and creates the owner's CA.
    fn start(seed: u64) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let port = unused_port();
        let service = Service::start(&dir.path().join("account"), &port.to_string());
        Self {
            owner: Owner::new(dir.path()),
            dir,
            port,
            service,
            random: SeededRandom::new(seed, "calls"),
            model: Model::default(),
            used: BTreeSet::new(),
            addresses: BTreeMap::new(),
            kills: 0,
            trace: Vec::new(),
        }
    }

    /// Creates an active cluster with two HSMs and a backup, which random calls would take long to reach.
    fn prepare(&mut self) {
        self.call_once(Call::CreateCluster { region: 0, source: None });
        let cluster = self.model.state.clusters.keys().next().unwrap().clone();
        self.call_once(Call::CreateHsm { cluster: cluster.clone(), zone: 'a' });
        let hsm = self.model.state.clusters[&cluster].hsms.keys().next().unwrap().clone();
        let certificate = self.owner.certify(&self.service.address, 0, &cluster);
        self.call_once(Call::InitializeCluster { cluster: cluster.clone(), hsm, certificate });
        self.activate();
        self.call_once(Call::CreateHsm { cluster, zone: 'b' });
    }

    /// Makes one call in the first region, without a kill.
    fn call_once(&mut self, call: Call) {
        let exchanges = self.send(vec![(0, call)], None);
        self.trace.push(format!("{exchanges:?}"));
        self.check(&exchanges);
    }

    /// Makes a few concurrent calls, all chosen from the same state.
    fn step(&mut self) {
        let mut calls = Vec::new();
        for _ in 0..[1, 1, 2, 3][self.random.below(4)] {
            let owner = &self.owner;
            let address = &self.service.address;
            let certify = |region, cluster: &Id| owner.certify(address, region, cluster);
            calls.push(random_call(&mut self.random, &self.model.state, certify));
        }
        let kill_point = (self.random.below(2) == 0).then(|| KillPoint::of(&mut self.random));
        let exchanges = self.send(calls, kill_point);
        self.trace.push(format!("{kill_point:?}: {exchanges:?}"));
        if kill_point.is_some() {
            self.restart();
        }
        self.check(&exchanges);
        if self.random.below(2) == 0 {
            self.activate();
        }
    }

    /// Sends the calls concurrently, and kills the service at the kill point, if there is one.
    fn send(&self, calls: Vec<(usize, Call)>, kill_point: Option<KillPoint>) -> Vec<Exchange> {
        let anchor = self.owner.anchor_text();
        let account = self.account();
        let answered = AtomicBool::new(false);
        let service = &self.service;
        let address = &self.service.address;
        let watch = Watch::on(&account);
        thread::scope(|scope| {
            let anchor = &anchor;
            let watch = &watch;
            let answered = &answered;
            let call_once = move |(region, call): (usize, Call)| {
                let response = send(address, region, &call, anchor);
                (call, response)
            };
            let threads: Vec<_> =
                calls.into_iter().map(|call| scope.spawn(move || call_once(call))).collect();
            if let Some(kill_point) = kill_point {
                scope.spawn(move || {
                    kill_point.wait(watch, answered);
                    service.kill();
                });
            }
            let exchanges = threads.into_iter().map(|threads| threads.join().unwrap()).collect();
            answered.store(true, Ordering::Relaxed);
            exchanges
        })
    }

    /// Restarts the service. Some of the startups are killed too.
    fn restart(&mut self) {
        self.service.end();
        self.kills += 1;
        while self.random.below(3) == 0 {
            let kill_point = KillPoint::of(&mut self.random);
            let watch = Watch::on(&self.account());
            let started = Service::launch(&self.account(), &self.port.to_string());
            kill_point.wait(&watch, &AtomicBool::new(false));
            drop(started);
            self.trace.push(format!("start cut at {kill_point:?}"));
            self.kills += 1;
        }
        self.service = Service::start(&self.account(), &self.port.to_string());
    }

    /// Checks that the model explains the account, that no partial files remain, and that no HSM has moved.
    fn check(&mut self, exchanges: &[Exchange]) {
        let observed = self.snapshot();
        let Some(model) = self.model.explain(exchanges, &observed) else {
            panic!("unexplained: {observed:#?} after {:#?} and {:#?}", self.model.state, self.trace);
        };
        let before = self.model.state.ids();
        let now = observed.ids();
        for new in now.difference(&before) {
            assert!(self.used.insert((*new).clone()), "{new} again: {:#?}", self.trace);
        }
        self.model = model;
        for (id, (_, address)) in observed.clusters.values().flat_map(|cluster| &cluster.hsms) {
            let before = self.addresses.entry(id.clone()).or_insert_with(|| address.clone());
            assert_eq!(before, address, "{id} has moved: {:#?}", self.trace);
        }
        let hsms = observed.clusters.values().flat_map(|cluster| cluster.hsms.keys());
        self.expect_files("clusters", &hsms.cloned().collect());
        self.expect_files("backups", &observed.backups.keys().cloned().collect());
    }

    fn snapshot(&self) -> Snapshot {
        self.wait(|| snapshot(&self.service.address))
    }

    fn wait<T>(&self, snapshot: impl Fn() -> Result<T, String>) -> T {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            match snapshot() {
                Ok(found) => return found,
                Err(error) => assert!(Instant::now() < deadline, "{error} {:#?}", self.trace),
            }
            sleep(Duration::from_millis(20));
        }
    }

    /// Waits until the directory has exactly the expected files. Those of deleted resources are removed asynchronously.
    fn expect_files(&self, dir: &str, expected: &BTreeSet<Id>) {
        let (kind, depth) = if dir == "clusters" { ("hsm-", 2) } else { ("backup-", 1) };
        let found = || {
            let mut paths = vec![self.account().join(dir)];
            for _ in 0..depth {
                let inside = paths.iter().flat_map(|dir| fs::read_dir(dir).into_iter().flatten());
                paths = inside.map(|entry| entry.unwrap().path()).collect();
            }
            let names = paths.iter().map(|path| path.file_name().unwrap().to_string_lossy().into_owned());
            names.filter(|name| name != "seed.backup" && name != "seed.backup.key").collect::<BTreeSet<_>>()
        };
        let files = |id: &Id| match kind {
            "hsm-" => vec![id.clone()],
            _ => vec![format!("{id}.backup"), format!("{id}.backup.key")],
        };
        let expected: BTreeSet<String> = expected.iter().flat_map(files).collect();
        self.wait(|| {
            let found = found();
            if found == expected { Ok(()) } else { Err(format!("{found:?} instead of {expected:?}")) }
        });
    }

    /// Activates the initialized clusters, and checks that the CO can log in to every HSM of the active ones.
    fn activate(&mut self) {
        let model = &mut self.model.state;
        let with_hsm = model.clusters.iter_mut().filter(|(_, cluster)| !cluster.hsms.is_empty());
        for (id, cluster) in with_hsm {
            let mut hsms = cluster.hsms.values().map(|(_, address)| address);
            let anchor = self.owner.anchor();
            let done = match cluster.state {
                State::Initialized if cluster.hsms.len() == 1 => {
                    cluster.state = State::Active;
                    hsms.take(1).try_for_each(|address| activate(address, self.port, &anchor))
                }
                State::Active => hsms.try_for_each(|address| log_in(address, self.port, &anchor)),
                State::Initialized | State::Uninitialized | State::Deleted => Ok(()),
            };
            assert!(done.is_ok(), "{id}: {done:?} {:#?}", self.trace);
        }
    }

    fn account(&self) -> PathBuf {
        self.dir.path().join("account")
    }
}

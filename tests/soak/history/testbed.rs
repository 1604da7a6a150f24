//! The HSMs, the paths to them, and the faults of both.

use std::fs;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::thread::sleep;
use std::time::{Duration, Instant};

use client::cluster::Dial;
use client::{Client, Settings};
use files::config::Config;
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::member;
use hsmd::storage::directory::{HsmDirectory, read_cluster_name};
use protocol::Secret;
use protocol::device::Member;
use protocol::key::DescribeKey;
use protocol::session::Login;
use protocol::user::UserType;
use serde_json::{Value, json};
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::poll;
use testutils::random::SeededRandom;
use testutils::raw_client::socket_address;
use wire::link::Address;

use super::direct::DirectClient;
use super::network::{Direction, Path};
use crate::nodes::{Node, on_small_disk};

/// The HSM whose disk fills up.
const SMALL: u32 = 2;

/// A cluster of which three HSMs are members at a time. The others wait, without keys, for their turn.
pub(super) struct Testbed {
    pub(super) cluster: Arc<Cluster>,
    pub(super) nodes: Vec<Node>,
    /// The addresses that members have for each other, and that clients discover.
    advertised: Vec<Path>,
    /// Where the paths of clients lead.
    targets: Vec<SocketAddr>,
    client_paths: Mutex<Vec<Arc<Path>>>,
    servers: Vec<Value>,
    dials: Vec<Dial>,
    members: Vec<usize>,
    /// The members that are not about to leave.
    pub(super) staying: Arc<Mutex<Vec<DirectClient>>>,
    direct: Vec<DirectClient>,
}

/// A client with paths of its own, as through mapped ports.
pub(super) struct Actor {
    pub(super) client: Client,
    pub(super) random: SeededRandom,
    pub(super) paths: Vec<Arc<Path>>,
    login: Login,
}

impl Actor {
    /// Holds back a message of one step in `steps`.
    pub(super) fn risk_delay(&mut self, steps: usize) {
        if self.random.below(steps) == 0 && !self.paths.is_empty() {
            self.paths[self.random.below(self.paths.len())].hold_back(&mut self.random);
        }
    }

    pub(super) fn log_in(&self) -> bool {
        self.client.run(async |cluster| cluster.log_in(self.login.clone()).await).is_ok()
    }
}

impl Testbed {
    pub(super) fn new(count: u32) -> Self {
        let cluster = Arc::new(Cluster::activated(count));
        cluster.set_replication_interval(Some(1));
        let start = |number| {
            let disk = (number == SMALL).then(|| on_small_disk(&cluster.path(&format!("hsm{number}")), 48));
            Node::start(&cluster, number, disk.flatten())
        };
        let nodes: Vec<_> = (0..count).map(start).collect();
        let users =
            ["alice", "bob", "carol", "dave"].map(|name| format!("createUser CU {name} {CO_PASSWORD}\ny\n"));
        cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{}", users.concat())).with_code(0);
        let targets: Vec<_> = (0..count).map(|number| socket_address(&cluster, number)).collect();
        let advertised = targets.iter().copied().map(Path::to).collect();
        let config = Config::load(&cluster.config()).unwrap();
        let dials: Vec<_> = config.servers().map(|server| Dial::new(server).unwrap()).collect();
        let direct: Vec<_> = dials.iter().map(DirectClient::new).collect();
        let testbed = Self {
            staying: Arc::new(Mutex::new(direct[..3].to_vec())),
            direct,
            dials,
            servers: cluster.servers(),
            client_paths: Mutex::default(),
            members: vec![0, 1, 2],
            cluster,
            nodes,
            advertised,
            targets,
        };
        testbed.nodes[3..].iter().for_each(|spare| spare.end("-TERM"));
        testbed.restart_members();
        testbed
    }

    /// Returns a client that has the addresses of all HSMs.
    pub(super) fn actor(&self, random: SeededRandom, user_type: UserType, name: &str) -> Actor {
        let paths: Vec<_> = self.targets.iter().map(|target| Arc::new(Path::to(*target))).collect();
        let dial = |(dial, path): (&Dial, &Arc<Path>)| Dial {
            address: Address::Socket(path.address),
            ..dial.clone()
        };
        let seeds = self.dials.iter().zip(&paths).map(dial).collect();
        self.client_paths.lock().unwrap().extend(paths.clone());
        Actor { paths, ..logged_in(seeds, random, user_type, name) }
    }

    /// Returns a client that has one address, and discovers the others.
    pub(super) fn discoverer(&self, random: SeededRandom, user_type: UserType, name: &str) -> Actor {
        logged_in(vec![self.dials[self.members[0]].clone()], random, user_type, name)
    }

    pub(super) fn inject_fault(&self, random: &mut SeededRandom) {
        let mut members = self.members.clone();
        members.rotate_left(random.below(3));
        let [one, other, third] = [0, 1, 2].map(|at| &self.nodes[members[at]]);
        let path = &self.advertised[members[0]];
        let time = random.millis(200..1000);
        for number in &members {
            let latency = if random.below(2) == 0 { random.millis(20..120) } else { Duration::ZERO };
            self.advertised[*number].set_latency(latency);
        }
        match random.below(9) {
            0 => restart(one, "-KILL", time),
            1 => restart(one, "-TERM", time),
            2 => {
                one.signal("-STOP");
                sleep(time);
                one.signal("-CONT");
            }
            3 => {
                // Alternate outages: neither side learns what the other has done.
                [other, third].iter().for_each(|node| node.end("-KILL"));
                sleep(time);
                one.end("-KILL");
                [other, third].iter().for_each(|node| node.start_again());
                sleep(time);
                one.start_again();
            }
            4 => path.cut(random.weighted(&[(1, Direction::Request), (1, Direction::Response)]), time * 3),
            5 => {
                let direction = random.weighted(&[(1, Direction::Request), (1, Direction::Response)]);
                let paths = self.client_paths.lock().unwrap();
                let to_one = paths.iter().skip(members[0]).step_by(self.nodes.len());
                to_one.for_each(|path| path.cut(direction, time * 2));
            }
            6 if self.nodes[SMALL as usize].has_small_disk() => {
                self.nodes[SMALL as usize].without_space(|| sleep(time * 2));
            }
            _ => path.hold_back(random),
        }
        sleep(random.millis(500..2000));
    }

    pub(super) fn replace_oldest(&mut self) {
        self.heal();
        let new = self.members[2] + 1;
        self.members.push(new);
        self.staying.lock().unwrap().remove(0);
        // Every other new member starts as a copy, and the others without keys.
        if new % 2 == 1 {
            // As in `add-member`, the lists come first, so that no later change is acknowledged without the new HSM.
            self.members[..3].iter().for_each(|number| self.restart_member(*number));
            self.copy(self.members[1], new);
        }
        self.write_members(new);
        self.nodes[new].start_again();
        self.staying.lock().unwrap().push(self.direct[new].clone());
        self.restart_members();
        // The oldest must first hear from the others, and then pass on what only it has.
        (0..3).for_each(|_| self.await_exchanges());
        self.nodes[self.members.remove(0)].end("-TERM");
        self.restart_members();
    }

    /// Ends all faults of the network, and waits for the messages that are still on their way.
    pub(super) fn heal(&self) {
        let of_clients = self.client_paths.lock().unwrap().iter().map(|path| path.heal()).max().flatten();
        let last = self.advertised.iter().map(Path::heal).max().flatten().max(of_clients);
        sleep(last.map_or(Duration::ZERO, |last| last.saturating_duration_since(Instant::now())));
    }

    pub(super) fn converge(&self) {
        let servers: Vec<_> = self.members.iter().map(|number| self.servers[*number].clone()).collect();
        self.cluster.write_servers(&servers);
        let start = Instant::now();
        loop {
            let compared = self.cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncompareHSM\n"));
            if compared.code == Some(0) {
                return;
            }
            assert!(
                start.elapsed() < Duration::from_secs(120),
                "the HSMs do not converge: {}",
                compared.stdout
            );
            sleep(Duration::from_millis(200));
        }
    }

    /// Waits until each member has replicated a new key of every other. With many keys, faults interrupt most exchanges,
    /// so no fixed time is enough.
    fn await_exchanges(&self) {
        let members = || self.members.iter().map(|number| &self.direct[*number]);
        let handles: Vec<_> = members().map(|member| poll(|| member.generate()).unwrap()).collect();
        for (member, handle) in
            members().flat_map(|member| handles.iter().map(move |handle| (member, *handle)))
        {
            let start = Instant::now();
            while member.send(DescribeKey { handle }).is_err() {
                assert!(start.elapsed() < Duration::from_secs(300), "key {handle} does not replicate");
                sleep(Duration::from_millis(200));
            }
        }
    }

    /// Restarts the members one by one, each with the current list of members.
    fn restart_members(&self) {
        self.members.iter().for_each(|number| self.restart_member(*number));
    }

    fn restart_member(&self, number: usize) {
        self.nodes[number].end("-TERM");
        self.write_members(number);
        self.nodes[number].start_again();
    }

    /// Replaces a spare HSM with one that joins with the users and keys of a member.
    fn copy(&self, donor: usize, spare: usize) {
        let [donor, directory] = [donor, spare].map(|number| self.nodes[number].directory());
        let identity = HsmDirectory::open(&directory).unwrap().hsm.identity().clone();
        let node_id = identity.node_id;
        let own = Member { node_id, hostname: self.cluster.address(node_id), port: self.cluster.port };
        fs::remove_dir_all(&directory).unwrap();
        member::joining(&directory, &identity, &[own], &Backup::of(&donor).unwrap()).unwrap();
        member::set_cluster_name(&directory, &read_cluster_name(&donor).unwrap()).unwrap();
    }

    fn write_members(&self, number: usize) {
        let member = |node: &usize| json!({ "node_id": node, "hostname": "127.0.0.1", "port": self.advertised[*node].address.port() });
        let members: Value = self.members.iter().map(member).collect();
        self.cluster.set(number as u32, |settings| settings["members"] = members);
    }
}

fn restart(node: &Node, signal: &str, time: Duration) {
    node.end(signal);
    sleep(time);
    node.start_again();
}

fn logged_in(seeds: Vec<Dial>, random: SeededRandom, user_type: UserType, name: &str) -> Actor {
    let mut settings = Settings::new(seeds);
    settings.failover_timeout = Duration::from_millis(500);
    let password = Secret::new(CO_PASSWORD.to_owned());
    let login = Login { user_type, name: name.to_owned(), password, second_factor: None };
    let actor = Actor { client: Client::new(settings), random, paths: Vec::new(), login };
    assert!(actor.log_in());
    actor
}

//! Several `Client`s on HSMs that replicate, while these are killed, hung, cut off and replaced. Each client keeps a
//! model of what it was told, and in the end every HSM must agree with all models.

mod owner;
mod rivals;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use ::client::cluster::Dial;
use ::client::{Client, Settings};
use files::config::Config;
use hsmd::faults::{Fault, Relay};
use protocol::Secret;
use protocol::session::Login;
use protocol::user::UserType;
use serde_json::{Value, json};
use testutils::cluster::{CO_PASSWORD, Cluster};
use tokio::runtime::Runtime;
use wire::link::Address;

use crate::nodes::Node;
use crate::random::SeededRandom;
use owner::Owner;
use rivals::Rivals;

/// A cluster of which three HSMs are members at a time. The others wait, without keys, for their turn.
struct Stage {
    cluster: Arc<Cluster>,
    nodes: Vec<Node>,
    relays: Vec<Relay>,
    servers: Vec<Value>,
    dials: Vec<Dial>,
    members: Vec<usize>,
}

pub(crate) fn play(seed: u64, time: Duration) -> Result<(), String> {
    let played = thread::spawn(move || run(seed, time)).join();
    played.map_err(|_| format!("the history failed with --seed {seed} --seconds {}", time.as_secs()))
}

fn run(seed: u64, time: Duration) {
    let runtime = Runtime::new().unwrap();
    let (_inside, replacements) = (runtime.enter(), (time.as_secs() / 30).clamp(1, 12) as u32);
    let mut stage = Stage::new(3 + replacements);
    let mut owners: Vec<_> =
        (0..3).map(|number| Owner::new(stage.client(number, UserType::Cu, "alice"), seed, number)).collect();
    let mut rivals = Rivals::new(|number, user_type, name| stage.client(number, user_type, name));
    let (is_over, mut random) = (&AtomicBool::new(false), SeededRandom::new(seed, "faults"));
    let repeat = |step: &mut dyn FnMut()| {
        while !is_over.load(Ordering::Relaxed) {
            step();
            sleep(Duration::from_millis(10));
        }
    };
    thread::scope(|scope| {
        for owner in &mut owners {
            scope.spawn(move || repeat(&mut || owner.step()));
        }
        scope.spawn(|| {
            repeat(&mut || {
                rivals.race();
            });
        });
        let faults = scope.spawn(|| {
            for act in 0..=replacements {
                if act > 0 {
                    stage.replace_oldest();
                }
                let start = Instant::now();
                while start.elapsed() < time / (replacements + 1) {
                    stage.disturb(&mut random);
                }
            }
        });
        let ended = faults.join();
        is_over.store(true, Ordering::Relaxed);
        ended.unwrap();
    });
    // HSMs do not replicate users: a password change that was reported as partial is repeated.
    assert!((0..50).any(|_| rivals.race()), "no change succeeds on a sound cluster");
    stage.converge();
    let judge = stage.client(2, UserType::Cu, "alice");
    owners.iter().for_each(|owner| owner.verify(&judge));
}

impl Stage {
    fn new(count: u32) -> Self {
        let cluster = Arc::new(Cluster::activated(count));
        cluster.set_replication_interval(Some(1));
        let nodes: Vec<_> = (0..count).map(|number| Node::start(&cluster, number, None)).collect();
        let users =
            ["alice", "bob", "carol"].map(|name| format!("createUser CU {name} {CO_PASSWORD}\ny\n")).concat();
        cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{users}")).with_code(0);
        let relay = |(number, node): (u32, &Node)| {
            Relay::start_for(
                &node.folder(),
                testutils::raw_client::socket_address(&cluster, number),
                "127.0.0.1:0".parse().unwrap(),
            )
            .unwrap()
        };
        let relays = (0..).zip(&nodes).map(relay).collect();
        let dials = Config::load(&cluster.config())
            .unwrap()
            .servers()
            .map(|server| Dial::new(server).unwrap())
            .collect();
        let stage =
            Self { servers: cluster.servers(), cluster, nodes, relays, dials, members: vec![0, 1, 2] };
        stage.nodes[3..].iter().for_each(|spare| spare.end("-TERM"));
        stage.announce();
        stage
    }

    /// Client 2 knows one address. The others reach the HSMs through relays, as through mapped ports.
    fn client(&self, number: usize, user_type: UserType, name: &str) -> Client {
        let relayed = self
            .dials
            .iter()
            .zip(&self.relays)
            .map(|(dial, relay)| Dial { address: Address::Socket(relay.address), ..dial.clone() });
        let mut settings = Settings::new(if number == 2 {
            vec![self.dials[self.members[0]].clone()]
        } else {
            relayed.collect()
        });
        settings.failover_timeout = Duration::from_millis(500);
        let client = Client::new(settings);
        let login = Login {
            user_type,
            name: name.to_owned(),
            password: Secret::new(CO_PASSWORD.to_owned()),
            second_factor: None,
        };
        client.run(async |cluster| cluster.log_in(login).await).unwrap();
        client
    }

    fn disturb(&self, random: &mut SeededRandom) {
        let mut members = self.members.clone();
        members.rotate_left(random.below(3));
        let [one, other, third] = [0, 1, 2].map(|at| &self.nodes[members[at]]);
        let time = random.millis(200..1000);
        match random.below(5) {
            0 => {
                one.end("-KILL");
                sleep(time);
                one.start_again();
            }
            1 => {
                one.signal("-STOP");
                sleep(time);
                one.signal("-CONT");
            }
            2 => {
                // Alternate outages: neither side learns what the other has done.
                for node in [other, third] {
                    node.end("-KILL");
                }
                sleep(time);
                one.end("-KILL");
                for node in [other, third] {
                    node.start_again();
                }
                sleep(time);
                one.start_again();
            }
            _ => {
                for _ in 0..10 {
                    self.relays[members[0]].fail_after(random.below(4), Fault::ClosesAfter);
                    sleep(time / 10);
                }
            }
        }
        sleep(random.millis(100..600));
    }

    fn replace_oldest(&mut self) {
        let new = self.members[2] + 1;
        self.members.push(new);
        self.tell(new);
        self.nodes[new].start_again();
        self.announce();
        // Several rounds of replication, for what only the oldest has.
        sleep(Duration::from_secs(4));
        self.nodes[self.members.remove(0)].end("-TERM");
        self.announce();
    }

    /// A rolling restart with the present members.
    fn announce(&self) {
        for number in &self.members {
            self.nodes[*number].end("-TERM");
            self.tell(*number);
            self.nodes[*number].start_again();
        }
    }

    fn tell(&self, number: usize) {
        let member = |node: &usize| json!({ "node_id": node, "hostname": self.dials[*node].hostname, "port": self.cluster.port });
        self.cluster
            .set(number as u32, |settings| settings["members"] = self.members.iter().map(member).collect());
    }

    fn converge(&self) {
        self.cluster.write_servers(
            &self.members.iter().map(|number| self.servers[*number].clone()).collect::<Vec<_>>(),
        );
        let start = Instant::now();
        loop {
            let compared = self.cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncompareHSM\n"));
            if compared.code == Some(0) {
                return;
            }
            assert!(
                start.elapsed() < Duration::from_secs(60),
                "the HSMs do not converge: {}",
                compared.stdout
            );
            sleep(Duration::from_millis(200));
        }
    }
}

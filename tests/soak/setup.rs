//! Sets up a cluster of the given scale, before any fault.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use client::cluster::{Dial, ServerError};
use files::config::Config;
use futures_util::future::join_all;
use protocol::Secret;
use protocol::user::{CreateUser, UserType};
use serde_json::Value;
use testutils::cluster::{CO_PASSWORD, Cluster};
use tokio::runtime::Handle;
use tokio::sync::Mutex;
use wire::link::Address;

use crate::context::{Context, SERVERS, Scale};
use crate::key_tool;
use crate::model::{Effect, effect_of};
use crate::nodes::{Node, on_small_disk};
use crate::report::Report;
use crate::unauthenticated::VICTIM;
use crate::user_session::UserSession;
use crate::worker::{self, Worker};
use hsmd::faults::Relay;

/// The capacity that is left for the consoles.
const FREE_KEYS: usize = 60;
const FREE_USERS_OF_A_CONSOLE: usize = 25;

/// The number of sessions that create users concurrently.
const SETUP_SESSIONS: usize = 6;

const ATTEMPTS: u32 = 20;

/// Returns an activated cluster, with a process and a relay for each HSM.
pub(crate) async fn context(seed: u64, scale: Scale) -> Context {
    let servers = u32::try_from(SERVERS).unwrap();
    let cluster = Arc::new(Cluster::activated(servers));
    (0..servers).for_each(|number| disable_replication(&cluster, number));
    let last = cluster.path(&format!("hsm{}", servers - 1));
    let mut small_disk = on_small_disk(&last, scale.disk_mebibytes);
    let nodes = (0..servers).map(|number| {
        let small_disk = if number == servers - 1 { small_disk.take() } else { None };
        Node::start(&cluster, number, small_disk)
    });
    let nodes: Vec<Node> = nodes.collect();
    let config = Config::load(&cluster.config()).unwrap();
    let direct: Vec<Dial> = config.servers().map(|server| Dial::new(server).unwrap()).collect();
    let mut relays = Vec::new();
    for (number, node) in (0..).zip(&nodes) {
        let hsm = testutils::raw_client::socket_address(&cluster, number);
        let any_port = "127.0.0.1:0".parse().unwrap();
        relays.push(Relay::start_for(&node.directory(), hsm, any_port).unwrap());
    }
    let to_relay =
        |(dial, relay): (&Dial, &Relay)| Dial { address: Address::Socket(relay.address), ..dial.clone() };
    let relayed = direct.iter().zip(&relays).map(to_relay).collect();
    write_config(&cluster, &relays);
    Context {
        seed,
        scale,
        cluster,
        nodes,
        relays: Mutex::new(relays),
        direct,
        relayed,
        report: Report::default(),
        runtime: Handle::current(),
        until: OnceLock::new(),
    }
}

/// Replication would bring a server what it has missed, so it could hold more than it has acknowledged itself.
fn disable_replication(cluster: &Cluster, number: u32) {
    let path = cluster.path(&format!("hsm{number}/hsmd.json"));
    let mut settings: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    settings["follow_keys_seconds"] = Value::Null;
    fs::write(path, settings.to_string()).unwrap();
}

/// Returns a console's configuration; every second one goes through the relays.
pub(crate) fn config(cluster: &Cluster, number: usize) -> PathBuf {
    if number.is_multiple_of(2) { cluster.config() } else { cluster.path("relayed.cfg") }
}

fn write_config(cluster: &Cluster, relays: &[Relay]) {
    let mut config: Value = serde_json::from_slice(&fs::read(cluster.config()).unwrap()).unwrap();
    for (server, relay) in config["servers"].as_array_mut().unwrap().iter_mut().zip(relays) {
        server["hostname"] = relay.address.ip().to_string().into();
        server["port"] = relay.address.port().into();
    }
    let path: &Path = &cluster.path("relayed.cfg");
    fs::write(path, config.to_string()).unwrap();
}

/// Creates all users, and the workers with their keys.
pub(crate) async fn fill(context: &Arc<Context>) -> Vec<Worker> {
    let Scale { users, keys, workers, consoles, .. } = context.scale;
    let mut new = vec![(VICTIM.to_owned(), "the victim's")];
    new.extend((0..workers).map(|number| (format!("worker{number}"), worker::PASSWORD)));
    new.extend((0..consoles).map(|number| (format!("keysmith{number}"), key_tool::PASSWORD)));
    // An HSM starts with two users.
    let idle = (users - 2).saturating_sub(new.len() + consoles * FREE_USERS_OF_A_CONSOLE);
    new.extend((0..idle).map(|number| (format!("idle{number}"), worker::PASSWORD)));
    let began = Instant::now();
    join_all(
        (0..SETUP_SESSIONS)
            .map(|first| create_users(context, new.iter().skip(first).step_by(SETUP_SESSIONS))),
    )
    .await;
    println!("{} users made in {:.0?}", new.len(), began.elapsed());
    let began = Instant::now();
    let each = (keys - FREE_KEYS) / workers;
    let filling = (0..workers).map(|number| tokio::spawn(Worker::new(context, number, each).fill()));
    let filled = join_all(filling).await.into_iter().map(|worker| worker.expect("a worker panicked"));
    let filled = filled.collect();
    println!("{} keys made in {:.0?}", each * workers, began.elapsed());
    filled
}

async fn create_users<'a>(context: &Arc<Context>, users: impl Iterator<Item = &'a (String, &'static str)>) {
    let mut session =
        UserSession::new(context, &context.direct, UserType::Co, "admin", CO_PASSWORD).with_long_timeouts();
    for (name, password) in users {
        let password = Secret::new((*password).to_owned());
        let user = CreateUser { user_type: UserType::Cu, name: name.clone(), password, second_factor: None };
        create_user(&mut session, &user).await;
    }
}

/// On a busy machine an HSM may not be reached at once.
async fn create_user(session: &mut UserSession, user: &CreateUser) {
    for _ in 0..ATTEMPTS {
        session.ready().await;
        let results = session.change(user.clone()).await;
        let is_there = |error: &ServerError| effect_of(error) == Effect::Present;
        if results.iter().all(|result| result.as_ref().err().is_none_or(is_there)) {
            return;
        }
    }
    session.violation(&format!("user {} was not made", user.name));
}

//! An HSM that cannot take a key does not fetch its value, which would flood the other member's audit log.

use std::fs;

use hsm::Event;
use hsmd::storage::directory::HsmDirectory;
use protocol::key::MAX_KEYS;
use protocol::key::{HANDLES_PER_NODE, KeyHandle};
use serde_json::Value;
use testutils::cluster::Cluster;
use testutils::process::{Process, hsmd, kmu, run, utf8, wait_until};

use crate::consistency::replication::{REPLICATED, run_as_co, singlecmd, start_two_hsms};

#[test]
fn a_key_that_waits_for_its_owner_is_sent_when_the_owner_arrives() {
    let (cluster, _first, second) = start_two_hsms();
    run_as_co(&cluster, "server 0\ncreateUser CU bob crypto12\ny").with_code(0);
    let servers = cluster.servers();
    cluster.write_servers(&servers[..1]);
    let generate = "loginHSM -u CU -s bob -p crypto12\ngenSymKey -t 31 -s 32 -l waits\n";
    run(&mut kmu(&[utf8(&cluster.config())]), generate).with_code(0);
    cluster.write_servers(&servers);
    second.wait_for_log("a newer key waits");

    for (password, code) in [("wrong123", 1), ("crypto12", 0)] {
        cluster.play(&format!("loginHSM CU alice {password}\n")).with_code(code);
        replicate_another_key(&cluster, 0, &second);
    }
    assert_eq!(times_sent(&cluster, 0, 6), 0);
    assert_eq!(second.log().matches("a newer key waits").count(), 1);

    run_as_co(&cluster, "server 0\nsyncUser 4 1").with_code(0);
    wait_until(|| run_as_co(&cluster, "compareHSM").code == Some(0));
    assert_eq!(times_sent(&cluster, 0, 6), 1);
}

#[test]
fn a_key_does_not_wait_for_a_user_with_whom_it_is_shared() {
    let (cluster, _first, second) = start_two_hsms();
    run_as_co(&cluster, "server 0\ncreateUser CU bob crypto12\ny").with_code(0);
    run_on(&cluster, 0, "genSymKey -t 31 -s 32 -l shared -u 4");
    second.wait_for_log(REPLICATED);

    run_as_co(&cluster, "server 0\nsyncUser 4 1").with_code(0);

    run_as_co(&cluster, "compareHSM").with_code(0);
}

#[test]
fn a_key_that_waits_for_a_handle_arrives_when_the_session_key_ends() {
    let (cluster, first) = start_hsm_that_has_forgotten_key_6();
    let session = hold_session_key(&cluster, 0);
    let _second = cluster.run_hsm(1);
    first.wait_for_log("a newer key waits");

    session.kill();
    first.wait_for_log(REPLICATED);
    assert_eq!(times_sent(&cluster, 1, 6), 1);
}

#[test]
fn a_full_hsm_fetches_only_the_keys_for_which_it_gets_room() {
    let cluster = cluster_with_room_for_two_keys();
    let _first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    let [one_session, other_session] = [hold_session_key(&cluster, 1), hold_session_key(&cluster, 1)];
    run_on(&cluster, 0, "genECCKeyPair -i 2 -l pair");
    wait_until(|| second.log().matches("a newer key waits").count() == 2);
    let times_pair_sent = || [7, 8].map(|handle| times_sent(&cluster, 0, handle));

    one_session.kill();
    second.wait_for_log(REPLICATED);
    assert_eq!(times_pair_sent(), [1, 0]);

    other_session.kill();
    wait_until(|| second.log().matches(REPLICATED).count() == 2);
    assert_eq!(times_pair_sent(), [1, 1]);
}

#[test]
fn a_key_whose_handle_another_key_has_is_not_sent() {
    let (cluster, first) = start_hsm_that_has_forgotten_key_6();
    run_on(&cluster, 0, "genSymKey -t 31 -s 32 -l different");
    let _second = cluster.run_hsm(1);
    first.wait_for_log("different keys under this handle");

    replicate_another_key(&cluster, 1, &first);
    assert_eq!(times_sent(&cluster, 1, 6), 0);
}

/// Starts HSM 0 from an older copy of its store, so that it assigns handle 6 again. HSM 1 has key 6, and is stopped.
fn start_hsm_that_has_forgotten_key_6() -> (Cluster, Process) {
    let cluster = Cluster::activated(2);
    let daemon = cluster.run();
    run_as_co(&cluster, "createUser CU alice crypto12\ny").with_code(0);
    let store = cluster.path("hsm0/hsm.redb");
    let older = fs::read(&store).unwrap();
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l kept").with_code(0);
    drop(daemon);

    fs::write(&store, older).unwrap();
    cluster.set_replication_interval(Some(1));
    let first = cluster.run_hsm(0);
    (cluster, first)
}

/// Returns two stopped HSMs that are almost full of copies of key 6. The copies are written directly to the stores,
/// because a client would take too long to create them.
fn cluster_with_room_for_two_keys() -> Cluster {
    let cluster = Cluster::activated(2);
    let daemon = cluster.run();
    run_as_co(&cluster, "createUser CU alice crypto12\ny").with_code(0);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l filler").with_code(0);
    drop(daemon);

    for name in ["hsm0", "hsm1"] {
        let HsmDirectory { mut store, hsm, .. } = HsmDirectory::open(&cluster.path(name)).unwrap();
        let original = hsm.token_keys().next().unwrap().1;
        // Neither HSM assigns the handles of node 2.
        let handles = (2 * HANDLES_PER_NODE..).map(KeyHandle).take(MAX_KEYS - 3);
        let events: Vec<_> = handles
            .map(|handle| Event::KeyCreated { handle, key: original.clone(), session: None })
            .collect();
        store.commit(&[&events]).unwrap();
    }
    cluster.set_replication_interval(Some(1));
    cluster
}

/// Creates a session key on only one HSM. The key lasts as long as the returned process.
fn hold_session_key(cluster: &Cluster, node: usize) -> Process {
    let servers = cluster.servers();
    cluster.write_servers(&servers[node..=node]);
    let mut session = Process::start(&mut kmu(&[utf8(&cluster.config())]));
    session.send("loginHSM -u CU -s alice -p crypto12\ngenSymKey -t 31 -s 32 -l brief -sess\n");
    session.wait_for("Key Handle: ");
    cluster.write_servers(&servers);
    session
}

/// Creates a key on one HSM, and waits for the end of the exchange in which the `receiver` takes the key.
fn replicate_another_key(cluster: &Cluster, node: usize, receiver: &Process) {
    let exchanges = || receiver.log().matches(REPLICATED).count();
    let before = exchanges();
    run_on(cluster, node, "genSymKey -t 31 -s 32 -l another");
    wait_until(|| exchanges() > before);
}

/// Runs a command of `key_mgmt_util` on only one HSM.
fn run_on(cluster: &Cluster, node: usize, command: &str) {
    let servers = cluster.servers();
    cluster.write_servers(&servers[node..=node]);
    singlecmd(cluster, command).with_code(0);
    cluster.write_servers(&servers);
}

/// Returns how often an HSM has sent a key to the other HSM. The audit records of replication have session 0.
fn times_sent(cluster: &Cluster, node: usize, handle: u32) -> usize {
    let directory = cluster.path(&format!("hsm{node}"));
    let log = run(&mut hsmd(&["audit", "--json", utf8(&directory)]), "").with_code(0).stdout;
    let records = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let exports = records.filter(|record| record["command"] == "CN_EXTRACT_MASKED_OBJECT_USER");
    exports.filter(|record| record["key"] == handle && record["session"] == 0).count()
}

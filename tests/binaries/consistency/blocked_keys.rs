//! An HSM that cannot take a key fetches it again only when the key or its obstacle has changed.

use std::fs;

use serde_json::Value;
use testutils::cluster::Cluster;
use testutils::process::{Process, hsmd, kmu, run, utf8, wait_until};

use crate::consistency::replication::{REPLICATED, run_as_co, singlecmd, start_two_hsms};

#[test]
fn a_key_that_waits_for_a_user_is_sent_once_in_each_version() {
    let (cluster, _first, second) = start_two_hsms();
    run_as_co(&cluster, "server 0\ncreateUser CU bob crypto12\ny").with_code(0);
    run_on(&cluster, 0, "genSymKey -t 31 -s 32 -l shared -u 4");
    second.wait_for_log("a newer key waits");

    for (password, code) in [("wrong123", 1), ("crypto12", 0)] {
        cluster.play(&format!("loginHSM CU alice {password}\n")).with_code(code);
        replicate_another_key(&cluster, 0, &second);
    }
    assert_eq!(times_sent(&cluster, 0), 1);
    assert_eq!(second.log().matches("a newer key waits").count(), 1);

    cluster.play("server 0\nloginHSM CU alice crypto12\nsetAttribute 6 3 renamed\ny\n").with_code(0);
    wait_until(|| times_sent(&cluster, 0) == 2);

    run_as_co(&cluster, "server 0\nsyncUser 4 1").with_code(0);
    wait_until(|| run_as_co(&cluster, "compareHSM").code == Some(0));
}

#[test]
fn a_key_that_waits_for_a_handle_arrives_when_the_session_key_ends() {
    let (cluster, first) = start_hsm_that_has_forgotten_key_6();
    let servers = cluster.servers();
    cluster.write_servers(&servers[..1]);
    let mut session = Process::start(&mut kmu(&[utf8(&cluster.config())]));
    session.send("loginHSM -u CU -s alice -p crypto12\ngenSymKey -t 31 -s 32 -l brief -sess\n");
    session.wait_for("Key Handle: 6");
    let _second = cluster.run_hsm(1);
    first.wait_for_log("a newer key waits");

    session.kill();
    first.wait_for_log(REPLICATED);
    assert_eq!(times_sent(&cluster, 1), 2);
}

#[test]
fn a_key_that_cannot_be_merged_is_sent_once() {
    let (cluster, first) = start_hsm_that_has_forgotten_key_6();
    run_on(&cluster, 0, "genSymKey -t 31 -s 32 -l different");
    let _second = cluster.run_hsm(1);
    first.wait_for_log("changed on both HSMs");

    replicate_another_key(&cluster, 1, &first);
    assert_eq!(times_sent(&cluster, 1), 1);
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

/// Returns how often an HSM has sent key 6 to the other HSM. The audit records of replication have session 0.
fn times_sent(cluster: &Cluster, node: usize) -> usize {
    let directory = cluster.path(&format!("hsm{node}"));
    let log = run(&mut hsmd(&["audit", "--json", utf8(&directory)]), "").with_code(0).stdout;
    let records = log.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let exports = records.filter(|record| record["command"] == "CN_EXTRACT_MASKED_OBJECT_USER");
    exports.filter(|record| record["key"] == 6 && record["session"] == 0).count()
}

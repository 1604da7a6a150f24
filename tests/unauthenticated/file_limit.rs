//! The limit on open files.

use std::process::Command;

use protocol::Request;
use protocol::device::DescribeHsm;
use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::{Process, run, utf8};
use testutils::raw_client::{
    LONG_TIMEOUTS, connect, connect_as_co, dial, raise_file_limit, send, socket_address, tcp,
};

#[tokio::test(flavor = "multi_thread")]
async fn connections_to_one_hsm_do_not_exhaust_the_descriptors_of_the_others() {
    if !raise_file_limit(8192) {
        return;
    }
    let cluster = Cluster::activated(3);
    let daemon = Process::start(&mut hsmd_with_ulimit(&cluster, "-Sn 1024"));
    daemon.wait_until_ready();
    assert!(daemon.log().contains("raised the limit on open files"), "{}", daemon.log());
    // These connections stay below the limit, so none is evicted.
    let mut anonymous = Vec::new();
    for _ in 0..449 {
        anonymous.push(tcp([127, 0, 0, 2].into(), socket_address(&cluster, 0)).await.unwrap());
    }
    let mut sessions = Vec::new();
    for _ in 0..450 {
        sessions.push(connect_as_co(&dial(&cluster, 0), &LONG_TIMEOUTS).await.unwrap());
    }
    for node in [1, 2] {
        let link = connect(&dial(&cluster, node), &LONG_TIMEOUTS).await.unwrap();
        assert!(send(link, Request::DescribeHsm(DescribeHsm)).await.is_some());
        assert!(connect_as_co(&dial(&cluster, node), &LONG_TIMEOUTS).await.is_some());
    }
    assert!(!daemon.log().contains("could not accept"), "{}", daemon.log());
}

#[test]
fn an_insufficient_hard_limit_is_reported_with_numbers() {
    let cluster = Cluster::new(3);
    let refused = run(&mut hsmd_with_ulimit(&cluster, "-n 100"), "").with_code(1);
    for number in ["118 open files are needed", "the limit is 100"] {
        assert!(refused.stderr.contains(number), "{}", refused.stderr);
    }
}

#[test]
fn a_low_hard_limit_reduces_the_connection_limit() {
    let cluster = Cluster::new(3);
    let daemon = Process::start(&mut hsmd_with_ulimit(&cluster, "-n 1024"));
    daemon.wait_until_ready();
    for number in ["each HSM takes 304 connections at most", "raise it to 2812"] {
        assert!(daemon.log().contains(number), "{}", daemon.log());
    }
    cluster.play("listUsers\n").with_code(0);
}

/// Returns `hsmd run` for the cluster, under a `ulimit`.
fn hsmd_with_ulimit(cluster: &Cluster, limit: &str) -> Command {
    let script = format!("ulimit {limit} && exec \"$0\" run \"$1\"");
    let mut command = clean_command("bash");
    command.args(["-c", &script, env!("CARGO_BIN_EXE_hsmd"), utf8(&cluster.path(""))]);
    command
}

//! `hsmd run` and `hsmd wait`: conflicts between daemons, startup, shutdown, and the limit on open files.

use std::io::Read;
use std::net::TcpStream;

use testutils::cluster::{Cluster, listed_users};
use testutils::environment::clean_command;
use testutils::process::{Exited, Process, hsmd, run, utf8};
use testutils::socket::listen;

#[test]
fn a_second_daemon_on_the_same_directory_is_refused() {
    let cluster = Cluster::new(1);
    let _first = cluster.run();
    let dir = cluster.path("hsm0");
    let second = run(&mut hsmd(&["run", utf8(&dir)]), "").with_code(1);
    assert!(second.stderr.contains("hsm.redb: in use by another hsmd"), "{}", second.stderr);
    assert_eq!(listed_users(&cluster.play("listUsers\n").with_code(0).stdout).len(), 1);
}

#[test]
fn an_occupied_port_is_named_and_the_rest_of_the_cluster_does_not_run_either() {
    let cluster = Cluster::new(2);
    let last = format!("{}:{}", cluster.address(1), cluster.port);
    let occupant = listen(&last);
    let failure = run(&mut hsmd(&["run", utf8(&cluster.path(""))]), "").with_code(1);
    let reason = format!("cannot listen on {last}: Address already in use");
    assert!(failure.stderr.contains(&reason), "{}", failure.stderr);
    drop(occupant);
    let _daemon = cluster.run();
}

/// The error "Address already in use" contains the word "ready".
#[test]
#[should_panic(expected = "hsmd is not ready")]
fn no_test_takes_a_daemon_that_cannot_listen_for_ready() {
    let cluster = Cluster::new(1);
    let _occupant = listen((cluster.address(0), cluster.port));
    cluster.run();
}

#[test]
fn listen_applies_only_to_a_single_hsm() {
    let cluster = Cluster::new(2);
    let elsewhere = format!("{}:{}", cluster.address(9), cluster.port);
    let all = run(&mut hsmd(&["run", utf8(&cluster.path("")), "--listen", &elsewhere]), "").with_code(1);
    assert!(all.stderr.contains("--listen is for one HSM, this is a cluster of 2"), "{}", all.stderr);
    let one = Process::start(&mut hsmd(&["run", utf8(&cluster.path("hsm1")), "--listen", &elsewhere]));
    one.wait_until_ready();
    assert!(one.log().contains(&elsewhere), "{}", one.log());
    assert!(TcpStream::connect(&elsewhere).is_ok());
}

#[test]
fn sigterm_and_sigint_stop_the_daemon_despite_open_connections() {
    for signal in ["-TERM", "-INT"] {
        let cluster = Cluster::activated(2);
        let daemon = cluster.run();
        let mut console = cluster.logged_in();
        let mut anonymous = TcpStream::connect((cluster.address(0), cluster.port)).unwrap();
        daemon.signal(signal);
        let output = daemon.end().with_code(0);
        assert!(output.stderr.contains("stopping"), "{}", output.stderr);
        assert_eq!(anonymous.read(&mut [0]).unwrap_or(0), 0);
        let response = console.command("listUsers");
        assert_eq!(response.matches("listUsers failed on server").count(), 2, "{response}");
    }
}

#[test]
fn a_daemon_that_was_stopped_can_be_started_at_once() {
    let cluster = Cluster::new(2);
    for _ in 0..3 {
        let daemon = cluster.run();
        assert_eq!(listed_users(&cluster.play("listUsers\n").with_code(0).stdout).len(), 2);
        daemon.signal("-TERM");
        daemon.end().with_code(0);
    }
}

fn wait(dir: &str, seconds: &str) -> Exited {
    run(&mut hsmd(&["wait", dir, "--timeout", seconds]), "")
}

#[test]
fn wait_returns_when_all_hsms_listen() {
    let cluster = Cluster::new(2);
    let dir = cluster.path("");
    let too_early = |missing: &str| {
        let error = wait(utf8(&dir), "0").with_code(1).stderr;
        let expected = format!("{}: not running after 0 s", utf8(&cluster.path(missing)));
        assert!(error.contains(&expected), "{error}");
    };
    too_early("hsm0");
    let first = Process::start(&mut hsmd(&["run", utf8(&cluster.path("hsm0"))]));
    wait(utf8(&cluster.path("hsm0")), "60").with_code(0);
    too_early("hsm1");
    let _second = Process::start(&mut hsmd(&["run", utf8(&cluster.path("hsm1"))]));
    wait(utf8(&dir), "60").with_code(0);
    for node in 0..2 {
        assert!(TcpStream::connect((cluster.address(node), cluster.port)).is_ok());
    }
    first.kill();
    too_early("hsm0");
    let missing = wait(utf8(&cluster.path("nowhere")), "0").with_code(1).stderr;
    assert!(missing.contains("nowhere: no such directory"), "{missing}");
}

#[test]
fn wait_returns_when_the_service_listens() {
    let home = tempfile::tempdir().unwrap();
    let account = home.path().join("account");
    let service = ["service", "--dir", utf8(&account), "--listen", "127.0.0.1:0"];
    let _service = Process::start(&mut hsmd(&service));
    wait(utf8(&account), "60").with_code(0);
}

#[test]
fn a_directory_may_have_a_long_path() {
    let home = tempfile::tempdir().unwrap();
    let hsm = home.path().join("long".repeat(30));
    let address = format!("{}.1:2225", testutils::cluster::unused_net().0);
    run(&mut hsmd(&["init", utf8(&hsm), "--listen", &address]), "").with_code(0);
    let _daemon = Process::start(&mut hsmd(&["run", utf8(&hsm)]));
    wait(utf8(&hsm), "60").with_code(0);
    run(&mut hsmd(&["backup", utf8(&hsm), "--out", utf8(&home.path().join("backup"))]), "").with_code(0);
}

/// Starts `hsmd run` with a hard limit on open files.
fn run_with_files(cluster: &Cluster, limit: u32) -> Process {
    let script = format!("ulimit -n {limit} && exec \"$0\" run \"$1\"");
    let dir = cluster.path("");
    Process::start(clean_command("sh").args(["-c", &script, env!("CARGO_BIN_EXE_hsmd"), utf8(&dir)]))
}

#[test]
fn a_low_file_limit_reduces_the_connection_limit() {
    let cluster = Cluster::new(2);
    let daemon = run_with_files(&cluster, 200);
    daemon.wait_until_ready();
    assert!(daemon.log().contains("each HSM takes 52 connections at most"), "{}", daemon.log());
    let anonymous: Vec<_> =
        (0..60).map(|_| TcpStream::connect((cluster.address(0), cluster.port)).unwrap()).collect();
    // These connections cannot use up the descriptors that the other HSM needs.
    assert_eq!(listed_users(&cluster.play("listUsers\n").with_code(0).stdout).len(), 2);
    drop((anonymous, daemon));
    let failure = run_with_files(&cluster, 98).wait().with_code(1).stderr;
    assert!(failure.contains("100 open files are needed for so many HSMs, but the limit is 98"), "{failure}");
}

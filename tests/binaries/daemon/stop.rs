//! `hsmd stop`: what it stops, what it waits for, and what it refuses.

use std::fs::{self, File};
use std::io::Read;
use std::os::unix::net::UnixListener;
use std::thread;

use testutils::cluster::Cluster;
use testutils::process::{PROMPT, Process, console, hsmd, send_signal, utf8, wait_until};
use testutils::slot::unused_port;

use super::clone::beside;
use super::start::{listens, start};
use crate::hints::followed_hints::between;

const IN_OTHER_PROGRAM: &str = "served by `hsmd service`, `hsmd exec` or a console's --dev-dir";

fn is_store_free(cluster: &Cluster, node: u32) -> bool {
    File::open(cluster.path(&format!("hsm{node}/hsm.redb"))).unwrap().try_lock_shared().is_ok()
}

/// Starts a console whose request the first HSM has received, but does not answer. When that HSM stops, it waits five
/// seconds for the request, without its socket but with its store locked.
fn delay_stopping(cluster: &Cluster) -> Process {
    let mut session = cluster.at_prompt();
    beside(cluster, "hsmd fault cluster server 0 stalls after 0").with_code(0);
    session.send("listUsers\n");
    wait_until(|| beside(cluster, "hsmd fault --fired cluster server 0 stalls after 0").code == Some(0));
    session
}

#[test]
fn one_hsm_stops_alone_and_a_stopped_hsm_is_no_error() {
    let cluster = Cluster::new(2);
    start(&cluster);

    assert_eq!(beside(&cluster, "hsmd stop cluster/hsm1").with_code(0).stdout, "Stopped cluster/hsm1\n");
    assert!(listens(&cluster, 0) && !listens(&cluster, 1));

    let all = beside(&cluster, "hsmd stop cluster").with_code(0);
    assert_eq!(all.stdout, "Stopped cluster/hsm0\ncluster/hsm1 is already stopped\n");
    assert!(!listens(&cluster, 0));
    wait_until(|| cluster.background().ids().is_empty());
    beside(&cluster, "hsmd stop cluster").with_code(0);
    beside(&cluster, "hsmd stop nowhere").with_code(1);
    beside(&cluster, "hsmd stop .").with_code(1);
}

#[test]
fn run_ends_as_on_sigterm() {
    let cluster = Cluster::new(2);
    let daemon = cluster.run();

    let stopped = beside(&cluster, "hsmd stop cluster").with_code(0);

    assert_eq!(stopped.stdout, "Stopped cluster/hsm0\nStopped cluster/hsm1\n");
    assert!(daemon.end().with_code(0).stderr.contains("stopping"));
}

#[test]
fn the_daemon_answers_before_it_stops_and_only_if_it_is_meant() {
    use hsmd::serving::control::ControlRequest::{DescribeDaemon, StopDaemon};
    use hsmd::serving::control::request;
    use hsmd::serving::daemon::DaemonInfo;

    let cluster = Cluster::new(1);
    let hsm = cluster.path("hsm0");
    let mut earlier = None;
    for _ in 0..5 {
        let daemon = cluster.run();
        if let Some(earlier) = earlier {
            assert_eq!(request(&hsm, &StopDaemon(earlier)).unwrap(), Some(false));
        }
        earlier = request::<Option<DaemonInfo>>(&hsm, &DescribeDaemon).unwrap().unwrap();
        assert_eq!(request(&hsm, &StopDaemon(earlier.clone().unwrap())).unwrap(), Some(true));
        daemon.end().with_code(0);
    }
}

#[test]
fn missing_and_damaged_members_do_not_keep_a_cluster_from_stopping() {
    const DAMAGE: &str = "cd cluster; rm -r hsm1; echo > hsm2/hsmd.json; rm hsm3/hsmd.json hsm4/hsm.redb";
    let cluster = Cluster::new(5);
    let daemon = cluster.run();
    beside(&cluster, DAMAGE).with_code(0);

    beside(&cluster, "hsmd stop cluster; hsmd stop cluster").with_code(0);

    daemon.end().with_code(0);
}

#[test]
fn an_hsm_without_settings_stops_alone() {
    let cluster = Cluster::new(1);
    start(&cluster);

    beside(&cluster, "rm cluster/hsm0/hsmd.json; hsmd stop cluster/hsm0").with_code(0);

    assert!(!listens(&cluster, 0));
}

#[test]
fn racing_stops_each_return_only_when_the_store_is_free() {
    let cluster = Cluster::new(1);
    start(&cluster);
    let _session = delay_stopping(&cluster);

    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                beside(&cluster, "hsmd stop cluster").with_code(0);
                assert!(is_store_free(&cluster, 0) && !listens(&cluster, 0));
            });
        }
    });
}

#[test]
fn start_and_stop_wait_for_an_hsm_that_has_only_its_lock() {
    for (verb, runs_afterwards) in [("stop", false), ("start", true)] {
        let cluster = Cluster::new(1);
        let id = start(&cluster)[0];
        let _session = delay_stopping(&cluster);
        send_signal(id, "TERM");
        wait_until(|| !cluster.path("hsm0/control.sock").exists());

        beside(&cluster, &format!("hsmd {verb} cluster")).with_code(0);

        assert_eq!(listens(&cluster, 0), runs_afterwards);
        assert_eq!(is_store_free(&cluster, 0), !runs_afterwards);
    }
}

#[test]
fn a_daemon_whose_directory_was_moved_keeps_away_from_its_successor() {
    let cluster = Cluster::new(1);
    let successor = Cluster::new(1);
    let old = cluster.run();
    fs::rename(cluster.path(""), cluster.path("../old")).unwrap();
    fs::rename(successor.path(""), cluster.path("")).unwrap();
    start(&cluster);

    beside(&cluster, "hsmd stop old").with_code(0);

    old.end().with_code(0);
    beside(&cluster, "hsmd status cluster; hsmd stop cluster").with_code(0);
}

#[test]
fn an_hsm_that_shares_its_process_stops_alone_after_the_advised_commands() {
    let cluster = Cluster::new(2);
    let daemon = cluster.run();

    let inside = beside(&cluster, "cd cluster/hsm1; hsmd stop .").with_code(1).stderr;
    assert!(inside.contains("/cluster`. After that"), "{inside}");
    let advice = beside(&cluster, "hsmd stop cluster/hsm1").with_code(1).stderr;
    assert!(listens(&cluster, 0) && listens(&cluster, 1));

    let commands = [between(&advice, "run `", "`"), between(&advice, "After that, `", "`")];
    assert_eq!(commands, ["hsmd stop cluster", "hsmd start cluster"]);
    beside(&cluster, &format!("{}; hsmd stop cluster/hsm1", commands.join("; "))).with_code(0);
    daemon.end().with_code(0);
    assert!(listens(&cluster, 0) && !listens(&cluster, 1));
}

#[test]
fn a_foreign_hsm_stops_only_with_the_process_of_a_member() {
    let cluster = Cluster::new(3);
    let other = Cluster::new(1);
    fs::remove_dir_all(cluster.path("hsm2")).unwrap();
    fs::rename(other.path("hsm0"), cluster.path("hsm2")).unwrap();

    let shared = cluster.run();
    beside(&cluster, "hsmd stop cluster").with_code(0);
    assert!(is_store_free(&cluster, 2));
    shared.end().with_code(0);

    let _members = [0, 1].map(|node| cluster.run_hsm(node));
    let alone = cluster.run_hsm(2);
    let advice = beside(&cluster, "hsmd stop cluster").with_code(1).stderr;
    assert!(!listens(&cluster, 0) && !listens(&cluster, 1) && listens(&other, 0));

    beside(&cluster, &format!("{}; hsmd stop cluster", between(&advice, "run `", "`"))).with_code(0);
    alone.end().with_code(0);
}

#[test]
fn the_hsms_of_a_console_and_of_exec_are_refused() {
    let cluster = Cluster::activated(1);
    let mut session = Process::start(&mut console(&["--dev-dir", utf8(&cluster.path(""))]));
    session.wait_for(PROMPT);
    let under_exec = r#"hsmd exec -- sh -c 'd=$CLOUDHSM_CLUSTER_DIR; ! hsmd stop "$d" && hsmd status "$d"'"#;

    for line in ["! hsmd stop cluster && hsmd status cluster", under_exec] {
        let refusal = beside(&cluster, line).with_code(0).stderr;
        assert!(refusal.contains(IN_OTHER_PROGRAM), "{refusal}");
    }
}

#[test]
fn the_directory_of_a_service_is_refused() {
    let home = Cluster::new(1);
    let listen = format!("127.0.0.1:{}", unused_port());
    let _service =
        Process::start(&mut hsmd(&["service", "--dir", utf8(&home.path("../account")), "--listen", &listen]));

    let refusal = beside(&home, "hsmd wait account; hsmd stop account").with_code(1).stderr;

    assert!(refusal.contains(IN_OTHER_PROGRAM), "{refusal}");
}

#[test]
fn a_suspended_daemon_is_named_and_does_not_stop_when_it_continues() {
    let cluster = Cluster::new(2);
    let suspended = start(&cluster)[0];
    send_signal(suspended, "STOP");

    let failed = beside(&cluster, "hsmd stop cluster").with_code(1);

    assert!(failed.stderr.contains("hsm0: no response for 10 s; is it suspended?"), "{}", failed.stderr);
    assert_eq!(failed.stdout, "Stopped cluster/hsm1\n");
    send_signal(suspended, "CONT");
    assert_eq!(start(&cluster)[0], suspended);
}

#[test]
fn a_daemon_that_gives_no_response_is_named_and_the_others_stop() {
    let cluster = Cluster::new(2);
    let daemon = cluster.run_hsm(1);
    let silent = UnixListener::bind(cluster.path("hsm0/control.sock")).unwrap();
    thread::spawn(move || {
        for mut connection in silent.incoming().flatten() {
            let _ = connection.read_to_end(&mut Vec::new());
        }
    });

    let failed = beside(&cluster, "hsmd stop cluster").with_code(1).stderr;

    assert!(failed.contains("hsm0: "), "{failed}");
    daemon.end().with_code(0);
}

#[test]
fn no_fault_keeps_an_hsm_from_stopping() {
    let cluster = Cluster::new(6);
    start(&cluster);
    let mut session = cluster.at_prompt();
    let _stalled = delay_stopping(&cluster);
    for (server, fault) in (1..).zip(["hangs", "is down", "refuses", "is slow by 600000 ms", "dies after 0"])
    {
        beside(&cluster, &format!("hsmd fault cluster server {server} {fault}")).with_code(0);
    }
    session.send("listUsers\n");

    beside(&cluster, "hsmd stop cluster").with_code(0);

    wait_until(|| cluster.background().ids().is_empty());
}

#[test]
fn a_link_to_a_member_or_a_file_in_its_place_is_no_error() {
    let cluster = Cluster::new(2);
    let line = "hsmd start cluster/hsm0; ln -s hsm0 cluster/first; rm -r cluster/hsm1; touch cluster/hsm1";
    beside(&cluster, line).with_code(0);

    beside(&cluster, "hsmd stop cluster").with_code(0);

    assert!(!listens(&cluster, 0));
}

#[test]
fn the_advised_command_ends_a_process_whose_hsms_have_left_its_directory() {
    let cluster = Cluster::new(2);
    let daemon = cluster.run();

    let log = beside(&cluster, "mkdir moved; mv cluster/* moved; hsmd stop moved").with_code(1).stderr;
    beside(&cluster, between(&log, "`", "`")).with_code(0);

    daemon.end().with_code(0);
}

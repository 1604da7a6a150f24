//! The daemons of `hsmd start` end with their stores, and a new cluster can take their addresses at once.

use std::time::{Duration, Instant};

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::needs;
use testutils::process::{Process, hsmd, poll_for, send_signal, utf8, wait_until};
use testutils::socket::listen;

use super::clone::beside;
use super::start::{listens, start};

/// The time within which a daemon ends after its store has been deleted.
const PROMISED_TIME: Duration = Duration::from_secs(1);

#[test]
fn only_the_daemons_of_deleted_stores_end() {
    let cluster = Cluster::new(3);
    let ids = start(&cluster);

    beside(&cluster, "mv cluster moved; rm -r moved/hsm0/hsm.redb moved/hsm1; mkdir cluster").with_code(0);

    wait_until(|| cluster.background().ids() == [ids[2]]);
    let log = beside(&cluster, "cat moved/hsm0/hsmd.log").stdout;
    assert!(log.contains("hsm.redb has been deleted") && log.contains("stopping"), "{log}");
    assert!(!cluster.path("../moved/hsm1").exists());
}

#[test]
fn no_other_change_ends_a_daemon_and_no_deletion_ends_one_in_the_foreground() {
    needs!("unshare");
    let cluster = Cluster::new(5);
    let _foreground = cluster.run_hsm(0);

    // In a user namespace of its own, even root is subject to the permissions.
    let changes = "unshare --user hsmd start cluster; cd cluster
        rm -r hsm0; mv hsm1 renamed; rm hsm2/hsmd.log; chmod 0 hsm3; cp hsm4/hsm.redb new; mv new hsm4/hsm.redb";
    beside(&cluster, changes).with_code(0);

    let ended = poll_for(PROMISED_TIME * 2, || (0..5).find(|node| !listens(&cluster, *node)));
    beside(&cluster, "chmod 700 cluster/hsm3").with_code(0);
    assert_eq!(ended, None);
}

#[test]
fn a_cluster_that_replaces_a_deleted_one_starts_at_once_and_keeps_its_changes() {
    let cluster = Cluster::activated(2);
    beside(&cluster, "hsmd backup cluster backup; mkdir far; cp -a cluster far/snapshot").with_code(0);
    start(&cluster);

    for replacement in ["cp -a far/snapshot cluster", "hsmd restore cluster backup"] {
        let line = format!("rm -r cluster; {replacement}; hsmd start cluster");
        assert_eq!(beside(&cluster, &line).with_code(0).stderr, "");

        cluster
            .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU bob bobpass12\ny\n"))
            .with_code(0);
        beside(&cluster, "hsmd stop cluster; hsmd start cluster").with_code(0);
        cluster.play("loginHSM CU bob bobpass12\n").with_code(0);
    }
}

#[test]
fn no_command_complains_of_the_addresses_of_a_cluster_that_was_just_deleted() {
    let home = Cluster::new(1);
    beside(&home, "hsmd backup cluster backup").with_code(0);
    let addresses = format!("--nodes 2 --net {} --port {}", home.address(0), home.port);

    for create in [
        format!("init new --listen {}:{}", home.address(1), home.port),
        format!("cluster init new {addresses}"),
        format!("cluster init new --from-backup backup {addresses}"),
        format!("cluster clone cluster new {addresses}"),
    ] {
        let line = format!("for round in 1 2; do hsmd {create}; hsmd start new; rm -r new; done");
        assert_eq!(beside(&home, &line).with_code(0).stderr, "", "{create}");
    }
}

/// The new HSM would fetch the deleted cluster's changes of keys from that daemon.
#[test]
fn no_hsm_starts_beside_a_daemon_of_the_deleted_cluster_that_is_slow_to_end() {
    for directory in ["", "hsm0"] {
        let cluster = Cluster::new(2);
        beside(&cluster, "cp -a cluster snapshot").with_code(0);
        let slow = start(&cluster)[1];
        send_signal(slow, "STOP");
        beside(&cluster, "rm -r cluster; mv snapshot cluster").with_code(0);
        wait_until(|| !listens(&cluster, 0));

        let began = Instant::now();
        let starting = Process::start(&mut hsmd(&["start", utf8(&cluster.path(directory))]));
        wait_until(|| listens(&cluster, 0));

        assert!(began.elapsed() > PROMISED_TIME, "{directory}");
        starting.end().with_code(i32::from(directory.is_empty()));
    }
}

#[test]
fn the_error_for_an_address_that_stays_taken_tells_how_to_find_its_daemon() {
    let cluster = Cluster::new(1);
    let _occupant = listen((cluster.address(0), cluster.port));

    for line in ["hsmd start cluster", "hsmd backup cluster backup; hsmd restore new backup"] {
        let log = beside(&cluster, line).with_code(1).stderr;
        assert!(log.contains("`pgrep -af 'hsmd run'`"), "{log}");
    }
}

#[test]
fn each_taken_address_gets_a_short_line_and_the_advice_comes_once() {
    let cluster = Cluster::new(3);
    let _occupants = [0, 1, 2].map(|node| listen((cluster.address(node), cluster.port)));

    let log = beside(&cluster, "hsmd start cluster").with_code(1).stderr;

    assert_eq!(log.matches(": Address already in use\n").count(), 3, "{log}");
    assert_eq!(["--net", "rescue"].map(|advice| log.matches(advice).count()), [1, 1], "{log}");
}

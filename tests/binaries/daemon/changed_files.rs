//! Copies of a cluster's directory, and files that change under a running HSM.

use std::fs;

use testutils::cluster::{Cluster, listed_users};
use testutils::process::{Process, hsmd, run, utf8};
use testutils::socket::listen;

use super::clone::{beside, change_keys_on};
use super::storage_failures::{limit_file_size, start_ignoring_sigxfsz};

const CREATE: &str = "loginHSM CO admin password1\ncreateUser CU dave password1\ny\n";

fn stopped_cluster(nodes: u32) -> Cluster {
    let mut cluster = Cluster::populated(nodes);
    (0..nodes).for_each(|node| cluster.stop(node));
    cluster
}

fn has_dave(cluster: &Cluster) -> bool {
    listed_users(&cluster.play("listUsers\n").with_code(0).stdout)
        .concat()
        .iter()
        .any(|it| it.ends_with("dave"))
}

#[test]
fn an_hsm_does_not_start_while_a_member_of_a_copy_runs() {
    let cluster = stopped_cluster(2);
    beside(&cluster, "cp -a cluster copy").with_code(0);
    let of_copy = Process::start(&mut hsmd(&["run", utf8(&cluster.path("../copy/hsm1"))]));
    of_copy.wait_until_ready();

    for command in ["run cluster", "run cluster/hsm0", "start cluster/hsm0"] {
        let log = beside(&cluster, &format!("hsmd {command}")).with_code(1).stderr;
        assert!(log.contains("hsm1 is stopped, but a copy of this cluster answers at its address"), "{log}");
    }

    drop(of_copy);
    let _one_by_one = [1, 0].map(|node| cluster.run_hsm(node));
}

#[test]
fn neither_another_program_nor_a_clone_nor_a_moved_member_keeps_an_hsm_from_starting() {
    let cluster = stopped_cluster(2);
    let sibling = format!("{}:{}", cluster.address(1), cluster.port);

    let silent = listen((cluster.address(1), cluster.port));
    drop((cluster.run_hsm(0), silent));

    beside(&cluster, "hsmd cluster clone cluster west --nodes 1").with_code(0);
    let clone =
        Process::start(&mut hsmd(&["run", utf8(&cluster.path("../west/hsm0")), "--listen", &sibling]));
    clone.wait_until_ready();
    drop((cluster.run_hsm(0), clone));

    beside(&cluster, "mv cluster/hsm1 elsewhere").with_code(0);
    let moved = Process::start(&mut hsmd(&["run", utf8(&cluster.path("../elsewhere"))]));
    moved.wait_until_ready();
    cluster.run_hsm(0);
}

#[test]
fn a_snapshot_that_is_copied_into_a_running_cluster_is_never_written_to() {
    for tries_a_change in [true, false] {
        let cluster = stopped_cluster(1);
        beside(&cluster, "cp -a cluster snapshot").with_code(0);
        let daemon = cluster.run();
        cluster.play(CREATE).with_code(0);

        beside(&cluster, "cp -a snapshot/hsm0/hsm.redb cluster/hsm0/").with_code(0);

        if tries_a_change {
            assert!(cluster.play(CREATE).with_code(1).stdout.contains("could not be stored"));
            daemon.wait_for_log("the store has been deleted or replaced");
            let status = beside(&cluster, "hsmd status cluster").with_code(3).stdout;
            assert!(
                status.contains("running, but it refuses changes, because its store has been deleted or")
            );
        }
        daemon.signal("-TERM");
        daemon.end().with_code(0);
        beside(&cluster, "cmp snapshot/hsm0/hsm.redb cluster/hsm0/hsm.redb").with_code(0);
        let _daemon = cluster.run();
        assert!(!has_dave(&cluster));
    }
}

#[test]
fn reading_touching_and_renaming_the_files_stops_nothing() {
    let cluster = stopped_cluster(1);
    let line = "hsmd start cluster; cd cluster/hsm0; cat hsm.redb > /dev/null; touch *; chmod u+r *; \
        mv hsm.redb renamed; sleep 1; mv renamed hsm.redb";
    beside(&cluster, line).with_code(0);
    cluster.play(CREATE).with_code(0);
    beside(&cluster, "hsmd status cluster && hsmd stop cluster && hsmd start cluster").with_code(0);
    assert!(has_dave(&cluster));
}

#[test]
fn a_store_that_has_failed_is_reopened_only_as_the_same_file() {
    let cluster = stopped_cluster(1);
    let daemon = start_ignoring_sigxfsz(&["run", utf8(&cluster.path(""))]);
    cluster.move_configs_out();
    let config = cluster.path("../cloudhsm_mgmt_util.cfg");
    let play = |lines| run(&mut testutils::process::console(&[utf8(&config)]), lines);
    beside(&cluster, "mv cluster renamed; cp -a renamed cluster; rm cluster/hsm0/control.sock").with_code(0);
    let at_old_path = fs::read(cluster.path("hsm0/hsm.redb")).unwrap();

    limit_file_size(&daemon, Some(0));
    play(CREATE).with_code(1);
    let status = beside(&cluster, "hsmd status renamed").with_code(3).stdout;
    assert!(status.contains("running, but it refuses changes, because its store has failed"), "{status}");
    limit_file_size(&daemon, None);
    play(CREATE).with_code(0);
    drop(daemon);

    assert!(fs::read(cluster.path("hsm0/hsm.redb")).unwrap() == at_old_path);
    beside(&cluster, "rm -r cluster; mv renamed cluster").with_code(0);
    let _daemon = cluster.run();
    assert!(has_dave(&cluster));
}

#[test]
fn a_store_that_is_overwritten_while_it_has_failed_is_not_reopened() {
    let cluster = stopped_cluster(1);
    beside(&cluster, "cp -a cluster snapshot").with_code(0);
    let daemon = start_ignoring_sigxfsz(&["run", utf8(&cluster.path(""))]);
    limit_file_size(&daemon, Some(0));
    cluster.play(CREATE).with_code(1);

    beside(&cluster, "cp -a snapshot/hsm0/hsm.redb cluster/hsm0/").with_code(0);
    limit_file_size(&daemon, None);

    cluster.play(CREATE).with_code(1);
    beside(&cluster, "cmp snapshot/hsm0/hsm.redb cluster/hsm0/hsm.redb").with_code(0);
}

#[test]
fn an_hsm_starts_unless_its_master_key_decrypts_none_of_its_keys() {
    let mut cluster = stopped_cluster(2);
    beside(&cluster, "cp cluster/hsm0/master.key own; cp cluster/hsm1/master.key cluster/hsm0").with_code(0);
    let log = beside(&cluster, "hsmd run cluster/hsm0").with_code(1).stderr;
    assert!(log.contains("master.key decrypts none of the keys in hsm.redb; copy back"), "{log}");

    beside(&cluster, "cp own cluster/hsm0/master.key").with_code(0);
    cluster.start(0);
    change_keys_on(&cluster, 0, "genSymKey -t 31 -s 32 -l late");
}

#[test]
fn status_names_an_hsm_that_hangs_and_counts_towards_no_fault() {
    let cluster = Cluster::populated(2);
    let status = |code| beside(&cluster, "hsmd status cluster --json").with_code(code).stdout;
    let problem_of_second = |output: String| {
        let row: serde_json::Value = serde_json::from_str(output.lines().nth(1).unwrap()).unwrap();
        assert!(row["hsm"] == "hsm1" && row["node_id"] == 1 && row["state"] == "running", "{row}");
        row["problem"].as_str().map(str::to_owned)
    };

    beside(&cluster, "hsmd fault cluster server 1 dies after 1").with_code(0);
    (0..3).for_each(|_| assert_eq!(problem_of_second(status(0)), None));
    beside(&cluster, "hsmd fault cluster --fired server 1 dies after 1").with_code(1);

    cluster.signal(1, "-STOP");
    assert_eq!(problem_of_second(status(3)).unwrap(), "it does not respond");
    cluster.signal(1, "-CONT");
    beside(&cluster, "hsmd fault cluster server 1 hangs").with_code(0);
    assert!(problem_of_second(status(3)).unwrap().contains("injected fault"));

    beside(&cluster, "hsmd stop cluster/hsm0").with_code(0);
    status(1);
}

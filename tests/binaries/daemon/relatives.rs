//! Clusters of one clone family get their own addresses and node IDs, or a warning.

use testutils::cluster::{Cluster, unused_net};
use testutils::slot::unused_port;
use testutils::socket::listen;

use super::clone::{beside, members};
use crate::hints::followed_hints::between;

#[test]
fn each_further_clone_gets_the_first_free_addresses_and_node_ids() {
    let home = Cluster::new(2);
    let port = unused_port();
    let clutter = "hsmd cluster init --nodes 8 --net 127.0.2.0 --dir unrelated; mkdir -p odd/hsm0; mkfifo odd/hsm0/family.key pipe";
    for (before, source, name, node, net) in [
        (clutter, "cluster", "dr", 2, 2),
        ("true", "cluster", "test", 4, 3),
        ("rm -r dr", "cluster", "dr", 2, 2),
        ("rm -r dr/hsm0; echo > test/hsm0/hsmd.json", "cluster/hsm1", "far/one", 6, 4),
        ("hsmd cluster remove-member --dir far/one hsm1", "cluster/.", "far/two", 8, 5),
    ] {
        let line = format!("{before}; hsmd cluster clone {source} --port {port} --dir {name}");

        assert_eq!(beside(&home, &line).with_code(0).stderr, "");
        assert_eq!(members(&home, name)[0], format!("{node} 127.0.{net}.1:{port}"), "{line}");
    }
}

#[test]
fn a_further_clone_on_one_host_gets_other_ports() {
    let home = Cluster::new(1);
    let (net, _) = unused_net();

    beside(
        &home,
        &format!("for name in dr test; do hsmd cluster clone cluster --host {net}.1 --dir $name; done"),
    )
    .with_code(0);

    assert_eq!(members(&home, "test"), [format!("2 {net}.1:2325")]);
}

#[test]
fn a_collision_gets_one_warning_whose_values_are_free() {
    const RESTORE: &str = "init --nodes 2 --from-backup";
    let home = Cluster::new(1);
    let port = unused_port();
    let clusters = format!(
        "hsmd cluster init --nodes 2 --port {port} --dir prod; hsmd cluster clone prod --port {port} --dir dr
         for name in prod dr; do hsmd backup $name/hsm0 --out $name.backup; done"
    );
    beside(&home, &clusters).with_code(0);
    let _listener = listen(("127.0.3.2", port));

    for (command, colliding, cause, advice) in [
        (&*format!("{RESTORE} dr.backup"), "--net 127.0.1.0", "prod also has 127.0.1.1", "--net 127.0.4.0"),
        (
            &format!("{RESTORE} prod.backup"),
            "--net 127.0.1.0 --first-node 2",
            "dr also has node IDs 2, 3",
            "--net 127.0.4.0 --first-node 4",
        ),
        (
            &format!("{RESTORE} dr.backup"),
            "--net 127.0.3.0",
            "a running program also has 127.0.3.2",
            "--net 127.0.4.0",
        ),
        ("clone prod", "--net 127.0.2.0", "dr also has 127.0.2.1", "--net 127.0.4.0"),
        ("clone prod", "--first-node 3", "dr also has node ID 3;", "--first-node 4"),
    ] {
        let line = format!("rm -rf new; hsmd cluster {command} --port {port} --dir new");
        let log = beside(&home, &format!("{line} {colliding}")).with_code(0).stderr;

        assert!(log.contains(cause) && log.lines().count() == 1, "{line}: {log}");
        assert_eq!(between(&log, "`", "`"), advice);
        assert_eq!(beside(&home, &format!("{line} {advice}")).with_code(0).stderr, "");
    }
}

#[test]
fn a_new_member_skips_the_node_ids_of_the_clones_only_if_its_own_is_taken() {
    for (first_node, expected) in [(2, "4 "), (3, "2 ")] {
        let home = Cluster::new(2);
        let line = format!(
            "hsmd cluster clone cluster dr --first-node {first_node}; hsmd cluster add-member cluster"
        );

        assert_eq!(beside(&home, &line).with_code(0).stderr, "");
        let members = members(&home, "cluster");
        assert!(members[2].starts_with(expected), "{members:?}");
    }
}

#[test]
fn a_restoration_takes_its_first_node_id_unless_that_is_the_backups() {
    let home = Cluster::new(2);
    beside(&home, "hsmd backup cluster backup; hsmd cluster clone cluster dr").with_code(0);

    for (first_node, reason) in [(1, "node 1 belongs to the original cluster"), (u32::MAX, "too high")] {
        for directory in ["new", "cluster"] {
            let line = format!("hsmd restore {directory} backup --first-node {first_node}");
            let log = beside(&home, &line).with_code(1).stderr;
            assert!(log.contains(reason) && !home.path("../new").exists(), "{log}");
        }
    }

    let log = beside(&home, "hsmd restore new backup --first-node 3").with_code(0).stderr;
    assert!(log.contains("warning: dr also has node ID 3;"), "{log}");
    let advised = format!("rm -r new; hsmd restore new backup {}", between(&log, "`", "`"));
    assert_eq!(beside(&home, &advised).with_code(0).stderr, "");

    // The commands that replace a cluster keep the option.
    beside(&home, "hsmd restore cluster backup --first-node 20 2>&1 | tail -n 2 | sh -e").with_code(0);
    let members = members(&home, "cluster");
    assert!(members[0].starts_with("20 ") && members[1].starts_with("21 "), "{members:?}");
}

#[test]
fn a_new_member_that_is_given_the_node_id_of_a_clone_gets_a_warning() {
    let home = Cluster::new(2);
    let line = "hsmd cluster clone cluster --dir dr; hsmd cluster add-member --dir cluster --node-id 2";
    let log = beside(&home, line).with_code(0).stderr;
    assert!(log.contains("dr also has node ID 2"), "{log}");

    let again = format!(
        "hsmd cluster remove-member --dir cluster hsm2; hsmd cluster add-member --dir cluster {}",
        between(&log, "`", "`")
    );
    assert_eq!(beside(&home, &again).with_code(0).stderr, "");
}

#[test]
fn a_clone_at_the_address_of_a_running_hsm_gets_no_steps_that_would_reach_that_hsm() {
    let source = Cluster::new(2);
    beside(&source, "hsmd backup cluster backup").with_code(0);
    // The clone's first HSM gets the address of the source's second HSM.
    let addresses = format!("--nodes 2 --net {} --port {}", source.address(0), source.port);
    let create = format!("rm -rf new; hsmd cluster init new --from-backup backup {addresses}");

    let beside_stopped = beside(&source, &create).with_code(0);
    let _daemon = source.run();
    let beside_running = beside(&source, &create).with_code(0);

    assert!(beside_stopped.stdout.contains("Next: hsmd start new\n"), "{}", beside_stopped.stdout);
    assert_eq!(beside_running.stdout, "Created new\n");
    assert!(beside_running.stderr.contains("create the clone again"), "{}", beside_running.stderr);
}

//! Two different keys with one handle, in a cluster of three HSMs. The repair is that of docs/recovery.md.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Process, console, run, utf8, wait_until};

use crate::consistency::replication::{key_listings, run_as_co, singlecmd};

const REMARK: &str = "different keys with one handle: the manual's recovery.md has the repair";

#[test]
fn the_key_of_two_hsms_is_kept() {
    assert_repaired(&[1, 2], &[0]);
}

#[test]
fn the_key_of_one_hsm_is_kept() {
    assert_repaired(&[0], &[1, 2]);
}

#[test]
fn a_reworded_report_of_differences_is_updated_without_accepting_failures() {
    let (cluster, _daemons) = with_collision();
    let config = cluster.config();
    let with_login = |arguments: &[&str]| {
        run(console(arguments).env("PASSWORD", CO_PASSWORD), "loginHSM CO admin -env PASSWORD\ncompareHSM\n")
    };
    let recorded =
        with_login(&["record", "--accept-failures", "--config", utf8(&config), "-"]).with_code(0).stdout;
    assert!(with_login(&[utf8(&config), "--output", "json"]).stdout.contains("\"unordered\":true"));

    let path = cluster.path("saved.transcript");
    fs::write(&path, recorded.replace(REMARK, "changed on both sides")).unwrap();
    with_login(&["check", "--config", utf8(&config), utf8(&path)]).with_code(1);
    with_login(&["check", "--update", "--config", utf8(&config), utf8(&path)]).with_code(0);
    assert_eq!(fs::read_to_string(&path).unwrap(), recorded);
}

fn assert_repaired(holders: &[u32], others: &[u32]) {
    let (cluster, mut daemons) = with_collision();
    let source = holders[0];
    let wanted = key_listings(&cluster).remove(source as usize);

    daemons.retain(|(node, _)| others.contains(node));
    singlecmd(&cluster, "deleteKey -k 6").with_code(1);
    daemons.extend(start(&cluster, holders));

    wait_until(|| run_as_co(&cluster, "compareHSM").code == Some(0));
    assert_eq!(key_listings(&cluster), [wanted.as_str(); 3]);
}

/// Restores HSM 0 from an older copy, so that it gives handle 6 to a second key.
fn with_collision() -> (Cluster, Vec<(u32, Process)>) {
    let cluster = Cluster::activated(3);
    cluster.set_replication_interval(Some(1));
    let store = cluster.path("hsm0/hsm.redb");

    let together = cluster.run();
    run_as_co(&cluster, "createUser CU alice crypto12\ny").with_code(0);
    drop(together);
    let older = fs::read(&store).unwrap();

    let together = cluster.run();
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l first").with_code(0);
    drop(together);

    fs::write(&store, older).unwrap();
    let mut daemons = start(&cluster, &[0]);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l second").with_code(1);
    daemons.extend(start(&cluster, &[1, 2]));

    wait_until(|| run_as_co(&cluster, "compareHSM").stdout.contains(REMARK));
    (cluster, daemons)
}

fn start(cluster: &Cluster, nodes: &[u32]) -> Vec<(u32, Process)> {
    nodes.iter().map(|node| (*node, cluster.run_hsm(*node))).collect()
}

//! `hsmd cluster remove-member` removes the right member, even if an earlier removal was made on another host.

use std::fs;

use hsmd::storage::directory::read_settings;
use testutils::cluster::{Cluster, unused_net};
use testutils::process::{Exited, hsmd, run, utf8};

use crate::hints::followed_hints::shell;

/// Returns the host that has `hsm2` and `hsm3`, after `hsm1` was removed on the other host, which is `../other`.
fn second_host() -> Cluster {
    let cluster = Cluster::new(4);
    let other = cluster.path("../other");
    fs::create_dir(&other).unwrap();
    for name in ["hsm0", "hsm1"] {
        fs::rename(cluster.path(name), other.join(name)).unwrap();
    }

    run(&mut hsmd(&["cluster", "remove-member", "--dir", utf8(&other), "hsm1"]), "").with_code(0);
    for node in [2, 3] {
        cluster.set(node, |settings| drop(settings["members"].as_array_mut().unwrap().remove(1)));
    }
    cluster
}

fn remove(cluster: &Cluster, name: &str) -> Exited {
    run(&mut hsmd(&["cluster", "remove-member", "--dir", utf8(&cluster.path("")), name]), "")
}

fn node_ids(cluster: &Cluster, hsm: &str) -> Vec<u32> {
    read_settings(&cluster.path(hsm)).unwrap().members.iter().map(|member| member.node_id).collect()
}

#[test]
fn a_readable_directory_is_removed_by_its_node_id() {
    for (target, kept) in [(2, 3), (3, 2)] {
        let cluster = second_host();
        let daemon = cluster.run_hsm(kept);

        // The second call repeats the removal, as after an interruption.
        for _ in 0..2 {
            let printed = remove(&cluster, &format!("hsm{target}")).with_code(0).stdout;
            assert!(printed.contains(&cluster.address(target)), "{printed}");
            assert_eq!(node_ids(&cluster, &format!("hsm{kept}")), [0, kept]);
        }
        daemon.wait_for_log("the members have changed");
    }
}

#[test]
fn an_unreadable_directory_needs_the_record_of_the_other_host() {
    for lost in [&["hsm2"][..], &["hsm2/hsm.redb"], &["hsm2/hsm.redb", "hsm3/hsm.redb"]] {
        let cluster = second_host();
        for name in lost {
            fs::rename(cluster.path(name), cluster.path("../lost")).unwrap();
        }

        let log = remove(&cluster, "hsm2").with_code(1).stderr;
        assert!(log.contains("copy that host's removed.json"), "{log}");
        assert_eq!(node_ids(&cluster, "hsm3"), [0, 2, 3]);
        assert!(!cluster.path("removed.json").exists());

        fs::copy(cluster.path("../other/removed.json"), cluster.path("removed.json")).unwrap();
        remove(&cluster, "hsm2").with_code(0);
        assert_eq!(node_ids(&cluster, "hsm3"), [0, 3]);
    }
}

#[test]
fn a_copy_of_another_members_store_does_not_remove_that_member() {
    let cluster = Cluster::new(3);
    fs::copy(cluster.path("hsm0/hsm.redb"), cluster.path("hsm1/hsm.redb")).unwrap();

    remove(&cluster, "hsm1").with_code(0);

    assert_eq!(node_ids(&cluster, "hsm0"), [0, 2]);
}

#[test]
fn a_member_with_the_store_of_another_cluster_stays_removable() {
    let cluster = Cluster::new(2);
    fs::copy(Cluster::new(3).path("hsm2/hsm.redb"), cluster.path("hsm1/hsm.redb")).unwrap();

    remove(&cluster, "hsm1").with_code(0);

    assert_eq!(node_ids(&cluster, "hsm0"), [0]);
}

#[test]
fn a_directory_with_another_clusters_hsm_counts_as_unreadable_and_stays_unchanged() {
    // The other cluster has more members, so its HSM's list of members is the longest.
    for (nodes, foreign, target, left) in
        [(2, "hsm3", 1, &[0][..]), (3, "hsm2", 1, &[0, 2]), (3, "hsm3", 2, &[0, 1])]
    {
        let cluster = Cluster::new(nodes);
        fs::remove_dir_all(cluster.path("hsm1")).unwrap();
        fs::rename(Cluster::new(4).path(foreign), cluster.path("hsm1")).unwrap();

        let removed = remove(&cluster, &format!("hsm{target}")).with_code(0);

        assert!(removed.stdout.contains(&cluster.address(target)), "{}", removed.stdout);
        assert!(removed.stderr.contains("hsm1: this HSM belongs to another cluster"), "{}", removed.stderr);
        assert_eq!(node_ids(&cluster, "hsm0"), left);
        assert_eq!(node_ids(&cluster, if target == 1 { "hsm1.removed" } else { "hsm1" }), [0, 1, 2, 3]);
    }
}

#[test]
fn a_damaged_store_is_removed_without_the_text_of_a_panic() {
    let cluster = Cluster::new(2);
    let store = cluster.path("hsm1/hsm.redb");
    let mut bytes = fs::read(&store).unwrap();
    bytes[4096..].fill(0xa5);
    fs::write(&store, bytes).unwrap();

    for line in ["audit hsm1", "run hsm1", "unlock hsm1 PRECO admin", "zeroize hsm1"] {
        let log = run(hsmd(&[]).args(line.split(' ')).current_dir(cluster.path("")), "").with_code(1).stderr;
        assert!(log.contains("damaged") && !log.contains("panicked"), "{line}: {log}");
    }
    assert_eq!(remove(&cluster, "hsm1").with_code(0).stderr, "");
}

#[test]
fn the_clients_files_tell_a_member_from_a_clones_hsm_even_without_a_majority() {
    for (nodes, target) in [(2, 0), (3, 2)] {
        let cluster = Cluster::new(nodes);
        let clone = cluster.cloned(nodes);
        fs::remove_dir_all(cluster.path("hsm1")).unwrap();
        fs::rename(clone.path("hsm1"), cluster.path("hsm1")).unwrap();
        let _ = fs::remove_dir_all(cluster.path("hsm2"));
        let settings = fs::read(cluster.path("hsm1/hsmd.json")).unwrap();

        let removed = remove(&cluster, &format!("hsm{target}"));

        if target == 0 {
            assert!(removed.stderr.contains("hsm0 is the last member"), "{}", removed.stdout);
            assert_eq!(node_ids(&cluster, "hsm0"), [0, 1]);
        } else {
            assert!(removed.stdout.contains(&cluster.address(target)), "{}", removed.stderr);
        }
        assert!(!removed.stdout.contains(&clone.address(target)), "{}", removed.stdout);
        assert_eq!(fs::read(cluster.path("hsm1/hsmd.json")).unwrap(), settings);
    }
}

#[test]
fn a_member_is_detached_although_another_has_lost_the_clusters_name() {
    let cluster = Cluster::new(2);
    fs::write(cluster.path("hsm0/cluster.name"), "").unwrap();

    remove(&cluster, "hsm1").with_code(0);

    assert_eq!(node_ids(&cluster, "hsm1.removed"), [1]);
}

/// Returns a cluster of three whose directory with this name has the HSM of a clone, and that clone.
fn with_hsm_of_clone(name: &str) -> (Cluster, Cluster) {
    let cluster = Cluster::new(3);
    let clone = cluster.cloned(3);
    fs::remove_dir_all(cluster.path(name)).unwrap();
    fs::rename(clone.path(name), cluster.path(name)).unwrap();
    (cluster, clone)
}

#[test]
fn the_majority_decides_if_the_clients_files_list_both_clusters() {
    let (cluster, clone) = with_hsm_of_clone("hsm2");
    cluster.write_servers(&[cluster.servers(), clone.servers()].concat());

    let removed = remove(&cluster, "hsm2").with_code(0);

    assert!(removed.stdout.contains(&cluster.address(2)), "{}", removed.stdout);
}

#[test]
fn nothing_is_removed_if_the_clients_files_contradict_the_majority() {
    let (cluster, clone) = with_hsm_of_clone("hsm1");
    cluster.write_servers(&clone.servers());

    remove(&cluster, "hsm1").with_code(1);

    assert_eq!(node_ids(&cluster, "hsm0"), [0, 1, 2]);
}

#[test]
fn a_new_member_is_not_copied_from_a_clones_hsm() {
    let (cluster, _clone) = with_hsm_of_clone("hsm0");

    let added = run(&mut hsmd(&["cluster", "add-member", "--dir", utf8(&cluster.path(""))]), "").with_code(0);

    assert!(added.stderr.contains("hsm0: this HSM belongs to another cluster"), "{}", added.stderr);
    assert_eq!(node_ids(&cluster, "hsm3"), [0, 1, 2, 3]);
}

#[test]
fn a_further_clone_is_not_copied_from_a_clones_hsm() {
    let (cluster, _clone) = with_hsm_of_clone("hsm0");
    let (net, port) = unused_net();
    let line = format!("hsmd cluster clone cluster --net {net}.0 --port {port} --dir west");

    run(&mut shell(&line, &cluster.path("..")), "").with_code(0);

    // A clone's node IDs follow those of the HSM that was copied. The foreign HSM has the members 3 to 5.
    assert_eq!(node_ids(&cluster, "../west/hsm0"), [3, 4, 5]);
}

#[test]
fn a_further_clone_does_not_get_the_address_of_a_clones_hsm() {
    let (cluster, _clone) = with_hsm_of_clone("hsm0");
    let taken = read_settings(&cluster.path("hsm0")).unwrap().listen;
    let line = format!("hsmd cluster clone cluster --host {} --port {} --dir west", taken.ip(), taken.port());

    let log = run(&mut shell(&line, &cluster.path("..")), "").with_code(1).stderr;

    assert!(log.contains(&format!("{taken} may lead to the source")), "{log}");
}

#[test]
fn a_clones_hsm_is_foreign_even_at_the_addresses_of_the_source() {
    let (cluster, _clone) = with_hsm_of_clone("hsm2");
    let own = read_settings(&cluster.path("hsm0")).unwrap().members;
    cluster.set(2, |settings| {
        for (member, own) in settings["members"].as_array_mut().unwrap().iter_mut().zip(&own) {
            member["hostname"] = own.hostname.as_str().into();
        }
    });

    remove(&cluster, "hsm2").with_code(0);

    assert_eq!(node_ids(&cluster, "hsm0"), [0, 1]);
}

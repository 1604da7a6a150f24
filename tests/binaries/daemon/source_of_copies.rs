//! A backup, a clone and a new member copy a member that lacks nothing, or they say what is missing.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use testutils::cluster::Cluster;

use super::clone::{beside, change_keys_on};
use super::whole_cluster::back_up;

const OFFICER: &str = "loginHSM CO admin password1";
const GENERATE: &str = "genSymKey -t 31 -s 32 -l late";
const COPIES: [&str; 2] = ["hsmd cluster clone cluster west", "hsmd cluster add-member cluster"];

/// Returns the numbers of users and keys of a stopped HSM, as in `5 users, 1 key`.
fn contents(cluster: &Cluster, hsm: &str) -> String {
    let line = format!("rm -f one; hsmd backup {hsm} one > /dev/null; hsmd check-backup one");
    let output = beside(cluster, &line).with_code(0).stdout;
    output.lines().next().unwrap().split_once(", ").unwrap().1.to_owned()
}

#[test]
fn the_member_that_has_every_key_is_copied_even_if_it_is_stopped() {
    for (change, expected) in [(GENERATE, "5 users, 2 keys"), ("deleteKey -k 6", "5 users, 0 keys")] {
        for stopped in [0, 1] {
            let mut cluster = Cluster::populated(2);
            change_keys_on(&cluster, 1, change);
            cluster.stop(stopped);

            for copy in COPIES {
                assert_eq!(beside(&cluster, copy).with_code(0).stderr, "");
            }

            assert_eq!(["west/hsm0", "cluster/hsm2"].map(|hsm| contents(&cluster, hsm)), [expected; 2]);
        }
    }
}

#[test]
fn if_no_member_is_whole_only_a_backup_is_made_and_a_named_member_is_copied_as_it_is() {
    type Difference = (fn(&Cluster), &'static str);
    /// Each member misses a change of users.
    fn diverge(cluster: &Cluster, change: &str) {
        cluster.apply(&[OFFICER, "server 0", "createUser CU ann password1", "server 1", change]);
    }
    let differences: [Difference; 4] = [
        (|it| diverge(it, "createUser CU dave password1"), "hsm0 differ in ann(CU), dave(CU)\n"),
        (|it| diverge(it, "deleteUser CU bob"), "hsm0 differ in ann(CU), bob(CU)\n"),
        (|it| diverge(it, "changePswd CU bob password2"), "hsm0 differ in ann(CU), bob(CU)\n"),
        (
            |it| (0..2).for_each(|node| change_keys_on(it, node, GENERATE)),
            "what cluster/hsm1 did to key 131078\n",
        ),
    ];
    for (make_differ, expected) in differences {
        let mut cluster = Cluster::populated(2);
        make_differ(&cluster);
        cluster.stop(1);

        let [chosen, _, log] = back_up(&cluster, 1);
        assert!(log.contains(expected) && log.contains("compareHSM"), "{log}");
        assert_eq!(
            chosen == "hsm1",
            expected.contains("differ"),
            "the users that were changed last are saved"
        );
        for (copy, naming) in COPIES.into_iter().zip(["as SOURCE", "with --member"]) {
            let log = beside(&cluster, copy).with_code(1).stderr;
            assert!(log.contains(expected) && log.contains(naming), "{log}");
        }
        assert!(!cluster.path("../west").exists() && !cluster.path("hsm2").exists());

        beside(&cluster, "hsmd cluster clone cluster/hsm0 west").with_code(0);
        beside(&cluster, "hsmd cluster add-member cluster --member cluster/hsm0").with_code(0);
        let named = contents(&cluster, "cluster/hsm0");
        assert_eq!(["west/hsm0", "cluster/hsm2"].map(|hsm| contents(&cluster, hsm)), [named.as_str(); 2]);
    }
}

#[test]
fn an_unreadable_member_is_not_passed_over() {
    let mut cluster = Cluster::populated(2);
    cluster.stop(1);
    beside(&cluster, "echo damaged > cluster/hsm1/hsm.redb").with_code(0);
    let log = beside(&cluster, COPIES[0]).with_code(1).stderr;
    assert!(log.contains("hsm1/hsm.redb") && log.contains("as SOURCE"), "{log}");
}

#[test]
fn a_cluster_whose_keys_keep_changing_is_backed_up_and_cloned() {
    let cluster = Cluster::populated(3);
    let is_done = AtomicBool::new(false);
    let relabel = |name: &str| Vec::from_iter((0..50).map(|count| format!("setAttribute 6 3 {name}{count}")));
    let codes = thread::scope(|scope| {
        for name in ["a", "b"] {
            let cluster = &cluster;
            let is_done = &is_done;
            scope.spawn(move || {
                while !is_done.load(Ordering::Relaxed) {
                    match name {
                        "a" => cluster.generate_key("alice", name),
                        _ => cluster
                            .apply(&[vec!["loginHSM CU alice password1".to_owned()], relabel(name)].concat()),
                    }
                }
            });
        }
        let line =
            |round| format!("hsmd backup cluster backup{round} && hsmd cluster clone cluster west{round}");
        let ended = Vec::from_iter((0..8).map(|round| beside(&cluster, &line(round))));
        is_done.store(true, Ordering::Relaxed);
        ended
    });
    codes.into_iter().for_each(|ended| drop(ended.with_code(0)));
}

#[test]
fn two_clones_of_one_backup_get_different_node_ids() {
    let cluster = Cluster::activated(2);
    let init = |name| format!("hsmd cluster init {name} --from-backup backup");
    beside(&cluster, &format!("hsmd backup cluster backup && {} && {}", init("west"), init("north")))
        .with_code(0);
    let first_node = |name| super::clone::members(&cluster, name)[0].split(' ').next().unwrap().to_owned();
    assert_eq!(["west", "north"].map(first_node), ["2", "5"]);
}

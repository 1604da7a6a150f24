//! A name that was once reused holds back no revocation, and no key once the deleted user is gone.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use testutils::cluster::CO_PASSWORD;
use testutils::family::{Family, key_tool};
use testutils::process::{Exited, console, run};

use super::direction::{servers_with, with_successor};
use super::reused_names::{run_cli, sharing_with};

const ALICE: &str = "CU alice crypto123";
const REPLICATE: &str =
    "key replicate --filter key-reference=6 --source-cluster-id east --destination-cluster-id west --replace";

/// Returns a family in which all servers have bob's successor, and carol. Key 6 is shared with these users.
fn after_reuse(sharees: &str) -> Family {
    let family = with_successor("crypto123");
    family.administer(0, "createUser CU carol crypto123").with_code(0);
    family.play("server 0\nsyncHSM all").with_code(0);
    family.play_on(0, ALICE, &format!("shareKey 6 {sharees} 1")).with_code(0);
    family.play("server 0\nsyncHSM all").with_code(0);
    family
}

fn in_outage(family: &Family, line: &str) -> Exited {
    let lines = format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\n{line}\n");
    family.play_with(&["--allow-unreachable", "--on-error", "continue"], &lines)
}

/// Runs a line with a configuration that lists one HSM of each cluster, as AWS's guide has it.
fn with_one_of_each(family: &Family, line: &str) -> Exited {
    let lines = format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\n{line}\n");
    run(console(&["--yes"]).args([0, 2].map(|server| family.config_of(server))), &lines)
}

#[test]
fn a_copy_that_gives_a_successor_nothing_does_not_wait_for_a_member() {
    for copy in ["syncHSM 2", "syncKey 6 2"] {
        let mut family = after_reuse("bob,carol");
        family.play_on(0, ALICE, "shareKey 6 carol 0").with_code(0);
        family.stop(3);

        let copied = in_outage(&family, &format!("{copy}\n{copy}")).stdout;

        assert_eq!(copied.matches(" success\n").count(), 2, "{copied}");
        family.restart(3);
        assert_eq!(sharing_with(&family, "carol"), [3], "{copy}");
    }
}

#[test]
fn an_ending_arrives_at_once_and_a_successors_share_with_a_later_copy() {
    for copy in ["syncHSM 2", "syncKey 6 2"] {
        let mut family = after_reuse("carol");
        family.play_on(0, ALICE, "shareKey 6 carol 0\nshareKey 6 bob 1").with_code(0);
        family.stop(3);

        let first = in_outage(&family, copy).with_code(4);
        let second = in_outage(&family, copy).stdout;

        assert!(first.stderr.contains("server 3 may still have a deleted user bob(CU)"), "{}", first.stderr);
        assert!(!second.contains(" success\n") && !second.contains("1 key"), "{second}");
        family.restart(3);
        assert_eq!([sharing_with(&family, "carol"), sharing_with(&family, "bob")], [vec![3], vec![0, 1]]);
        family.play(&format!("server 0\n{copy}")).with_code(0);
        assert_eq!(sharing_with(&family, "bob"), [0, 1, 2], "{copy}");
    }
}

#[test]
fn an_ending_does_not_wait_for_a_deleted_user_who_remains_or_for_a_missing_one() {
    for (new_sharee, copy) in [("bob", "syncHSM all keys"), ("dave", "syncHSM all keys"), ("bob", REPLICATE)]
    {
        let family = with_successor("crypto456");
        family.play("createUser CU carol crypto123\nserver 0\ncreateUser CU dave crypto123").with_code(0);
        family.play("server 0\nsyncUser dave 1").with_code(0);
        family.play_on(0, ALICE, "shareKey 6 carol 1").with_code(0);
        family.play("server 0\nsyncHSM all keys").with_code(0);
        family.play_on(0, ALICE, &format!("shareKey 6 carol 0\nshareKey 6 {new_sharee} 1")).with_code(0);

        for _ in 0..2 {
            match copy {
                REPLICATE => run_cli(&family.config_for_cli(), copy).with_code(1),
                _ => family.play(&format!("server 0\n{copy}")).with_code(4),
            };
            assert_eq!(
                [sharing_with(&family, "carol"), sharing_with(&family, new_sharee)],
                [vec![], vec![0, 1]]
            );
        }
    }
}

#[test]
fn an_unlisted_member_that_has_the_successor_holds_back_none_of_her_keys() {
    let mut family = after_reuse("carol");
    let generated =
        key_tool(&family.clusters[0].config(), "bob", "genSymKey -t 31 -s 32 -l later").with_code(0);
    assert!(generated.stdout.contains("Key Handle"), "{}", generated.stdout);

    family.stop(3);
    let silent = with_one_of_each(&family, "syncKey later 1").with_code(1).stdout;
    assert!(silent.contains("may still have a deleted user bob(CU)"), "{silent}");
    family.restart(3);

    with_one_of_each(&family, "syncKey later 1\nsyncKey later 1").with_code(0);
    assert_eq!(servers_with(&family, "later"), [0, 1, 2]);
}

#[test]
fn keys_that_look_equal_differ_if_a_deleted_user_has_one_of_them() {
    let family = with_successor("crypto456");
    family.play_on(0, ALICE, "shareKey 6 bob 1").with_code(0);

    let log = family.play("syncHSM all keys -from 0").with_code(4).stderr;

    assert!(log.contains("not repaired: Key 6: another person with the name bob(CU)"), "{log}");
    family.play("syncHSM all users -from 0\nsyncHSM all keys -from 0").with_code(0);
}

#[test]
fn a_copy_that_refuses_a_successor_does_not_advise_copying_her() {
    let family = Family::start();
    family.play_on(0, ALICE, "shareKey 6 bob 1").with_code(0);
    family.play("server 0\nsyncHSM all").with_code(0);
    // The clone keeps key 7, which the successor must not inherit.
    key_tool(&family.clusters[0].config(), "bob", "deleteKey -k 7").with_code(0);
    family.administer(0, "deleteUser CU bob\ncreateUser CU bob crypto456").with_code(0);
    family.play_on(0, ALICE, "shareKey 6 bob 1").with_code(0);

    let output = family.play("server 0\nsyncHSM all").with_code(4).stdout;

    assert!(output.contains("User bob(CU): a deleted namesake has keys on the destination"), "{output}");
    assert!(output.contains("syncHSM <server-number> users repairs that, or says why it cannot"), "{output}");
    assert_eq!(output.matches("Key 6: ").count(), 1, "{output}");
}

//! The console warns before replication withdraws a share, and its advice keeps the share.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate until a test turns that on.

use testutils::family::{Family, key_tool};
use testutils::process::{Exited, console, run, wait_until};

const ALICE: &str = "loginHSM CU alice crypto123";
const DIFFERS: &str = "Key 6 is shared with bob(CU) on server 2, but not on server 3 of the same cluster.";
const ANY_DIFFERENCE: &str = "is shared with";
const LATER: &str = "only later";
const CAN_WITHDRAW: &str = "a different change of that key can withdraw a share";

/// Returns a family with the CU carol, in which only servers 0 and 1 share key 6 with bob.
fn family() -> Family {
    let family = Family::start();
    family.play("createUser CU carol crypto123").with_code(0);
    family.play_on(1, "CU alice crypto123", "shareKey 6 bob 0").with_code(0);
    family
}

/// Runs lines that must succeed, and returns standard error.
fn as_alice(family: &Family, lines: &str) -> String {
    family.play_with(&[], &format!("{ALICE}\n{lines}\n")).with_code(0).stderr
}

/// Returns the commands at the end of the first line that has this text.
fn steps(log: &str, text: &str) -> String {
    let line = log.lines().find(|line| line.contains(text)).unwrap_or_else(|| panic!("no {text} in {log}"));
    line.rsplit_once(": ").unwrap().1.replace(", then ", "\n")
}

fn servers_sharing_with(family: &Family, user: &str) -> Vec<usize> {
    let is_shared = |row: &String| row.starts_with("6 ") && row.contains(user);
    (0..4).filter(|server| family.contents(*server).iter().any(is_shared)).collect()
}

/// Turns on the clone's replication, and waits until its HSMs are equal.
fn replicate(family: &mut Family) {
    family.clusters[1].set_replication_interval(Some(1));
    family.restart(2);
    family.restart(3);
    wait_until(|| family.administer(1, "compareHSM").code == Some(0));
}

/// Runs lines as alice on a test cluster, on which she owns key 6.
fn on_test_cluster(options: &str, lines: &str) -> Exited {
    let mut command = console(&["--yes", "--setup", "examples/clone_setup.txt"]);
    run(command.args(options.split(' ')), &format!("loginHSM CU alice password1\n{lines}\n"))
}

#[test]
fn the_advice_keeps_the_share_before_and_after_replication() {
    for (change, is_late) in [("shareKey 6 carol 1", false), ("setAttribute 6 3 renamed", true)] {
        let mut family = family();
        let log = as_alice(&family, &format!("server 0\nsyncKey 6 2\nexit\n{change}"));
        assert_eq!(log.matches(DIFFERS).count(), 1, "{log}");
        let advice = steps(&log, "If bob(CU) is meant to have the key");
        assert_eq!(advice, "shareKey 6 bob 1");
        if is_late {
            replicate(&mut family);
            assert_eq!(servers_sharing_with(&family, "bob"), [0, 1]);
        }

        assert!(!as_alice(&family, &advice).contains(ANY_DIFFERENCE));

        replicate(&mut family);
        assert_eq!(servers_sharing_with(&family, "bob"), [0, 1, 2, 3]);
    }
}

#[test]
fn the_advice_grants_nothing_in_a_cluster_that_has_revoked_the_share() {
    let family = family();
    let log = as_alice(&family, "server 1\nshareKey 6 bob 0\nexit\nshareKey 6 carol 1");
    assert!(!log.contains(CAN_WITHDRAW), "{log}");

    as_alice(&family, &steps(&log, "is meant to have the key"));

    assert_eq!(servers_sharing_with(&family, "bob"), [0, 1]);
}

#[test]
fn only_a_lasting_difference_within_a_cluster_gets_the_warning() {
    let family = family();
    for lines in ["shareKey 6 carol 1\nsetAttribute 6 3 a", "server 2\nshareKey 6 bob 1\nsetAttribute 6 3 b"]
    {
        assert!(!as_alice(&family, lines).contains(ANY_DIFFERENCE), "{lines}");
    }
    assert!(family.play("setAttribute 6 134 0").with_code(0).stderr.contains(DIFFERS));
    assert!(as_alice(&family, "shareKey 6 carol 0").contains(DIFFERS));
    assert!(!as_alice(&family, "shareKey 6 4 1").contains(ANY_DIFFERENCE));
}

#[test]
fn users_are_compared_by_name_and_a_copy_names_its_other_id() {
    let family = Family::start();
    for user in ["carol", "77", "dave", "erin"] {
        family.administer(0, &format!("createUser CU {user} crypto123")).with_code(0);
    }
    // On server 3, carol and 77 get each other's ID.
    let log = family.play("server 0\nsyncHSM 2\nsyncUser 6 3\nsyncHSM 3").with_code(0).stderr;
    let renumbered: Vec<_> = log.lines().filter(|line| line.contains(" has ID ")).collect();
    assert_eq!(
        renumbered,
        [
            "The copy of user 6 has ID 5 on server 3, instead of ID 6.",
            "The copy of user carol(CU) has ID 6 on server 3, instead of ID 5."
        ]
    );

    let same_user = "shareKey 6 carol 1\nsetAttribute 6 3 a\nshareKey 6 dave 1\nshareKey 6 carol 0";
    assert!(!as_alice(&family, same_user).contains(ANY_DIFFERENCE));

    let same_id = "server 2\nshareKey 6 5 1\nserver 3\nshareKey 6 5 1\nexit\nsetAttribute 6 3 b";
    let log = as_alice(&family, same_id);
    assert!(log.contains("carol(CU) on server 2, but not on server 3"), "{log}");
    as_alice(&family, &steps(&log, "If 77(CU)"));
    assert_eq!(servers_sharing_with(&family, "77"), [2, 3]);
}

#[test]
fn the_check_leaves_each_fault_to_the_change() {
    let setup = "#! setup loginHSM CO admin password1\n#! setup createUser CU bob password1\n\
        server 0\nshareKey 6 bob 1\nexit";
    for (fault, code, result) in [
        ("dies after 2", 0, "setAttribute success on server 2"),
        ("dies after 1", 4, "setAttribute may have been done on server 2"),
        ("is down", 4, "setAttribute was NOT done on server 2"),
    ] {
        let lines = format!("{setup}\n#! server 2 {fault}\nsetAttribute 6 3 a");
        let played = on_test_cluster("--dev 3 --on-refusal ignore", &lines).with_code(code);
        assert!(played.stdout.contains(result), "{fault}: {}", played.stdout);
        assert_eq!(played.stderr.matches(ANY_DIFFERENCE).count(), 1, "{fault}: {}", played.stderr);
    }

    let lines = format!("{setup}\n#! server 2 dies after 3\nshareKey 6 4 1");
    on_test_cluster("--dev 3", &lines).with_code(0);
}

#[test]
fn the_note_on_a_copy_says_how_to_complete_it() {
    for copy in ["syncKey 6 2", "syncHSM 2", "syncHSM 2 keys"] {
        let family = family();
        let log = as_alice(&family, &format!("server 0\n{copy}"));
        assert!(log.contains("you copy to server 2 reach server 3 of the same cluster only later"), "{log}");
        assert!(log.contains(CAN_WITHDRAW), "{log}");
        family.play("compareHSM").with_code(4);

        as_alice(&family, &format!("server 0\n{}", steps(&log, "such as a revocation. For this copy")));

        family.play("compareHSM").with_code(0);
    }
}

#[test]
fn each_fact_is_stated_once_for_each_cluster() {
    let family = family();
    key_tool(&family.clusters[0].config(), "alice", &"genSymKey -t 31 -s 32 -l new\n".repeat(2)).with_code(0);
    for (lines, later, can_withdraw) in [
        ("server 0\nsyncKey 8 2\nsyncKey 8 3", 1, 0),
        ("server 0\nsyncKey 8 2", 0, 0),
        ("server 0\nsyncKey 9 2\nsyncKey 6 2\nsyncHSM 3\nserver 2\nshareKey 6 carol 1", 1, 1),
        ("server 2\nsyncKey 6 3", 0, 0),
        ("server 2\nshareKey 8 bob 1\nshareKey 9 bob 1\nsyncKey 6 0", 1, 2),
        ("server 2\nsyncHSM all", 0, 0),
    ] {
        let log = as_alice(&family, lines);
        assert_eq!(
            [LATER, CAN_WITHDRAW].map(|fact| log.matches(fact).count()),
            [later, can_withdraw],
            "{lines}: {log}"
        );
    }
}

#[test]
fn a_cluster_of_one_hsm_gets_no_note() {
    let lines = "loginHSM CO admin password1\ncreateUser CU bob password1\nloginHSM CU alice password1\n\
        server 0\nshareKey 6 bob 1\nsyncKey 6 1";
    let log = on_test_cluster("--dev 1 --clone 1", lines).with_code(0).stderr;
    assert!(!log.contains("replicat"), "{log}");
}

#[test]
fn a_share_in_server_mode_that_has_replicated_outlasts_the_deletion_of_another_user() {
    let mut family = family();
    let log = as_alice(&family, "shareKey 6 carol 1\nserver 2\nshareKey 6 4 1");
    assert!(log.contains(CAN_WITHDRAW) && log.contains("compareHSM") && !log.contains("shareKey"), "{log}");
    family.play_with(&[], &format!("{ALICE}\ncompareHSM\n")).with_code(4);

    replicate(&mut family);
    as_alice(&family, "compareHSM");
    family.play("deleteUser CU carol").with_code(0);

    replicate(&mut family);
    assert_eq!(servers_sharing_with(&family, "bob"), [0, 1, 2, 3]);
}

#[test]
fn the_note_names_an_hsm_that_the_configuration_lacks() {
    let family = family();
    let copy = |options: &[&str], destination: usize| {
        let lines = format!("{ALICE}\nserver 0\nsyncKey 6 {destination}\n");
        run(console(options).arg("--yes").args([0, 2].map(|server| family.config_of(server))), &lines)
            .with_code(0)
            .stderr
    };
    let [_, unlisted] = family.clusters[1].names();

    let log = copy(&[], 1);
    assert!(log.contains(&format!("you copy to server 1 reach {unlisted}")), "{log}");
    assert!(log.contains("start the console with --all-members"), "{log}");

    copy(&["--all-members"], 3);
    family.play("compareHSM").with_code(0);
}

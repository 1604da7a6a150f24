//! `compareHSM` and `syncHSM` give back nothing that was deleted or withdrawn.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use std::fs;

use serde_json::{Value, json};
use testutils::cluster::CO_PASSWORD;
use testutils::family::{Family, key_tool};
use testutils::process::{Process, cli, console, run, utf8};

use super::reused_names::sharing_with;

const ALICE: &str = "CU alice crypto123";

/// Returns the servers that have a user or a key whose row contains this text.
pub(super) fn servers_with(family: &Family, text: &str) -> Vec<usize> {
    (0..4).filter(|server| family.contents(*server).iter().any(|row| row.contains(text))).collect()
}

/// Returns the commands at the end of the first line that has this text.
pub(super) fn steps(log: &str, text: &str) -> String {
    let line = log.lines().find(|line| line.contains(text)).unwrap_or_else(|| panic!("no {text} in {log}"));
    line.rsplit_once(": ").unwrap().1.replace(", then ", "\n")
}

#[test]
fn a_source_that_has_missed_a_deletion_is_repaired_and_spreads_nothing() {
    let family = Family::start();
    family.administer(0, "createUser CO carol crypto123\nserver 1\ndeleteUser CO carol").with_code(0);

    let compared = family.play("compareHSM 0").with_code(4);
    let difference = "User carol(CO): server 0: present; server 1: deleted; servers 2,3: missing\n";
    assert!(
        compared.stdout.contains(difference) && !compared.stdout.contains("syncUser"),
        "{}",
        compared.stdout
    );
    // Server 1 is asked even if the command does not address it.
    for destination in ["all", "2"] {
        let output = family.play(&format!("server 0\nsyncHSM {destination}")).with_code(4).stdout;
        assert!(
            output.contains("not copied: User carol(CO): deleted on server 1, which the source has missed"),
            "{output}"
        );
    }
    assert_eq!(servers_with(&family, "carol"), [0]);

    let repair = steps(&compared.stderr, "To repair server 0");
    for _ in 0..2 {
        family.play(&format!("{repair}\ncompareHSM 0")).with_code(0);
    }
    assert!(servers_with(&family, "carol").is_empty());
}

#[test]
fn the_keys_of_a_user_whose_deletion_the_source_has_missed_can_be_removed_or_kept() {
    for is_kept in [false, true] {
        let family = Family::start();
        family.administer(0, "createUser CU carol crypto123\nserver 1\ndeleteUser CU carol").with_code(0);
        key_tool(&family.config_of(0), "carol", "genSymKey -t 31 -s 32 -l later");

        let log = family.play("compareHSM 0").with_code(4).stderr;
        let hint = log.lines().find(|line| line.contains("the owner carol first removes")).expect(&log);

        if is_kept {
            assert!(hint.ends_with("undo the deletion of carol with syncUser from server 0."), "{hint}");
            family.play("server 0\nsyncUser carol all\nsyncHSM all").with_code(0);
            assert_eq!(servers_with(&family, "later"), [0, 1, 2, 3]);
        } else {
            family.delete_keys(hint);
            let log = family.play("compareHSM 0").with_code(4).stderr;
            family.play(&steps(&log, "To repair server 0")).with_code(0);
            assert!(servers_with(&family, "carol").is_empty());
        }
        family.play("compareHSM 0").with_code(0);
    }
}

#[test]
fn the_json_tells_deleted_from_never_got() {
    let family = Family::start();
    key_tool(&family.clusters[0].config(), "alice", "genSymKey -t 31 -s 32 -l later\ndeleteKey -k 6")
        .with_code(0);

    let lines = format!("loginHSM CO admin {CO_PASSWORD}\ncompareHSM\n");
    let output = family.play_with(&["--output", "json"], &lines).with_code(4).stdout;

    let record: Value =
        serde_json::from_str(output.lines().find(|line| line.contains("differences")).unwrap()).unwrap();
    assert_eq!(
        record["differences"][0]["states"][0],
        json!({ "servers": [0, 1], "present": false, "deleted": true })
    );
    assert_eq!(record["differences"][1]["states"][1], json!({ "servers": [2, 3], "present": false }));
}

#[test]
fn a_rescue_from_the_clone_revives_nothing_unless_it_is_to_restore() {
    let family = Family::start();
    key_tool(&family.clusters[1].config(), "alice", "genSymKey -t 31 -s 32 -l rescued").with_code(0);
    key_tool(&family.clusters[0].config(), "bob", "deleteKey -k 7").with_code(0);
    family.administer(0, "deleteUser CU bob").with_code(0);

    for _ in 0..2 {
        let output = family.play("server 2\nsyncHSM all").with_code(4).stdout;
        for left_out in
            ["User bob(CU): deleted on server 0", "Key 7: deleted on server 0", "Key 6: the share of bob was"]
        {
            assert!(output.contains(&format!("not copied: {left_out}")), "{output}");
        }
    }
    assert_eq!(servers_with(&family, "rescued"), [0, 1, 2, 3]);
    assert_eq!(servers_with(&family, "bob"), [2, 3]);

    // The source's cluster has deleted nothing, so no hint deletes anything there.
    let advice = family.play("compareHSM 2").with_code(4).stderr;
    assert!(!advice.contains("-delete") && !advice.contains("deleteUser"), "{advice}");
    for _ in 0..2 {
        family.play(&format!("{}\ncompareHSM", steps(&advice, "If you mean to undo"))).with_code(0);
    }
    assert_eq!(servers_with(&family, "alice bob"), [0, 1, 2, 3]);
}

#[test]
fn the_plan_copies_the_rest_of_a_key_without_the_share_that_the_clone_has_withdrawn() {
    let family = Family::start();
    family.play_on(1, ALICE, "shareKey 6 bob 0").with_code(0);
    family.play_on(0, ALICE, "setAttribute 6 3 renamed\nsetAttribute 6 261 0").with_code(0);
    let plan = family.clusters[0].path("plan.txt");

    family.play(&format!("compareHSM 0 {}", plan.display())).with_code(4);
    let preview = family.play(&fs::read_to_string(plan).unwrap()).with_code(4).stderr;

    assert!(preview.contains("changes attributes") && !preview.contains("shares with"), "{preview}");
    assert_eq!(servers_with(&family, "renamed"), [0, 1, 2, 3]);
    assert_eq!(servers_with(&family, "alice bob"), [0, 1]);
    let again = family.play("server 0\nsyncHSM 2").with_code(4).stdout;
    assert!(again.contains("nothing to copy") && again.contains("in 1 of the users and keys"), "{again}");
}

#[test]
fn one_direction_needs_no_option() {
    let family = Family::start();
    let copy = || family.play("server 0\nsyncHSM all\nexit\ncompareHSM").with_code(0);
    for sharing in [0, 1, 0, 1] {
        family.play_on(0, ALICE, &format!("shareKey 6 bob {sharing}")).with_code(0);
        copy();
    }

    // Each cluster deletes carol by itself, the clone only after her successor has got a share.
    family.play("createUser CU carol crypto123").with_code(0);
    family.administer(0, "deleteUser CU carol\ncreateUser CU carol crypto456").with_code(0);
    family.play_on(0, ALICE, "shareKey 6 carol 1").with_code(0);
    family.administer(1, "deleteUser CU carol").with_code(0);
    copy();
    assert_eq!(servers_with(&family, "bob,carol"), [0, 1, 2, 3]);
}

#[test]
fn newer_credentials_are_not_copied_to_a_server_that_has_deleted_their_user() {
    let family = Family::start();
    family.play("createUser CU carol crypto123\nserver 1\nchangePswd CU carol crypto456").with_code(0);
    family.administer(1, "deleteUser CU carol").with_code(0);
    let plan = family.clusters[0].path("plan.txt");

    family.play(&format!("compareHSM 0 {}", plan.display())).with_code(4);
    family.play(&fs::read_to_string(plan).unwrap()).with_code(0);

    assert_eq!(servers_with(&family, "carol"), [0, 1]);
    family.play_on(0, "CU carol crypto456", "").with_code(0);
}

#[test]
fn a_user_with_two_identities_is_neither_copied_nor_deleted() {
    let family = Family::start();
    let lines = "server 0\ncreateUser CU carol crypto123\nserver 1\ncreateUser CU carol crypto123\ndeleteUser CU carol";
    family.play(lines).with_code(0);

    let compared = family.play("compareHSM 0").with_code(4);
    assert!(compared.stdout.contains("server 1: missing, perhaps deleted;"), "{}", compared.stdout);
    family.play("server 0\nsyncHSM all").with_code(4);
    let output = family.play("server 1\nsyncHSM all -delete").with_code(4).stdout;
    assert!(
        output.contains("not deleted: User carol(CU)") && output.contains("can still log in"),
        "{output}"
    );
    assert_eq!(servers_with(&family, "carol"), [0]);

    family
        .play(&format!("{}\ncompareHSM", steps(&compared.stderr, "If server 0 missed a deletion")))
        .with_code(0);
}

#[test]
fn an_equal_successor_passes_on_her_identity_so_that_her_deletion_holds() {
    for (recreating, deleting) in [(0, 1), (1, 0)] {
        let family = Family::start();
        family.play("createUser CU carol crypto123").with_code(0);
        family.administer(recreating, "deleteUser CU carol\ncreateUser CU carol crypto123").with_code(0);
        let nightly = family.play("compareHSM\nserver 0\nsyncHSM all").with_code(0).stdout;
        assert!(nightly.contains("nothing to copy") && !nightly.contains("CAUTION"), "{nightly}");

        family.administer(deleting, "deleteUser CU carol").with_code(0);
        family.play(&format!("server {}\nsyncHSM all", 2 * recreating)).with_code(4);
        assert_eq!(servers_with(&family, "carol"), [2 * recreating, 2 * recreating + 1]);
    }
}

#[test]
fn a_user_and_her_namesake_get_none_of_each_others_keys() {
    let family = Family::start();
    key_tool(&family.clusters[0].config(), "bob", "deleteKey -k 7").with_code(0);
    family.administer(0, "deleteUser CU bob\ncreateUser CU bob crypto456").with_code(0);
    family.play("server 0\nsyncHSM all keys").with_code(0);
    family.play_on(0, ALICE, "shareKey 6 bob 1").with_code(0);

    let output = family.play("server 0\nsyncHSM all").with_code(4).stdout;
    assert!(output.contains("User bob(CU): a deleted namesake has keys on the destination"), "{output}");
    assert!(output.contains("Key 6: its user bob(CU) is another user of that name"), "{output}");
    family.play_on(1, "CU bob crypto123", "").with_code(0);

    for _ in 0..2 {
        family.play("server 0\nsyncHSM all -delete\nexit\ncompareHSM").with_code(0);
    }
    assert!(servers_with(&family, "notes").is_empty());
}

/// Gives bob a successor in the first cluster. The clone's bob then has only his share of key 6.
pub(super) fn with_successor(password: &str) -> Family {
    let family = Family::start();
    for cluster in &family.clusters {
        key_tool(&cluster.config(), "bob", "deleteKey -k 7").with_code(0);
    }
    family.administer(0, &format!("deleteUser CU bob\ncreateUser CU bob {password}")).with_code(0);
    family
}

#[test]
fn a_successor_inherits_no_share_that_could_return_from_the_clone() {
    for (password, copy) in [
        ("crypto456", "syncHSM all users"),
        ("crypto456", "syncUser bob 2\nsyncUser bob 3"),
        ("crypto123", "syncHSM all users"),
    ] {
        let family = with_successor(password);
        family.play(&format!("server 0\n{copy}")).with_code(0);
        family.play("server 2\nsyncHSM all");
        let is_shared = |cluster| family.play_on(cluster, ALICE, "shareKey 6 bob 0").code == Some(0);
        assert_eq!([0, 1].map(is_shared), [false, password == "crypto123"], "{password}: {copy}");

        family.play_on(0, ALICE, "shareKey 6 bob 1").with_code(0);
        for _ in 0..2 {
            family.play("server 0\nsyncHSM all -restore\nexit\ncompareHSM").with_code(0);
        }
    }
}

#[test]
fn a_copy_that_would_end_a_quorum_names_the_way_forward() {
    let setup = "#! setup createUser CU alice password1\n#! setup createUser CU bob password1\n\
        #! setup loginHSM CU alice password1\n#! setup genSymKey -t 31 -s 32 -l payments -u 4 -m_value 2\n#! clone 1\n\
        loginHSM CO admin password1\nserver 0\ndeleteUser CU bob -abandonKeys\ncreateUser CU bob password2\n";
    let play = |lines: &str| run(&mut console(&["--dev", "1", "--yes"]), &format!("{setup}{lines}\n"));

    for copy in ["syncHSM 1 -delete", "syncUser bob 1", "syncKey 6 1"] {
        let log = play(copy).stderr;
        assert!(!log.contains("Key 6 of admin"), "{log}");
        let step = steps(&log, "on the destination too").replace("<user>", "bob");
        play(&format!("{step}\nsyncHSM 1 -delete\nsyncHSM 1 -delete\nexit\ncompareHSM")).with_code(0);
    }
}

#[test]
fn a_successor_keeps_what_was_shared_with_her_again() {
    let family = Family::start();
    key_tool(&family.clusters[0].config(), "alice", "genSymKey -t 31 -s 32 -l ended -u 4").with_code(0);
    family.play("server 0\nsyncHSM all").with_code(0);
    key_tool(&family.clusters[0].config(), "bob", "deleteKey -k 7").with_code(0);
    family.administer(0, "deleteUser CU bob\ncreateUser CU bob crypto456").with_code(0);
    family.play_on(0, ALICE, "shareKey 6 bob 1").with_code(0);

    for _ in 0..2 {
        family.play("server 0\nsyncHSM all -delete\nexit\ncompareHSM").with_code(0);
    }
}

#[test]
fn a_successor_whose_copy_fails_leaves_her_keys_to_nobody() {
    let family = with_successor("crypto456");
    family.play("server 0\nsyncHSM all keys").with_code(0);
    family.play_on(0, ALICE, "shareKey 6 bob 1\nsetAttribute 6 3 renamed").with_code(0);
    key_tool(&family.clusters[0].config(), "alice", "genSymKey -t 31 -s 32 -l hers -u 5").with_code(0);
    // The deleted user is logged in on only one member, to which the other would replicate the key.
    let mut application = Process::start(&mut console(&[utf8(&family.config_of(3))]));
    application.send("loginHSM CU bob crypto123\n");
    application.wait_for("loginHSM success");

    let output = family.play("server 0\nsyncHSM all -delete").with_code(4).stdout;
    assert!(output.contains(": one of its users is another user of that name"), "{output}");
    assert_eq!([servers_with(&family, "hers"), sharing_with(&family, "bob")], [[0, 1]; 2]);
    assert_eq!(servers_with(&family, "renamed"), [0, 1, 2, 3]);

    application.end().with_code(0);
    for _ in 0..2 {
        family.play("server 0\nsyncHSM all -delete\nexit\ncompareHSM").with_code(0);
    }
}

#[test]
fn no_repair_gives_a_successor_the_newer_password_of_a_deleted_user() {
    let family = Family::start();
    let successor = "server 0\ndeleteUser CU carol\ncreateUser CU carol crypto456";
    family
        .play(&format!("createUser CU carol crypto123\n{successor}\nserver 1\nchangePswd CU carol leaver123"))
        .with_code(0);

    let compared = family.play("compareHSM 0").with_code(4);
    assert!(!compared.stdout.contains("server 1\nsyncUser"), "{}", compared.stdout);
    family.play("server 1\nsyncHSM all").with_code(4);
    let mut replicate = cli(&["--config", utf8(&family.config_for_cli()), "user", "replicate"]);
    replicate.args(
        "--username carol --role crypto-user --source-cluster-id east --destination-cluster-id east"
            .split(' '),
    );
    replicate.envs([("CLOUDHSM_ROLE", "admin"), ("CLOUDHSM_PIN", &format!("admin:{CO_PASSWORD}"))]);
    let refused = run(&mut replicate, "").with_code(1).stdout;

    assert!(refused.contains("inconsistent across the cluster"), "{refused}");
    family.play_with(&[], "server 0\nloginHSM CU carol crypto456\n").with_code(0);
}

//! `syncHSM -delete` deletes what the source has deleted, and nothing else.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use std::assert_matches;

use protocol::masked::MAX_BATCH;
use testutils::bulk_keys::generate_keys;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::family::{Family, key_tool};
use testutils::process::{Exited, Process, console, run};

use super::direction::{servers_with, steps};

const MIRROR: &str = "server 0\nsyncHSM all -delete";

/// Returns a family whose source has deleted bob, and before that his key 7.
fn after_bob_has_left() -> Family {
    let family = Family::start();
    key_tool(&family.clusters[0].config(), "bob", "deleteKey -k 7").with_code(0);
    family.administer(0, "deleteUser CU bob").with_code(0);
    family
}

#[test]
fn the_clone_loses_a_leaver_and_a_second_run_changes_nothing() {
    let family = after_bob_has_left();
    let output = family.play("server 0\nsyncHSM all").with_code(0).stdout;
    assert!(
        output.contains("User bob(CU): deleted on the source; syncHSM -delete repeats that deletion"),
        "{output}"
    );
    assert_eq!(servers_with(&family, "notes"), [2, 3]);

    let mirrored = family.play(&format!("{MIRROR}\nexit\ncompareHSM")).with_code(0);

    let (before_prompt, _) = mirrored.stdout.split_once("CAUTION").unwrap();
    assert!(
        before_prompt.contains("to delete: Key 7\n") && before_prompt.contains("to delete: User bob(CU)\n")
    );
    assert!(mirrored.stderr.contains("delete   Key 7 \"notes\"\n"), "{}", mirrored.stderr);
    assert!(servers_with(&family, "bob").is_empty());
    let before = family.state(2);
    assert!(!family.play(MIRROR).with_code(0).stdout.contains("CAUTION"));
    assert_eq!(family.state(2), before);
}

#[test]
fn what_the_source_never_had_stays_and_so_does_its_owner() {
    let family = after_bob_has_left();
    family.administer(1, "createUser CU carol crypto123").with_code(0);
    key_tool(&family.clusters[1].config(), "bob", "genSymKey -t 31 -s 32 -l drill").with_code(0);

    let output = family.play(MIRROR).with_code(4).stdout;

    let named = "not deleted: User bob(CU): the user owns keys that stay on the destination";
    assert!(output.contains(named) && output.contains("can still log in"), "{output}");
    assert!(servers_with(&family, "notes").is_empty());
    for kept in ["CU carol", "CU bob", "drill"] {
        assert_eq!(servers_with(&family, kept), [2, 3], "{kept}");
    }
}

#[test]
fn a_key_that_is_indestructible_on_the_clone_stays() {
    let family = after_bob_has_left();
    family.play_on(1, "CU bob crypto123", "setAttribute 7 370 0").with_code(0);

    let output = family.play(MIRROR).with_code(4).stdout;
    assert!(output.contains("not deleted: Key 7: not destroyable on the destination"), "{output}");
    assert_eq!(servers_with(&family, "notes"), [2, 3]);

    family.play_on(1, "CU bob crypto123", "setAttribute 7 370 1").with_code(0);
    family.play(MIRROR).with_code(0);
}

#[test]
fn a_user_is_deleted_on_all_members_of_the_clone_or_on_none() {
    let mut family = after_bob_has_left();
    let output = family.play("server 0\nsyncHSM 2 -delete").with_code(4).stdout;
    assert!(
        output.contains("server 3 of its cluster has the user too: repeat the command with all"),
        "{output}"
    );

    let login = format!("loginHSM CO admin {CO_PASSWORD}\n{MIRROR}\n");
    let output =
        run(console(&["--yes"]).args([0, 2].map(|it| family.config_of(it))), &login).with_code(4).stdout;
    assert!(output.contains("start the console with --all-members"), "{output}");

    let mut bob = Process::start(console(&[]).arg(family.config_of(3)));
    bob.send("loginHSM CU bob crypto123\n");
    bob.wait_for("loginHSM success");
    let Exited { stdout: output, stderr: log, .. } = family.play(MIRROR).with_code(4);
    assert!(output.contains("not deleted: User bob(CU): the deletion has failed on server 3"), "{output}");
    assert_eq!(servers_with(&family, "CU bob"), [2, 3]);
    let closed = family.play(&format!("server 0\n{}", steps(&log, "Log these users out"))).with_code(0);
    assert!(closed.stdout.contains("server3>closeSessions CU bob"), "{}", closed.stdout);
    drop(bob);

    family.stop(3);
    let output = family.play_with(&["--allow-unreachable"], &login).stdout;
    assert!(output.contains("server 3 of its cluster could not be asked"), "{output}");
    family.restart(3);
    assert_eq!(servers_with(&family, "CU bob"), [2, 3]);

    family.play(MIRROR).with_code(0);
    assert!(servers_with(&family, "bob").is_empty());
}

#[test]
fn a_member_that_fails_the_dry_run_keeps_the_user_on_its_fellows_too() {
    let keeps_user = |requests: usize| {
        let script = format!(
            "loginHSM CO admin password1\ncreateUser CU bob crypto123\nserver 0\ndeleteUser CU bob\n\
             createUser CU carol crypto123\n#! server 2 dies after {requests}\nsyncHSM all -delete\n"
        );
        let output = run(&mut console(&["--yes", "--dev", "1", "--clone", "2"]), &script).stdout;
        output.contains("not deleted: User bob(CU): server 2 of its cluster keeps the user")
    };
    assert!((0..6).any(keeps_user));
}

#[test]
fn a_source_that_dies_after_a_rotation_leaves_the_clone_one_of_the_two_keys() {
    let mut outcomes = Vec::new();
    for requests in 0..8 {
        let script = format!(
            "#! setup createUser CU bob crypto123\n#! setup loginHSM CU bob crypto123\n\
             #! setup genSymKey -t 31 -s 32 -l old\n#! clone 1\n\
             #! setup genSymKey -t 31 -s 32 -l new\n#! setup deleteKey -k 6\n\
             loginHSM CO admin password1\nserver 0\n#! server 0 dies after {requests}\nsyncHSM all -delete\n\
             server 1\nlistKeys\n"
        );
        let output = run(&mut console(&["--yes", "--dev", "1"]), &script).stdout;
        let (_, listed) = output.rsplit_once("listKeys").expect(&output);
        outcomes.push([listed.contains("old"), listed.contains("new")]);
    }
    assert!(!outcomes.contains(&[false, false]), "{outcomes:?}");
    assert_eq!([outcomes[0], outcomes[7]], [[true, false], [false, true]]);
}

#[test]
fn a_key_that_a_drill_has_restored_follows_its_later_deletion() {
    let family = Family::start();
    key_tool(&family.clusters[1].config(), "bob", "deleteKey -k 7").with_code(0);
    family.play("server 0\nsyncHSM all -restore").with_code(0);
    key_tool(&family.clusters[0].config(), "bob", "deleteKey -k 7").with_code(0);
    family.administer(0, "deleteUser CU bob").with_code(0);

    for _ in 0..2 {
        family.play(&format!("{MIRROR}\nexit\ncompareHSM")).with_code(0);
    }
}

#[test]
fn a_source_that_is_behind_its_cluster_names_the_one_repair() {
    for (login, missed) in [
        ("CO admin", "createUser CU carol crypto123"),
        ("CO admin", "changePswd CU bob crypto456"),
        ("CU bob", "shareKey 7 alice 1"),
    ] {
        for mirror in [MIRROR, "server 0\nsyncHSM 2\nsyncHSM 3"] {
            let family = Family::start();
            let password = if login == "CO admin" { CO_PASSWORD } else { "crypto123" };
            family.play_on(0, &format!("{login} {password}"), &format!("server 1\n{missed}")).with_code(0);

            let behind = family.play(mirror).with_code(4);

            assert!(
                !behind.stdout.contains("syncHSM success") && !behind.stdout.contains("syncUser"),
                "{missed}"
            );
            family.play(&format!("server 0\n{}", steps(&behind.stderr, "up to date"))).with_code(0);
            family.play(&format!("{mirror}\nexit\ncompareHSM")).with_code(0);
        }
    }
}

#[test]
fn a_source_that_has_missed_a_deletion_or_a_user_with_her_key_is_behind_too() {
    for (mirror, is_deletion) in [("syncHSM 2 -delete\nsyncHSM 3 -delete", true), ("syncHSM all keys", false)]
    {
        let family = Family::start();
        if is_deletion {
            family.play("createUser CU carol crypto123\nserver 1\ndeleteUser CU carol").with_code(0);
        } else {
            family.play("server 1\ncreateUser CU carol crypto123").with_code(0);
            key_tool(&family.config_of(1), "carol", "genSymKey -t 31 -s 32 -l missed");
        }

        let behind = family.play(&format!("server 0\n{mirror}")).with_code(4);

        assert!(behind.stdout.contains("server 0 is behind server 1"), "{}", behind.stdout);
        family.play(&format!("server 0\n{}", steps(&behind.stderr, "up to date"))).with_code(0);
        family.play(&format!("{MIRROR}\nexit\ncompareHSM")).with_code(0);
    }
}

#[test]
fn a_night_with_nothing_to_do_writes_nothing_to_standard_error() {
    let family = after_bob_has_left();
    family.play(MIRROR).with_code(0);

    assert_eq!(family.play(&format!("{MIRROR}\nexit\ncompareHSM")).with_code(0).stderr, "");
}

#[test]
fn a_mirror_is_a_deletion_below_a_failure_and_a_plain_copy_is_not() {
    let family = after_bob_has_left();
    family.administer(0, "createUser CU carol crypto123").with_code(0);

    family.play(&format!("getKeyInfo 99\n{MIRROR}\nsyncHSM all"));

    assert_eq!(servers_with(&family, "notes"), [2, 3]);
    assert_eq!(servers_with(&family, "carol"), [0, 1, 2, 3]);
}

#[test]
fn a_rehearsal_reports_the_deletions_and_makes_none() {
    let family = after_bob_has_left();
    let directories = family.clusters.each_ref().map(|cluster: &Cluster| cluster.path(""));

    let lines = format!("loginHSM CO admin {CO_PASSWORD}\n{MIRROR}\n");
    let rehearsed = run(console(&["--yes", "--rehearse"]).args(directories), &lines).with_code(0);

    let deletions = rehearsed.stderr.lines().filter(|line| line.contains("DELETE"));
    assert_matches!(Vec::from_iter(deletions)[..], [user, key] if user.contains("bob") && key.contains("notes"),
        "{}",
        rehearsed.stderr);
    assert_eq!(servers_with(&family, "notes"), [2, 3]);
}

#[test]
fn an_owner_mirrors_more_deletions_than_fit_in_one_batch() {
    let cluster = Cluster::activated(1);
    let _source = cluster.run();
    cluster
        .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto123\ny\n"))
        .with_code(0);
    let count = MAX_BATCH.next_multiple_of(10) + 10;
    generate_keys(&cluster.config(), 0, ("alice", "crypto123"), count);
    let clone = cluster.cloned(1);
    let _clone = clone.run();
    let deletions: String = (7..6 + count).map(|handle| format!("deleteKey -k {handle}\n")).collect();
    key_tool(&cluster.config(), "alice", &deletions).with_code(0);

    let lines = "loginHSM CU alice crypto123\nserver 0\nsyncHSM 1 -restore -delete\nexit\ncompareHSM\n";
    let output = run(console(&["--yes"]).args([cluster.config(), clone.config()]), lines).with_code(0).stdout;

    assert!(output.contains(&format!("0 users and {} keys deleted", count - 1)), "{output}");
    assert!(output.contains("1 key of alice(CU) is the same"), "{output}");
}

#[test]
fn a_rotated_key_stays_until_its_replacement_can_be_copied() {
    let family = Family::start();
    let east = family.clusters[0].config();
    family.administer(0, "createUser CU erin crypto123").with_code(0);
    key_tool(&east, "alice", "genSymKey -t 31 -s 32 -l rotated -u 5\ndeleteKey -k 6").with_code(0);
    key_tool(&east, "bob", "deleteKey -k 7").with_code(0);

    let output = family.play("server 0\nsyncHSM all keys -delete").with_code(4).stdout;

    assert!(output.contains("not deleted: Key 6: the deletion waits"), "{output}");
    assert_eq!(servers_with(&family, "payments"), [2, 3]);
    assert!(servers_with(&family, "notes").is_empty());
    family.play(&format!("{MIRROR}\nexit\ncompareHSM")).with_code(0);
}

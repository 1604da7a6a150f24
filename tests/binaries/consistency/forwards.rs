//! `syncHSM` takes no right of which its source has not heard, and replaces no newer label or ID.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use testutils::cluster::CO_PASSWORD;
use testutils::family::Family;
use testutils::process::{console, run};

use super::direction::{servers_with, steps};

const ALICE: &str = "CU alice crypto123";
const BOB: &str = "CU bob crypto123";
const SWAPPED: &str = "server 2\nsyncHSM all -delete";

/// Returns a family whose first cluster has shared and renamed bob's key since the cloning.
fn ahead_of_the_clone() -> Family {
    let family = Family::start();
    family.play_on(0, BOB, "shareKey 7 alice 1\nsetAttribute 7 3 newer").with_code(0);
    family
}

#[test]
fn swapped_arguments_change_nothing_and_the_first_hint_repairs_the_clone() {
    let family = ahead_of_the_clone();
    let before = [0, 1].map(|server| family.state(server));

    for _ in 0..2 {
        let output = family.play(SWAPPED).with_code(4).stdout;
        for part in ["the share of alice stays", "the label stays"] {
            assert!(output.contains(&format!("servers 0,1: not changed: Key 7: {part}")), "{output}");
        }
        assert_eq!([0, 1].map(|server| family.state(server)), before);
    }

    let log = family.play(SWAPPED).stderr;
    assert!(log.find("up to date") < log.find("If you mean to") && !log.contains("-restore"), "{log}");
    family
        .play(&format!("server 2\n{}\nsyncHSM all\nexit\ncompareHSM", steps(&log, "up to date")))
        .with_code(0);
    assert_eq!(servers_with(&family, "newer"), [0, 1, 2, 3]);
}

#[test]
fn the_second_hint_and_restore_put_back_the_older_state() {
    for is_restoring in [false, true] {
        let family = ahead_of_the_clone();
        let hint = steps(&family.play(SWAPPED).stderr, "If you mean to");
        let lines = if is_restoring { "syncHSM all -restore" } else { &hint };

        family.play(&format!("server 2\n{lines}\nsyncHSM all\nexit\ncompareHSM")).with_code(0);

        assert_eq!(servers_with(&family, "notes"), [0, 1, 2, 3]);
    }
}

#[test]
fn a_source_that_is_behind_its_own_cluster_is_the_one_to_repair() {
    let family = Family::start();
    family.play_on(0, BOB, "server 1\nshareKey 7 alice 1").with_code(0);
    family.play("server 1\nsyncHSM 2\nsyncHSM 3").with_code(0);
    let before = [1, 2, 3].map(|server| family.state(server));

    let logs = ["2", "all"].map(|to| family.play(&format!("server 0\nsyncHSM {to}")).with_code(4).stderr);

    assert_eq!([1, 2, 3].map(|server| family.state(server)), before);
    for log in &logs {
        assert!(log.contains("Server 1 is ahead of server 0 in Key 7") && !log.contains("syncKey"), "{log}");
    }
    let [log, _] = logs;
    family
        .play(&format!("server 0\n{}\nsyncHSM all\nexit\ncompareHSM", steps(&log, "up to date")))
        .with_code(0);
}

#[test]
fn a_withdrawal_arrives_beside_what_stays_also_by_the_plan_of_compare_hsm() {
    let family = Family::start();
    family.play_on(0, ALICE, "shareKey 6 bob 0").with_code(0);
    family.play_on(1, ALICE, "setAttribute 6 3 drilled").with_code(0);

    let compared = family.play("compareHSM 0").with_code(4).stdout;
    assert!(compared.contains("syncHSM all keys") && !compared.contains("syncKey"), "{compared}");
    let log = family.play("server 0\nsyncHSM all keys").with_code(4).stderr;

    assert!(!log.contains("from \"drilled\""), "{log}");
    assert_eq!(servers_with(&family, "drilled"), [2, 3]);
    assert!(family.contents(2).iter().all(|row| !row.starts_with('6') || !row.contains("bob")));
}

#[test]
fn a_copied_label_is_no_newer_than_its_original() {
    let family = Family::start();
    family
        .play_on(0, BOB, "server 0\nsetAttribute 7 3 first\nserver 1\nsetAttribute 7 3 second")
        .with_code(0);
    family.play("server 0\nsyncHSM 2").with_code(4);

    // Server 2 has got its label after server 1, but that label is the older one.
    family.play("server 1\nsyncHSM all").with_code(0);

    assert_eq!(servers_with(&family, "second"), [0, 1, 2, 3]);
}

#[test]
fn the_hint_for_a_share_with_a_user_of_the_clone_copies_that_user_first() {
    let family = Family::start();
    family.administer(1, "createUser CU dave crypto123").with_code(0);
    family.play_on(1, ALICE, "shareKey 6 dave 1").with_code(0);

    let log = family.play("server 0\nsyncHSM all").with_code(4).stderr;

    family.play(&format!("server 0\n{}\nsyncHSM all", steps(&log, "up to date"))).with_code(0);
    assert_eq!(servers_with(&family, "dave"), [0, 1, 2, 3]);
}

#[test]
fn a_withdrawal_passes_through_a_clone_that_never_had_the_right() {
    let family = Family::start();
    family.play_on(0, BOB, "shareKey 7 alice 1").with_code(0);
    let last = family.clusters[0].cloned(1);
    let _daemon = last.run();
    family.play_on(0, BOB, "shareKey 7 alice 0").with_code(0);

    let quiet = family.play("server 0\nsyncHSM all").with_code(0).stdout;
    assert!(quiet.contains("nothing to copy") && !quiet.contains("CAUTION"), "{quiet}");
    let before = family.state(2);
    family.play("server 0\nsyncHSM all").with_code(0);
    assert_eq!(family.state(2), before);

    let lines = format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\nsyncHSM all\nexit\ncompareHSM\n");
    run(console(&["--yes"]).args([family.clusters[1].config(), last.config()]), &lines).with_code(0);
}

#[test]
fn no_withdrawal_is_passed_on_silently_while_a_fellow_of_the_destination_has_the_right() {
    let family = Family::start();
    family.play_on(0, BOB, "shareKey 7 alice 1\nshareKey 7 alice 0").with_code(0);
    family.play_on(1, BOB, "server 1\nshareKey 7 alice 1").with_code(0);
    let before = family.state(2);

    family.play("server 0\nsyncHSM 2").with_code(0);

    assert_eq!(family.state(2), before);
}

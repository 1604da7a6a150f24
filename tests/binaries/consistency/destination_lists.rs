//! `syncUser`, `syncKey` and `syncHSM` take a list of destinations, or `all`.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use testutils::cluster::CO_PASSWORD;
use testutils::family::{Family, key_tool};

use super::direction::{servers_with, steps};

/// Returns a family whose first cluster has got jo and her key 8 since the cloning.
fn with_jo() -> Family {
    let family = Family::start();
    family.administer(0, "createUser CU jo crypto123").with_code(0);
    key_tool(&family.clusters[0].config(), "jo", "genSymKey -t 31 -s 32 -l fresh").with_code(0);
    family
}

#[test]
fn each_form_reaches_its_servers_without_a_note_and_can_be_repeated() {
    for lines in ["syncUser jo all\nsyncKey 8 all", "syncUser jo 2,3\nsyncKey 8 3,1-2", "syncHSM 2-3"] {
        let family = with_jo();

        let copied = family.play(&format!("server 0\n{lines}\n{lines}\nexit\ncompareHSM")).with_code(0);

        assert!(!copied.stderr.contains("missing") && !copied.stderr.contains("later"), "{}", copied.stderr);
        assert_eq!(lines.contains("syncKey"), copied.stdout.contains("syncKey success on server 3("));
    }
}

#[test]
fn a_faulty_list_copies_nothing() {
    let family = with_jo();
    for (list, reason) in [
        ("2-4", "there is no server 4"),
        ("2-99999999999999", "there is no server 4"),
        ("0-3", "server 0 is the source itself"),
        ("3-2", "a list such as"),
        ("2,", "a list such as"),
    ] {
        let refused = family.play(&format!("server 0\nsyncUser jo {list}"));
        assert!(refused.code != Some(0) && refused.stdout.contains(reason), "{list}: {}", refused.stdout);
    }
    assert_eq!(servers_with(&family, "CU jo"), [0, 1]);
}

#[test]
fn a_destination_that_is_down_keeps_no_other_from_its_copy() {
    let mut family = with_jo();
    family.stop(2);

    let lines = format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\nsyncUser jo 2,3\n");
    let copied = family.play_with(&["--allow-unreachable"], &lines).with_code(4);

    assert!(copied.stdout.contains("syncUser failed on server 2("), "{}", copied.stdout);
    family.restart(2);
    assert_eq!(servers_with(&family, "CU jo"), [0, 1, 3]);
}

#[test]
fn the_note_says_that_a_key_waits_for_its_user() {
    let family = with_jo();

    let log = family.play("server 0\nsyncUser jo 2\nsyncKey 8 2").with_code(0).stderr;

    let repair = ["key 8 waits for jo(CU)", "To copy there now"].map(|text| steps(&log, text)).join("\n");
    family.play(&format!("server 0\n{repair}\nexit\ncompareHSM")).with_code(0);
}

//! Replication keeps a share, and the console says how to complete a copy or an unshare.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate until a test turns that on.

use testutils::cluster::Cluster;
use testutils::family::{Family, key_tool};
use testutils::process::{Exited, console, run, wait_until};

const ALICE: &str = "loginHSM CU alice crypto123";
const NOTE: &str = "of the same cluster";
const UNSHARE: &str = "To end each share";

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

/// Runs lines of which the last must be refused, and returns standard error.
fn refused(family: &Family, lines: &str) -> String {
    family.play_with(&[], &format!("{ALICE}\n{lines}\n")).with_code(1).stderr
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
fn a_copied_share_outlasts_a_change_on_all_servers() {
    let as_officer = "loginHSM CO admin officer123";
    for change in [
        "shareKey 6 dave 1",
        "shareKey 6 carol 0",
        "setAttribute 6 3 renamed",
        &format!("{as_officer}\ndeleteUser CU carol"),
    ] {
        let mut family = family();
        family.play("createUser CU dave crypto123").with_code(0);
        as_alice(&family, "shareKey 6 carol 1\nserver 0\nsyncKey 6 2");
        assert!(!as_alice(&family, change).contains("share"), "{change}");
        assert_eq!(servers_sharing_with(&family, "bob"), [0, 1, 2]);

        replicate(&mut family);

        assert_eq!(servers_sharing_with(&family, "bob"), [0, 1, 2, 3], "{change}");
    }
}

#[test]
fn a_revocation_outlasts_a_change_on_all_servers() {
    let mut family = Family::start();
    as_alice(&family, "server 2\nshareKey 6 bob 0\nexit\nsetAttribute 6 3 renamed");
    replicate(&mut family);
    assert_eq!(servers_sharing_with(&family, "bob"), [0, 1]);
}

#[test]
fn if_shared_ends_a_share_that_has_not_arrived_yet() {
    let mut family = family();
    as_alice(&family, "server 2\nshareKey 6 bob 1\nserver 3\nshareKey 6 bob 0 -ifShared");
    replicate(&mut family);
    assert_eq!(servers_sharing_with(&family, "bob"), [0, 1]);
}

#[test]
fn a_copy_with_another_id_is_named() {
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
            "The copy of user 77(CU) has ID 5 on server 3, instead of ID 6.",
            "The copy of user carol(CU) has ID 6 on server 3, instead of ID 5."
        ]
    );
}

#[test]
fn the_note_on_a_copy_says_how_to_complete_it() {
    for (copy, rest) in [
        ("syncKey 6 2", "syncKey 6 3"),
        ("syncHSM 2", "syncHSM 3 alice(CU)"),
        ("syncHSM 2 keys", "syncHSM 3 alice(CU)"),
    ] {
        let family = Family::start();
        family.play_on(0, "CU alice crypto123", "setAttribute 6 3 renamed").with_code(0);
        let log = as_alice(&family, &format!("server 0\n{copy}"));
        let note = format!(
            "The copy reaches server 3 of the same cluster only later, by replication.\n\
             To copy there now, unless that undoes a newer change: {rest}\n"
        );
        assert!(log.ends_with(&note), "{log}");
        family.play("compareHSM").with_code(4);

        as_alice(&family, &format!("server 0\n{}", steps(&log, "To copy there now")));

        family.play("compareHSM").with_code(0);
    }
}

#[test]
fn the_note_comes_once_for_each_cluster_and_names_a_newer_change_only_after_a_replacement() {
    let family = family();
    key_tool(&family.clusters[0].config(), "alice", &"genSymKey -t 31 -s 32 -l new\n".repeat(2)).with_code(0);
    for (lines, notes, newer_changes) in [
        ("server 0\nsyncKey 8 2\nsyncKey 8 3", 1, 0),
        ("server 0\nsyncKey 8 2", 0, 0),
        ("server 0\nsyncKey 9 2\nsyncKey 6 2\nsyncHSM 3\nserver 2\nshareKey 6 carol 1", 1, 0),
        ("server 2\nsyncKey 6 3", 0, 0),
        ("server 2\nsyncKey 6 0\nshareKey 8 bob 1\nserver 1\nsyncKey 8 2", 2, 2),
        ("server 2\nsyncHSM all", 0, 0),
    ] {
        let log = as_alice(&family, lines);
        let counts = [NOTE, "newer change"].map(|text| log.matches(text).count());
        assert_eq!(counts, [notes, newer_changes], "{lines}: {log}");
    }
}

#[test]
fn the_note_of_a_test_cluster_promises_no_replication_and_fits_two_lines() {
    let copy = |hsms: usize| {
        let lines = "#! server 1 lacks key 6\nserver 0\nsyncKey 6 1";
        let log = on_test_cluster(&format!("--dev 1 --clone {hsms}"), lines).with_code(0).stderr;
        log.lines().skip_while(|line| !line.contains(NOTE)).map(str::to_owned).collect::<Vec<_>>()
    };
    let statement = |servers| {
        format!("The copy does not reach {servers} of the same cluster, because --dev never replicates.")
    };

    assert!(copy(1).is_empty());
    assert_eq!(copy(3), [&statement("servers 2,3"), "To copy there now: syncKey 6 2,3"]);
    assert_eq!(copy(9), [&statement("servers 2-9"), "To copy there now: syncKey 6 2-9"]);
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
    assert!(log.contains(&format!("The copy reaches {unlisted}")), "{log}");
    assert!(log.ends_with("start the console with --all-members\n"), "{log}");

    copy(&["--all-members"], 3);
    family.play("compareHSM").with_code(0);
}

#[test]
fn the_advice_after_a_refused_unshare_keeps_a_share_that_has_not_replicated() {
    let mut family = Family::start();
    family.play("createUser CU carol crypto123\ncreateUser CU dave crypto123").with_code(0);
    as_alice(&family, "server 2\nshareKey 6 carol 1");

    let log = refused(&family, "shareKey 6 bob,dave,4 0");
    assert!(log.contains("Key 6 is not shared with user dave on any server\n"), "{log}");
    as_alice(&family, &steps(&log, UNSHARE));
    replicate(&mut family);

    assert_eq!(servers_sharing_with(&family, "carol"), [2, 3], "{log}");
    assert!(servers_sharing_with(&family, "bob").is_empty());
}

#[test]
fn the_advice_after_a_refused_unshare_ends_shares_that_only_some_servers_have() {
    let mut family = family();
    family.play("createUser CU dave crypto123").with_code(0);
    family.play_on(1, "CU alice crypto123", "shareKey 6 dave 1").with_code(0);
    as_alice(&family, "server 2\nshareKey 6 carol 1");

    let log = refused(&family, "shareKey 6 bob,6 0");
    assert!(log.contains("Key 6 is shared with user bob on servers 0,1\n"), "{log}");
    assert!(log.contains("Key 6 is shared with user dave on servers 2,3\n"), "{log}");
    as_alice(&family, &steps(&log, UNSHARE));
    replicate(&mut family);

    assert_eq!(servers_sharing_with(&family, "carol"), [2, 3], "{log}");
    assert!(["bob", "dave"].iter().all(|user| servers_sharing_with(&family, user).is_empty()));
}

#[test]
fn the_advice_in_server_mode_is_for_that_server_alone() {
    let family = family();
    let log = refused(&family, "server 1\nshareKey 6 bob,carol 0");

    as_alice(&family, &format!("server 1\n{}", steps(&log, UNSHARE)));

    assert_eq!(servers_sharing_with(&family, "bob"), [0]);
}

#[test]
fn an_unshare_of_the_wrong_user_names_those_who_have_the_key() {
    let family = family();
    for (users, finding) in [
        ("44", "User 44 is not a CU; listUsers shows the IDs"),
        ("1", "User 1 is not a CU; listUsers shows the IDs"),
        ("carol", "Key 6 is not shared with user carol on any server"),
    ] {
        let log = refused(&family, &format!("shareKey 6 {users} 0"));
        assert!(log.contains(&format!("{finding}\nKey 6 is shared with user bob on servers 0,1\n")), "{log}");
    }

    let log = refused(&family, "server 2\nshareKey 6 bob 0");
    assert!(log.contains("On server 2, the key is shared with nobody\n"), "{log}");
    assert_eq!(steps(&refused(&family, "shareKey 6 44,bob 0"), UNSHARE), "shareKey 6 bob 0 -ifShared");
}

#[test]
fn the_advice_after_a_refused_unshare_names_a_server_that_is_down() {
    let lines = "#! setup loginHSM CO admin password1\n#! setup createUser CU bob password1\n\
        #! server 1 is down\nshareKey 6 bob 0";
    let log = on_test_cluster("--dev 2 --on-refusal ignore", lines).stderr;
    assert!(log.contains("Key 6 is not shared with user bob on server 0\n"), "{log}");
    assert!(log.contains("The key may be shared on server 1, which could not be asked"), "{log}");
}

#[test]
fn only_a_server_that_still_has_a_share_gets_a_repair() {
    let family = family();
    as_alice(&family, "server 0\nshareKey 6 carol 1\nserver 3\nshareKey 6 carol 1");

    let mut ignoring = console(&["--yes", "--on-refusal", "ignore"]);
    ignoring.args(family.clusters.iter().map(Cluster::config));

    let played = run(&mut ignoring, &format!("{ALICE}\nshareKey 6 bob,carol 0\n"));

    let output = played.with_code(4).stdout;
    assert!(!output.contains("To repair server 2"), "{output}");
    for (server, user) in [(1, "bob"), (3, "carol")] {
        let repair = format!("server {server}\nshareKey 6 {user} 0\nexit");
        assert!(
            output
                .contains(&format!("To repair server {server}, enter these lines, one at a time:\n{repair}")),
            "{output}"
        );
        as_alice(&family, &repair);
    }
}

#[test]
fn a_server_without_the_key_gets_no_repair_of_an_unshare() {
    let lines = "#! setup loginHSM CO admin password1\n#! setup createUser CU bob password1\n\
        shareKey 6 bob 1\n#! server 1 lacks key 6\nshareKey 6 bob 0";
    let output = on_test_cluster("--dev 2 --on-refusal ignore", lines).with_code(4).stdout;
    assert!(output.contains("shareKey failed on server 1") && !output.contains("To repair"), "{output}");
}

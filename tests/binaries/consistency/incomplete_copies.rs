//! A copy that leaves a clone different says so, with its cause.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use std::fs;

use testutils::cluster::CO_PASSWORD;
use testutils::family::{Family, key_tool};
use testutils::process::{Exited, Process, console, run};

use super::direction::steps;

/// Runs lines from server 0, with a configuration that lacks server 3.
fn without_server_3(family: &Family, options: &[&str], lines: &str) -> Exited {
    let configs = [family.clusters[0].config(), family.config_of(2)];
    run(
        console(options).arg("--yes").args(configs),
        &format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\n{lines}\n"),
    )
}

#[test]
fn a_copy_of_users_to_all_fails_for_a_member_that_the_configuration_lacks() {
    let family = Family::start();
    family.administer(0, "changePswd CU bob crypto456").with_code(0);

    for (options, line) in [(&[][..], "syncHSM all"), (&["--quiet"], "syncHSM all users")] {
        let partial = without_server_3(&family, options, line).with_code(4);
        assert!(partial.stderr.contains("start the console with --all-members"), "{}", partial.stderr);
        assert!(!partial.stdout.contains("syncHSM success"), "{}", partial.stdout);
    }
    family.play_on(1, "CU bob crypto456", "").with_code(4);
    without_server_3(&family, &[], "syncHSM 1,2\nsyncHSM all keys\nsyncUser bob all\nexit\ncompareHSM")
        .with_code(0);

    without_server_3(&family, &["--all-members"], "syncHSM all\nsyncHSM all").with_code(0);
    family.play_on(1, "CU bob crypto456", "").with_code(0);
}

#[test]
fn the_summary_has_a_failed_copy_with_its_cause_and_its_remedy() {
    let family = Family::start();
    family.administer(0, "changePswd CU bob crypto456").with_code(0);
    let mut bob = Process::start(console(&[]).arg(family.config_of(3)));
    bob.send("loginHSM CU bob crypto123\n");
    bob.wait_for("loginHSM success");

    let log = family.play("syncHSM all -from 0").with_code(4).stderr;

    assert!(
        log.lines().any(|line| line.contains("failed: User bob(CU)") && line.contains("logged in")),
        "{log}"
    );
    family.play(&format!("{}\nsyncHSM all -from 0", steps(&log, "closeSessions"))).with_code(0);
}

#[test]
fn a_key_waits_for_its_owner_on_an_unlisted_member_too() {
    let family = Family::start();
    family.administer(0, "createUser CU carol crypto123").with_code(0);
    key_tool(&family.clusters[0].config(), "carol", "genSymKey -t 31 -s 32 -l hers").with_code(0);
    key_tool(&family.clusters[0].config(), "alice", "genSymKey -t 31 -s 32 -l other").with_code(0);

    let waiting = without_server_3(&family, &[], "syncUser carol 2\nsyncKey hers 2").with_code(0).stderr;
    let arriving = without_server_3(&family, &[], "syncKey other 2").with_code(0).stderr;

    assert!(waiting.contains("waits for carol(CU), who is missing on 127."), "{waiting}");
    assert!(arriving.contains("by replication") && !arriving.contains("waits"), "{arriving}");
}

#[test]
fn a_written_plan_says_if_it_leaves_differences() {
    let family = Family::start();
    let path = family.clusters[0].scratch_file("plan.txt");
    for (cluster, name, is_left) in [(0, "carol", false), (1, "drill", true)] {
        family.administer(cluster, &format!("createUser CU {name} crypto123")).with_code(0);

        let log = family.play(&format!("compareHSM 0 {path}")).with_code(4).stderr;

        let plan = fs::read_to_string(&path).unwrap();
        assert_eq!(plan.starts_with("# This plan leaves differences"), is_left, "{plan}");
        assert_eq!(log.contains("This plan leaves differences"), is_left, "{log}");
        family.play(&plan).with_code(0);
        family.play("compareHSM").with_code(if is_left { 4 } else { 0 });
    }
}

//! `syncHSM -from` chooses its source among the members of a cluster.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use testutils::cluster::CO_PASSWORD;
use testutils::family::Family;
use testutils::process::{Exited, console, run};

use super::direction::{servers_with, steps};

const NIGHT: &str = "syncHSM all -from 0 -delete\ncompareHSM";
const CREATE: &str = "createUser CU carol crypto123";

fn in_outage(family: &Family, line: &str) -> Exited {
    family.play_with(&["--allow-unreachable"], &format!("loginHSM CO admin {CO_PASSWORD}\n{line}\n"))
}

#[track_caller]
fn assert_source(night: &Exited, server: usize) {
    assert!(night.stdout.contains(&format!("\nSource: server {server}(")), "{}", night.stdout);
}

#[test]
fn the_source_is_the_first_member_that_has_missed_nothing_and_repairs_its_fellow() {
    let family = Family::start();
    let quiet = family.play(NIGHT).with_code(0);
    assert_source(&quiet, 0);
    assert_eq!(quiet.stderr, "");

    for (login, change) in [
        (&*format!("CO admin {CO_PASSWORD}"), CREATE),
        (&format!("CO admin {CO_PASSWORD}"), "changePswd CU carol crypto456"),
        ("CU alice crypto123", "shareKey 6 bob 0"),
        (&format!("CO admin {CO_PASSWORD}"), "deleteUser CU carol"),
    ] {
        family.play_on(0, login, &format!("server 1\n{change}")).with_code(0);
        assert_source(&family.play(NIGHT).with_code(0), 1);
        assert_source(&family.play(NIGHT).with_code(0), 0);
    }
    assert!(servers_with(&family, "carol").is_empty());
}

#[test]
fn a_missed_deletion_counts_without_delete_and_the_chosen_member_is_no_destination() {
    let family = Family::start();
    family.administer(0, &format!("{CREATE}\nserver 1\ndeleteUser CU carol")).with_code(0);

    assert_source(&family.play("syncHSM 1-3 -from 0").with_code(0), 1);
    assert_source(&family.play("syncHSM 1 -from 0").with_code(0), 1);

    assert_eq!(servers_with(&family, "carol"), [0]);
}

#[test]
fn members_that_are_behind_each_other_give_the_first_and_a_hint_and_no_restoration() {
    for destination in ["all", "2,3", "1"] {
        let family = Family::start();
        family
            .administer(0, &format!("server 0\n{CREATE}\nserver 1\ncreateUser CU dave crypto123"))
            .with_code(0);

        let refused = family.play(&format!("syncHSM {destination} -from 1 -restore")).with_code(1);
        assert!(refused.stderr.contains("is behind another"), "{}", refused.stderr);
        assert_eq!(servers_with(&family, "carol"), [0]);

        let night = family.play(&format!("syncHSM {destination} -from 1")).with_code(4);
        assert_source(&night, 0);
        assert!(servers_with(&family, "carol").len() > 1);
        family
            .play(&format!("{}\n{NIGHT}", steps(&night.stderr, "To bring server 0 up to date")))
            .with_code(0);
    }
}

#[test]
fn the_named_server_may_be_down_but_the_clone_never_becomes_the_source() {
    let mut family = Family::start();
    family.administer(0, CREATE).with_code(0);
    family.administer(1, "createUser CU drill crypto123").with_code(0);
    family.stop(0);

    for destination in ["all", "2,3"] {
        let night = in_outage(&family, &format!("syncHSM {destination} -from 0 -delete")).with_code(4);
        assert_source(&night, 1);
        assert!(night.stderr.contains("may be behind server 0"), "{}", night.stderr);
    }
    family.stop(1);
    let nothing = in_outage(&family, "syncHSM all -from 0 -delete");
    assert!(nothing.stderr.contains("no running member of the cluster of server 0"), "{}", nothing.stderr);
    assert!(nothing.code != Some(0) && !nothing.stdout.contains("Source:"), "{}", nothing.stdout);

    [0, 1].into_iter().for_each(|server| family.restart(server));
    assert_eq!(
        [servers_with(&family, "carol"), servers_with(&family, "drill")],
        [vec![0, 1, 2, 3], vec![2, 3]]
    );
}

#[test]
fn a_member_without_a_login_or_an_entry_is_named_and_never_chosen() {
    let family = Family::start();
    family.administer(0, &format!("server 0\n{CREATE}")).with_code(0);

    let without_login = family.play("server 0\nlogoutHSM\nexit\nsyncHSM 2,3 -from 0").with_code(4);
    assert_source(&without_login, 1);
    assert!(without_login.stderr.contains("may be behind server 0"), "{}", without_login.stderr);
    assert!(without_login.stderr.contains("log in, and repeat"), "{}", without_login.stderr);

    let configs = [family.config_of(0), family.clusters[1].config()];
    let night = |options: &[&str]| {
        run(
            console(options).arg("--yes").args(&configs),
            &format!("loginHSM CO admin {CO_PASSWORD}\n{NIGHT}\n"),
        )
    };
    let unlisted = night(&[]).with_code(4).stderr;
    assert!(
        unlisted.contains("not in the configuration; start the console with --all-members"),
        "{unlisted}"
    );
    assert_eq!(servers_with(&family, "carol"), [0, 2, 3]);
    night(&["--all-members"]).with_code(0);
}

#[test]
fn a_command_has_exactly_one_source_and_names_a_user_by_name() {
    for (lines, error) in [
        ("syncHSM all", "use server <server-number> to enter it, or name the source's cluster with -from"),
        ("server 0\nsyncHSM all -from 0", "remove -from"),
        ("syncHSM all -from 7", "7"),
        ("syncHSM all 3 -from 0", "give the user's name"),
    ] {
        let lines = format!("#! setup createUser CU alice password1\nloginHSM CO admin password1\n{lines}\n");
        let refused = run(&mut console(&["--dev", "2", "--yes"]), &lines);
        assert!(refused.code == Some(1) && refused.stderr.contains(error), "{}", refused.stderr);
    }
}

//! A deleted user never gets the keys of a new user of her name.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use std::path::Path;

use testutils::cluster::CO_PASSWORD;
use testutils::family::{Family, key_tool};
use testutils::process::{Exited, cli, console, kmu, run, utf8};
use testutils::random::{SeededRandom, seed};

use super::direction::{servers_with, steps, with_successor};

const CREATE: &str = "createUser CU carol crypto123";
const REFUSAL: &str = "reused on all";

/// Runs a line as a CO, with every option that lets a change pass over a server.
fn ignoring(config: &Path, line: &str) -> Exited {
    let options = ["--yes", "--on-refusal", "ignore", "--allow-unreachable"];
    run(console(&options).arg(config), &format!("loginHSM CO admin {CO_PASSWORD}\n{line}\n"))
}

pub(super) fn run_cli(config: &Path, command: &str) -> Exited {
    let mut program = cli(&["--config", utf8(config)]);
    for prefix in ["", "DESTINATION_"] {
        program.env(format!("{prefix}CLOUDHSM_ROLE"), "admin");
        program.env(format!("{prefix}CLOUDHSM_PIN"), format!("admin:{CO_PASSWORD}"));
    }
    run(program.args(command.split(' ')), "")
}

fn create_in_cli(family: &Family) -> Exited {
    let command = "--allow-unreachable user create --username carol --role crypto-user --password crypto123";
    run_cli(&family.clusters[0].path("cloudhsm-pkcs11.cfg"), command)
}

/// Returns a family in which bob's successor has a share of key 6, which the clone lacks. The clone has the deleted bob.
fn with_successors_share(password: &str) -> Family {
    let family = with_successor(password);
    family.play("server 0\nsyncHSM all keys").with_code(0);
    family.play_on(0, "CU alice crypto123", "shareKey 6 bob 1").with_code(0);
    family
}

/// Returns the servers on which key 6 is shared with a user.
pub(super) fn sharing_with(family: &Family, name: &str) -> Vec<usize> {
    let is_shared = |row: &String| row.starts_with("6 ") && row.contains(name);
    (0..4).filter(|server| family.contents(*server).iter().any(is_shared)).collect()
}

#[test]
fn a_name_is_not_reused_while_a_member_is_missing_or_has_the_deleted_user() {
    let mut family = Family::start();
    let east = family.clusters[0].config();
    family.administer(0, &format!("{CREATE}\nserver 0\ndeleteUser CU carol")).with_code(0);

    let unlisted = ignoring(&family.config_of(0), CREATE).stdout;
    assert!(unlisted.contains(REFUSAL) && unlisted.contains("--all-members"), "{unlisted}");
    let mut hint = String::new();
    for is_down in [true, false] {
        if is_down {
            family.stop(1);
        } else {
            family.restart(1);
        }
        for refused in [create_in_cli(&family), ignoring(&east, CREATE)] {
            assert!(refused.stdout.contains(REFUSAL), "{}", refused.stdout);
            // While a member is down, the login has been a partial success.
            assert!(refused.code == Some(1) || (is_down && refused.code == Some(4)), "{}", refused.stdout);
            hint = refused.stdout;
        }
    }
    assert_eq!(servers_with(&family, "carol"), [1]);

    family.administer(0, &format!("{}\n{CREATE}", steps(&hint, "complete the deletion"))).with_code(0);
    assert_eq!(servers_with(&family, "carol"), [0, 1]);
}

#[test]
fn new_names_repeated_scripts_server_mode_and_partial_creations_work_as_ever() {
    let mut family = Family::start();
    let east = family.clusters[0].config();
    for _ in 0..2 {
        family.administer(0, &format!("{CREATE}\ndeleteUser CU carol")).with_code(0);
    }

    family.administer(0, &format!("server 0\n{CREATE}")).with_code(0);
    create_in_cli(&family).with_code(0);
    family.administer(0, &format!("deleteUser CU carol\nserver 1\n{CREATE}")).with_code(0);
    ignoring(&east, CREATE);
    assert_eq!(servers_with(&family, "carol"), [0, 1]);

    family.stop(1);
    ignoring(&east, "createUser CU dave crypto123");
    family.restart(1);
    assert_eq!(servers_with(&family, "dave"), [0]);
}

#[test]
fn no_copy_enters_a_cluster_in_which_any_member_has_the_deleted_user() {
    for (copy, code) in [("syncKey 6 2", 1), ("syncHSM 2 keys", 4)] {
        let mut family = with_successors_share("crypto456");
        family.play("server 0\nsyncUser bob 2").with_code(0);

        let refused = family.play(&format!("server 0\n{copy}")).with_code(code).stdout;
        assert!(refused.contains("server 3 still has a deleted user bob(CU)"), "{refused}");
        family.stop(3);
        let lines = format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\n{copy}\n");
        let silent = family.play_with(&["--allow-unreachable", "--on-error", "continue"], &lines).stdout;
        assert!(silent.contains("server 3 may still have a deleted user"), "{silent}");
        family.restart(3);
        assert_eq!(sharing_with(&family, "bob"), [0, 1]);

        let repair = steps(&refused, "first copy the new one");
        family.play(&format!("server 0\n{repair}\n{copy}\n{copy}")).with_code(0);
        assert_eq!(sharing_with(&family, "bob"), [0, 1, 2]);
    }
}

#[test]
fn key_replicate_waits_for_the_successor_too() {
    let family = with_successors_share("crypto456");
    let config = family.config_for_cli();
    let copy = "key replicate --filter key-reference=6 --source-cluster-id east --destination-cluster-id west --replace";

    let refused = run_cli(&config, copy).with_code(1).stdout;

    assert_eq!(sharing_with(&family, "bob"), [0, 1]);
    run_cli(&config, steps(&refused, "first copy the new user").trim_end_matches('"')).with_code(0);
    run_cli(&config, copy).with_code(0);
    assert_eq!(sharing_with(&family, "bob"), [0, 1, 2, 3]);
}

#[test]
fn a_co_copies_the_key_if_both_users_have_the_same_credentials() {
    let family = with_successors_share("crypto123");

    let refused = family.play_with(&[], "loginHSM CU alice crypto123\nserver 0\nsyncKey 6 2\n").with_code(1);

    assert!(refused.stdout.contains("let a CO copy the key"), "{}", refused.stdout);
    family.play("server 0\nsyncKey 6 2\nsyncKey 6 2").with_code(0);
    assert_eq!(sharing_with(&family, "bob"), [0, 1, 2]);
}

#[test]
fn a_member_that_the_configuration_lacks_may_have_the_deleted_user_too() {
    let mut family = with_successors_share("crypto456");
    let configs = [0, 2].map(|server| family.config_of(server));
    let copy = |options: &[&str], lines: &str| {
        let lines = format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\n{lines}\n");
        run(console(options).arg("--yes").args(&configs), &lines)
    };

    let refused = copy(&[], "syncUser bob 1\nsyncKey 6 1").with_code(1).stdout;

    assert!(
        refused.contains("may still have a deleted user bob(CU); start the console with --all"),
        "{refused}"
    );
    family.stop(3);
    copy(&[], "syncKey 6 1").with_code(1);
    family.restart(3);
    assert_eq!(sharing_with(&family, "bob"), [0, 1]);
    copy(&["--all-members"], "syncUser bob all\nsyncKey 6 all").with_code(0);
}

#[test]
fn a_source_that_never_had_the_deleted_user_asks_its_cluster() {
    let family = Family::start();
    let earlier = "server 1\ncreateUser CU carol leaver123\nsyncUser carol 2\ndeleteUser CU carol\nexit";
    family.play(earlier).with_code(0);
    family.administer(0, CREATE).with_code(0);
    family.play_on(0, "CU alice crypto123", "shareKey 6 carol 1").with_code(0);

    // The refusal for the clone does not keep the source's own cluster from the copy.
    let copied = family.play("server 0\nsyncKey 6 1,2").with_code(4).stdout;

    assert!(
        copied.contains("success on server 1") && copied.contains("server 2 still has a deleted"),
        "{copied}"
    );
}

#[test]
fn a_restored_user_is_no_successor() {
    let mut family = Family::start();
    family.play(&format!("{CREATE}\nserver 0\ndeleteUser CU carol\nserver 1\nsyncUser carol 0")).with_code(0);
    family.play_on(0, "CU alice crypto123", "shareKey 6 carol 1").with_code(0);
    family.stop(3);

    let lines = format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\nsyncKey 6 2\n");
    let copied = family.play_with(&["--allow-unreachable"], &lines).stdout;

    assert!(copied.contains("syncKey success"), "{copied}");
}

/// Each carol has a password of her own, and a share of a new key. Her share must never be in a cluster with an earlier carol.
#[test]
fn in_any_history_of_outages_no_deleted_user_gets_the_share_of_her_successor() {
    let mut family = Family::start();
    let east = family.clusters[0].config();
    let mut random = SeededRandom::new(seed(), "reused names");
    let mut password = "nobodys".to_owned();
    let mut successors = 0;
    for step in 0..24 {
        let down = random.below(8);
        if down < 4 {
            family.stop(down);
        }
        let source = usize::from(down == 0);
        let destination = random.weighted(&[(1, "2"), (1, "3"), (2, "all")]);
        let on_all = |line: &str| {
            let lines = format!("loginHSM CO admin {CO_PASSWORD}\nserver {source}\n{line}\n");
            family.play_with(&["--allow-unreachable", "--on-error", "continue"], &lines)
        };
        match random.below(5) {
            0 | 1 => {
                ignoring(&east, "deleteUser CU carol");
                let next = format!("carols{step}pw");
                if ignoring(&east, &format!("createUser CU carol {next}"))
                    .stdout
                    .contains("createUser success")
                {
                    // The first carol can be created in an outage. Her key then misses a member, which is a failure.
                    let generated = key_tool(&east, "alice", &format!("genSymKey -t 31 -s 32 -l {next}"));
                    assert!(generated.stdout.contains("Key Created"), "{}", generated.stdout);
                    let share = format!("loginHSM CU alice crypto123\nshareKey {next} carol 1\n");
                    run(
                        console(&["--yes", "--on-refusal", "ignore", "--allow-unreachable"]).arg(&east),
                        &share,
                    );
                    password = next;
                    successors += 1;
                }
            }
            2 => drop(on_all(&format!("syncKey {password} {destination}"))),
            3 => drop(on_all(&format!("syncHSM {destination} {}", random.weighted(&[(1, "keys"), (1, "")])))),
            _ => drop(on_all(&format!("syncUser carol {destination}"))),
        }
        if down < 4 {
            family.restart(down);
        }

        assert_only_she_has_her_share(&family, &password, step);
    }
    assert!(successors > 1);
}

fn assert_only_she_has_her_share(family: &Family, password: &str, step: usize) {
    // A key's label is the password of the carol with whom it is shared.
    let contents = [0, 1, 2, 3].map(|server| family.contents(server));
    let is_her_share =
        |row: &String| row.contains(password) && row.split([' ', ',']).any(|word| word == "carol");
    let has_share = |server: usize| contents[server].iter().any(is_her_share);
    for server in
        (0..4).filter(|it| contents[*it].contains("CU carol") && (has_share(*it) || has_share(it ^ 1)))
    {
        let login = format!("loginHSM -u CU -s carol -p {password}\n");
        let output = run(&mut kmu(&[utf8(&family.config_of(server))]), &login);
        assert!(
            output.stdout.contains("HSM Return: SUCCESS"),
            "step {step}, server {server}: {}",
            output.stdout
        );
    }
}

#[test]
fn a_late_deletion_costs_the_successor_nothing_and_names_the_repair() {
    for has_share in [false, true] {
        let family = Family::start();
        let replaced = "server 0\ndeleteUser CU carol\ncreateUser CU carol crypto456";
        family.administer(0, &format!("{CREATE}\n{replaced}")).with_code(0);
        if has_share {
            family.play_on(0, "CU alice crypto123", "shareKey 6 carol 1").with_code(0);
        }

        let late = family.administer(0, "server 1\ndeleteUser CU carol").with_code(has_share.into()).stdout;

        if has_share {
            family
                .administer(0, &format!("server 1\n{}\nexit\ncompareHSM", steps(&late, "instead")))
                .with_code(0);
            assert_eq!(servers_with(&family, "bob,carol"), [0, 1]);
        }
    }
}

#[test]
fn the_cluster_of_dev_dir_has_that_rule_and_one_that_is_thrown_away_does_not() {
    let directory = tempfile::tempdir().unwrap();
    let kept = directory.path().join("kept");
    let script = format!(
        "#! setup {CREATE}\nloginHSM CO admin password1\nserver 0\ndeleteUser CU carol\nexit\n\
         createUser CU carol crypto456\n"
    );
    for (options, is_refused) in [(&["--dev-dir", utf8(&kept)][..], true), (&[], false)] {
        let output =
            run(console(&["--dev", "2", "--yes", "--on-refusal", "ignore"]).args(options), &script).stdout;
        assert_eq!(output.contains(REFUSAL), is_refused, "{output}");
        assert_eq!(output.contains("createUser success on server 0"), !is_refused, "{output}");
    }
}

#[test]
fn a_clone_refuses_a_late_deletion_too_and_its_repair_passes_the_leavers_new_password() {
    let family = with_successor("crypto456");
    family.play("server 0\nsyncUser bob 2\nserver 3\nchangePswd CU bob leaver123").with_code(0);
    family.play_on(1, "CU alice crypto123", "server 0\nshareKey 6 bob 1").with_code(0);

    let late = family.administer(1, "server 1\ndeleteUser CU bob").with_code(1).stdout;

    family.administer(1, &format!("server 1\n{}", steps(&late, "instead"))).with_code(0);
    family.play_on(1, "CU bob crypto456", "").with_code(0);
}

#[test]
fn no_hint_calls_a_user_deleted_whom_only_another_cluster_has_deleted() {
    let family = Family::start();
    family.play(CREATE).with_code(0);
    family.administer(1, "deleteUser CU carol").with_code(0);

    let log = family
        .play_with(&["--on-error", "stop"], &format!("loginHSM CO admin {CO_PASSWORD}\n{CREATE}\n"))
        .stderr;

    assert!(log.contains("--on-refusal ignore") && !log.contains("deletion"), "{log}");
}

//! What a command reports while some HSMs are missing, and when it is repeated afterwards.

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{run, utf8};

use super::{ADMIN, ALICE, Desk};
use crate::storage_failures::{limit_files, limitable};

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[test]
fn a_partial_creation_is_completed_only_with_the_same_password() {
    let (desk, mut others) = Desk::apart(3);
    let create = |password| format!("user create --username carol --role crypto-user --password {password}");
    desk.done(ADMIN, &words("user create --username other --role admin --password officer456"));
    others.pop();
    let partial = desk.refused(ADMIN, &words(&format!("{} --allow-unreachable", create("first123"))));
    assert!(partial.starts_with("Done on 2 of 3"), "{partial}");
    others.push(desk.cluster.run_hsm(2));
    let refused = desk.refused(ADMIN, &words(&create("second123")));
    assert!(refused.starts_with("Nothing was changed") && refused.contains("another password"), "{refused}");
    desk.done(("admin", "other", "officer456"), &words(&create("first123")));
    desk.done(("crypto-user", "carol", "first123"), &words("key list"));
}

#[test]
fn comparing_passwords_locks_nobody_out() {
    let (desk, mut others) = Desk::apart(2);
    let create = |password| format!("user create --username carol --role crypto-user --password {password}");
    others.pop();
    desk.refused(ADMIN, &words(&format!("{} --allow-unreachable", create("first123"))));
    others.push(desk.cluster.run_hsm(1));
    let refusals: Vec<_> = (0..6).map(|_| desk.refused(ADMIN, &words(&create("second123")))).collect();
    assert!(refusals[5].contains("too many failed logins to compare"), "{refusals:?}");
    desk.cluster.play("server 0\nloginHSM CU carol first123\n").with_code(0);
}

#[test]
fn a_partial_activation_is_completed_only_with_the_same_password() {
    let cluster = Cluster::new(2);
    let desk = Desk { _daemon: cluster.run_hsm(0), cluster, home: tempfile::tempdir().unwrap() };
    let activate = |rest: &str| {
        let mut program = desk.program(&words(&format!("cluster activate --password {rest}")));
        run(program.env_remove("CLOUDHSM_ROLE").env_remove("CLOUDHSM_PIN"), "")
    };
    assert!(activate(&format!("{CO_PASSWORD} --allow-unreachable")).stdout.contains("Done on 1 of 2"));
    let unknown = activate(CO_PASSWORD).with_code(1).stdout;
    assert!(unknown.contains("Cannot tell whether there is an HSM to activate"), "{unknown}");
    let _second = desk.cluster.run_hsm(1);
    let refused = activate("another123").with_code(1).stdout;
    assert!(refused.contains("another password"), "{refused}");
    activate(CO_PASSWORD).with_code(0);
    desk.done(ADMIN, &words("user list"));
}

#[test]
fn a_key_whose_holders_are_down_is_not_reported_as_missing() {
    let (desk, others) = Desk::apart(3);
    let Desk { cluster, home, _daemon: first } = desk;
    drop(first);
    let mut others = others.into_iter();
    let desk = Desk { _daemon: others.next().unwrap(), cluster, home };
    desk.done(ALICE, &words("key generate-symmetric aes --key-length-bytes 32 --label a"));
    let Desk { cluster, home, _daemon: second } = desk;
    drop((second, others));
    let desk = Desk { _daemon: cluster.run_hsm(0), cluster, home };
    for command in [
        "key delete --filter attr.label=a",
        "key delete --filter attr.label=a attr.sign=true",
        "key set-attribute --filter attr.label=a --name label --value b",
        "key unshare --filter attr.label=a --username bob --role crypto-user",
        "key generate-file --encoding reference-pem --path a.pem --filter attr.label=a",
    ] {
        let refused = desk.refused(ALICE, &words(command));
        assert!(refused.starts_with("Cannot tell whether there is such a key"), "{command}: {refused}");
        assert!(refused.contains("server 1(") && refused.contains("server 2("), "{refused}");
    }
    let mut list = desk.program(&words("key list"));
    list.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", format!("{}:{}", ALICE.1, ALICE.2));
    let warnings = run(&mut list, "").with_code(0).stderr;
    assert_eq!(warnings.matches("may have keys that are not listed").count(), 2, "{warnings}");
}

#[test]
fn an_hsm_that_refuses_writes_stops_a_change_of_users_but_not_a_deletion() {
    let (desk, mut others) = Desk::apart(2);
    others.pop();
    let full = limitable(&["run", utf8(&desk.cluster.path("hsm1"))]);
    let mut admin = desk.session();
    admin.log_in(ADMIN);
    let mut alice = desk.session();
    alice.log_in(ALICE);
    alice.done("key generate-symmetric aes --key-length-bytes 32 --label a");
    let mut console = desk.cluster.logged_in();
    limit_files(&full, Some(0));
    // The first write shows the HSM that its disk is full.
    desk.cluster.play("server 1\nloginHSM CU bob crypto123\n").with_code(1);
    for change in [
        "user change-password --username bob --role crypto-user --password another123",
        "user create --username carol --role crypto-user --password another123",
        "user delete --username bob --role crypto-user",
    ] {
        let refused = admin.refused(change);
        assert!(refused.starts_with("Nothing was changed") && refused.contains("server 1("), "{refused}");
    }
    let refused = console.command("changePswd CU bob another123\ny\nA");
    assert!(refused.contains("could not be stored") && !refused.contains("success"), "{refused}");
    let deleted = alice.refused("key delete --filter attr.label=a");
    assert!(deleted.starts_with("Done on 1 of 2 HSMs only"), "{deleted}");
    limit_files(&full, None);
    desk.done(super::BOB, &words("key list"));
    admin.done("user change-password --username bob --role crypto-user --password another123");
}

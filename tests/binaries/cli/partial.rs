//! What a command reports while some HSMs are missing, and when it is repeated afterwards.

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{run, utf8};

use super::{ADMIN, ALICE, Fixture};
use crate::daemon::storage_failures::{limit_file_size, start_ignoring_sigxfsz};

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[test]
fn a_partial_creation_is_completed_only_with_the_same_password() {
    let (fixture, mut others) = Fixture::with_separate_hsms(3);
    let create = |password| format!("user create --username carol --role crypto-user --password {password}");
    fixture.expect_ok(ADMIN, &words("user create --username other --role admin --password officer456"));
    others.pop();
    let partial = fixture.expect_error(ADMIN, &words(&format!("{} --allow-unreachable", create("first123"))));
    assert!(partial.starts_with("Done on 2 of 3"), "{partial}");
    others.push(fixture.cluster.run_hsm(2));
    let error = fixture.expect_error(ADMIN, &words(&create("second123")));
    assert!(error.starts_with("Nothing was changed") && error.contains("another password"), "{error}");
    fixture.expect_ok(("admin", "other", "officer456"), &words(&create("first123")));
    fixture.expect_ok(("crypto-user", "carol", "first123"), &words("key list"));
}

#[test]
fn comparing_passwords_locks_nobody_out() {
    let (fixture, mut others) = Fixture::with_separate_hsms(2);
    let create = |password| format!("user create --username carol --role crypto-user --password {password}");
    others.pop();
    fixture.expect_error(ADMIN, &words(&format!("{} --allow-unreachable", create("first123"))));
    others.push(fixture.cluster.run_hsm(1));
    let refusals: Vec<_> =
        (0..6).map(|_| fixture.expect_error(ADMIN, &words(&create("second123")))).collect();
    assert!(refusals[5].contains("too many failed logins to compare"), "{refusals:?}");
    fixture.cluster.play("server 0\nloginHSM CU carol first123\n").with_code(0);
}

#[test]
fn a_partial_activation_is_completed_only_with_the_same_password() {
    let cluster = Cluster::new(2);
    let fixture = Fixture { _daemon: cluster.run_hsm(0), cluster, home: tempfile::tempdir().unwrap() };
    let activate = |rest: &str| {
        let mut program = fixture.program(&words(&format!("cluster activate --password {rest}")));
        run(program.env_remove("CLOUDHSM_ROLE").env_remove("CLOUDHSM_PIN"), "")
    };
    assert!(activate(&format!("{CO_PASSWORD} --allow-unreachable")).stdout.contains("Done on 1 of 2"));
    let unknown = activate(CO_PASSWORD).with_code(1).stdout;
    assert!(unknown.contains("Cannot tell whether there is an HSM to activate"), "{unknown}");
    let _second = fixture.cluster.run_hsm(1);
    let error = activate("another123").with_code(1).stdout;
    assert!(error.contains("another password"), "{error}");
    // This password is both new and refused by the first HSM, but its whitespace is named only once.
    let warnings = activate("another123\t").with_code(1).stderr;
    assert_eq!(warnings.matches("ends with whitespace").count(), 1, "{warnings}");
    activate(CO_PASSWORD).with_code(0);
    assert!(activate(CO_PASSWORD).with_code(1).stdout.contains("Cluster has already been activated"));
    fixture.expect_ok(ADMIN, &words("user list"));
}

#[test]
fn a_key_whose_holders_are_down_is_not_reported_as_missing() {
    let (fixture, others) = Fixture::with_separate_hsms(3);
    let Fixture { cluster, home, _daemon: first } = fixture;
    drop(first);
    let mut others = others.into_iter();
    let fixture = Fixture { _daemon: others.next().unwrap(), cluster, home };
    fixture.expect_ok(ALICE, &words("key generate-symmetric aes --key-length-bytes 32 --label a"));
    let Fixture { cluster, home, _daemon: second } = fixture;
    drop((second, others));
    let fixture = Fixture { _daemon: cluster.run_hsm(0), cluster, home };
    for command in [
        "key delete --filter attr.label=a",
        "key delete --filter attr.label=a attr.sign=true",
        "key set-attribute --filter attr.label=a --name label --value b",
        "key unshare --filter attr.label=a --username bob --role crypto-user",
        "key generate-file --encoding reference-pem --path a.pem --filter attr.label=a",
    ] {
        let error = fixture.expect_error(ALICE, &words(command));
        assert!(error.starts_with("Cannot tell whether there is such a key"), "{command}: {error}");
        assert!(error.contains("server 1(") && error.contains("server 2("), "{error}");
    }
    let mut list = fixture.program(&words("key list"));
    list.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", format!("{}:{}", ALICE.1, ALICE.2));
    let warnings = run(&mut list, "").with_code(0).stderr;
    assert_eq!(warnings.matches("may have keys that are not listed").count(), 2, "{warnings}");
}

#[test]
fn an_hsm_that_refuses_writes_stops_a_change_of_users_but_not_a_deletion() {
    let (fixture, mut others) = Fixture::with_separate_hsms(2);
    others.pop();
    let full = start_ignoring_sigxfsz(&["run", utf8(&fixture.cluster.path("hsm1"))]);
    let mut admin = fixture.session();
    admin.log_in(ADMIN);
    let mut alice = fixture.session();
    alice.log_in(ALICE);
    alice.expect_ok("key generate-symmetric aes --key-length-bytes 32 --label a");
    let mut console = fixture.cluster.logged_in();
    limit_file_size(&full, Some(0));
    // The first write shows the HSM that its disk is full.
    fixture.cluster.play("server 1\nloginHSM CU bob crypto123\n").with_code(1);
    for change in [
        "user delete --username bob --role crypto-user",
        "user change-password --username bob --role crypto-user --password another123",
        "user create --username carol --role crypto-user --password another123",
    ] {
        let error = admin.expect_error(change);
        assert!(error.starts_with("Nothing was changed") && error.contains("server 1("), "{error}");
    }
    let error = console.command("changePswd CU bob another123\ny\nA");
    assert!(error.contains("could not be stored") && !error.contains("success"), "{error}");
    let deleted = alice.expect_error("key delete --filter attr.label=a");
    assert!(deleted.starts_with("Done on 1 of 2 HSMs only"), "{deleted}");
    limit_file_size(&full, None);
    fixture.expect_ok(super::BOB, &words("key list"));
    admin.expect_ok("user change-password --username bob --role crypto-user --password another123");
}

//! `cloudhsm_mgmt_util sign` loses no signature that its output file already has.

use std::fs;

use testutils::process::{Exited, console, run, utf8};

use super::Fixture;
use super::approvals::officers;

/// Returns a fixture with the tokens `one` and `two` of `cloudhsm-cli`, and the console's token `old`.
pub(super) fn tokens() -> Fixture {
    let (fixture, mut session) = officers();
    session.expect_ok("quorum token-sign generate --service user --token one");
    session.expect_ok("quorum token-sign generate --service quorum --token two");
    let old = fixture.home.path().join("old");
    fixture.cluster.logged_in().command(&format!("getToken 3 admin {}", utf8(&old)));
    fixture
}

fn sign(fixture: &Fixture, officer: &str, arguments: &str) -> Exited {
    let mut sign = console(&["sign", "--key", &format!("{officer}.key")]);
    run(sign.args(arguments.split(' ')).current_dir(&fixture.home), "")
}

/// Signs, and asserts that the output file's previous content is in `copy`, which a warning names.
#[track_caller]
fn assert_kept(fixture: &Fixture, arguments: &str, copy: &str) {
    let out = fixture.home.path().join(copy).with_extension("");
    let before = fs::read(&out).unwrap();
    let warning = sign(fixture, "admin2", arguments).with_code(0).stderr;
    assert!(warning.ends_with(&format!("is kept as {copy}\n")), "{warning}");
    assert_eq!(fs::read(fixture.home.path().join(copy)).unwrap(), before);
    assert_ne!(fs::read(&out).unwrap(), before);
}

#[test]
fn collected_signatures_that_cannot_be_merged_are_kept() {
    let fixture = tokens();
    let all = fixture.home.path().join("all");
    for name in ["admin", "admin2"] {
        assert_eq!(
            sign(&fixture, name, &format!("--approver {name} --approval all one")).with_code(0).stderr,
            ""
        );
    }
    let collected = fs::read_to_string(&all).unwrap();
    assert_eq!(collected.matches("username").count(), 2);

    fs::write(&all, collected.replace(']', ",]")).unwrap();
    assert_kept(&fixture, "--approver admin2 --approval all one", "all.bak");
    assert_kept(&fixture, "--approver admin2 --approval all two", "all.bak2");
    assert_kept(&fixture, "--out all registration", "all.bak3");
    assert_eq!(sign(&fixture, "admin", "registration").with_code(0).stderr, "");
}

#[test]
fn another_officers_signature_file_is_kept() {
    let fixture = tokens();
    for (arguments, copy) in [("--out sig old", "sig.bak"), ("old", "old.sig.bak")] {
        for _ in 0..2 {
            assert_eq!(sign(&fixture, "admin", arguments).with_code(0).stderr, "");
        }
        assert_kept(&fixture, arguments, copy);
    }

    // A file with the approver's name has only that approver's earlier signature.
    for key in ["admin", "admin2"] {
        assert_eq!(sign(&fixture, key, "--approver admin --approval list old").with_code(0).stderr, "");
    }
    let clash = sign(&fixture, "admin2", "--approver admin2 --approval list --public-key old.admin2.sig old");
    assert!(clash.with_code(1).stderr.contains("that is the file for the signature"));
}

#[test]
fn an_output_that_is_a_pipe_is_not_read() {
    let fixture = tokens();
    for (arguments, expected) in [
        ("--out /dev/stdout one", "\"username\": \"admin\""),
        ("--approval /dev/stdout old", "Name = admin;"),
    ] {
        let output = sign(&fixture, "admin", &format!("--approver admin {arguments}")).with_code(0).stdout;
        assert!(output.contains(expected), "{output}");
    }
}

//! Password files in the encodings and line endings that editors produce, and whitespace around a password.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{cli, console, run, utf8};

use crate::user_files::text_encodings::encodings;

#[test]
fn every_form_of_a_password_file_is_the_same_password() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let file = cluster.path("password");
    for (form, content) in encodings(&format!("{CO_PASSWORD}\n")) {
        fs::write(&file, content).unwrap();
        let config = cluster.config();
        let login = format!("loginHSM CO admin -file {}", utf8(&file));
        let output = run(&mut console(&[utf8(&config), "-c", &login]), "");
        assert_eq!(output.code, Some(0), "{form}: {}", output.stdout);
    }
    for (content, reason) in [
        (b"officer\xe4\n".as_slice(), "not valid UTF-8"),
        (b"o\0f\0f\0i\0c\0e\0r\0\n\0", "has NUL characters; if it is UTF-16, save it as UTF-8"),
    ] {
        fs::write(&file, content).unwrap();
        let output = cluster.play(&format!("loginHSM CO admin -file {}\n", utf8(&file))).with_code(1);
        assert!(
            output.stdout.contains(&format!("No password: {}: {reason}\n", utf8(&file))),
            "{}",
            output.stdout
        );
    }
}

/// Trailing spaces are invisible in a file, so no file sets such a password. But an existing password may have them.
#[test]
fn trailing_spaces_are_part_of_a_password_and_are_reported() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let blank = cluster.path("blank");
    let bare = cluster.path("bare");
    fs::write(&blank, "crypto12 \n").unwrap();
    fs::write(&bare, "crypto12\n").unwrap();
    let blank = utf8(&blank);
    let bare = utf8(&bare);
    let words = "The secret ends with whitespace, which is part of the secret.\n";
    let create = |name: &str, file: &str| {
        cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU {name} -file {file}\ny\n"))
    };
    let login = |name: &str, file: &str| cluster.play(&format!("loginHSM CU {name} -file {file}\n"));
    assert!(create("alice", blank).with_code(1).stdout.contains("ends with blanks"));
    let script = format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice -env NEW\ny\n");
    let created = run(console(&[utf8(&cluster.config())]).env("NEW", "crypto12 "), &script);
    assert!(created.with_code(0).stderr.contains(words));
    assert!(!create("bob", bare).with_code(0).stderr.contains(words));
    assert_eq!(login("alice", blank).with_code(0).stderr, "");
    assert!(!login("alice", bare).with_code(1).stderr.contains(words));
    assert!(login("bob", blank).with_code(1).stderr.contains(words));
}

/// In an indented here-document, the commands and `y` work, and only the lines below `-hpswd` keep their indentation.
#[test]
fn indentation_is_part_of_a_password_and_is_reported() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let note = "The secret begins with whitespace, which is part of the secret.\n";

    let script =
        "  loginHSM PRECO admin password\n  changePswd PRECO admin -hpswd\n  officer99\n  officer99\n  y\n";
    assert_eq!(cluster.play(script).with_code(0).stderr, note);

    assert_eq!(cluster.play("loginHSM CO admin -hpswd\n  officer99\n").with_code(0).stderr, "");
    assert!(!cluster.play("loginHSM CO admin officer99\n").with_code(1).stderr.contains("whitespace"));
}

#[test]
fn quotation_marks_are_part_of_a_password_and_are_reported() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let note = "The secret is enclosed in quotation marks, which are part of the secret.\n";

    for (name, password, expected) in [
        ("double", "\"crypto123\"", note),
        ("single", "'crypto123'", note),
        ("curly", "\u{201c}crypto123\u{201d}", note),
        ("unpaired", "'crypto'123\"", ""),
    ] {
        let create = format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU {name} {password}\ny\n");
        assert_eq!(cluster.play(&create).with_code(0).stderr, expected);
        assert_eq!(cluster.play(&format!("loginHSM CU {name} {password}\n")).with_code(0).stderr, "");
    }
    assert!(cluster.play(&format!("loginHSM CO admin '{CO_PASSWORD}'\n")).with_code(1).stderr.contains(note));
}

#[test]
fn only_a_likely_shell_variable_is_refused_as_a_new_password() {
    for (password, code) in
        [("$ADMIN_PASSWORD", 1), ("${admin_pw}", 1), ("$ecret123", 0), ("$12345678", 0), ("x$ADMIN_PW", 0)]
    {
        let script = format!("loginHSM PRECO admin password\nchangePswd PRECO admin {password}\ny\n");
        let log = run(&mut console(&["--dev", "1"]), &script).with_code(code).stderr;
        assert_eq!(log.contains("write -env NAME for the value"), code == 1, "{password}: {log}");
    }
}

const LIKE_AN_OPTION: &str = "The secret resembles an option such as -env=NAME, but is taken literally. \
    In cloudhsm_mgmt_util, write -env NAME, -file PATH or -fd N.";

#[test]
fn an_option_with_an_equals_sign_is_refused_as_a_new_password() {
    const REFUSAL: &str = "looks like a variable or an option";
    let setup = "#! setup createUser CU alice crypto123\n";
    for (password, refusals) in [
        ("-env=ADMIN_PW", 2),
        ("--env=ADMIN_PW", 2),
        ("\u{2013}File=pw.txt", 2),
        ("env=ADMIN_PW", 0),
        ("-envoy=1234", 0),
    ] {
        let script = format!(
            "{setup}loginHSM CO admin password1\nchangePswd CU alice {password}\ncreateUser CU bob {password}\n\
             loginHSM CU alice {password}\n"
        );
        let log =
            run(&mut console(&["--dev", "1", "--yes"]), &script).with_code(i32::from(refusals > 0)).stderr;
        assert_eq!(log.matches(REFUSAL).count(), refusals, "{password}: {log}");
    }

    let activate = ["--dev", "1", "cluster", "activate", "--password=-env=ADMIN_PW"];
    assert!(run(&mut cli(&activate), "").with_code(1).stdout.contains(REFUSAL));
}

/// A terminal shows the notes among the output, so a session that was copied from there has them.
#[test]
fn a_copied_session_passes_with_its_notes_about_whitespace() {
    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("copied.transcript");
    let check = |note: &str| {
        let session = format!(
            "#! cluster 1\naws-cloudhsm>loginHSM PRECO admin -env SPACED\n{note}\n\
             loginHSM failed: HSM Error: RET_USER_LOGIN_FAILURE\nloginHSM failed on server 0(127.0.1.1)\n"
        );
        fs::write(&file, session).unwrap();
        run(console(&["check", utf8(&file)]).env("SPACED", " password "), "")
    };

    check("The password ends with whitespace, which is part of the password.").with_code(0);
    check("The secret ends with whitespace, which is part of the secret.").with_code(0);
    check("The secret begins with whitespace, which is part of the secret.").with_code(0);
    check("The secret is enclosed in quotation marks, which are part of the secret.").with_code(0);
    check(LIKE_AN_OPTION).with_code(0);
    check("The secret is fine.").with_code(1);
}

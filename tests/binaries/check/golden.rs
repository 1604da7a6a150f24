//! Transcripts that are recorded once and checked for ever: stable with keys, and never falsely green.

use std::fs;
use std::process::Command;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, console, run, utf8};

use super::{Kept, RUNBOOK, check};

const USERS: &str = "#! setup createUser CU alice crypto123\n";

const KEYS: &str = "#! setup loginHSM CU alice crypto123\n\
    #! setup genSymKey -t 31 -s 32 -l kek\n#! setup genSymKey -t 31 -s 32 -l other\n";

/// Labels that look like a comment, wildcards and a prompt.
const LABELS: &str = "loginHSM CU alice crypto123\nsetAttribute 6 3 #1\ny\ngetAttribute 6 3\n\
    setAttribute 6 3 [=x][..]\ny\ngetAttribute 6 3\nsetAttribute 6 3 aws-cloudhsm>quit\ny\ngetAttribute 6 3\nquit";

fn record(script: &str) -> Exited {
    run(&mut console(&["record", "--accept-failures", "--dev", "2", "-"]), script)
}

fn recorded(script: &str) -> String {
    record(script).with_code(0).stdout
}

#[test]
fn one_name_proves_that_two_keys_are_equal() {
    let transcript = recorded(&format!(
        "{USERS}{KEYS}#! clone 1\nloginHSM CU alice crypto123\ngetAttribute 6 371\ngetAttribute 6 371\n"
    ));
    assert_eq!(transcript.matches("0x[=kcv-1]").count(), 6, "{transcript}");
    let other = Kept::new(&transcript.replacen("getAttribute 6", "getAttribute 7", 1));
    assert!(check(&[other.path()]).with_code(1).stdout.contains("-0x[=kcv-1]\n+0x[=kcv-2]\n"));
}

#[test]
fn a_directory_mixes_clusters_and_a_bad_file_stops_no_other() {
    let home = tempfile::tempdir().unwrap();
    let typed = run(
        &mut console(&["record", "--dev", "1", "--hsm-type", "hsm2m.medium", "--mode", "NON_FIPS", "-"]),
        "getHSMInfo\n",
    );
    for (name, content) in
        [("a", "My notes\n".to_owned()), ("b", recorded("listUsers\n")), ("c", typed.stdout)]
    {
        fs::write(home.path().join(format!("{name}.transcript")), content).unwrap();
    }
    let report = home.path().join("report.xml");
    let ended = check(&["--dev", "3", "--junit", utf8(&report), utf8(home.path())]).with_code(2);
    assert!(ended.stdout.ends_with("a.transcript\n2 transcripts passed, 1 invalid\n"), "{}", ended.stdout);
    assert!(fs::read_to_string(report).unwrap().contains(r#"tests="3" failures="0" errors="1""#));
}

#[test]
fn a_pasted_session_passes_and_a_label_is_no_comment() {
    let changed = recorded(&format!(
        "{USERS}createUser CU bob crypto456\nn\nloginHSM CO admin password1\ncreateUser CU bob crypto456\ny\n"
    ));
    let older = changed.replace(
        "AWS does NOT synchronize these changes automatically",
        "Cav server does NOT synchronize these changes",
    );
    assert_ne!(older, changed);
    for pasted in [older.replace('\n', "\n\n"), older.replace("\n\n", "\n"), RUNBOOK.replace("\n\n", "\n")] {
        check(&["--dev", "2", Kept::new(&pasted).path()]).with_code(0);
    }
    let labels = recorded(&format!("{USERS}{KEYS}{LABELS}\n"));
    let pasted = labels.replace("[\\]", "");
    check(&[Kept::new(&pasted).path()]).with_code(0);
    check(&[Kept::new(&pasted.replace("6 3 #1", "6 3 #2")).path()]).with_code(1);
}

#[test]
fn an_update_accepts_a_new_failure_only_when_told_to() {
    let logins = [
        "loginHSM CU alice crypto123",
        "loginHSM -u CU -s alice -p crypto123",
        "login --username alice --role crypto-user --password crypto123",
    ];
    for login in logins {
        let broken = recorded(&format!("{USERS}{login}\n")).replacen("crypto123", "crypto456", 1);
        let file = Kept::new(&broken);
        let report = Kept::new("");
        let refused = check(&["--update", "--junit", report.path(), file.path()]).with_code(1);
        assert!(
            refused.stdout.contains("\n+") && refused.stderr.contains("--accept-failures"),
            "{}",
            refused.stderr
        );
        assert!(!format!("{}{}{}", refused.stdout, refused.stderr, report.read()).contains("crypto1"));
        assert_eq!(file.read(), broken);
        check(&["--update", "--accept-failures", file.path()]).with_code(0);
        check(&[file.path()]).with_code(0);
        let named = record(&format!("{USERS}{}\n", login.replace("123", "456"))).with_code(0).stderr;
        assert!(named.contains("stdin:2: ") && named.contains("failed"), "{named}");
    }
}

#[test]
fn record_names_every_failed_command() {
    let named = record(&"deleteUser CU nobody\n".repeat(12)).with_code(0).stderr;
    assert_eq!(named.matches("deleteUser failed").count(), 12, "{named}");
}

#[test]
fn a_line_without_effect_fails_the_check() {
    let listed = recorded("listUsers\n");
    for (transcript, reason) in [
        (listed.replace("aws-", "#!server 1 dies after 0\naws-"), "listUsers failed on server 1"),
        (
            listed.replace("aws-", "#! server 1 dies after 5\naws-"),
            ":2: never fired: #! server 1 dies after 5",
        ),
        (format!("{listed}#! server 1 refuses\n{}", &listed[listed.find("aws-").unwrap()..]), "never fired"),
        (
            format!(
                "{}#! tool cloudhsm_mgmt_util\n{listed}",
                listed.replace("aws-", "#! server 1 dies after 9\naws-")
            ),
            ":2: never fired",
        ),
        (format!("{listed}getHSMInfo\n"), "lacks its prompt: getHSMInfo"),
        ("#! cluster 1\naws-cloudhsm>\n".to_owned(), "it runs no command"),
    ] {
        let file = Kept::new(&transcript);
        for options in [&[][..], &["--update"]] {
            let Exited { stdout, stderr, .. } = check(&[options, &[file.path()]].concat()).with_code(1);
            assert!(stdout.contains(reason) || stderr.contains(reason), "{reason}: {stdout}{stderr}");
            assert_eq!(file.read(), transcript);
        }
    }
}

#[test]
fn check_and_record_replace_no_file() {
    let home = tempfile::tempdir().unwrap();
    let private = home.path().join("private.pem");
    fs::write(&private, "mine\n").unwrap();
    let here = |command: &mut Command, input: &str| run(command.current_dir(home.path()), input);
    let export = "exSymKey -k 7 -w 6 -out private.pem";
    let script = format!(
        "{USERS}{KEYS}loginHSM -u CU -s alice -p crypto123\n#! file private.pem\n{export}\n#! file private.pem\n"
    );
    let transcript = here(&mut console(&["record", "--dev", "2", "-"]), &script).with_code(0).stdout;
    assert!(transcript.contains("\nmine\n") && transcript.contains("sha256:[=content-1]"), "{transcript}");
    here(&mut console(&["check", Kept::new(&transcript).path()]), "").with_code(0);
    here(
        &mut console(&["record", "--dev", "2", "-"]),
        &format!("{USERS}{KEYS}#! setup {export}\nlistUsers\n"),
    )
    .with_code(0);
    assert_eq!(fs::read_to_string(private).unwrap(), "mine\n");
}

#[test]
fn every_tool_logs_in_to_a_configured_cluster_without_a_password_in_the_file() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    cluster
        .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto123\ny\n"))
        .with_code(0);
    let variables =
        [("SECRET", "crypto123"), ("CLOUDHSM_PIN", "alice:crypto123"), ("CLOUDHSM_ROLE", "crypto-user")];
    let config = cluster.config();
    for script in [
        "loginHSM -u CU -s alice -env SECRET\nfindKey\n",
        "login --username alice --role crypto-user\nkey list\n",
        "key generate-symmetric aes --label k --key-length-bytes 32\nkey delete --filter attr.label=k\n",
    ] {
        let recorded =
            run(console(&["record", "--disposable", "--config", utf8(&config), "-"]).envs(variables), script)
                .with_code(0);
        assert!(recorded.stderr.is_empty() && !recorded.stdout.contains("crypto123"), "{}", recorded.stderr);
        let file = Kept::new(&recorded.stdout);
        run(console(&["check", "--disposable", "--config", utf8(&config), file.path()]).envs(variables), "")
            .with_code(0);
    }
}

#[test]
fn a_comment_above_a_typed_password_does_not_let_the_variable_answer() {
    let script = format!("{USERS}login --username admin --role admin\n# Its password\npassword1\nlogout\n");
    let mut command = console(&["record", "--dev", "1", "-"]);
    let recorded = run(command.env("CLOUDHSM_PIN", "admin:another123"), &script).with_code(0).stdout;
    assert!(!recorded.contains("\"error_code\": 1"), "{recorded}");
}

#[test]
fn an_invalid_set_up_line_gives_the_reason_of_its_tool() {
    for (line, reason) in [
        ("setup createUser CU alice", "of cloudhsm_mgmt_util: createUser failed: "),
        ("setup genSymKey -t 31", "of key_mgmt_util: genSymKey failed: "),
        ("setup user create --pasword secret123", "of cloudhsm-cli: error: unexpected argument '--pasword'"),
        ("stup createUser CU alice secret123", "the form is: #! setup COMMAND"),
    ] {
        let stderr = record(&format!("#! {line}\nlistUsers\n")).with_code(2).stderr;
        assert!(stderr.contains(reason) && !stderr.contains("secret123"), "{stderr}");
    }
}

/// Comparing each command's lines with those of all others would take minutes.
#[test]
fn ten_thousand_commands_may_differ() {
    let transcript: String =
        (0..10_000).map(|at| format!("aws-cloudhsm>info server 0\nother {at}\n")).collect();
    let ended = check(&["--dev", "1", Kept::new(&transcript).path()]).with_code(1);
    assert_eq!(ended.stdout.matches("\n-other ").count(), 10_000);
}

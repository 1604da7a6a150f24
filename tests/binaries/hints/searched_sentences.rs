//! A few decisions search our own messages. These tests fail if such a message is reworded without its search.

use std::fs;

use testutils::process::{Exited, console, run};

fn check(name: &str, text: &str, variables: &[(&str, &str)]) -> Exited {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join(name), text).unwrap();
    run(console(&["check", name]).envs(variables.iter().copied()).current_dir(&home), "")
}

#[test]
fn a_setup_reports_the_bare_error_of_cloudhsm_cli() {
    let log = run(&mut console(&["--dev", "1"]), "#! setup user delete --username x --role admin\n").stderr;
    assert!(log.contains("set-up command failed: User does not exist"), "{log}");
}

#[test]
fn a_session_that_shows_a_missing_login_ignores_the_pin() {
    let script = "#! setup createUser CU app password1\n#! tool cloudhsm-cli\nkey list\n";
    let recorded =
        run(&mut console(&["record", "--accept-failures", "--dev", "1", "-"]), script).with_code(0).stdout;
    check("a.transcript", &recorded, &[("CLOUDHSM_ROLE", "crypto-user"), ("CLOUDHSM_PIN", "app:password1")])
        .with_code(0);
}

#[test]
fn a_page_is_told_what_its_failed_command_lacks() {
    let setup = "#! cluster 1\n#! setup createUser CU app password1\n#! setup loginHSM CU app password1\n\
        #! setup genSymKey -t 31 -s 32 -l key\n";
    for (lines, remedy) in [
        ("aws-cloudhsm>loginHSM CU app password1\naws-cloudhsm>getKeyInfo 9", "#! next key"),
        ("aws-cloudhsm>loginHSM CU app password1\naws-cloudhsm>shareKey 6 9 1", "#! next user"),
        ("aws-cloudhsm>getKeyInfo 6", "loginHSM TYPE NAME"),
        ("aws-cloudhsm > key list", "login --username NAME"),
    ] {
        let checked = check("a.md", &format!("```\n{setup}{lines}\n```\n"), &[]).with_code(1);
        let report = checked.stdout + &checked.stderr;
        assert!(report.contains(remedy), "{report}");
    }
}

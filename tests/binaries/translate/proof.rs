//! `--check` succeeds only if it has shown that both scripts have the same effect.

use std::fs;

use testutils::process::{Exited, console};

use super::{Case, path};

fn check(scripts: &[&str]) -> Exited {
    Case::new("").run(console(&["translate", "--check"]).args(scripts.iter().copied().map(path)))
}

#[test]
fn the_rules_do_the_same_as_the_old_commands() {
    let output = check(&["users.txt", "keys.txt", "sharing.txt"]).with_code(0);
    let ran: usize = output.stderr.split(' ').nth(2).unwrap().parse().unwrap();
    let all_succeeded = format!("Old script: {ran} commands ran, {ran} succeeded. New script: ");
    assert!(ran >= 57 && output.stderr.starts_with(&all_succeeded), "{}", output.stderr);
}

#[test]
fn differences_are_shown() {
    let output = check(&["users.txt", "keys.txt", "lost.txt"]).with_code(1);
    assert!(output.stdout.contains("-original: key \"old\" of alice"), "{}", output.stdout);
    let marked = output
        .stderr
        .lines()
        .filter_map(|line| line.split("lost.txt:").nth(1)?.split(':').next()?.parse().ok());
    let marked: Vec<usize> = marked.collect();
    let lines = fs::read_to_string(path("lost.txt")).unwrap();
    let is_frame =
        |line: &str| ["loginHSM", "#!", "server", "exit", "y"].iter().any(|start| line.starts_with(start));
    let passed: Vec<_> = (1..)
        .zip(lines.lines())
        .filter(|(number, line)| !is_frame(line) && !marked.contains(number))
        .collect();
    assert!(passed.is_empty(), "{passed:?}");
}

#[test]
fn the_users_and_keys_that_a_script_assumes_are_created() {
    let old = "cloudhsm_mgmt_util a.cfg -y <<EOF\nloginHSM CO boss $BOSS\ndeleteUser CU gone\nchangePswd CU $1 $2\n\
        loginHSM CU carl crypto7\nsetAttribute 8 3 x$STAGE\nsetAttribute $H 3 other\nEOF\ntouch ran\n";
    let case = Case::new(old);
    let output = case.translate(&["--check"]).with_code(0);
    assert!(
        output.stderr.contains("6 commands ran, 6 succeeded. New script: 6 commands ran, 6 succeeded."),
        "{}",
        output.stderr
    );
    assert!(!case.home.path().join("ran").exists());
}

#[test]
fn nothing_is_proven_by_commands_that_fail_or_do_not_run() {
    for (old, verdict) in [
        ("loginHSM CO admin wrongpassword\ndeleteUser CU bob\nlistUsers\n", "old:1: loginHSM failed on both"),
        ("loginHSM CU alice crypto123\nsetAttribute 262150 3 x\ny\n", "old:2: setAttribute failed on both"),
        (
            "loginHSM CO admin password1\ncreateUser CU x crypto123\nn\nquit\n",
            "no command other than a login ran",
        ),
    ] {
        let output = Case::new(old).translate(&["--check", "--setup", "setup"]).with_code(4);
        assert!(
            output.stderr.contains(verdict) && !output.stderr.contains("are the same"),
            "{}",
            output.stderr
        );
    }
}

/// Only the value of the variable shows that `cloudhsm-cli` rejects this password.
#[test]
fn outcomes_and_passwords_are_compared() {
    let case = Case::new("loginHSM CO admin password1\nchangePswd CU bob -env NEW\ny\n")
        .with(&[("NEW", "with:colon")]);
    let output = case.translate(&["--check", "--setup", "setup"]).with_code(1);
    assert!(
        output.stderr.contains("old:2: changePswd succeeded, but its translation failed"),
        "{}",
        output.stderr
    );
    assert!(output.stdout.contains("+server 1: CU bob, password: none of the script's"), "{}", output.stdout);
    assert!(!(output.stdout + &output.stderr).contains("with:colon"));
}

#[test]
fn a_check_writes_none_of_the_users_files() {
    let case = Case::new("").file("escrow.pem", "the only copy");
    let escrow = case.home.path().join("escrow.pem");
    let old = format!(
        "loginHSM -u CU -s alice -p crypto123\ngenECCKeyPair -i 2 -l ec\ngetCaviumPrivKey -k 8 -out {0}\n\
         wrapKey -k 8 -w 6 -noheader -out wrapped\nexportPubKey -k 7 -out {0}\nimportPubKey -l again -f escrow.pem\n",
        escrow.display()
    );
    let case = case.file("old", &old);
    case.translate(&["--check", "--setup", "setup"]).with_code(0);
    assert_eq!(fs::read_to_string(&escrow).unwrap(), "the only copy");
    assert_eq!(case.home.path().read_dir().unwrap().count(), 3);
}

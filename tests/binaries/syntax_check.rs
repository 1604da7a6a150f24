//! `--syntax-check` agrees with real runs, and touches nothing.

use std::fs;

use cloudhsm::cmu::COMMANDS;
use testutils::process::{Exited, console, run};

fn check(options: &[&str], script: &str) -> Exited {
    let checked = run(console(&["--syntax-check"]).args(options), script);
    assert_eq!(checked.stdout, "");
    checked
}

#[test]
fn the_example_scripts_pass() {
    for name in [
        "first_session",
        "quorum/setup",
        "quorum/use",
        "recovery/afterwards",
        "recovery/east",
        "recovery/sync",
    ] {
        let path = format!("examples/{name}.txt");
        assert_eq!(check(&["-f", &path], "").with_code(0).stderr, "", "{name}");

        let from_windows = format!("\u{feff}{}", fs::read_to_string(path).unwrap().replace('\n', "\r\n"));
        assert_eq!(check(&[], &from_windows).with_code(0).stderr, "", "{name}");
    }
}

#[test]
fn every_fault_has_the_message_of_a_real_run() {
    let script = "lstUsers canary\nloginHSM admin canary12\ngetKeyInfo x\ncreateUser cu bob canary12\ny\n\
        createUser CU b-b -hpswd\ncanary12\ncanary12\ny\nchangePswd CU bob short\ndeleteUser AU app_user\n\
        createUser CU bob -hpswd\ncanary12\ncanary13\nloginHSM CO admin -hpswd\nsyncKey 6 1\nexit\nserver 0\n\
        compareHSM\nexit\nhelp nonsense\n\0\nsetMValue 3 2\n";
    let real = run(&mut console(&["--dev", "1"]), script).stderr;
    let faults: String = real.split_inclusive('\n').filter(|line| line.starts_with("stdin:")).collect();

    assert_eq!(check(&["--on-error", "stop", "--output", "json"], script).with_code(1).stderr, faults);
    assert!(faults.lines().count() >= 15 && !faults.contains("canary"), "{faults}");
}

#[test]
fn each_example_gets_the_verdict_of_a_real_run_on_its_mode_and_confirmation() {
    let home = tempfile::tempdir().unwrap();
    let mut unconfirmed = Vec::new();
    for command in COMMANDS.iter() {
        let (files, example) = match command.name {
            "registerQuorumPubKey" => (
                "#! sign --officer admin --public-key pub token\n",
                "registerQuorumPubKey CO admin token token.sig pub",
            ),
            "shareKey" => ("", "shareKey 6 4 1"),
            _ => ("", command.example),
        };
        for answer in ["", "y\n"] {
            let script = format!("{files}{}\n{answer}quit\n", example.replace("-hpswd", "password1"));
            let verdict = |log: String| ["not confirmed", "in server mode;"].map(|fault| log.contains(fault));
            let real = verdict(run(console(&["--dev", "1"]).current_dir(&home), &script).stderr);
            assert_eq!(verdict(check(&[], &script).stderr), real, "{script}");
            unconfirmed.extend(real[0].then_some(command.name));
            let _ = fs::remove_file(home.path().join("pub"));
        }
    }
    assert_eq!(unconfirmed.len(), 6, "{unconfirmed:?}");
}

#[test]
fn answers_directives_and_missing_passwords_are_read_as_in_a_run() {
    // The exit codes in a pipe and with -c.
    for (script, codes) in [
        ("setMValue 3 2\nn\nR\nserver 99\nsyncUser 3 1\nsyncKey 6 1\ny\nsyncHSM all", [0, 0]),
        (
            "loginHSM CO admin -env UNSET -2fa absent\nabsent\ncreateUser CO x -file absent -2fa auth\ny\nI\nauth",
            [0, 0],
        ),
        ("loginHSM CO admin -hpswd\nlistUsers", [1, 0]),
        ("createUser CU x -hpswd\ny", [1, 0]),
        ("createUser CU x -hpswd\nlistUsers", [1, 1]),
        ("quit\nnonsense", [0, 0]),
        ("#! options --yes\n#! setup nonsense\nsetMValue 3 2", [0, 0]),
        ("#! tool cloudhsm_mgmt_util\nnonsense", [1, 1]),
    ] {
        assert_eq!([check(&[], script).code, check(&["-c", script], "").code], codes.map(Some), "{script}");
    }

    assert!(check(&[], "#! tool key_mgmt_util\nfindKey\n").with_code(0).stderr.contains("not checked"));
    assert!(check(&["script.txt"], "").stderr.contains("name a script with -f"));
    check(&["-f", "absent"], "").with_code(2);
}

#[test]
fn nothing_but_the_script_is_opened() {
    let home = tempfile::tempdir().unwrap();
    for options in ["absent.cfg --all-members", "--dev 2 --dev-dir new --setup absent"] {
        let mut command = console(&["--syntax-check", "--yes"]);
        command.args(options.split(' ')).env("CLOUDHSM_COMMAND_LOG", "log").current_dir(&home);
        let script = "findAllKeys 0 0 out\ngetKeyInfo 6 absent/out\napproveToken absent\nregisterQuorumPubKey CO a b c d\n";
        assert_eq!(run(&mut command, script).with_code(0).stderr, "");
    }
    assert_eq!(fs::read_dir(&home).unwrap().count(), 0);
}

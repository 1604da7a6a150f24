//! A script answers the word "password" with its secret, so without line editing no hint or warning has that word.

use std::fs;

use cloudhsm::internal::{cmu, kmu};
use testutils::process::{console, program_path, run, utf8};
use testutils::terminal::Session;

/// The exception, where standard error is no terminal.
const FIRST_LOGIN: &str = "loginhsm preco admin password";

/// Returns a script that misuses every command of all tools in every state, as users with this name and keys with this label.
fn misuse(name: &str) -> String {
    let examples = cmu::COMMANDS.iter().map(|command| (command.name, command.example));
    let examples = examples.chain(kmu::COMMANDS.iter().map(|command| (command.name, command.example)));
    let every: String = examples
        .filter(|(command, _)| !["quit", "exit", "logoutHSM", "server", "loginHSM"].contains(command))
        .filter(|(command, _)| !command.ends_with("KeyPair"))
        .map(|(command, example)| {
            format!(
                "{command}\n{}\n",
                example.replace(" -hpswd", " crypto123").replace("alice", "nobody").replace("-k 6", "-k 99")
            )
        })
        .collect();
    // The example of changePswd activates the cluster, once the PRECO has logged in.
    let wrong = format!("loginHSM CU {name} wrong123\n").repeat(6);
    format!(
        "loginHSM CO admin crypto123\nloginHSM AU app_user wrong123\n{every}loginHSM PRECO admin password\n{every}\
         createUser CU {name} crypto123\n#! clone 1\nloginHSM CO admin crypto123\n\
         server 1\ncreateUser CU {name}2 -file spaced\n\
         #! tool key_mgmt_util\n{every}loginHSM -u CU -s {name} -p crypto123\ngenSymKey -t 31 -s 32 -l {name}\n{every}\
         user change-password\nloginHSM -u CU -s {name} -p wrong123\nloginHSM -u CU -s {name}x -p wrong123\n\
         #! tool cloudhsm-cli\n{every}login --username {name} --role crypto-user --password wrong123\n\
         #! tool cloudhsm_mgmt_util\nloginHSM CO admin crypto123\ncompareHSM 0\ncompareHSM 1\nuser change-password\n\
         server 0\nchangePswd CU {name} crypto456\nsyncKey 6 1\nsyncHSM all\nexit\n{every}{wrong}{}",
        "loginHSM CO admin wrong123\n".repeat(6)
    )
}

/// Returns the hints and warnings of a script: standard error, without the banner, and the errors that repeat standard output.
fn advice(name: &str) -> String {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("spaced"), " crypto123\n").unwrap();
    let mut command = console(&["--dev", "1", "--yes", "--on-refusal", "abort"]);
    let log = run(command.current_dir(home.path()), &misuse(name)).stderr;
    let (_, log) = log.split_once("help lists the commands").unwrap();
    log.lines().filter(|line| !line.starts_with("stdin:")).map(|line| line.to_lowercase() + "\n").collect()
}

#[test]
fn no_hint_or_warning_has_the_word_whatever_the_names() {
    let usual = advice("alice");
    for hint in [
        "not activated yet",
        "has no secret",
        "begins with whitespace,",
        "resets no secret",
        "different credentials",
    ] {
        assert!(usual.contains(hint), "{hint}:\n{usual}");
    }
    // Only the name of a command and the first login cannot be reworded.
    let worded = usual.replace("change-pass\\word", "").replace(FIRST_LOGIN, "");
    assert!(!worded.contains("password") && !worded.contains("pass\\word"), "{usual}");

    let hostile = advice("my_PassWord").replace(FIRST_LOGIN, "");
    assert!(!hostile.contains("password"), "{hostile}");
    assert_eq!(hostile.replace("my_pass\\word", "alice").lines().count(), usual.lines().count(), "{hostile}");
}

#[test]
fn a_terminal_splits_the_word_in_every_tool_and_drops_no_hint() {
    let home = tempfile::tempdir().unwrap();
    let setup = home.path().join("setup.txt");
    fs::write(&setup, "createUser CU password_error crypto123\n").unwrap();
    for (program, line) in [
        ("cloudhsm_mgmt_util", "loginHSM CU password_error wrong123"),
        ("key_mgmt_util", "loginHSM -u CU -s password_error -p wrong123"),
        ("cloudhsm-cli", "login --username password_error --role crypto-user --password wrong123"),
    ] {
        let path = program_path(program);
        let mut arguments = [utf8(&path), "--dev", "1", "--setup", utf8(&setup)].map(str::to_owned).to_vec();
        arguments.extend((program == "cloudhsm-cli").then(|| "interactive".to_owned()));
        let mut session = Session::start(&arguments, "xterm");
        let (banner, _) = session.wait_for_any(&["aws-cloudhsm>", "aws-cloudhsm > ", "Command:  "]);
        assert!(!banner.to_lowercase().contains("password"), "{banner}");
        session.send(&format!("{line}\r"));
        session.wait_for("hint: 4 tries are left, then ");
        session.wait_for(" pass\\word_er\\ror is locked out");
    }
}

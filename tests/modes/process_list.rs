//! The process list shows the commands of `-c` and `singlecmd`, but not their passwords.

use std::fs;

use testutils::environment::clean_command;
use testutils::process::{Process, console, kmu, utf8};

/// Arguments, and what the process list shows of them. `|` separates them.
const ARGUMENTS: [(&str, &str); 15] = [
    ("-c|loginHSM CO admin password1", "-c|loginHSM CO admin ********"),
    ("-clogin CO admin password1", "-clogin CO admin ********"),
    ("-yc|loginHSM CO admin *password1", "-yc|loginHSM CO admin ********"),
    // In an invalid line, the password may be anywhere.
    ("-c=loginHSM admin password1", "-c=loginHSM ********"),
    ("--command|loginhsm CO admin password1", "--command|********"),
    ("--command=info\nloginHSM CO admin password1", "--command=info\nloginHSM CO admin ********"),
    ("-c|loginHSM CO admin -hpswd|-c|password1|-c|info", "-c|loginHSM CO admin -hpswd|-c|********|-c|info"),
    ("-c|loginHSM CO admin -hpswd\npassword1", "-c|loginHSM CO admin -hpswd\n********"),
    (
        "-c|createUser CU bob -hpswd|-c|listUsers|-c|listUsers|-c|y",
        "-c|createUser CU bob -hpswd|-c|********|-c|********|-c|y",
    ),
    (
        "-c|createUser CU bob -hpswd|-c|# twice|-c|exit sesame|-c|exit sesame|-c|y",
        "-c|createUser CU bob -hpswd|-c|********|-c|********|-c|********|-c|y",
    ),
    ("-c|loginHSM CO admin|-c|exit sesame", "-c|loginHSM CO ********|-c|********"),
    (
        "-c|createUser CU eve -hpswd|-c|password1|-c|password2",
        "-c|createUser CU eve -hpswd|-c|********|-c|********",
    ),
    ("-c|deleteUser CU bob|-c|#! server 0 restarts", "-c|deleteUser CU bob|-c|#! server 0 restarts"),
    (
        "-c|#! tool key_mgmt_util|-c|loginHSM -u CU -s bob -p password1|-c|findKey -l a",
        "-c|#! tool key_mgmt_util|-c|loginHSM -u CU -s bob -p ********|-c|findKey -l a",
    ),
    (
        "-c|#! tool cloudhsm-cli|-c|login --username admin --role admin|-c|password1|-c|user list",
        "-c|#! tool cloudhsm-cli|-c|login --username admin --role admin|-c|********|-c|user list",
    ),
];

#[test]
fn only_passwords_are_hidden_and_they_still_reach_their_commands() {
    let home = tempfile::tempdir().unwrap();
    let [pipe, setup] = ["pipe", "setup.txt"].map(|name| home.path().join(name));
    assert!(clean_command("mkfifo").arg(&pipe).status().unwrap().success());
    fs::write(&setup, "listUsers\n").unwrap();
    // The first command keeps the program running until the pipe is written.
    let wait = format!("loginHSM CO admin -file {}", utf8(&pipe));
    let first = ["--dev", "1", "--setup", utf8(&setup), "--on-error", "continue", "-c", &wait];
    let arguments = ARGUMENTS.iter().flat_map(|(given, _)| given.split('|'));
    let mut program = Process::start(&mut console(&first.into_iter().chain(arguments).collect::<Vec<_>>()));
    program.wait_for("-file");
    let listed = fs::read_to_string(format!("/proc/{}/cmdline", program.id())).unwrap().replace('\0', "|");
    let expected = format!("|{wait}|{}|", ARGUMENTS.map(|(_, shown)| shown).join("|"));
    assert_eq!(listed.split_once("|-c").map(|(_, commands)| commands), Some(expected.as_str()));
    fs::write(&pipe, "password1\n").unwrap();
    let output = program.wait().stdout;
    assert!(output.contains("Creating User bob(CU)") && output.contains("\"role\": \"admin\""), "{output}");
}

#[test]
fn a_single_command_hides_its_passwords_even_if_it_is_mistyped() {
    for command in [
        "loginHSM -u CU -s alice -p PASSWORD listUsers",
        "loginhsm -u CU -s alice -p PASSWORD listUsers",
        "loginHSM -u CU -s alice -P PASSWORD listUsers",
        "loginHSM -u CU -s alice -password PASSWORD listUsers",
        "loginHSM -u CU -s alice --password=PASSWORD listUsers",
        "loginHSM -u CU -s alice -pPASSWORD listUsers",
        "loginHSM -u CU -s alice -p PASSWORD genPBEKey -l derived -p PASSWORD",
    ] {
        let home = tempfile::tempdir().unwrap();
        let pipe = home.path().join("pipe");
        assert!(clean_command("mkfifo").arg(&pipe).status().unwrap().success());
        let given = command.replace("PASSWORD", "dummy123");
        let program =
            Process::start(kmu(&["--dev", "1", "--setup", utf8(&pipe), "singlecmd"]).args(given.split(' ')));
        // The pipe opens when the program begins to read its setup. The program then waits until the pipe is closed.
        let _writer = fs::OpenOptions::new().write(true).open(&pipe).unwrap();
        let listed =
            fs::read_to_string(format!("/proc/{}/cmdline", program.id())).unwrap().replace('\0', " ");
        let shown = listed.split_once(" singlecmd ").map(|(_, words)| words.trim_end());
        assert_eq!(shown, Some(command.replace("PASSWORD", "********").as_str()));
    }
}

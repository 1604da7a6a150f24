//! `check --prompt`, and the hint that suggests it.

use std::fs;

use testutils::environment::clean_command;
use testutils::process::{PROMPT, succeed};

use super::{CONFIRMATION, Home, assert_has, assert_lacks, enter, quit, wait_for_handover};
use crate::tools::{CLI, KEYS};

const SETUP: (&str, &str) = ("tests/setup", "createUser CU alice password1\ncreateUser CU bob password1\n");

/// Line 12 differs, and belongs to the command in line 11.
const TRANSCRIPT: &str = "\
#! cluster 1
#! setup-file setup
#! clone 1
#! options --yes
aws-cloudhsm>loginHSM CO admin password1
loginHSM success on server 0([..])
loginHSM success on server 1([..])
aws-cloudhsm>server 1
Server is in 'E2' mode...
#! server 0 is down
server1>deleteUser CU alice
Removing user alice(CU)
server1>exit
";

/// The key in `key.pem` is exported by line 10. Line 14 differs, and belongs to the command in line 13.
const PAGE: &str = "\
<!-- #! cluster 1 -->
<!-- #! setup-file setup -->
```
aws-cloudhsm>loginHSM CO admin password1
```

```
Command: loginHSM -u CU -s alice -p password1
Command: genECCKeyPair -i 2 -l first
Command: exportPubKey -k 6 -out key.pem
```
```
Command: findKey
Total number of keys present: 7
```
";

const HINT: &str = "add --prompt";

fn home() -> Home {
    Home::with(&[SETUP, ("tests/a.transcript", TRANSCRIPT), ("tests/page.md", PAGE)])
}

#[test]
fn a_transcript_stops_before_the_first_command_that_differs_with_all_that_it_has_established() {
    let home = home();
    let mut session = home.start("check --prompt tests/a.transcript");

    let above = wait_for_handover(&mut session, "server1>");
    assert_has(&above, "-Removing user alice(CU)\n");
    assert_has(&above, "1 transcript differs\ntests/a.transcript:11: stopped before this command\n");
    assert_has(&above, "with any file that a command writes");
    assert_lacks(&above, HINT);

    assert_has(&enter(&mut session, "deleteUser CU alice", "server1>"), "deleteUser success");
    enter(&mut session, "createUser CU carol password1", CONFIRMATION);
    enter(&mut session, "n", "server1>");
    enter(&mut session, "exit", PROMPT);
    assert_has(&enter(&mut session, "listUsers", PROMPT), "listUsers failed");
    assert_has(&enter(&mut session, "#! server 0 is back", PROMPT), "FAULT ON PURPOSE");

    assert_eq!(quit(&mut session), 1);
    assert_eq!(fs::read_to_string(home.path("tests/a.transcript")).unwrap(), TRANSCRIPT);
    assert_eq!(home.temporary_files(), 0);
}

#[test]
fn a_line_chooses_the_last_command_that_begins_at_or_above_it() {
    let passing = &TRANSCRIPT[..TRANSCRIPT.find("#! server 0").unwrap()];
    let with_failing_directive = format!("{passing}#! setup deleteUser CU nobody\nserver1>exit\n");
    for (text, line, command, code) in
        [(passing, 5, 5, 0), (passing, 9, 8, 0), (&with_failing_directive, 8, 8, 2)]
    {
        let home = Home::with(&[SETUP, ("tests/a.transcript", text)]);
        let mut session = home.start(&format!("check --prompt={line} tests/a.transcript"));

        assert_has(&wait_for_handover(&mut session, PROMPT), &format!("a.transcript:{command}: stopped"));
        let deleted = enter(&mut session, "findAllKeys 0 0", PROMPT);
        assert_eq!(deleted.contains("Keys on server 1"), command == 8, "{deleted}");
        assert_eq!(quit(&mut session), code);
    }
}

#[test]
fn a_pages_files_are_there_and_are_discarded_however_the_prompt_ends() {
    for signal in [None, Some("-TERM"), Some("-HUP"), Some("-INT")] {
        let home = home();
        let mut session = home.start("check --prompt tests/page.md");
        assert_has(&wait_for_handover(&mut session, KEYS.prompt), "tests/page.md:13: stopped");

        let imported = enter(&mut session, "importPubKey -l second -f key.pem", KEYS.prompt);
        assert_has(&imported, "Handle: 8");
        enter(&mut session, "exportPubKey -k 8 -out typed.pem", KEYS.prompt);
        assert_eq!(home.temporary_files(), 1);

        match signal {
            None => assert_eq!(quit(&mut session), 1),
            Some(signal) => {
                session.signal(signal);
                assert!(session.wait_for_end().signal().is_some());
                session.assert_modes_restored();
            }
        }
        assert_eq!(home.temporary_files(), 0, "{signal:?}");
        assert!(!home.path("key.pem").exists() && !home.path("typed.pem").exists());
    }
}

#[test]
fn ctrl_c_interrupts_only_the_typed_command() {
    let home = home();
    succeed(clean_command("mkfifo").arg(home.path("pipe")));
    let mut session = home.start("check --prompt=4 tests/page.md");
    wait_for_handover(&mut session, PROMPT);

    session.show_wait_notices();
    enter(&mut session, "loginHSM CO admin -file pipe", "Waiting for");
    session.send("\x03");
    session.wait_for(PROMPT);

    // The page itself runs as if with `--yes`.
    enter(&mut session, "loginHSM CO admin password1", PROMPT);
    enter(&mut session, "createUser CU carol password1", CONFIRMATION);
    assert_has(&enter(&mut session, "y", PROMPT), "createUser success");
    assert_eq!(quit(&mut session), 1);
}

#[test]
fn a_single_command_of_a_page_has_the_pages_login_until_another_is_typed() {
    let page = "<!-- #! cluster 1 -->\n<!-- #! setup-file setup -->\n<!-- #! run -->\n```console\n\
        $ export CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:password1\n\
        $ cloudhsm-cli key generate-symmetric aes --label of-alice --key-length-bytes 32\n\
        $ cloudhsm-cli key list\n```\n";
    let home = Home::with(&[SETUP, ("tests/page.md", page)]);
    let mut session = home.start("check --prompt=8 tests/page.md");
    assert_has(&wait_for_handover(&mut session, CLI.prompt), "tests/page.md:7: stopped");

    assert_has(&enter(&mut session, "key list", CLI.prompt), "of-alice");
    enter(&mut session, "login --username bob --role crypto-user --password password1", CLI.prompt);
    assert_has(&enter(&mut session, "key list", CLI.prompt), r#""total_key_count": 0"#);
    assert_eq!(quit(&mut session), 0);
}

#[test]
fn a_single_command_for_the_clone_can_be_typed_as_the_page_has_it() {
    let page = "<!-- #! cluster 1 -->\n<!-- #! setup-file setup -->\n<!-- #! clone 1 -->\n<!-- #! run -->\n\n    \
        $ CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:password1 cloudhsm-cli key list --cluster-id clone\n";
    let home = Home::with(&[SETUP, ("tests/page.md", page)]);
    let mut session = home.start("check --prompt=6 tests/page.md");
    assert_has(&wait_for_handover(&mut session, CLI.prompt), "logs in with the page's variables");

    assert_has(&enter(&mut session, "key list --cluster-id clone", "alice@clone > "), r#""error_code": 0"#);
    enter(&mut session, "logout --cluster-id clone", CLI.prompt);
    assert_has(&enter(&mut session, "key list --cluster-id clone", CLI.prompt), "Nobody is logged in");
    assert_eq!(quit(&mut session), 0);
}

#[test]
fn without_a_command_to_stop_at_there_is_no_prompt() {
    let login = "aws-cloudhsm>loginHSM PRECO admin password\nloginHSM success on server 0([..])\n";
    let with_device =
        "aws-cloudhsm>loginHSM PRECO admin -file /dev/null\nNo password[..]\naws-cloudhsm>exit\n";
    for (text, option, code, reason) in [
        (login.to_owned(), "--prompt", 0, "no command differs"),
        (format!("{login}server0>listUsers\n"), "--prompt=4", 1, "no session reaches the command in line 4"),
        (
            format!("#! server 0 refuses\n{login}"),
            "--prompt=3",
            1,
            "no session reaches the command in line 3",
        ),
        (format!("#! setup nonsense\n{login}"), "--prompt=3", 2, "playing the file again has failed"),
        (with_device.to_owned(), "--prompt=4", 1, "a pipe or a device is used before line 4"),
        (
            format!("{with_device}#! setup nonsense\n{login}"),
            "--prompt=4",
            2,
            "a pipe or a device is used before",
        ),
        (
            format!("{login}#! setup nonsense\n{login}"),
            "--prompt",
            2,
            "the check has not finished; --prompt=2 stops",
        ),
        (format!("#! setup nonsense\n{login}"), "--prompt", 2, "the check has not finished\r\n"),
        (format!("#! server 0 refuses\n{login}"), "--prompt", 1, "the difference is not in the output"),
        ("listUsers\n".to_owned(), "--prompt", 2, "the file cannot be played"),
    ] {
        let home = Home::with(&[("a.transcript", &format!("#! cluster 1\n{text}"))]);
        let shown = home.run(&format!("check {option} a.transcript"), code);
        assert_has(&shown, &format!("a.transcript: no prompt, because {reason}"));
        assert_eq!(home.temporary_files(), 0);
    }
}

#[test]
fn a_wrong_use_is_refused_before_anything_runs() {
    let home = home();
    for (arguments, error) in [
        ("--prompt=4 tests/a.transcript", "has no command at or above that line"),
        ("--prompt=14 tests/a.transcript", "ends at line 13"),
        ("--prompt=0 tests/a.transcript", "invalid value"),
        ("--prompt 11 tests/a.transcript", "takes one regular file"),
        ("--prompt tests", "takes one regular file"),
        ("--prompt /dev/stdin", "takes one regular file"),
        ("--prompt --update tests/a.transcript", "cannot be used with"),
        ("--prompt --junit report.xml tests/a.transcript", "cannot be used with"),
        ("--prompt --config 'my team' tests/a.transcript", "run: cloudhsm_mgmt_util 'my team'"),
        ("--prompt tests/a.transcript </dev/null", "needs a terminal"),
    ] {
        let shown = home.run(&format!("check {arguments}"), 2);
        assert_has(&shown, error);
        assert_lacks(&shown, "differs");
    }
}

#[test]
fn a_difference_gets_one_hint_on_a_terminal() {
    let home = home();
    let shown = home.run("check --var secret=hidden1 tests", 1);
    assert_has(
        &shown,
        "tests/a.transcript: hint: to get a prompt before the command that differs, add --prompt, and name only this file\r\n",
    );
    assert_eq!(shown.matches(HINT).count(), 1);
    assert_lacks(&shown, "hidden1");

    let shown = home.run("check --junit report.xml tests/page.md", 1);
    assert_has(&shown, "add --prompt; leave out --update and --junit");
    assert_lacks(&fs::read_to_string(home.path("report.xml")).unwrap(), HINT);

    assert_lacks(&home.run("check tests/page.md >/dev/null", 1), HINT);
    assert_lacks(&home.run("check --update tests/a.transcript", 0), HINT);
}

#[test]
fn a_command_of_another_tool_gets_a_hint_that_check_can_follow() {
    for (line, prompt, command) in [(4, PROMPT, "findKey"), (13, KEYS.prompt, "createUser")] {
        let home = home();
        let mut session = home.start(&format!("check --prompt={line} tests/page.md"));
        wait_for_handover(&mut session, prompt);

        enter(&mut session, command, "--prompt=LINE");
        assert_eq!(quit(&mut session), 1);
        assert_lacks(&session.everything(), "--dev-dir");
    }
}

//! Directives that a person types under `--dev`.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{PROMPT, cli, console, kmu, run, utf8};
use testutils::terminal::Session;

use crate::tools::{CONSOLE, TOOLS};

const SETUP: &str =
    "createUser CU alice crypto123\nloginHSM CU alice crypto123\ngenSymKey -t 31 -s 32 -l kek\n";

const RETRY_PROMPT: &str = "Retry/Ignore/Abort?(R/I/A):";

fn start(options: &[&str]) -> Session {
    let home = tempfile::tempdir().unwrap();
    let setup = home.path().join("setup.txt");
    fs::write(&setup, SETUP).unwrap();
    let program =
        [env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"), "--dev", "2", "--setup", setup.to_str().unwrap()];
    let arguments: Vec<String> = program.iter().chain(options).map(|word| (*word).to_owned()).collect();
    let mut session = Session::start(&arguments, "xterm");
    session.wait_for("Log in with: loginHSM CO admin ");
    session.wait_for(PROMPT);
    session
}

/// Types a line, and returns the output up to the given prompt.
fn enter(session: &mut Session, line: &str, prompt: &str) -> String {
    session.send(&format!("{line}\r"));
    session.wait_for(prompt)
}

#[test]
fn the_console_connects_to_both_clusters_and_injects_a_typed_outage() {
    let mut session = start(&["--clone", "2"]);
    assert_eq!(
        enter(&mut session, "loginHSM CO admin password1", PROMPT).matches("loginHSM success").count(),
        4
    );
    assert_eq!(enter(&mut session, "findAllKeys 3 0", PROMPT).matches("6(o)").count(), 4);
    assert!(
        enter(&mut session, "#! server 3 is down", PROMPT).contains("FAULT ON PURPOSE: server 3 is down")
    );
    assert!(enter(&mut session, "listUsers", PROMPT).contains("listUsers failed on server 3(127.0.2.2)"));
    assert!(enter(&mut session, "#! server 9 is back", PROMPT).contains("there is no server 9"));
    enter(&mut session, "#! server 3 is back", PROMPT);
    assert!(enter(&mut session, "listUsers", PROMPT).contains("Users on server 3(127.0.2.2)"));
    session.send("quit\r");
    assert!(session.wait_for_end().success());
}

#[test]
fn a_fault_can_be_typed_at_the_retry_prompt_and_a_clone_at_the_main_prompt() {
    let mut session = start(&[]);
    enter(&mut session, "loginHSM CO admin password1", PROMPT);
    enter(&mut session, "#! server 1 is down", PROMPT);
    enter(&mut session, "createUser CU bob crypto456", "Do you want to continue(y/n)?");
    enter(&mut session, "y", RETRY_PROMPT);
    let prompted_again = enter(&mut session, "#! server 1 is back", RETRY_PROMPT);
    assert!(
        prompted_again.contains("FAULT ON PURPOSE") && !prompted_again.contains("Invalid"),
        "{prompted_again}"
    );
    enter(&mut session, "A", PROMPT);
    assert!(enter(&mut session, "#! clone 1", PROMPT).contains("Connected to server '127.0.2.1'"));
    assert_eq!(enter(&mut session, "listUsers", PROMPT).matches("alice").count(), 3);
}

#[test]
fn help_leads_to_the_directives_and_faults_of_a_test_cluster() {
    for tool in TOOLS {
        for mode in ["auto", "full"] {
            let mut session = tool.start(mode);
            let help = tool.enter(&mut session, "help");
            let (_, summary) = help.split_once("On this test cluster, directives ").expect(&help);
            let advised = summary.lines().nth(1).and_then(|line| line.split('`').nth(1)).expect(summary);
            assert!(!summary.contains("trickles"), "{summary}");

            let page = tool.enter(&mut session, advised);
            let mut expected =
                ["#! server N FAULT\r", "#! options ", "#! sign ", "  lacks key HANDLE", "trickles"].iter();
            assert!(expected.all(|text| page.contains(text)), "{page}");
        }
    }
}

#[test]
fn help_is_unchanged_on_another_cluster_and_in_a_script() {
    let cluster = Cluster::running(1);
    let mut session = Session::start(&cluster.console(), "xterm");
    session.wait_for(PROMPT);
    assert!(!enter(&mut session, "help", PROMPT).contains("#!"));
    assert!(enter(&mut session, "#! help", PROMPT).contains("needs a test cluster"));
    let script = run(&mut console(&["--dev", "1"]), "help\n#!help\n#! help me\n#!held\ninfo\n").with_code(0);
    assert!(!script.stdout.contains("#!") && script.stderr.contains("#! clone N"), "{}", script.stderr);
}

#[test]
fn tab_completes_directives_and_faults() {
    for tool in TOOLS {
        let mut session = tool.start("auto");
        for (keys, line) in [
            ("#\t", "#!"),
            ("#!\tse\tr\ta\tis d\t", "#! server all is down"),
            ("#! server 1 tr\t\t3", "#! server 1 trickles after 3"),
            ("#! server 0 is s\t\t5 \t", "#! server 0 is slow by 5 ms"),
            ("#! server 0 is n\t\t", "#! server 0 is no HSM"),
            ("#! clock +2 h\t", "#! clock +2 hours"),
            ("#! tool k\t\tc\t", "#! tool key_mgmt_util on clone"),
            ("#! op\t", "#! options"),
            ("#! file /de\t", "#! file /dev/"),
        ] {
            session.send(keys);
            session.wait_for_row(&format!("{}{line}", tool.prompt));
            session.send("\x15");
        }
    }
    let mut session = CONSOLE.start("auto");
    session.send("#! server \t\t");
    session.wait_until(|_| session.screen().split_whitespace().collect::<String>().contains("all01"));
}

#[test]
fn a_clone_of_a_kept_cluster_is_said_to_be_temporary() {
    let home = tempfile::tempdir().unwrap();
    let kept = home.path().join("kept");
    let options = ["--dev", "1", "--dev-dir", utf8(&kept)];
    for (mut program, input) in [
        (console(&options), "#! clone 1\ninfo\n"),
        (kmu(&[&options[..], &["--clone", "1"]].concat()), ""),
        (cli(&[&options[..], &["interactive"]].concat()), "#! clone 1\nquit\n"),
    ] {
        let ended = run(&mut program, input).with_code(0);
        assert_eq!(ended.stderr.matches("The clone is temporary").count(), 1, "{}", ended.stderr);
    }
}

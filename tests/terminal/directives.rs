//! Directives that a person types under `--dev`.

use std::fs;

use testutils::process::PROMPT;
use testutils::terminal::Session;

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
    session.wait_for("Log in with: loginHSM CO admin password1");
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

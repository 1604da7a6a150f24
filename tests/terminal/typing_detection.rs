//! Who types by hand is a person from the first line on, and a program never is.

use std::process::Command;

use testutils::needs;
use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

/// By which the console asks whether there is a terminal, and the terminal's answer.
const ARE_YOU_THERE: &str = "\x1b[5n";
const HERE: &str = "\x1b[0n";

const AS_THE_ORIGINAL: &str = "\t\tUser Type\tUser Name\t\t\t   MofnPubKey\t";
const FITTED: &str = "User Id  User Type  User Name  MofnPubKey  LoginFailureCnt  2FA\r\n";

/// A console that a shell has started.
fn in_a_shell() -> Session {
    let mut session = Session::start(&["sh", "-i"].map(str::to_owned), "xterm");
    session.wait_for("shell$ ");
    session.send(&format!("{}\r", console().join(" ")));
    session.wait_for(PROMPT);
    session
}

#[test]
fn who_types_by_hand_gets_the_first_table_fitted() {
    let mut session = in_a_shell();
    session.type_by_hand("listUsers");
    session.wait_for(ARE_YOU_THERE);
    session.send(HERE);
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(FITTED), "{listed:?}");
}

#[test]
fn a_terminal_that_does_not_answer_is_asked_once_and_may_answer_late() {
    let mut session = in_a_shell();
    session.type_by_hand("listUsers");
    session.wait_for(ARE_YOU_THERE);
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(AS_THE_ORIGINAL), "{listed:?}");
    session.type_by_hand("listUsers");
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(AS_THE_ORIGINAL) && !listed.contains('\x1b'), "{listed:?}");
    session.send(&format!("{HERE}listUsers\r"));
    let listed = session.wait_for("app_user");
    assert!(listed.starts_with("listUsers\r\n") && listed.contains(FITTED), "{listed:?}");
}

/// As expect and pexpect do.
#[test]
fn who_made_the_terminal_is_a_program_however_it_types() {
    let mut session = Session::at_prompt();
    session.type_by_hand("listUsers");
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(AS_THE_ORIGINAL), "{listed:?}");
    assert!(!session.everything().contains('\x1b'), "{listed:?}");
}

#[test]
fn a_real_expect_script_in_a_shell_is_a_program_at_any_typing_speed() {
    needs!("expect");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/expect/shell.exp");
    for speed in ["at once", "steadily", "like a person"] {
        let mut command = Command::new("expect");
        let output =
            command.args(["-f", script, speed]).args(console()).env("TERM", "xterm").output().unwrap();
        let transcript = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{speed}: {transcript}");
        assert!(!transcript.contains('\x1b'), "{speed}: {transcript:?}");
    }
}

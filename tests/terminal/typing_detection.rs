//! Typing by hand identifies a person from the first line on. A program is never mistaken for one.

use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::PROMPT;
use testutils::terminal::{Session, console, console_line};

use crate::paste_marks::{MARKS_OFF, MARKS_ON};

/// The device status report that the console requests, and a terminal's reply.
const STATUS_QUERY: &str = "\x1b[5n";
const STATUS_REPLY: &str = "\x1b[0n";

const AWS_HEADER: &str = "\t\tUser Type\tUser Name\t\t\t   MofnPubKey\t";
const FITTED_HEADER: &str = "User Id  User Type  User Name  MofnPubKey  LoginFailureCnt  2FA\r\n";

/// Starts a console from a shell.
fn in_a_shell() -> Session {
    let mut session = Session::start(&["sh", "-i"].map(str::to_owned), "xterm");
    session.wait_for("shell$ ");
    session.send(&format!("{}\r", console_line()));
    session.wait_for(PROMPT);
    session
}

#[test]
fn typing_by_hand_gets_the_first_table_fitted() {
    let mut session = in_a_shell();
    session.press_by_hand("listUsers");
    // The console waits only a second for the reply, so the reply is sent ahead.
    session.send(&format!("\r{STATUS_REPLY}"));
    session.wait_for(STATUS_QUERY);
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(FITTED_HEADER), "{listed:?}");
}

#[test]
fn a_silent_terminal_is_queried_once_and_may_reply_late() {
    let mut session = in_a_shell();
    session.type_by_hand("listUsers");
    session.wait_for(STATUS_QUERY);
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(AWS_HEADER), "{listed:?}");
    session.type_by_hand("listUsers");
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(AWS_HEADER) && !listed.contains('\x1b'), "{listed:?}");
    session.send(&format!("{STATUS_REPLY}listUsers\r"));
    let listed = session.wait_for("app_user");
    assert!(listed.starts_with("listUsers\r\n") && listed.contains(FITTED_HEADER), "{listed:?}");
}

/// expect and pexpect create the terminal themselves.
#[test]
fn a_parent_that_created_the_terminal_is_a_program_however_it_types() {
    let mut session = Session::at_prompt();
    session.type_by_hand("listUsers");
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(AWS_HEADER), "{listed:?}");
    assert!(!session.everything().contains('\x1b'), "{listed:?}");
}

#[test]
fn a_real_expect_script_in_a_shell_is_a_program_at_any_typing_speed() {
    needs!("expect");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/expect/shell.exp");
    for speed in ["at once", "steadily", "like a person"] {
        let mut command = clean_command("expect");
        let output =
            command.args(["-f", script, speed]).args(console()).env("TERM", "xterm").output().unwrap();
        let transcript = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{speed}: {transcript}");
        let rest = transcript.replacen(MARKS_ON, "", 1).replacen(MARKS_OFF, "", 1);
        assert!(!rest.contains('\x1b'), "{speed}: {transcript:?}");
    }
}

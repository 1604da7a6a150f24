//! Lists that are longer than the screen.

use testutils::needs;
use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

use crate::interactive::person;

/// The first and the last line of `help`.
const FIRST: &str = "Users:";
const LAST: &str = "help <command> explains one.";

/// A pager that announces itself, and waits for a line.
const WAITING_PAGER: &str = "cat > /dev/null; echo paged; read line < /dev/tty; echo \"got $line\"";

#[test]
fn a_person_reads_a_long_list_page_by_page_and_may_leave_it() {
    let mut session = person(&console(), &[]);
    session.send("help\r");
    session.wait_for(FIRST);
    // The prompts of less and more.
    session.wait_for_any(&["q: end", "--More--"]);
    session.send("q");
    session.wait_for_row(PROMPT);
    assert!(!session.everything().contains(LAST), "{}", session.screen());
    session.send("listUsers\r");
    session.wait_for("app_user");
    session.wait_for_row(PROMPT);
    session.send("quit\r");
    session.wait_for_end();
    session.assert_modes_restored();
}

#[test]
fn the_last_page_says_how_to_leave_and_promises_no_further_page() {
    needs!("less");
    let mut session = person(&console(), &[]);
    session.send("help\r");
    session.wait_for("(Space: next page, q: end)");
    session.send("G");
    session.wait_for(LAST);
    session.wait_for("(end of the list, q: leave)");
    assert!(!session.screen().contains("next page"), "{}", session.screen());
    session.send("q");
    session.wait_for_row(PROMPT);
}

#[test]
fn the_pager_has_exclusive_use_of_the_terminal() {
    let mut session = person(&console(), &[("PAGER", WAITING_PAGER)]);
    session.send("help\r");
    session.wait_for("paged\r\n");
    // Ctrl-Z is ignored, and the line goes to the pager.
    session.send("\x1anext\r");
    session.wait_for("got ");
    session.wait_for("next\r\n");
    session.wait_for_row(PROMPT);
    session.send("help\r");
    session.wait_for("paged\r\n");
    session.send("\x03");
    session.wait_for(PROMPT);
    session.send("listUsers\r");
    session.wait_for("app_user");
}

#[test]
fn a_list_is_printed_where_no_pager_can_or_should_run() {
    for pager in ["no-such-pager", "cat", ""] {
        let mut session = person(&console(), &[("PAGER", pager)]);
        session.send("help\r");
        session.wait_for(FIRST);
        session.wait_for(LAST);
        session.wait_for_row(PROMPT);
    }
    let mut session = person(&console(), &[("PAGER", WAITING_PAGER)]);
    // Typeahead suppresses the pager.
    session.send("help\rlistUsers\r");
    session.wait_for(LAST);
    session.wait_for("app_user");
    session.wait_for_row(PROMPT);
    assert!(!session.everything().contains("paged"), "{}", session.screen());
}

#[test]
fn a_program_gets_no_pager() {
    let mut session = Session::start_with(&console(), &[("TERM", "xterm"), ("PAGER", WAITING_PAGER)]);
    session.wait_for(PROMPT);
    session.send("help\r");
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains(LAST) && !listed.contains('\x1b'), "{listed:?}");
}

/// macOS does not say who has sent a signal, so there Ctrl-C looks like these signals.
#[test]
fn the_signals_of_the_keyboard_are_left_to_the_pager_whoever_has_sent_them() {
    let mut session = person(&console(), &[("PAGER", WAITING_PAGER)]);
    session.send("help\r");
    session.wait_for("paged\r\n");
    session.signal("-INT");
    session.signal("-QUIT");
    session.send("next\r");
    session.wait_for("got next");
    session.wait_for_row(PROMPT);
    session.send("listUsers\r");
    session.wait_for("app_user");
}

#[test]
fn a_typing_error_in_the_key_tool_opens_no_pager_and_gets_a_suggestion() {
    let program = [env!("CARGO_BIN_EXE_key_mgmt_util"), "--dev", "1"].map(str::to_owned);
    let mut session = Session::start_with(&program, &[("TERM", "xterm"), ("PAGER", WAITING_PAGER)]);
    session.wait_for("Command:");
    session.send("genSymKy\r");
    session.wait_for("Did you mean genSymKey?");
    session.wait_for("Command:");

    // A key that edits the line shows that a person is typing.
    session.send("x\x7f");
    session.send("fnidKey\r");
    session.wait_for("Did you mean findKey?");
    assert!(!session.everything().contains("paged"), "{}", session.screen());
}

//! Features that are enabled only for a person, who is recognized by pressing an editing key.

use testutils::cluster::Cluster;
use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

use crate::tools::CONSOLE;
use crate::{LEFT, LOGIN};

/// Starts a session, and presses an editing key.
pub(crate) fn person(arguments: &[String], variables: &[(&str, &str)]) -> Session {
    let mut session = Session::start_with(arguments, &[&[("TERM", "xterm")], variables].concat());
    session.wait_for(PROMPT);
    session.send("x\x7f");
    session.wait_for_row(PROMPT);
    session.send("quit\x03");
    session.wait_for("quit");
    session.wait_for_row(PROMPT);
    session.skip();
    session
}

#[test]
fn a_pause_shows_the_remaining_arguments() {
    let mut session = person(&console(), &[]);
    session.send("deleteUser");
    session.wait_for_row("aws-cloudhsm>deleteUser <user-type> <user-name>");
    session.send(" CU ");
    session.wait_for_row("aws-cloudhsm>deleteUser CU <user-name>");
    // The hint is not part of the line.
    session.send("\x1b[C\x05\r");
    session.wait_for("user-name is missing");
    session.wait_for_row(PROMPT);
    session.send("loginHSM CO admin sesame");
    session.wait_for_row("aws-cloudhsm>loginHSM CO admin ****** [-2fa </path/to/authdata>]");
    session.send(LEFT);
    session.wait_for_row("aws-cloudhsm>loginHSM CO admin ******");
    session.send("\x03");
    session.wait_for_row(PROMPT);
    session.send("deleteUser ");
    session.wait_for_row("aws-cloudhsm>deleteUser <user-type> <user-name>");
    session.send("\x03");
    session.wait_for_row(PROMPT);
    assert!(session.screen().ends_with("aws-cloudhsm>deleteUser ^C\naws-cloudhsm>"), "{}", session.screen());
}

#[test]
fn programs_and_sessions_without_color_get_no_inline_hints() {
    let mut program = Session::at_prompt();
    let mut without_colours = person(&console(), &[("NO_COLOR", "1")]);
    let mut with_colours = person(&console(), &[]);
    for session in [&mut program, &mut without_colours] {
        session.send("deleteUser");
        session.wait_for_row("aws-cloudhsm>deleteUser");
    }
    // Once this session shows its hint, the others would have shown theirs.
    with_colours.send("deleteUser");
    with_colours.wait_for_row("aws-cloudhsm>deleteUser <user-type> <user-name>");
    for session in [&mut program, &mut without_colours] {
        session.send("\x03");
        session.wait_for_row(PROMPT);
        assert!(!session.everything().contains("user-name"), "{}", session.everything());
    }
}

#[test]
fn a_wide_table_is_readable_on_a_narrow_screen() {
    let mut session = person(&console(), &[]);
    session.send("listUsers\r");
    let listed = session.wait_for(PROMPT);
    assert!(
        listed.contains("1        PRECO      admin      NO          0                NO\r\n"),
        "{listed}"
    );
    assert!(listed.split("\r\n").all(|row| row.len() <= 80), "{listed}");
    let mut program = Session::at_prompt();
    program.send("listUsers\r");
    let listed = program.wait_for(PROMPT);
    assert!(listed.contains("\t\tUser Type\tUser Name\t\t\t   MofnPubKey\t"), "{listed}");
}

#[test]
fn a_slow_command_names_the_servers_that_it_waits_for() {
    let cluster = Cluster::running(3);
    let mut session = person(&cluster.console(), &[]);
    let [_, one, two] = cluster.names();
    session.show_wait_notices();
    (1..3).for_each(|node| cluster.signal(node, "-STOP"));
    session.send("listUsers\r");
    session.wait_for(&format!(" s for server 1({one}), server 2({two})"));
    session.send("\r");
    session.wait_for(&format!("s for server 1({one}), server 2({two}); press Ctrl-C to interrupt\r\n"));
    cluster.signal(1, "-CONT");
    session.wait_for(&format!("s for server 2({two})"));
    session.send("\x03");
    let listed = session.wait_for(PROMPT);
    assert!(listed.contains("Users on server 1("), "{listed}");
    assert!(listed.contains("interrupted before the server answered"), "{listed}");
    assert!(listed.contains(&format!("listUsers failed on server 2({two})")), "{listed}");
    // The Enter was consumed during the wait, so it produces no extra prompt.
    session.wait_for_row(PROMPT);
    cluster.signal(2, "-CONT");
}

/// All other tests rely on this when the machine is busy.
#[test]
fn apart_from_its_wait_notices_a_slow_command_prints_the_same() {
    for mode in ["auto", "full"] {
        let mut session = CONSOLE.start(mode);
        let quick = CONSOLE.enter(&mut session, "listUsers");
        CONSOLE.enter(&mut session, "#! server 0 is slow by 2500 ms");
        assert_eq!(CONSOLE.enter(&mut session, "listUsers"), quick, "{mode}");
    }
}

/// A program's lines, including blank ones, wait for their prompts.
#[test]
fn a_program_gets_no_status_line_and_typeahead_is_kept() {
    let cluster = Cluster::running(1);
    let mut program = Session::start(&cluster.console(), "xterm");
    program.wait_for(PROMPT);
    let mut person = person(&cluster.console(), &[]);
    person.show_wait_notices();
    program.show_wait_notices();
    cluster.signal(0, "-STOP");
    program.send("listUsers\r\r");
    program.wait_for("listUsers\r\n");
    person.send("listUsers\r");
    // This session started its command later, and already shows the status line.
    person.wait_for("Waiting ");
    person.send(&format!("{LOGIN}\r"));
    cluster.signal(0, "-CONT");
    let listed = program.wait_for(PROMPT);
    let first_line = listed.lines().find(|line| !line.starts_with("hint: Waiting for ")).unwrap();
    assert!(first_line.starts_with("Users on server 0("), "{listed}");
    assert_eq!(program.wait_for(PROMPT), "\r\n");
    person.wait_for(LOGIN);
    person.wait_for("Enter password: ");
}

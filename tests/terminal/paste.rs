//! With line editing, a paste stops after a failure, and at a prompt that it can neither answer nor wait for.

use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

use crate::interactive::person;
use crate::tools::{CONSOLE, KEYS, TOOLS, Tool};

pub(crate) const STOPS: &str = "The paste stops here: ";

/// The ways in which pasted lines arrive.
pub(crate) const PASTES: [fn(&mut Session, &[&str]); 5] = [
    |session, lines| session.paste(&(lines.join("\r") + "\r")),
    |session, lines| session.paste(&(lines.join("\n") + "\n")),
    |session, lines| session.send(&(lines.join("\r") + "\r")),
    |session, lines| session.send(&(lines.join("\r\n") + "\r\n")),
    // The first line goes to the line editor.
    |session, lines| session.send(&format!("x\x7f\x1b[200~{}\r\x1b[201~", lines.join("\r"))),
];

/// Waits until the paste has stopped, and asserts the report and that no pasted line is left for the next prompt.
#[track_caller]
pub(crate) fn assert_stops(session: &mut Session, report: &str, prompt: &str) -> String {
    let before = session.wait_for(STOPS);
    assert_eq!(session.wait_for(" dropped.\r\n"), report, "{before}");
    session.wait_for(prompt);
    session.send("\x03");
    let after = session.wait_for("^C\r\n");
    assert!(!after.contains('\n'), "{after:?}");
    before
}

pub(crate) fn logged_in() -> Session {
    let mut session = CONSOLE.start_as_job("full");
    CONSOLE.enter(&mut session, CONSOLE.login);
    session
}

#[test]
fn a_failure_drops_the_rest_and_counts_its_lines() {
    for tool @ Tool { prompt, list, .. } in TOOLS {
        let mut session = tool.start_as_job("full");
        for paste in PASTES {
            paste(&mut session, &[list, "", "nonsense", "sesame01", "", list, "quit"]);
            let before = assert_stops(&mut session, "3 lines were", prompt);
            assert!(before.contains("app_user"), "{before}");
            session.wait_for(prompt);
        }
        assert!(!session.everything().contains("sesame"), "{}", session.everything());
    }
}

#[test]
fn a_command_for_one_server_does_not_run_on_all() {
    let mut session = logged_in();
    for paste in PASTES {
        for lines in [
            ["server 7", "deleteUser CU x", "exit"],
            ["#! server 7 is down", "deleteUser CU x", "I"],
            ["server0>deleteUser CU x", "server0>exit", "aws-cloudhsm>listUsers"],
        ] {
            paste(&mut session, &lines);
            assert_stops(&mut session, "2 lines were", PROMPT);
            session.wait_for(PROMPT);
        }
    }
    assert!(
        session.everything().contains("This line is for the prompt server0>; to get there:\r\n  server 0")
    );
    assert_eq!(CONSOLE.enter(&mut session, "listUsers").matches(" x ").count(), 2);
}

#[test]
fn a_pasted_line_is_sent_out_of_server_mode_only_if_it_works_there() {
    for (line, advises_exit) in [("aws-cloudhsm> listUsers", true), ("aws-cloudhsm> syncKey 6 1", false)] {
        let mut session = logged_in();
        session.send("server 0\r");
        session.wait_for("server0>");
        session.paste(&format!("{line}\r"));
        session.wait_for(if advises_exit {
            "to get there:\r\n  exit"
        } else {
            "The prompt here is server0>"
        });
        assert_eq!(session.everything().contains("  exit"), advises_exit);
    }
}

#[test]
fn a_line_may_start_with_the_current_prompt() {
    for tool @ Tool { prompt, list, login, .. } in TOOLS {
        let mut session = tool.start_as_job("full");
        for paste in PASTES {
            paste(
                &mut session,
                &[&format!("{prompt}{list}"), &format!("  {prompt} {list}"), "nonsense", "x"],
            );
            let before = assert_stops(&mut session, "1 line was", prompt);
            assert!(before.contains(&format!("\n{prompt}{list}\r\n")), "{before:?}");
            session.wait_for(prompt);
        }
        session.paste(&format!("{prompt}{login}\r{list}\r"));
        session.wait_for("app_user");
        assert!(!session.everything().contains(&format!("{prompt}{login}")), "{}", session.everything());
    }
}

#[test]
fn a_copied_session_follows_the_prompt_into_server_mode_and_confirms() {
    let mut session = logged_in();
    session.paste(
        "aws-cloudhsm>server 1\rserver1>createUser CU bob password1\rDo you want to continue(y/n)?y\r\
         server1>createUser CU eve password1\rn\rserver1>exit\raws-cloudhsm>listUsers\r",
    );
    session.wait_for("aws-cloudhsm>listUsers\r\n");
    let listed = session.wait_for(PROMPT);
    assert_eq!([" bob ", " eve "].map(|name| listed.matches(name).count()), [1, 0], "{listed}");
}

#[test]
fn any_other_prompt_drops_the_rest() {
    for tool in TOOLS {
        let mut session = tool.start_as_job("full");
        for paste in PASTES {
            paste(&mut session, &[tool.prompted_login, "password1", tool.list]);
            assert_stops(&mut session, "2 lines were", "password:");
            session.wait_for(tool.prompt);
        }
    }
    let mut session = logged_in();
    for paste in PASTES {
        for (lines, prompt) in [
            (&["createUser CU bob password1", "yes please", "y"][..], "(y/n)?"),
            (&["createUser CU alice password1", "y", "I", "listUsers"], "(R/I/A):"),
        ] {
            paste(&mut session, lines);
            assert_stops(&mut session, "2 lines were", prompt);
            session.wait_for(PROMPT);
        }
    }
    // A paste that begins at the confirmation.
    session.send("createUser CU bob password1\r");
    session.wait_for("(y/n)?");
    session.paste("createUser CU eve password1\ry\r");
    assert_stops(&mut session, "1 line was", "(y/n)?");
}

#[test]
fn outside_a_shell_only_a_marked_paste_stops() {
    for tool @ Tool { prompt, list, prompted_login, .. } in TOOLS {
        let mut session = tool.start("full");
        for marked in [0, 1, 4] {
            PASTES[marked](&mut session, &["nonsense", list, list]);
            assert_stops(&mut session, "2 lines were", prompt);
            session.wait_for(prompt);
        }
        let quit = if prompt == KEYS.prompt { "exit" } else { "quit" };
        session.send(&format!(
            "\x1b[200~nonsense\r{quit}\r\x1b[201~{prompted_login}\rpassword1\rnonsense\r{list}\r{quit}\r"
        ));
        session.wait_for("1 line was dropped");
        assert!(!session.wait_for("app_user").contains(STOPS));
        session.wait_for_end();
    }
}

#[test]
fn a_program_may_send_its_password_without_waiting() {
    for tool in TOOLS {
        let mut session = tool.start("full");
        session.send(&format!("{}\rpassword1\r", tool.prompted_login));
        session.wait_for("password:");
        session.wait_for(tool.prompt);
        // An editing key shows the state.
        session.send("x\x7f");
        session.wait_until(|output| output.contains("[admin(CO)]") || output.contains("[alice("));
    }
}

#[test]
fn a_prompt_that_is_pasted_into_the_editor_hides_only_the_password() {
    for tool @ Tool { prompt, login, .. } in TOOLS {
        let mut session = tool.start("full");
        let masked = login.replace("password1", "*********");
        session.send("\x0c");
        session.paste(&format!("{}{login}\r", prompt.trim_end()));
        session.wait_until(|_| session.screen().starts_with(&format!("{prompt}{masked}\n")));
        assert!(!session.screen().contains("password1"), "{}", session.screen());
    }
    let mut session = logged_in();
    session.skip();
    session.send("\x0c");
    session.paste("aws-cloudhsm> deleteUser CU x\r");
    session.wait_for("deleteUser success on server 1");
    assert!(session.screen().starts_with("aws-cloudhsm> deleteUser CU x\n"), "{}", session.screen());
    // The prompt may also come before text that is there already.
    session.send("loginHSM CU alice sesame01\x01");
    session.paste(PROMPT);
    session.wait_for_row("aws-cloudhsm>aws-cloudhsm>loginHSM CU alice ********");
    assert!(session.kept("cloudhsm_mgmt_util").contains("deleteUser CU x"));
}

#[test]
fn a_marked_paste_is_dropped_however_late_its_end_arrives() {
    let mut session = CONSOLE.start("auto");
    session.send("\x1b[200~server 7\r");
    session.wait_for("there is no server 7");
    session.send(&format!("{}quit\x1b[2", "listUsers\r".repeat(2000)));
    session.send("01~");
    assert_stops(&mut session, "2001 lines were", PROMPT);
    // Ctrl-C ends a paste whose end never arrives.
    session.send("\x1b[200~server 7\r");
    session.wait_for("there is no server 7");
    session.wait_until_ctrl_c_is_a_key();
    session.send("quit\r\x03");
    assert_stops(&mut session, "1 line was", PROMPT);
}

#[test]
fn ctrl_c_at_the_end_of_a_failed_command_drops_the_paste_as_a_key_or_as_a_signal() {
    let mut session = CONSOLE.start("auto");
    session.send("\x1b[200~server 7\r");
    session.wait_for("there is no server 7");
    session.send("server 0\r\x03");

    session.wait_for(PROMPT);
    session.send("quit\r");
    assert!(!session.wait_for("disconnecting").contains("server0>"));
}

#[test]
fn a_sigint_from_another_process_drops_the_unread_part_of_a_paste() {
    let mut session = CONSOLE.start("auto");
    session.show_wait_notices();
    session.send("\x1b[200~#! server 1 hangs\rlistUsers\r");
    session.wait_for("Waiting ");
    session.signal("-INT");

    session.wait_until_ctrl_c_is_a_key();
    session.send("server 0\r\x1b[201~");
    assert_stops(&mut session, "1 line was", PROMPT);
}

#[test]
fn a_pasted_control_character_is_no_key_and_a_last_line_waits_for_enter() {
    let mut session = CONSOLE.start("full");
    session.paste("info\rlistU\t\x15\x04");
    session.wait_for_row("aws-cloudhsm>listU [<word>]");
    session.skip();
    assert!(CONSOLE.enter(&mut session, "").contains("app_user"));
}

#[test]
fn without_line_editing_every_line_runs() {
    for mode in ["auto", "plain"] {
        let mut session = CONSOLE.start(mode);
        session.send("server 7\raws-cloudhsm>info\rloginHSM CO admin -hpswd\rpassword1\rquit\r");
        let output = session.wait_for("disconnecting");
        assert!(output.contains("Unknown command aws-cloudhsm>info") && output.contains("loginHSM success"));
        assert!(!session.everything().contains(['\x1b']), "{output:?}");
    }
}

#[test]
fn the_terminal_marks_pastes_only_while_the_tool_reads_it() {
    let mut session = person(&console(), &[("PAGER", "echo paged; read key </dev/tty")]);
    assert!(session.has_bracketed_paste());
    session.send("help\r");
    session.wait_for("paged");
    assert!(!session.has_bracketed_paste());
    session.send("\r");
    session.wait_for(PROMPT);
    assert!(session.has_bracketed_paste());
    session.signal("-TERM");
    session.wait_for_end();
    session.wait_until(|_| !session.has_bracketed_paste());
}

//! In a job of a shell, an interactive session asks the terminal to mark pastes, so that even the first one is safe.

use testutils::process::{PROMPT, assert_installed, send_signal};
use testutils::terminal::{Session, console_line};

use crate::paste::assert_stops;
use crate::tools::{KEYS, TOOLS, Tool};

pub(crate) const MARKS_ON: &str = "\x1b[?2004h";
pub(crate) const MARKS_OFF: &str = "\x1b[?2004l";

/// Runs a program as a job, after a shell command. `END` follows its last output.
fn job(before: &str, arguments: &[&str], term: &str) -> Session {
    let script = format!("{before}\"$@\"; echo END");
    let arguments: Vec<_> = [&["sh", "-mc", &script, "sh"], arguments].concat();
    Session::start(&arguments.into_iter().map(str::to_owned).collect::<Vec<_>>(), term)
}

#[test]
fn a_first_paste_stops_after_a_failure() {
    for tool @ Tool { prompt, login, list, .. } in TOOLS {
        let mut session = tool.start_as_job("");
        assert!(session.has_bracketed_paste(), "{:?}", session.everything());
        session.paste(&format!("{login}\rserver 7\r{list}\r"));
        assert_stops(&mut session, "1 line was", prompt);
        assert!(!session.everything().contains("app_user"), "{}", session.everything());
    }
}

#[test]
fn a_script_in_a_shell_runs_whole_between_the_two_sequences() {
    for tool @ Tool { prompt, prompted_login, list, .. } in TOOLS {
        for end in [if prompt == KEYS.prompt { "exit\r" } else { "quit\r" }, "\x04"] {
            let mut session = tool.start_as_job("");
            session.send(&format!("server 7\r{prompted_login}\rpassword1\r{list}\r{end}"));
            session.wait_for(MARKS_OFF);
            session.wait_for_end();
            let all = session.everything();
            let between = all.strip_circumfix(MARKS_ON, MARKS_OFF);
            assert!(
                between.is_some_and(|text| text.contains("app_user") && !text.contains('\x1b')),
                "{all:?}"
            );
        }
    }
}

#[test]
fn a_failed_start_and_a_signal_withdraw_the_request() {
    for Tool { program, prompt, .. } in TOOLS {
        let arguments = |options: &[&'static str]| [&program[..1], options, &program[1..]].concat();
        let mut session = job("", &arguments(&["--dev", "1", "--setup", "missing.txt"]), "xterm");
        assert!(session.wait_for("END").contains("missing.txt"));
        assert!(!session.has_bracketed_paste());
        for signal in ["INT", "TERM", "HUP", "QUIT"] {
            let named = ["sh", "-c", "ulimit -c 0; echo \"$$.\"; exec \"$@\"", "sh"];
            let mut session = job("", &[&named[..], &arguments(&["--dev", "1"])].concat(), "xterm");
            let id = session.wait_for(".");
            session.wait_for(prompt);
            assert!(session.has_bracketed_paste());
            send_signal(id.parse().unwrap(), signal);
            session.wait_for(MARKS_OFF);
        }
    }
}

#[test]
fn the_shell_gets_no_marks_while_the_session_is_stopped_or_in_the_background() {
    assert_installed("bash");
    for (start, keys) in [("", "\x1a"), (" & wait $!", "")] {
        let script = format!("{}{start}; echo stopped; read line; fg", console_line());
        let shell = ["env", "--default-signal", "bash", "-m", "-c", &script];
        let mut session = Session::start(&shell.map(str::to_owned), "xterm");
        session.wait_for("E2E enabled");
        session.send(keys);
        session.wait_for("stopped");
        assert!(!session.has_bracketed_paste(), "{:?}", session.everything());
        session.send("\r");
        session.wait_for(PROMPT);
        assert!(session.has_bracketed_paste(), "{:?}", session.everything());
        session.send("quit\r");
        session.wait_for(MARKS_OFF);
    }
}

#[test]
fn nothing_else_asks_for_marks() {
    let [console, keys, cli] = TOOLS.map(|tool| tool.program[0]);
    for (before, arguments, term) in [
        ("", &[console, "--dev", "1", "--terminal", "plain"][..], "xterm"),
        ("", &[keys, "--dev", "1", "--terminal", "plain"], "xterm"),
        ("", &[cli, "--dev", "1", "--terminal", "plain", "interactive"], "xterm"),
        ("CLOUDHSM_TERMINAL=plain ", &[console, "--dev", "1"], "xterm"),
        ("", &[console, "--dev", "1"], "dumb"),
        ("", &[console, "--dev", "1", "-c", "info"], "xterm"),
        ("echo info | ", &[console, "--dev", "1"], "xterm"),
        ("", &[keys, "--dev", "1", "singlecmd", "loginHSM", "-u", "CU", "-s", "x", "-hpswd"], "xterm"),
        ("", &[cli, "--dev", "1", "user", "list"], "xterm"),
    ] {
        let mut session = job(before, arguments, term);
        if session.wait_for_any(&[PROMPT, KEYS.prompt, " > ", "password:", "END"]).1 != "END" {
            session.send("\x04");
            session.wait_for("END");
        }
        assert!(!session.everything().contains('\x1b'), "{arguments:?}: {:?}", session.everything());
    }
}

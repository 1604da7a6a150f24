//! With line editing, the login and the servers that are down stand beside the prompt until the line ends.

use testutils::cluster::Cluster;
use testutils::process::{PROMPT, quoted};
use testutils::terminal::Session;

use crate::LEFT;
use crate::tools::{CLI, CONSOLE, KEYS, TOOLS};

#[test]
fn every_tool_shows_the_login_and_an_outage() {
    for (tool, user, outage) in [
        (CONSOLE, "admin(CO)", "server 1 down"),
        (KEYS, "alice(CU)", "node 1 down"),
        (CLI, "alice(crypto-user)", "server 1 down"),
    ] {
        let mut session = tool.start_as_job("full");
        session.wait_for_state(tool.prompt.trim_end(), "");
        for (lines, state) in [
            (&[tool.login][..], user),
            (&["#! server 1 is down", tool.list], &format!("{user}; {outage}")),
            (&[tool.logout], outage),
        ] {
            for line in lines {
                tool.enter(&mut session, line);
            }
            session.wait_for_state(tool.prompt.trim_end(), state);
        }
    }
}

/// Scripts anchor the prompt at the end of the output, or at the start of a line.
#[test]
fn nothing_follows_the_prompt() {
    for tool in TOOLS {
        let mut session = tool.start_as_job("full");
        let before = tool.enter(&mut session, tool.login);
        assert!(before.contains("[admin(CO)]") || before.contains("[alice("), "{before:?}");
        session.wait_until(|output| output.ends_with(&format!("\r\n{}", tool.prompt)));
    }
}

#[test]
fn a_login_on_some_servers_names_them() {
    let mut session = CONSOLE.start("full");
    session.paste("server 1\rloginHSM CU alice password1\r");
    session.wait_for_state("server1>", "alice(CU)");
    session.paste("exit\rserver 0\r");
    session.wait_for_state("server0>", "");
    session.paste("loginHSM CO admin password1\rexit\r");
    session.wait_for_state(PROMPT, "admin(CO) on server 0; alice(CU) on server 1");
}

#[test]
fn the_state_yields_to_the_line_and_never_stays_behind() {
    let mut session = CONSOLE.start_as_job("full");
    CONSOLE.enter(&mut session, CONSOLE.login);
    let long = "#".repeat(60);
    let row = |line: &str| format!("{PROMPT}{line}");
    for (keys, text, state, end) in [
        (String::new(), row(""), "admin(CO)", "\r"),
        (String::new(), row(""), "admin(CO)", "\x03"),
        ("# a".to_owned(), row("# a"), "admin(CO)", "\r"),
        (format!("# bd{LEFT}c"), row("# bcd"), "admin(CO)", "\r"),
        ("deleteUser ".to_owned(), row("deleteUser <user-type> <user-name>"), "admin(CO)", "\x03"),
        ("# abc\x7f".to_owned(), row("# ab"), "admin(CO)", "\r"),
        (long.clone(), row(&long), "", "\r"),
        (format!("x\x7f{long}"), row(&long), "", "\x03"),
        (format!("{long}{}", "\x7f".repeat(20)), row(&long[20..]), "admin(CO)", "\r"),
        ("\x12bc".to_owned(), "(reverse-i-search)`bc': # bcd".to_owned(), "", "\r"),
        ("list\t\tU\t".to_owned(), row("listUsers [<word>]"), "admin(CO)", "\x03"),
    ] {
        session.send(&keys);
        session.wait_for_state(&text, state);
        session.skip();
        session.send(end);
        session.wait_for("\n");
        session.wait_for(PROMPT);
        session.wait_for_state(PROMPT, "admin(CO)");
        assert_eq!(session.screen().matches("[admin(CO)]").count(), 1, "{keys:?}: {}", session.screen());
    }
    session.send("x\x7f\x04");
    session.wait_for("disconnecting");
    assert!(!session.screen().contains("[admin(CO)]"), "{}", session.screen());
}

#[test]
fn a_program_sees_no_state() {
    for tool in TOOLS {
        let mut session = tool.start("auto");
        tool.enter(&mut session, tool.login);
        session.send("\x04");
        session.wait_for_end();
        assert!(!session.everything().contains('\x1b'), "{:?}", session.everything());
    }
}

/// A script for `--terminal full` may expect the prompt right after the output, however slowly it types.
#[test]
fn outside_a_shell_the_state_needs_an_editing_key_or_a_marked_paste() {
    for tool in TOOLS {
        // After a pause, the line editor has the line already.
        for (typed, keys) in
            [("", "x\x7f"), ("", "\x1b[200~#\x1b[201~"), ("#", LEFT), ("#", "\x1b[200~#\x1b[201~")]
        {
            let mut session = tool.start("full");
            tool.enter(&mut session, tool.login);
            session.send("# slowly");
            session.wait_for("\x1b[K");
            tool.enter(&mut session, "");
            let listed = tool.enter(&mut session, tool.list);
            assert!(!listed.contains('\x1b'), "{listed:?}");
            assert!(!["[admin(", "[alice("].iter().any(|state| session.everything().contains(state)));
            session.send(typed);
            if !typed.is_empty() {
                session.wait_for("\x1b[K");
            }
            let before = tool.enter(&mut session, keys);
            assert!(before.contains("[admin(CO)]") || before.contains("[alice("), "{keys:?}: {before:?}");
        }
    }
}

#[test]
fn a_rehearsal_is_named_beside_the_unchanged_prompt() {
    let cluster = Cluster::populated(1);
    let arguments = [cluster.console(), vec!["--rehearse".to_owned()]].concat();
    let mut session = Session::start(&arguments, "xterm");
    session.wait_until(|output| output.ends_with(&format!("\r\n[REHEARSAL]\r\n{PROMPT}")));
    session.send("\x1b[D");
    session.wait_for_state(PROMPT, "REHEARSAL");
    session.send("loginHSM CO admin password1\r");
    session.wait_for_state(PROMPT, "REHEARSAL admin(CO)");
    session.wait_until(|output| output.ends_with(&format!("\r\n{PROMPT}")));
}

#[test]
fn a_rehearsal_is_named_above_every_prompt_behind_tee() {
    let cluster = Cluster::populated(1);
    let line = format!(
        "{} --rehearse | tee /dev/null",
        cluster.console().iter().map(quoted).collect::<Vec<_>>().join(" ")
    );
    let mut session = Session::start(&["sh".to_owned(), "-c".to_owned(), line], "xterm");
    session.wait_for(&format!("\n[REHEARSAL]\r\n{PROMPT}"));
    session.send("listUsers\r");
    session.wait_for(&format!("\n[REHEARSAL]\r\n{PROMPT}"));
}

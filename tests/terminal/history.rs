//! The command history, and the secrets that it must never contain.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use testutils::process::PROMPT;
use testutils::terminal::{Session, console};

use crate::{LEFT, UP};

/// The substring that all passwords below share.
const CANARY: &str = "sesame";

const CONSOLE: &str = "cloudhsm_mgmt_util";

fn enter(session: &mut Session, line: &str) {
    session.send(&format!("{line}\r"));
    // The editor repaints the prompt until the line ends.
    session.wait_for("\n");
    session.wait_for(PROMPT);
}

#[test]
fn a_later_session_recalls_earlier_lines() {
    let state = tempfile::tempdir().unwrap();
    let variables = [("TERM", "xterm"), ("XDG_STATE_HOME", state.path().to_str().unwrap())];
    let mut earlier = Session::start_with(&console(), &variables);
    earlier.wait_for(PROMPT);
    enter(&mut earlier, "listUsers");
    enter(&mut earlier, "getMValue 3");
    let file = state.path().join("cloudhsm/cloudhsm_mgmt_util_history");
    assert!(!file.exists(), "it may be a program");
    earlier.send("x\x7f\x04");
    earlier.wait_for_end();
    let mode = fs::metadata(&file).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);

    let mut later = Session::start_with(&console(), &variables);
    later.wait_for(PROMPT);
    later.send(&UP.repeat(2));
    later.wait_for_row("aws-cloudhsm>listUsers");
    later.send("\x03");
    later.wait_for_row(PROMPT);
    later.send("\x12Value");
    later.wait_for_row("(reverse-i-search)`Value': getMValue 3");
    later.send("\x03");

    later.wait_for_row(PROMPT);
    later.skip();
    enter(&mut later, "info");
    assert_eq!(fs::read_to_string(&file).unwrap(), "#V2\nlistUsers\ngetMValue 3\ninfo\n");

    let without: Vec<_> = console().into_iter().chain(["--no-history".to_owned()]).collect();
    let mut without = Session::start_with(&without, &variables);
    without.wait_for(PROMPT);
    without.send(&format!("{UP}listTokens"));
    without.wait_for_row("aws-cloudhsm>listTokens");
    without.skip();
    enter(&mut without, "");
    without.send("quit\r");
    without.wait_for_end();
    assert_eq!(fs::read_to_string(file).unwrap(), "#V2\nlistUsers\ngetMValue 3\ninfo\n");
}

/// This must hold however the line was edited.
#[test]
fn no_file_holds_a_secret() {
    let mut session = Session::at_prompt();
    for line in [
        "loginHSM PRECO admin sesame01",
        "login PRECO admin sesame01",
        "loginHSM PRECO sesame01",
        "loginHSM sesame01 PRECO admin",
        "loginhsm PRECO admin sesame01",
        "sesame01",
        "createUser CU sesame sesame01 sesame02 sesame03",
        "loginHSM CO admin -hpswd sesame01",
        // Edit a password into its position, and out of it.
        &format!("loginHSM CO admin{LEFT}\x05 sesame01"),
        &format!("sesame01{LEFT}\x01loginHSM CO admin "),
        &format!("loginHSM CO admin sesame01{LEFT}\x01\x1bd\x1bd\x1bdhelp"),
    ] {
        enter(&mut session, line);
    }
    session.wait_for_row(PROMPT);
    session.skip();
    // Passwords that are pasted with their command are dropped, and then typed.
    for (line, passwords) in [
        ("loginHSM CO admin -hpswd", &["sesame01"][..]),
        ("createUser CU alice", &["sesame02", "sesame03"]),
        ("createUser CU alice -hpswd", &["sesame01", "sesame02"]),
    ] {
        session.send(&format!("{line}\r{}\r", passwords.join("\r")));
        for password in passwords {
            session.wait_for("password: ");
            session.send(&format!("{password}\r"));
        }
        session.wait_for(PROMPT);
    }
    session.send(&format!("listUsers{LEFT}\rquit\r"));
    session.wait_for_end();
    let kept = session.kept(CONSOLE);
    assert!(!kept.contains(CANARY), "{kept}");
    let prompted = ["#V2", "loginHSM CO admin -hpswd", "createUser CU alice -hpswd", "listUsers", "quit"];
    assert_eq!(kept.lines().collect::<Vec<_>>(), prompted);
}

#[test]
fn a_terminal_without_an_editor_keeps_nothing() {
    let mut session = Session::start(&console(), "dumb");
    session.wait_for(PROMPT);
    enter(&mut session, "x\x7flistUsers");
    assert_eq!(session.kept(CONSOLE), "");
}

#[test]
fn a_pin_in_the_place_of_a_name_is_recalled_as_the_name() {
    let tool = |path: &str, rest: &[&str]| {
        Vec::from_iter([path, "--dev", "1"].iter().chain(rest).map(|word| (*word).to_owned()))
    };
    let cmu = (CONSOLE, tool(env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"), &[]), PROMPT);
    let kmu = ("key_mgmt_util", tool(env!("CARGO_BIN_EXE_key_mgmt_util"), &[]), "Command:");
    let cli = ("cloudhsm-cli", tool(env!("CARGO_BIN_EXE_cloudhsm-cli"), &["interactive"]), "aws-cloudhsm >");

    for ((program, arguments, prompt), line) in [
        (&cmu, "loginHSM CU alice:sesame01 -hpswd"),
        (&cmu, "deleteUser CU alice:sesame01"),
        (&kmu, "loginHSM -u CU -s alice:sesame01 -hpswd"),
        (&cli, "login --username alice:sesame01 --role admin"),
        (&cli, "login --role admin --username=alice:sesame01"),
        (&cli, "key generate-symmetric aes --share-crypto-users alice:sesame01"),
        (&cli, "key generate-symmetric aes --share-crypto-users bob alice:sesame01"),
        (&cli, "key generate-symmetric aes --share-crypto-users=alice:sesame01"),
    ] {
        let mut session = Session::start_with(arguments, &[("TERM", "xterm"), ("NO_COLOR", "1")]);
        session.wait_for(prompt);
        session.send(&format!("x\x7f{line}\r"));
        session.wait_for("has no colon");
        session.wait_for(prompt);
        session.send(UP);

        let recalled = line.replace(":sesame01", "");
        session.wait_until(|_| session.screen().trim_end().lines().last().unwrap().contains(&recalled));
        assert!(!(session.everything() + &session.kept(program)).contains(CANARY), "{}", session.screen());
    }
}

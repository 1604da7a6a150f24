//! Passwords stay hidden, whether they are typed in a line or at a prompt, edited or not.

use std::fs;

use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{PROMPT, utf8};
use testutils::terminal::{Session, console, console_line, wait_for_text};

use crate::tools::{CLI, CONSOLE, KEYS, TOOLS};
use crate::{LEFT, LOGGED_IN, LOGIN, UP, assert_echoed_once};

#[test]
fn an_edited_secret_stays_hidden() {
    let mut session = Session::at_prompt();
    session.send(&format!("loginHSM CO admin sesame{LEFT}"));
    session.wait_for_row("aws-cloudhsm>loginHSM CO admin ******");
    session.send(&format!("open{LEFT}{LEFT}"));
    session.wait_for_row("aws-cloudhsm>loginHSM CO admin **********");
    // Separate the password from its command, move it by cut and paste, and recall it from the history.
    session.send("\x01\x1b[3~\x1b[3~");
    session.wait_for_row("aws-cloudhsm>ginHSM CO admin **********");
    session.send("\x05\x17\x01\x19lo");
    session.wait_for_row("aws-cloudhsm>loginHSM CO admin");
    session.send("\x05sesame\r");
    session.wait_for(PROMPT);
    session.wait_for_row(PROMPT);
    session.send("\x19now\x19");
    session.wait_for_row("aws-cloudhsm>now");
    session.send("\x15\x19");
    session.wait_for_row("aws-cloudhsm>now");
    session.send(&format!("\x15{UP}"));
    session.wait_for_row("aws-cloudhsm>loginHSM CO admin -hpswd [-2fa </path/to/authdata>]");
    assert!(!session.everything().contains("sesam"), "{:?}", session.everything());
}

#[test]
fn a_misplaced_secret_is_neither_shown_nor_recalled() {
    let mut session = Session::start_with(&console(), &[("TERM", "xterm"), ("NO_COLOR", "1")]);
    session.wait_for(PROMPT);
    session.send(&format!("loginHSM CO admin opensesame{}\x15", LEFT.repeat(6)));
    session.wait_for_row("aws-cloudhsm>******");
    session.send("\x15\x0b");
    session.wait_for_row(PROMPT);
    session.send("loginHSM CO admin opensesame\x01xhelp\x1b[D\x1b[D\x1b[D\x1b[D\x7f\x05 ");
    session.wait_for_row("aws-cloudhsm>helploginHSM CO admin **********");
    session.send("\r");
    session.wait_for("Unknown command helploginHSM");
    session.wait_for_row(PROMPT);
    session.send("help loginHSM CO admin opensesame\r");
    session.wait_for("too many arguments");
    session.send(UP);
    session.wait_for_row("aws-cloudhsm>help loginHSM CO admin -hpswd");
    session.send(UP);
    session.wait_for_row("aws-cloudhsm>helploginHSM CO admin -hpswd");
    session.send("\x15loginHSM CO admin opensesame\x1bt");
    session.wait_for_row("aws-cloudhsm>loginHSM CO ********** *****");
    session.send("\r");
    session.wait_for_row(PROMPT);
    session.send(UP);
    session.wait_for_row("aws-cloudhsm>help loginHSM CO admin -hpswd");
    assert!(!session.everything().contains("sesame"), "{:?}", session.everything());
}

#[test]
fn a_name_is_shown_again_and_recalled_after_a_correction() {
    for (tool, typed, rest, letter, corrected) in [
        (CONSOLE, "loginHSM CO", " alice -hpswd", 'U', "loginHSM CU alice -hpswd"),
        (KEYS, "loginHSM -u CU -s", " alice -hpswd", 's', "loginHSM -u CU -s alice -hpswd"),
    ] {
        let mut session = tool.start("full");
        session.send(&format!("{typed}{rest}{}\x7f{letter}\r", LEFT.repeat(rest.len())));
        session.wait_for("Enter password: ");
        assert!(session.screen().contains(corrected), "{}", session.screen());

        session.send("password1\r");
        session.wait_for(tool.prompt);
        session.send(&format!("{UP}\x01"));
        session.wait_for_row(&format!("{}{corrected}", tool.prompt));
    }
}

#[test]
fn a_password_that_replaces_the_option_of_a_valid_line_stays_hidden() {
    let mut session = CONSOLE.start("full");
    session.send(&format!("loginHSM CO admin -hpswd{LEFT}\x05\x17opensesame\x01\x1bd\x1bdlistUsers"));
    session.wait_for_row("aws-cloudhsm>listUsers admin **********");
    assert!(!session.everything().contains("sesame"), "{:?}", session.everything());
}

/// Sending it would count as a failed login on every HSM.
#[test]
fn an_empty_password_is_prompted_for_again_and_not_sent() {
    let mut session = Session::at_prompt();
    session.send("loginHSM PRECO admin -hpswd\r");
    for _ in 0..6 {
        session.wait_for("Enter password: ");
        session.send("\r");
    }
    session.wait_for("Enter password: ");
    session.send("password\r");
    let answer = session.wait_for(PROMPT);
    assert!(answer.contains("loginHSM success"), "{answer:?}");
    session.send("changePswd PRECO admin -hpswd\r\r");
    (0..2).for_each(|_| drop(session.wait_for("Enter new password: ")));
    session.send("sesame01\r\r");
    (0..2).for_each(|_| drop(session.wait_for("Re-enter new password: ")));
    session.send("sesame01\rn\r");
    session.wait_for("(y/n)?");
    session.wait_for(PROMPT);
    session.send("loginHSM CO admin -hpswd\r\r\x04");
    session.wait_for_end();
    assert!(session.everything().contains("No password: the input has ended"), "{:?}", session.everything());
}

#[test]
fn with_line_editing_ctrl_d_at_a_password_prompt_cancels_only_the_command() {
    for tool in TOOLS {
        let mut session = tool.start("full");
        session.send(&format!("{}\r", tool.prompted_login));
        session.wait_for("password:");
        session.send("\x04");
        session.wait_for(tool.prompt);
        assert!(tool.enter(&mut session, tool.list).contains("app_user"));
        session.send("\x04");
        session.wait_for_end();
    }
    let mut session = CONSOLE.start("full");
    CONSOLE.enter(&mut session, CONSOLE.login);
    session.send("createUser CU bob -hpswd\rsesame01\r\x04");
    session.wait_for("Re-enter");
    session.wait_for(PROMPT);
    assert!(!CONSOLE.enter(&mut session, "listUsers").contains("bob"));
}

/// The signal is ignored, as under nohup, so only the end of the input can end the program.
#[test]
fn a_closed_terminal_ends_the_program_at_a_password_prompt() {
    needs!("expect");
    let script = format!(
        "spawn -ignore HUP {} --terminal full --no-history; expect {PROMPT}; send \"{LOGIN}\\r\"; expect password:; close; wait",
        console().iter().map(|word| format!("{{{word}}}")).collect::<Vec<_>>().join(" ")
    );
    let mut command = clean_command("timeout");
    let output = command.args(["60", "expect", "-c", &script]).env("TERM", "xterm").output().unwrap();
    assert!(output.status.success() && output.stdout.ends_with(b"Enter password: "), "{output:?}");
}

/// Dropping the bytes would map several inputs to one password.
#[test]
fn a_password_with_invalid_utf8_is_refused() {
    let mut session = Session::at_prompt();
    for keys in
        [&b"loginHSM PRECO admin pass\xe4word\r"[..], b"loginHSM PRECO admin pass\xff\x1b[Dword\x05\r"]
    {
        session.send_bytes(keys);
        session.wait_for("Line ignored: not valid UTF-8");
        session.wait_for_row(PROMPT);
    }
    session.send(&format!("{LOGIN}\r"));
    session.wait_for("Enter password:");
    session.send_bytes(b"pass\xc3word\r");
    session.wait_for("Line ignored: not valid UTF-8");
    session.wait_for_row(PROMPT);
    let everything = session.everything();
    assert!(!everything.contains("success") && !everything.contains("failed"), "{everything}");
    session.send("loginHSM PRECO admin geh\u{e4}im\r");
    session.wait_for("RET_USER_LOGIN_FAILURE");
}

#[test]
fn typeahead_around_a_hidden_password_is_neither_lost_nor_shown() {
    let mut session = Session::at_prompt();
    session.send(&format!("{LOGIN}\rpassword\rlistUsers\r"));
    assert_eq!(session.wait_for("Enter password:"), format!("{LOGIN}\r\n"));
    assert_eq!(session.wait_for(LOGGED_IN).trim(), "");
    session.wait_for(PROMPT);
    assert_echoed_once(&session.wait_for(PROMPT), "listUsers");
}

#[test]
fn a_hidden_password_can_be_corrected() {
    let mut session = Session::at_prompt();
    session.send(&format!("{LOGIN}\r"));
    session.wait_for("Enter password:");
    session.send("wrong\x15pass\x1b[Dwordx\x7f\r");
    assert_eq!(session.wait_for(LOGGED_IN).trim(), "");
}

#[test]
fn a_password_stays_hidden_when_the_output_goes_elsewhere() {
    let dir = tempfile::tempdir().unwrap();
    let output = dir.path().join("log");
    let redirected = format!("{} > {} 2>&1", console_line(), output.display());
    let mut session = Session::start(&["sh", "-c", &redirected].map(str::to_owned), "xterm");
    wait_for_text(&output, PROMPT);
    session.send(&format!("{LOGIN}\r"));
    wait_for_text(&output, "Enter password: ");
    session.send("password\r");
    wait_for_text(&output, LOGGED_IN);
    session.send("\x04");
    session.wait_for_end();
    // The kernel echoes everything that the console does not hide.
    session.wait_until(|output| output.contains("-hpswd"));
    assert!(!session.everything().contains("password"), "{:?}", session.everything());
    session.assert_modes_restored();
}

#[test]
fn the_password_prompt_is_on_the_terminal_if_only_the_output_goes_elsewhere() {
    let single = format!("singlecmd {} listUsers", KEYS.prompted_login);
    let login = format!("{}\r", CLI.prompted_login);
    for (tool, arguments, typed, result) in
        [(KEYS, single.as_str(), "", "app_user"), (CLI, "interactive", login.as_str(), "\"error_code\": 0")]
    {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        let line =
            format!(r#"exec "$0" --dev 1 --setup <(echo createUser CU alice sesame01) {arguments} > "$1""#);
        let mut session =
            Session::start(&["bash", "-c", &line, tool.program[0], utf8(&log)].map(str::to_owned), "xterm");
        session.send(typed);
        session.wait_for("Enter password:");
        session.send("sesame01\r\x04");
        assert!(session.wait_for_end().success());

        let logged = fs::read_to_string(&log).unwrap();
        assert!(logged.contains(result) && !logged.contains("Enter password"), "{logged}");
        assert!(!session.everything().contains("sesame"), "{:?}", session.everything());
        session.assert_modes_restored();
    }
}

#[test]
fn a_person_who_corrects_a_refused_command_gets_the_same_line_of_a_descriptor() {
    let line = format!("exec {} --terminal full 3< <(echo password)", console_line());
    let mut session = Session::start(&["bash", "-c", &line].map(str::to_owned), "xterm");
    session.wait_for(PROMPT);
    assert!(CONSOLE.enter(&mut session, "loginHSM PRECO ad min -fd 3").contains("too many arguments"));
    assert!(CONSOLE.enter(&mut session, "loginHSM PRECO admin -fd 3").contains(LOGGED_IN));
}

#[test]
fn a_secret_that_is_joined_to_another_word_is_neither_shown_nor_recalled() {
    const ALT_B: &str = "\x1bb";
    for (tool, keys) in [
        (CONSOLE, format!("loginHSM CU alcie Qx7zWv9k{ALT_B}\x17a")),
        (CONSOLE, format!("loginHSM CU alice Qx7zWv9k{ALT_B}\x7f")),
        (CONSOLE, format!("loginHSM CU alice Qx7zWv9kk\x7f{ALT_B}\x7f\x05\x7f\x7f")),
        (CLI, format!("login --password Qx7zWv9k{ALT_B}\x7f")),
        (CLI, format!("login --password=Qx7zWv9k{ALT_B}\x7f")),
    ] {
        let mut session = tool.start("full");
        tool.enter(&mut session, tool.list);
        // The `#` turns the line into a comment, which prompts for nothing.
        tool.enter(&mut session, &format!("{keys}\x01#"));
        assert!(!session.everything().contains("Qx7z"), "{:?}", session.everything());
        session.send(UP);
        session.wait_for_row(&format!("{}{}", tool.prompt, tool.list));
    }
}

#[test]
fn the_factory_password_does_not_hide_the_words_of_a_command() {
    let mut session = CLI.start("full");
    session.send(&format!("user change-password --password password{LEFT}\x01 "));
    session.wait_for_row("aws-cloudhsm >  user change-password --password ********");
}

#[test]
fn a_password_after_a_quoted_option_or_on_the_next_line_is_neither_shown_nor_kept() {
    for lines in [
        "'--password=password1'",
        "\"--password\" password1",
        "--pass'word'=password1",
        "--password \\\rpassword1",
        "--password=pass\\\rword1",
        "--password \\\r\\\rpassword1x\x7f",
    ] {
        let mut session = CLI.start("full");
        session.send(&format!("{} {lines}\r", CLI.prompted_login));
        session.wait_for("\"error_code\": 0");
        session.wait_for(CLI.prompt);
        session.send(&format!("{}\x03", UP.repeat(3)));
        session.wait_for("^C");
        CLI.enter(&mut session, "");
        let seen = session.everything() + &session.kept("cloudhsm-cli");
        assert!(!seen.contains("word1"), "{seen:?}");
    }
}

//! A person answers the password prompts that `-c` and `-f` leave open.

use testutils::terminal::Session;

/// Runs a shell command, in which `tool` is the console on an activated cluster. The shell then prints its exit code.
fn start(command: &str) -> Session {
    let script = format!(
        r##"tool() {{ $WRAPPER "$0" --dev 1 --setup <(echo 'createUser CU alice password1') "$@"; }}; {command}; echo "code $?.""##
    );
    let arguments = ["bash", "-c", &script, env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")];
    Session::start(&arguments.map(str::to_owned), "xterm")
}

const LOGIN: &str = "-c 'loginHSM CO admin -hpswd'";

#[test]
fn a_person_is_prompted_once_and_without_echo() {
    for (command, prompts, result) in [
        (format!("tool {LOGIN}"), 1, "loginHSM success"),
        (format!("tool {LOGIN} --quiet"), 1, "loginHSM success"),
        (format!("tool {LOGIN} -c '# Next' -c listUsers | cat"), 1, "app_user"),
        (format!("tool {LOGIN} -c listUsers --output json"), 1, "app_user"),
        (format!("tool {LOGIN} -c 'createUser CU bob -hpswd' -c y"), 3, "createUser success"),
        (format!("tool {LOGIN} -f <(printf 'deleteUser CU alice\\n')"), 1, "deleteUser success"),
        ("tool -f <(printf 'loginHSM CO admin -hpswd\\nlistUsers\\n')".to_owned(), 1, "app_user"),
    ] {
        let mut session = start(&command);
        // An empty answer repeats the prompt.
        for answer in ["\r"].into_iter().chain(["password1\r"].repeat(prompts)) {
            session.wait_for("nter password: ");
            session.send(answer);
        }
        session.wait_for(result);
        session.wait_for("code 0.");
        let shown = session.everything();
        assert!(
            shown.matches("nter password").count() == prompts + 1 && !shown.contains("password1"),
            "{shown}"
        );
        session.assert_modes_restored();
    }
}

#[test]
fn the_person_can_cancel_the_prompt() {
    for (key, code) in [("\x04", "code 1."), ("\x03", "code 130.")] {
        let mut session = start(&format!("trap : INT; tool {LOGIN} -c listUsers"));
        session.wait_for("Enter password: ");
        session.send(key);
        assert!(!session.wait_for(code).contains("app_user"));
        session.assert_modes_restored();
    }
}

#[test]
fn nobody_is_prompted_after_an_empty_line_or_without_the_terminal() {
    for command in [
        format!("tool {LOGIN} -c '' -c listUsers"),
        format!("tool {LOGIN} -c ''"),
        format!("tool {LOGIN} -c listUsers </dev/null"),
        format!("tool {LOGIN} -c listUsers 2>/dev/null"),
        // `timeout` runs its command in the background.
        format!("WRAPPER='timeout 60' tool {LOGIN} -c listUsers"),
    ] {
        let output = start(&command).wait_for("code 1.");
        assert!(!output.contains("app_user") && !output.contains("LOGIN_FAILURE"), "{command}: {output}");
    }
}

#[test]
fn with_redirected_output_a_command_is_no_password_and_the_banner_offers_no_terminal_mode() {
    let mut session = start("tool | cat");
    session.wait_for("help lists the commands.\r\n");
    session.send("loginHSM CO admin -hpswd\rlistUsers\rquit\r");
    session.wait_for("code 0.");
    let shown = session.everything();
    assert!(shown.contains("the next line is a command") && shown.contains("app_user"), "{shown}");
}

#[test]
fn typed_commands_are_never_quiet() {
    for command in ["tool --quiet", "tool --quiet | cat"] {
        let mut session = start(command);
        session.wait_for("aws-cloudhsm>");
        session.send("quit\r");
        session.wait_for("disconnecting");
    }
}

#[test]
fn the_terminal_shows_once_whose_password_is_wanted() {
    for options in ["", "--quiet", "--output json", "> /dev/null"] {
        let mut session =
            start(&format!("tool --yes {LOGIN} -c password1 -c 'changePswd CU alice -hpswd' {options}"));
        for times in [1, 0] {
            let shown = session.wait_for("nter new password: ");
            assert_eq!(shown.matches("changePswd CU alice -hpswd").count(), times, "{options}: {shown}");
            session.send("password2\r");
        }
        session.wait_for("code 0.");
    }
}

#[test]
fn ctrl_w_erases_a_word_of_a_password() {
    let mut session = start("tool");
    session.wait_for("aws-cloudhsm>");
    session.send("loginHSM CO admin -hpswd\r");
    session.wait_for("Enter password: ");
    session.send("wr-ong \x17password1 más\x17\x7f\r");
    assert_eq!(session.wait_for(" on server 0").trim(), "loginHSM success");
}

#[test]
fn a_syntax_check_asks_a_person_nothing() {
    start(&format!("tool --syntax-check {LOGIN}")).wait_for("code 0.");
    start("tool --syntax-check").wait_for("code 2.");
}

#[test]
fn a_persons_session_gets_no_summary_of_its_failures() {
    let mut session = start("tool | cat");
    session.wait_for("help lists the commands.\r\n");
    session.send("listUsers\rnonsense\rquit\r");
    assert!(!session.wait_for("code 0.").contains("commands failed"));
}

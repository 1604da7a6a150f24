//! `--prompt` after `-c` and `-f`.

use std::fs::{self, File};
use std::io::Write;

use testutils::environment::clean_command;
use testutils::process::{PROMPT, Process, console, succeed, utf8};

use super::{CONFIRMATION, Home, assert_has, assert_lacks, enter, quit, wait_for_handover};
use crate::UP;
use crate::tools::{CLI, CONSOLE, KEYS};

const SETUP: (&str, &str) = ("setup", "createUser CU alice password1\n");
const CLUSTER: &str = "--dev 2 --setup setup";
const LOGIN: &str = "loginHSM CO admin password1";

fn home_with(script: &str) -> Home {
    Home::with(&[SETUP, ("script", script)])
}

#[test]
fn the_login_and_the_server_stay_and_the_exit_code_is_that_of_the_scripts() {
    for (ending, code) in [
        ("", 0),
        ("deleteUser CU nobody\ndeleteUser CU alice\n", 1),
        ("createUser CU bob password1\n", 1),
        ("#! setup deleteUser CU nobody\ndeleteUser CU alice\n", 2),
    ] {
        let home = home_with(&format!("{LOGIN}\nserver 1\n{ending}"));
        let mut session = home.start(&format!("{CLUSTER} -f script --prompt"));

        let above = wait_for_handover(&mut session, "server1>");
        assert_lacks(&above, "server1>\n");
        assert_lacks(&above, "disconnecting");
        assert_lacks(&above, "warning");
        let last_line = above.lines().last().unwrap();
        assert_eq!(last_line.starts_with("stopped at script:3;"), code != 0, "{above}");
        assert_eq!(above.matches("#! setup deleteUser").count(), usize::from(code == 2), "{above}");

        assert_has(&enter(&mut session, "deleteUser CU alice", "server1>"), "deleteUser success");
        assert_has(&enter(&mut session, "nonsense", "server1>"), "nonsense");
        assert_eq!(quit(&mut session), code, "{ending}");
        assert_eq!(session.everything().matches("disconnecting").count(), 1);
        assert_eq!(session.everything().matches("stopped at").count(), usize::from(code != 0));
        assert_eq!(session.everything().matches("#! setup deleteUser").count(), usize::from(code == 2));
    }
}

#[test]
fn the_prompt_is_that_of_the_last_tool_with_its_completion_and_hidden_passwords() {
    for (name, tool, needs_login) in [
        ("cloudhsm_mgmt_util", CONSOLE, "findAllKeys 0 0"),
        ("key_mgmt_util", KEYS, "findKey"),
        ("cloudhsm-cli", CLI, "key list"),
    ] {
        let home = home_with(&format!("listUsers\n#! tool {name}\n{}\n{}\n", tool.login, tool.list));
        let mut session = home.start(&format!("{CLUSTER} -f script --prompt"));
        wait_for_handover(&mut session, tool.prompt);

        let listed = enter(&mut session, needs_login, tool.prompt).to_lowercase();
        assert!(listed.contains("keys") && !listed.contains("logged in"), "{name}: {listed:?}");
        enter(&mut session, tool.logout, tool.prompt);
        assert_lacks(&enter(&mut session, tool.login, tool.prompt), "password1");

        session.send("hel\t");
        session.wait_until(|_| session.screen().contains(&format!("{}help", tool.prompt)));
        session.send("\x03");
        session.wait_for_row(tool.prompt.trim_end());
        session.send(&format!("{}\r", tool.logout));
        session.wait_until(|_| session.kept(name).contains(tool.logout));
        assert_eq!(quit(&mut session), 0);
        assert_lacks(&session.kept(name), tool.list);
    }
}

#[test]
fn the_scripts_lines_enter_no_history_and_tab_completes_users() {
    let home = home_with("listUsers\n");
    let mut session = home.start(&format!("{CLUSTER} -f script --prompt --terminal full --no-history"));
    wait_for_handover(&mut session, PROMPT);

    session.send(&format!("{UP}deleteUser CU al\t"));
    session.wait_for_row("aws-cloudhsm>deleteUser CU alice");
    enter(&mut session, "", "failed");
    assert_eq!(quit(&mut session), 0);
    assert_eq!(session.kept("cloudhsm_mgmt_util"), "");
}

#[test]
fn options_that_answer_for_a_script_end_with_it() {
    const OPTIONS: &str = "--yes --on-refusal ignore --on-error stop";
    let in_file = format!("#! options {OPTIONS}\n{LOGIN}\nquit\n");
    for (script, options) in [(LOGIN, format!("{OPTIONS} --quiet")), (&in_file, String::new())] {
        let home = home_with(script);
        let mut session = home.start(&format!("{CLUSTER} {options} -f script --prompt"));
        let above = wait_for_handover(&mut session, PROMPT);
        assert_lacks(&above, "also hold for");
        assert_lacks(&above, "--allow-unreachable");

        // The second round runs in the new session of a typed directive.
        for _ in 0..2 {
            assert_has(&enter(&mut session, "createUser CU alice password1", CONFIRMATION), "CAUTION");
            enter(&mut session, "y", "Retry/Ignore/Abort?(R/I/A):");
            enter(&mut session, "A", PROMPT);
            enter(&mut session, "#! tool cloudhsm_mgmt_util", "Connecting to the server(s)");
            session.wait_for(PROMPT);
            assert_has(&enter(&mut session, LOGIN, PROMPT), "loginHSM success");
        }
        assert_eq!(quit(&mut session), 0);
    }
}

#[test]
fn allow_unreachable_stays_and_a_note_says_so() {
    let home = home_with(LOGIN);
    let options = "--fault 'server 1 refuses' --allow-unreachable";
    let mut session = home.start(&format!("{CLUSTER} {options} -f script --prompt"));

    assert_has(&wait_for_handover(&mut session, PROMPT), "--allow-unreachable stays in effect");
    assert_has(&enter(&mut session, "deleteUser CU alice", PROMPT), "deleteUser success on server 0");
    assert_eq!(quit(&mut session), 4);
}

#[test]
fn what_was_typed_before_the_prompt_is_discarded() {
    let home = Home::with(&[SETUP]);
    succeed(clean_command("mkfifo").arg(home.path("script")));
    let mut session = home.start(&format!("{CLUSTER} -f script --prompt"));
    let mut script = File::options().write(true).open(home.path("script")).unwrap();

    session.send("deleteUser CU alice\rdeleteUser CU al");
    writeln!(script, "{LOGIN}\nnonsense").unwrap();

    assert_has(&wait_for_handover(&mut session, PROMPT), "was discarded");
    assert_has(&enter(&mut session, "listUsers", PROMPT), "alice");
    assert_eq!(quit(&mut session), 1);
}

#[test]
fn ctrl_c_interrupts_only_the_typed_command_and_other_signals_restore_the_terminal() {
    // After a failure, the script's signal handler would wait for a command. Otherwise it would end the program at once.
    for script in ["listUsers", "nonsense"] {
        let home = home_with(script);
        succeed(clean_command("mkfifo").arg(home.path("pipe")));
        let mut session = home.start(&format!("{CLUSTER} -f script --prompt"));
        wait_for_handover(&mut session, PROMPT);

        session.show_wait_notices();
        enter(&mut session, "loginHSM CO admin -file pipe", "Waiting for");
        for _ in 0..2 {
            session.send("\x03");
            session.wait_for(PROMPT);
        }
        assert_has(&enter(&mut session, LOGIN, PROMPT), "loginHSM success");

        session.signal("-TERM");
        assert_eq!(session.wait_for_end().signal(), Some("Terminated"));
        session.assert_modes_restored();
        assert_eq!(home.temporary_files(), 0);
        assert_lacks(&session.everything(), "the last command to run");
    }
}

#[test]
fn ctrl_c_ends_the_wait_for_other_programs_with_the_exit_code_of_the_scripts() {
    let home = home_with("nonsense");
    let mut session = home.start("--dev 1 --dev-dir cluster -f script --prompt");
    wait_for_handover(&mut session, PROMPT);
    let mut other = Process::start(&mut console(&["--dev-dir", utf8(&home.path("cluster"))]));
    other.wait_for(PROMPT);

    enter(&mut session, "quit", "Ctrl-C ends it now");
    session.send("\x03");

    let status = session.wait_for_end();
    assert_eq!((status.signal(), status.exit_code()), (None, 1));
    session.assert_modes_restored();
}

#[test]
fn the_command_log_has_one_session() {
    let home = home_with(LOGIN);
    let mut session =
        home.start_with(&format!("{CLUSTER} -f script --prompt"), &[("CLOUDHSM_COMMAND_LOG", "log")]);
    wait_for_handover(&mut session, PROMPT);
    enter(&mut session, "listUsers", PROMPT);
    assert_eq!(quit(&mut session), 0);

    assert_eq!(
        fs::read_to_string(home.path("log")).unwrap(),
        "$ cloudhsm_mgmt_util\naws-cloudhsm>loginHSM CO admin ********\naws-cloudhsm>listUsers\n"
    );
}

#[test]
fn no_prompt_follows_a_quit_of_the_command_line_a_failed_start_or_a_signal() {
    let home = home_with(LOGIN);
    assert_has(&home.run(&format!("{CLUSTER} -f script -c quit --prompt"), 0), "disconnecting");
    assert_lacks(&home.run(&format!("{CLUSTER} --fault 'server 1 refuses' -f script --prompt"), 3), PROMPT);

    let mut session = home.start(&format!("{CLUSTER} -c 'loginHSM CO admin -hpswd' --prompt"));
    session.wait_for("Enter password: ");
    session.send("\x03");
    assert_eq!(session.wait_for_end().signal(), Some("Interrupt"));
    assert_eq!(session.everything().matches(PROMPT).count(), 1);
    session.assert_modes_restored();
}

#[test]
fn a_wrong_use_is_refused_before_anything_runs() {
    let home = home_with(LOGIN);
    for (arguments, error) in [
        ("", "--prompt needs -c or -f"),
        ("-f script -f -", "cannot be used with -f -"),
        ("-f script --output json", "cannot be used with --output json"),
        ("-f script </dev/null", "needs a terminal"),
        ("-f script >/dev/null", "needs a terminal"),
    ] {
        assert_has(&home.run(&format!("--dev-dir cluster --prompt {arguments}"), 2), error);
        assert!(!home.path("cluster").exists());
    }
}

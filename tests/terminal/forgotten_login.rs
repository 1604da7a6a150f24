//! Hints that appear only with line editing, and the debug log's silence during Tab completion.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{PROMPT, console, program_path, run, utf8};
use testutils::terminal::Session;

const HINT: &str = "needs a login";

fn start(cluster: &Cluster, mode: &str, log: &str) -> Session {
    let arguments = [utf8(&program_path("cloudhsm_mgmt_util")), utf8(&cluster.config()), "--terminal", mode]
        .map(str::to_owned);
    let mut session = Session::start_with(&arguments, &[("TERM", "xterm"), ("RUST_LOG", log)]);
    session.wait_for(PROMPT);
    session
}

/// Enters a line, and returns the output up to the next prompt.
#[track_caller]
fn enter(session: &mut Session, line: &str, prompt: &str) -> String {
    session.send(&format!("{line}\r"));
    session.wait_for("\n");
    session.wait_for(prompt)
}

#[test]
fn a_forgotten_login_is_named_once_before_the_first_prompt_and_the_screen_passes() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    assert!(!enter(&mut start(&cluster, "plain", ""), "createUser CU x -hpswd", "password:").contains(HINT));
    let mut session = start(&cluster, "full", "");
    assert!(enter(&mut session, "createUser CU x -hpswd", "password:").contains(HINT));
    enter(&mut session, CO_PASSWORD, "password:");
    enter(&mut session, CO_PASSWORD, "(y/n)?");
    enter(&mut session, "n", PROMPT);
    assert!(enter(&mut session, "setMValue 3 2", "(y/n)?").contains("Ctrl-C cancels"));
    session.send("\x03");
    session.wait_for(PROMPT);
    enter(&mut session, "loginHSM CO admin -hpswd", "password:");
    enter(&mut session, CO_PASSWORD, PROMPT);
    enter(&mut session, "setMValue 3 2", "(y/n)?");
    enter(&mut session, "n", PROMPT);
    enter(&mut session, "quit", "please wait...");
    let screen = session.selection().replace("password: ", &format!("password: {CO_PASSWORD}"));
    assert_eq!(screen.matches(HINT).count(), 2, "{screen}");
    for text in [screen.clone(), format!("```\n{screen}\n```\n")] {
        fs::write(cluster.path("copied"), text).unwrap();
        run(
            &mut console(&[
                "check",
                "--strict",
                "--disposable",
                "--config",
                utf8(&cluster.config()),
                utf8(&cluster.path("copied")),
            ]),
            "",
        )
        .with_code(0);
    }
}

#[test]
fn during_an_outage_only_a_login_that_is_not_kept_is_missed() {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    let [mut forgetful, mut logged_in] = [(); 2].map(|()| start(&cluster, "full", ""));
    enter(&mut logged_in, &format!("loginHSM CO admin {CO_PASSWORD}"), PROMPT);
    daemon.kill();
    assert!(enter(&mut forgetful, "deleteUser CU x", "(R/B/I):").contains(HINT));
    assert!(!enter(&mut logged_in, "deleteUser CU x", "(R/B/I):").contains(HINT));
}

#[test]
fn tab_logs_nothing_and_later_commands_still_do() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let mut session = start(&cluster, "full", "debug");
    enter(&mut session, &format!("loginHSM CO admin {CO_PASSWORD}"), PROMPT);
    session.send("getKeyInfo \t\x15deleteUser AU a\t\x15listUsers\r");
    let typed = session.wait_for("command{name=listUsers}");
    assert_eq!(typed.matches("DEBUG").count(), 1, "{typed}");
    session.wait_for("operation=ListUsers");
}

#[test]
fn the_wrong_role_is_named_before_the_first_prompt() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    cluster
        .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice {CO_PASSWORD}\ny\n"))
        .with_code(0);

    let mut session = start(&cluster, "full", "");
    for (user, line, hint) in [
        ("CO admin", "shareKey 6 3 1", Some("a CU")),
        ("CU alice", "shareKey 6 3 1", None),
        ("CU alice", "createUser CU x password1", Some("a CO")),
        ("CO admin", "createUser CU x password1", None),
        ("CU alice", "changePswd CU alice password1", None),
    ] {
        enter(&mut session, &format!("loginHSM {user} {CO_PASSWORD}"), PROMPT);
        let shown = enter(&mut session, line, "(y/n)?");
        assert_eq!(shown.split_once("This command needs ").map(|(_, role)| &role[..4]), hint, "{shown}");
        enter(&mut session, "n", PROMPT);
    }
}

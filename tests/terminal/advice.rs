//! What the console does for a person with line editing, and not for a script.

use testutils::cluster::Cluster;
use testutils::process::PROMPT;
use testutils::terminal::Session;

use crate::operator::PASSWORD;

const RETRY: &str = "Retry/Ignore/Abort?(R/I/A):";

fn start(cluster: &Cluster) -> Session {
    let mut session =
        Session::start(&[cluster.console(), vec!["--terminal=full".to_owned()]].concat(), "xterm");
    session.wait_for(PROMPT);
    session
}

/// Types a line, and returns its output, which has this text, up to the next prompt.
fn enter(session: &mut Session, line: &str, text: &str) -> String {
    session.send(&format!("{line}\r"));
    session.wait_for(text) + text + &session.wait_for(PROMPT)
}

fn log_in(session: &mut Session) {
    enter(session, &format!("loginHSM CO admin {PASSWORD}"), "loginHSM success on server 1");
}

fn restart(cluster: &mut Cluster) {
    cluster.stop(1);
    cluster.start(1);
}

#[test]
fn any_command_logs_in_again_after_a_restart() {
    let mut cluster = Cluster::populated(2);
    let mut session = start(&cluster);
    log_in(&mut session);
    for (line, result) in [
        ("listKeys", "Keys on servers 0,1"),
        ("compareHSM", "the same on servers 0,1"),
        ("findAllKeys alice 0", "findAllKeys success on server 1"),
        ("deleteUser CU bob", "deleteUser success on server 1"),
    ] {
        restart(&mut cluster);
        let text = enter(&mut session, line, result);
        assert!(
            text.contains("Logged in again as admin(CO) on server 1") && !text.contains("no longer"),
            "{text}"
        );
    }
}

#[test]
fn a_login_that_has_ended_is_not_repeated() {
    let other = format!("loginHSM CO carol {PASSWORD}");
    for ending in ["closeSessions CO admin", "logoutHSM", "changePswd CO admin another12"] {
        let mut cluster = Cluster::populated(2);
        let mut session = start(&cluster);
        log_in(&mut session);
        restart(&mut cluster);
        match ending {
            "logoutHSM" => drop(enter(&mut session, ending, "logoutHSM success on server 0")),
            _ => cluster.apply(&[
                other.as_str(),
                if ending.starts_with("close") { "server 0" } else { "server 1" },
                ending,
            ]),
        }
        for _ in 0..2 {
            assert!(
                !enter(&mut session, "listKeys", "listKeys failed on server 1").contains("Logged in again")
            );
        }
        let listed = enter(&mut session, "listUsers admin", "Users on server 1");
        let row = listed.lines().rfind(|row| row.contains(" admin")).unwrap();
        assert!(["0", "1"].contains(&row.split_whitespace().nth(4).unwrap()), "{ending}: {listed}");
    }
}

#[test]
fn the_hint_comes_once_and_before_the_prompt_if_all_servers_reject() {
    let cluster = Cluster::populated(2);
    let mut session = start(&cluster);
    session.send("closeSessions CU bob\r");
    for answer in ["R\r", "A\r"] {
        let before = session.wait_for(RETRY);
        assert_eq!(before.matches("closeSessions failed on server").count(), 2, "{before}");
        assert!(
            before.contains("Log in first:\r\n  loginHSM CO ") && before.contains("first answer A"),
            "{before}"
        );
        session.send(answer);
    }
    session.wait_for("Nothing was changed");
    assert!(!session.wait_for(PROMPT).contains("Log in first"));

    // Retry still works if the operator follows the hint elsewhere.
    log_in(&mut session);
    session.send("closeSessions CU bobb\r");
    assert!(session.wait_for(RETRY).contains("Did you mean CU bob?"));
    cluster.apply(&[format!("loginHSM CO carol {PASSWORD}"), format!("createUser CU bobb {PASSWORD}")]);
    assert!(!enter(&mut session, "R", "closeSessions success on server 1").contains("Nothing was changed"));
}

#[test]
fn a_missing_type_is_not_taken_for_a_missing_password() {
    let cluster = Cluster::populated(2);
    let mut session = start(&cluster);
    for command in ["createUser", "loginHSM", "changePswd"] {
        let text = enter(&mut session, &format!("{command} alice {PASSWORD}"), "Begin with the user type");
        assert!(text.contains(&format!("{command} failed: the first argument is not a user type")), "{text}");
    }
}

#[test]
fn the_commands_after_a_comparison_can_be_pasted_and_leave_the_source_alone() {
    let east = Cluster::populated(2);
    let west = east.cloned(2).started();
    let login = format!("loginHSM CO admin {PASSWORD}");
    east.apply(&[&login, "deleteUser CU bob"]);
    let arguments = [east.console(), vec![west.console().remove(1), "--terminal=full".to_owned()]].concat();
    let mut session = Session::start(&arguments, "xterm");
    session.wait_for(PROMPT);
    enter(&mut session, &login, "success on server 3");
    let advice = enter(&mut session, "compareHSM 0", "To repeat the deletion");
    let commands: String = advice.split_inclusive('\n').filter(|line| line.starts_with("  ")).collect();
    assert_eq!(commands, "  server 0\r\n  syncHSM all -delete\r\n  exit\r\n");
    session.paste(&format!("{commands}compareHSM 0\r"));
    session.wait_for("(y/n)?");
    session.send("y\r");
    session.wait_for("3 users and 1 key are the same on servers 0-3");
}

#[test]
fn a_comparison_and_a_plan_show_labels() {
    let east = Cluster::populated(2);
    let west = east.cloned(1).started();
    east.generate_key("alice", "password-vault");
    let arguments = [east.console(), vec![west.console().remove(1), "--terminal=full".to_owned()]].concat();
    let mut session = Session::start(&arguments, "xterm");
    session.wait_for("The servers form 2 clusters: servers 0,1; server 2");
    session.wait_for(PROMPT);
    log_in(&mut session);
    enter(&mut session, "compareHSM", "Key 7 \"password-vault\": servers 0,1: present; server 2: missing");
    session.send("server 0\r");
    session.wait_for("server0>");
    session.send("syncHSM all\r");
    assert!(session.wait_for("(y/n)?").contains("  add      Key 7 \"password-vault\"\r\n"));
}

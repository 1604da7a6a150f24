//! Retry after an HSM has restarted or timed out, and Ctrl-C while one hangs.

use testutils::cluster::Cluster;

use crate::operator::{Operator, PASSWORD, has_failed, suggested_commands};

fn assert_equal(operator: &mut Operator) {
    let compared = operator.run("compareHSM");
    assert!(compared.contains(" the same on servers 0,1"), "{compared}");
}

#[test]
fn retry_completes_every_kind_of_change_after_a_restart() {
    let mut cluster = Cluster::populated(2);
    let mut operator = Operator::start(&cluster.console());
    for (user, line) in [
        ("CO admin", "createUser CU dave -hpswd"),
        ("CO admin", "changePswd CU dave another12"),
        ("CO admin", "closeSessions CU dave"),
        ("CO admin", "deleteUser CU dave"),
        ("CU alice", "shareKey 6 bob 1"),
        ("CU alice", "shareKey 6 4 0"),
        ("CU alice", "setAttribute 6 3 renamed"),
    ] {
        operator.run(&format!("loginHSM {user} -hpswd"));
        cluster.stop(1);
        assert!(operator.enter(line).needs_decision, "{line}");
        assert!(operator.enter("R").needs_decision, "it is still down");
        cluster.start(1);
        let retried = operator.enter("R");
        assert!(
            !retried.needs_decision && retried.text.contains("success on server 1("),
            "{line}: {retried:?}"
        );
        assert!(retried.text.contains("hint: Logged in again as "), "{retried:?}");
        assert!(!retried.text.contains("no longer logged in"), "{retried:?}");
        assert_equal(&mut operator);
    }
    assert!(!operator.session.everything().contains('\x1b'));
}

#[test]
fn retry_logs_in_after_a_restart_before_the_command_with_the_current_password() {
    let mut cluster = Cluster::running(2);
    let mut operator = Operator::logged_in(&cluster.console(), "PRECO admin");
    operator.run("changePswd PRECO admin -hpswd");
    cluster.stop(0);
    cluster.start(0);
    operator.run("server 0");
    let refused = operator.enter("createUser CU dave -hpswd");
    assert!(refused.needs_decision && refused.text.contains("No user is logged in"), "{refused:?}");
    assert!(operator.enter("R").text.contains("createUser success"));
}

#[test]
fn retry_completes_a_change_after_a_timeout() {
    let cluster = Cluster::populated(2);
    let console = [cluster.console(), vec!["--timeout".to_owned(), "5".to_owned()]].concat();
    let mut operator = Operator::logged_in(&console, "CO admin");
    cluster.signal(1, "-STOP");
    assert!(operator.enter("createUser CU dave -hpswd").needs_decision);
    cluster.signal(1, "-CONT");
    assert!(operator.enter("R").text.contains("createUser success on server 1("));
    assert_equal(&mut operator);
}

/// Retries twice without success, and then aborts as the hint suggests.
fn assert_dead_end(operator: &mut Operator) {
    operator.enter("R");
    let retried = operator.enter("R");
    assert!(retried.needs_decision && retried.text.contains("so only aborting helps"), "{retried:?}");
    assert_eq!(suggested_commands(&retried.text), ["A", "loginHSM CO admin -hpswd"]);
    assert!(operator.enter("A").text.contains("Nothing was changed"));
    assert!(!operator.attempt("listUsers").contains("dave"));
}

#[test]
fn sessions_that_were_closed_while_the_server_was_down_stay_closed() {
    let mut cluster = Cluster::populated(2);
    let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
    let mut other = Operator::logged_in(&cluster.console(), "CO carol");
    cluster.stop(1);
    assert!(operator.enter("createUser CU dave -hpswd").needs_decision);
    other.run("server 0");
    other.run("closeSessions CO admin");
    cluster.start(1);
    assert_dead_end(&mut operator);
    assert!(!operator.attempt("info").contains("Logged in as"));
    operator.run("loginHSM CO admin -hpswd");
    operator.run("createUser CU dave -hpswd");
}

#[test]
fn sessions_that_were_closed_on_the_only_server_stay_closed() {
    for restarts_again in [false, true] {
        let mut cluster = Cluster::populated(1);
        let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
        cluster.stop(0);
        assert!(operator.enter("createUser CU dave -hpswd").needs_decision);
        cluster.start(0);
        cluster.apply(&[&format!("loginHSM CO carol {PASSWORD}"), "closeSessions CO admin"]);
        if restarts_again {
            cluster.stop(0);
            cluster.start(0);
        }
        assert_dead_end(&mut operator);
    }
}

#[test]
fn a_changed_password_wins_and_costs_one_attempt_at_most() {
    let mut cluster = Cluster::populated(1);
    let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
    cluster.stop(0);
    assert!(operator.enter("createUser CU dave -hpswd").needs_decision);
    cluster.start(0);
    cluster.apply(&[&format!("loginHSM CO carol {PASSWORD}"), "changePswd CO admin another12"]);
    assert_dead_end(&mut operator);
    let listed = operator.run("listUsers admin");
    let failures = listed.lines().last().unwrap().split_whitespace().nth(4).unwrap();
    assert!(["0", "1"].contains(&failures), "{listed}");
}

#[test]
fn retry_does_not_undo_a_logout() {
    let mut cluster = Cluster::populated(1);
    let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
    cluster.stop(0);
    assert!(has_failed(&operator.attempt("logoutHSM")));
    cluster.start(0);
    assert!(operator.enter("createUser CU dave -hpswd").needs_decision);
    assert!(operator.enter("R").text.contains("so only aborting helps"));
}

#[test]
fn a_hung_server_is_named_and_no_interrupt_costs_another_its_login() {
    let cluster = Cluster::populated(3);
    let [_, hung, _] = cluster.names();
    let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
    operator.session.show_wait_notices();
    cluster.signal(1, "-STOP");
    // The first command waits for a response, and the others for a new connection.
    for line in [
        "listUsers",
        "listUsers",
        "deleteUser CU bob",
        "compareHSM",
        "listKeys",
        "loginHSM CO admin password1",
    ] {
        operator.session.send(&format!("{line}\r"));
        operator
            .session
            .wait_for(&format!("hint: Waiting for server 1({hung}); press Ctrl-C to interrupt\r\n"));
        operator.session.send("\x03");
        let text = operator.output(PASSWORD).text;
        let is_reported = |number| {
            ["failed on", "Not compared:"]
                .iter()
                .any(|word| text.contains(&format!("{word} server {number}(")))
        };
        assert_eq!([0, 1, 2].map(is_reported), [false, true, false], "{line}: {text}");
        assert!(!text.contains("Reconnected") && !text.contains("Waiting for"), "{line}: {text}");
    }
    for number in [0, 2] {
        operator.run(&format!("server {number}"));
        assert!(operator.run("findAllKeys bob 0").contains("findAllKeys success"), "bob was deleted");
    }
    assert!(!operator.session.everything().contains('\x1b'));
}

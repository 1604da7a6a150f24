//! The effect of SIGKILL on one of three daemons, during a change or just after it was acknowledged.

use std::thread;
use std::time::Duration;

use testutils::cluster::{CO_PASSWORD, Cluster, listed_users};
use testutils::process::{PROMPT, Process, hsmd, run, utf8};

const YES_NO: &str = "Do you want to continue(y/n)?";
const RETRY_IGNORE_ABORT: &str = "Retry/Ignore/Abort?(R/I/A):";
const PASSWORD: &str = "crypto12";
const ALICE: &str = "createUser CU alice crypto12\n";
const NEW_USERS: [&str; 2] = ["1 CO admin", "2 AU app_user"];

#[test]
fn abort_changes_nothing_after_a_daemon_is_killed_at_the_caution() {
    let (cluster, mut daemons, mut console) = start_three_daemons();
    console.send(ALICE);
    console.wait_for(YES_NO);
    daemons.remove(1).kill();
    console.send("y\n");
    let failure = console.wait_for(RETRY_IGNORE_ABORT);
    assert_eq!(failure.matches("createUser failed").count(), 1, "{failure}");
    assert!(
        failure.contains(&format!("creating user on server 1({}) failed", cluster.address(1))),
        "{failure}"
    );
    console.send("A\n");
    console.wait_for(PROMPT);
    assert_eq!(listed_users(&console.command("listUsers")), [NEW_USERS; 2]);
    assert_eq!(console.end().code, Some(4));
}

#[test]
fn a_daemon_killed_at_the_caution_is_repaired_as_the_summary_says() {
    let (cluster, mut daemons, mut console) = start_three_daemons();
    console.send(ALICE);
    console.wait_for(YES_NO);
    daemons.remove(1).kill();
    console.send("y\n");
    console.wait_for(RETRY_IGNORE_ABORT);
    console.send("I\n");
    let summary = cluster.as_documented(&console.wait_for(PROMPT));
    assert!(
        summary.contains(
            "createUser was done on server 0(10.0.0.1), server 2(10.0.0.3)\n\
             createUser was NOT done on server 1(10.0.0.2)\n"
        ),
        "{summary}"
    );
    daemons.push(cluster.run_hsm(1));
    repair(&mut console, &summary);
    assert_equal_with_alice(&mut console);
}

#[test]
fn retry_continues_with_a_daemon_that_was_killed_and_restarted() {
    let (cluster, mut daemons, mut console) = start_three_daemons();
    console.send(ALICE);
    console.wait_for(YES_NO);
    daemons.remove(0).kill();
    console.send("y\n");
    console.wait_for(RETRY_IGNORE_ABORT);
    daemons.push(cluster.run_hsm(0));
    console.send("r\n");
    let retried = console.wait_for(PROMPT);
    assert_eq!(retried.matches("createUser success").count(), 3, "{retried}");
    console.wait_for_log("Logged in again as admin(CO) on server 0(");
    assert_equal_with_alice(&mut console);
}

#[test]
fn a_daemon_killed_at_the_retry_prompt_is_reported_separately_and_repaired() {
    let (cluster, mut daemons, mut console) = start_three_daemons();
    // Server 1 already has the user, so its refusal brings up the prompt.
    console.send(&format!("server 1\n{ALICE}y\nexit\n"));
    console.wait_for("exit\n");
    console.wait_for(PROMPT);
    console.send(&format!("{ALICE}y\n"));
    let refusal = console.wait_for(RETRY_IGNORE_ABORT);
    assert!(
        refusal.contains(&format!("creating user on server 1({}) failed", cluster.address(1))),
        "{refusal}"
    );
    daemons.remove(2).kill();
    console.send("I\n");
    let failure = console.wait_for(RETRY_IGNORE_ABORT);
    assert!(
        failure.contains(&format!("creating user on server 2({}) failed", cluster.address(2))),
        "{failure}"
    );
    console.send("I\n");
    let summary = cluster.as_documented(&console.wait_for(PROMPT));
    assert!(summary.contains("createUser was done on server 0(10.0.0.1)\n"), "{summary}");
    assert!(summary.contains("createUser was NOT done on server 2(10.0.0.3)\n"), "{summary}");
    assert!(!summary.contains("To repair server 1"), "{summary}");
    daemons.push(cluster.run_hsm(2));
    repair(&mut console, &summary);
    assert_equal_with_alice(&mut console);
}

#[test]
fn whenever_a_daemon_dies_the_others_agree_and_its_difference_is_reported() {
    let (cluster, mut daemons, mut console) = start_three_daemons();
    for delay in [0, 5, 10, 20, 30, 45, 60, 90] {
        let name = format!("user{delay}");
        console.send(&format!("createUser CU {name} crypto12\n"));
        console.wait_for(YES_NO);
        // If no prompt appears, `I` is an unknown command. Either way, server mode marks the end.
        console.send("y\nI\nserver 0\nexit\n");
        thread::sleep(Duration::from_millis(delay));
        daemons.remove(1).kill();
        let message = console.wait_for("server0>exit\n");
        console.wait_for(PROMPT);
        daemons.insert(1, cluster.run_hsm(1));
        let users = listed_users(&console.command("listUsers"));
        let has_user: Vec<_> =
            users.iter().map(|users| users.iter().any(|user| user.ends_with(&name))).collect();
        assert_eq!(has_user[0], has_user[2], "{message}");
        assert!(
            has_user[1] == has_user[0] || message.contains("To repair server 1, enter these lines"),
            "{message}"
        );
        console.command(&format!("loginHSM CO admin {CO_PASSWORD}"));
    }
}

#[test]
fn an_acknowledged_change_survives_killing_all_daemons() {
    let (cluster, daemons, mut console) = start_three_daemons();
    console.send(&format!("{ALICE}y\n"));
    for node in 0..3 {
        console.wait_for(&format!("createUser success on server {node}({})\n", cluster.address(node)));
    }
    for daemon in daemons {
        daemon.kill();
    }
    drop(console);
    for node in 0..3 {
        let dir = cluster.path(&format!("hsm{node}"));
        let audit = run(&mut hsmd(&["audit", utf8(&dir)]), "").with_code(0);
        let (_, created) = audit.stdout.split_once("CN_CREATE_USER").expect(&audit.stdout);
        assert!(created.contains("Response : 0:HSM Return: SUCCESS"), "{created}");
        assert!(created.contains("User Name : alice"), "{created}");
    }
    let _daemons: Vec<_> = (0..3).map(|node| cluster.run_hsm(node)).collect();
    let output = cluster.play(&format!("listUsers\nloginHSM CU alice {PASSWORD}\n")).with_code(0);
    assert_eq!(listed_users(&output.stdout), [["1 CO admin", "2 AU app_user", "3 CU alice"]; 3]);
}

/// Starts a cluster with a daemon for each of three HSMs, and a console with `admin` logged in.
fn start_three_daemons() -> (Cluster, Vec<Process>, Process) {
    let cluster = Cluster::activated(3);
    let daemons = (0..3).map(|node| cluster.run_hsm(node)).collect();
    let console = cluster.logged_in();
    (cluster, daemons, console)
}

/// Enters the repair commands from the summary, and answers their prompts.
fn repair(console: &mut Process, summary: &str) {
    assert_eq!(summary.matches("To repair server ").count(), 1, "{summary}");
    let (_, lines) = summary.split_once(", enter these lines, one at a time:\n").unwrap();
    let (lines, _) = lines.split_once("exit\n").unwrap();
    for line in lines.lines().chain(["exit"]) {
        console.send(&format!("{line}\n"));
        match line.split_once(' ').filter(|_| line.ends_with("-hpswd")) {
            Some(("loginHSM", _)) => console.send(&format!("{CO_PASSWORD}\n")),
            Some(_) => console.send(&format!("{PASSWORD}\n{PASSWORD}\ny\n")),
            None => {}
        }
    }
    let repaired = console.wait_for("exit\n");
    assert!(repaired.contains("createUser success"), "{repaired}");
    console.wait_for(PROMPT);
}

fn assert_equal_with_alice(console: &mut Process) {
    assert_eq!(
        listed_users(&console.command("listUsers")),
        [["1 CO admin", "2 AU app_user", "3 CU alice"]; 3]
    );
}

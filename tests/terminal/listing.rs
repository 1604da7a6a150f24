//! `listKeys`, and Tab for key handles and user IDs.

use std::time::Duration;

use serde_json::{Value, json};
use testutils::bulk_keys::generate_keys;
use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::PROMPT;
use testutils::terminal::Session;

use crate::operator::{Operator, PASSWORD};

const HOSTILE: &str = "a\x1b[2J\u{202e}b";

#[test]
fn each_user_sees_what_the_hsm_allows_in_one_table() {
    let cluster = Cluster::populated(2);
    cluster.generate_key("bob", HOSTILE);
    cluster.generate_key("bob", "private");
    let bob = format!("loginHSM CU bob {PASSWORD}");
    cluster.apply(&[&bob, "shareKey 7 alice 1", "server 0", "setAttribute 8 3 renamed"]);
    generate_keys(cluster.console()[1].as_ref(), 1, ("alice", PASSWORD), 1);
    let mut operator = Operator::logged_in(&cluster.console(), "CU alice");
    let listed = operator.run("listKeys");
    let start = "\
Keys on servers 0,1:
Number of keys found:12

Handle  Type  Owner  Shared with  Missing on  Label
6       AES   alice  -            -           first
7       AES   bob    alice        -           a?[2J?b
131078  AES   alice  -            0
";
    assert!(listed.contains(start), "{listed}");
    operator.run("loginHSM CO admin -hpswd");
    let versions = "\
Number of keys found:1

Handle       Type  Owner  Shared with  Missing on  Label
8 (as on 0)  AES   bob    -            -           renamed
8 (as on 1)  AES   bob    -            -           private
";
    let listed = operator.run("listKeys RENAME");
    assert!(listed.ends_with(versions), "{listed}");
    operator.run("server 0");
    assert!(operator.run("listKeys").contains("Keys on server 0:\nNumber of keys found:3\n"));
    assert!(!operator.session.everything().contains('\x1b'));

    let [program, config] = <[String; 2]>::try_from(cluster.console()).unwrap();
    let output = clean_command(program)
        .args([&config, "--output", "json", "-c", &bob, "-c", "listKeys"])
        .output()
        .unwrap();
    let line: Value =
        serde_json::from_str(String::from_utf8(output.stdout).unwrap().lines().last().unwrap()).unwrap();
    let shared = json!({
        "handle": 7, "type": "AES", "class": "secret", "label": HOSTILE, "owner": "bob", "shared_with": ["alice"],
        "servers": [0, 1], "missing_on": [],
    });
    assert_eq!((&line["keys"][0], line["keys"].as_array().unwrap().len()), (&shared, 3));
}

#[test]
fn a_server_that_does_not_answer_is_not_said_to_lack_a_key() {
    let mut cluster = Cluster::populated(2);
    let mut operator = Operator::logged_in(&cluster.console(), "CU alice");
    cluster.stop(0);
    let listed = operator.attempt("listKeys");
    assert!(
        listed.contains("Keys on server 1:") && listed.contains("listKeys failed on server 0("),
        "{listed}"
    );
    assert!(listed.contains("6       AES   alice  -            -           first\n"), "{listed}");
}

#[test]
fn thousands_of_keys_take_a_request_for_each_page() {
    let cluster = Cluster::populated(1);
    generate_keys(cluster.console()[1].as_ref(), 0, ("alice", PASSWORD), 4100);
    let mut operator = Operator::logged_in(&cluster.console(), "CU alice");
    let requests = || cluster.log(0).matches(" call=").count();
    let before = requests();
    let listed = operator.run("listKeys");
    assert!(listed.contains("Number of keys found:4101\n"));
    assert_eq!(listed.matches("  AES  ").count(), 4101);
    assert_eq!(requests() - before, 3, "two pages and the users");
}

fn logged_in(cluster: &Cluster) -> Session {
    let mut session = Session::start_with(&cluster.console(), &[("TERM", "xterm"), ("NO_COLOR", "1")]);
    session.send(&format!("loginHSM CU alice {PASSWORD}\r"));
    session.wait_for("loginHSM success");
    session.wait_for(PROMPT);
    session
}

/// Presses Tab twice after a line, and retries until the servers respond in time.
fn assert_offered(session: &mut Session, line: &str, listed: &str) {
    let is_listed = (0..10).any(|_| {
        session.send(&format!("\x15{line}"));
        session.wait_for_row(format!("{PROMPT}{line}").trim_end());
        session.send("\t\t");
        let is_listed = session.has_within(Duration::from_secs(6), listed);
        session.send("\x15info\r");
        session.wait_for("LoginState");
        session.wait_for_row(PROMPT);
        is_listed
    });
    assert!(is_listed, "{listed}: {}", session.screen());
}

#[test]
fn tab_offers_handles_with_labels_and_ids_with_names() {
    let cluster = Cluster::populated(2);
    cluster.generate_key("alice", HOSTILE);
    cluster.generate_key("bob", "private");
    let mut session = logged_in(&cluster);
    assert_offered(&mut session, "shareKey ", "6 (first)    7 (a?[2J?b)\r\n");
    assert_offered(&mut session, "shareKey 6 ", "3 (CU alice)  4 (CU bob)");
    assert_offered(&mut session, "SHAREk", "shareKey ");
    assert!(!session.everything().contains("private") && !session.everything().contains("\x1b[2J"));
}

#[test]
fn tab_gives_up_on_a_hung_server_without_losing_the_login() {
    let cluster = Cluster::populated(1);
    let mut session = logged_in(&cluster);
    cluster.signal(0, "-STOP");
    session.send("getAttribute ");
    session.wait_for_row("aws-cloudhsm>getAttribute");
    session.send("\t6 3");
    session.wait_for_row("aws-cloudhsm>getAttribute 6 3");
    cluster.signal(0, "-CONT");
    session.send("\r");
    let answered = session.wait_for("first");
    assert!(!answered.contains("Reconnected"), "{answered}");
}

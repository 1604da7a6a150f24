//! Names where AWS's tool takes user IDs.

use testutils::cluster::Cluster;

use crate::operator::Operator;

/// Logs in, and creates dave and erin with the IDs 6 and 7 on server 0, and swapped on server 1.
fn with_swapped_ids(cluster: &Cluster) -> Operator {
    let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
    for (server, users) in [(0, ["dave", "erin"]), (1, ["erin", "dave"])] {
        operator.run(&format!("server {server}"));
        users.iter().for_each(|user| drop(operator.run(&format!("createUser CU {user} -hpswd"))));
    }
    operator.run("exit");
    operator
}

#[test]
fn a_name_is_resolved_on_each_server() {
    let cluster = Cluster::populated(2);
    let mut operator = with_swapped_ids(&cluster);
    operator.run("loginHSM CU alice -hpswd");
    assert!(operator.attempt("shareKey 6 6 1").contains("user 6 is dave on one server and erin on another"));
    operator.run("shareKey 6 DAVE,4 1");
    operator.run("loginHSM CO admin -hpswd");
    assert_eq!(operator.run("findAllKeys dave 0").matches("\n6(s)\n").count(), 2);
    assert_eq!(operator.run("findAllKeys bob 0").matches("\n6(s)\n").count(), 2);
    assert_eq!(operator.run("findAllKeys erin 0").matches("Number of keys found 0").count(), 2);
    assert!(operator.run("compareHSM").contains("are the same on servers 0,1"));
    operator.run("server 1");
    assert!(operator.run("syncUser erin 0").contains("User erin(CU) is already on server 0("));
    assert!(operator.run("syncHSM 0 alice").contains("has the keys of alice(CU)"));
}

#[test]
fn a_server_that_retry_brings_back_gets_its_own_id() {
    let mut cluster = Cluster::populated(2);
    let mut operator = with_swapped_ids(&cluster);
    operator.run("loginHSM CU alice -hpswd");
    cluster.stop(1);
    assert!(operator.enter("shareKey 6 dave 1").needs_decision);
    cluster.start(1);
    assert!(operator.enter("R").text.contains("shareKey success on server 1("));
    assert!(operator.run("compareHSM").contains("is the same on servers 0,1"));
}

#[test]
fn a_number_is_an_id_and_an_ambiguous_name_is_refused() {
    let cluster = Cluster::populated(2);
    let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
    for line in ["createUser CO bob -hpswd", "createUser CU 3 -hpswd"] {
        operator.run(line);
    }
    assert!(operator.run("findAllKeys 3 0").contains("6(o)"), "3 is alice");
    assert!(operator.run("findAllKeys 3(CU) 0").contains("Number of keys found 0"));
    assert!(operator.attempt("findAllKeys nobody 0").contains("There is no user nobody"));
    operator.run("server 0");
    for line in ["findAllKeys bob 0", "syncUser bob 1", "syncHSM 1 bob"] {
        assert!(
            operator.attempt(line).contains("failed: bob is ambiguous; use bob(CO) or bob(CU)\n"),
            "{line}"
        );
        operator.run(&line.replace("bob", "bob(CU)"));
    }
    operator.run("loginHSM CU alice -hpswd");
    operator.run("shareKey 6 bob 1");
    assert!(operator.run("listKeys").contains("alice  bob "));
}

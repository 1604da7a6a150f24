//! Hints about keys that send the operator to another user or another tool.

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::succeed;

use crate::operator::{Operator, PASSWORD, suggested_commands};

/// A line that stays in global mode, and one that enters server mode.
const MODES: [&str; 2] = ["info", "server 1"];

#[test]
fn a_user_is_deleted_after_its_keys() {
    for mode in MODES {
        let cluster = Cluster::populated(2);
        let mut operator = Operator::logged_in(&cluster.console(), "CO admin");
        operator.run(mode);
        let hint = operator.attempt("deleteUser CU alice");
        for part in ["listKeys alice", "with deleteKey -k HANDLE in key_mgmt_util", "take over the account"] {
            assert!(hint.contains(part), "{hint}");
        }
        assert!(operator.run("listKeys alice").contains("first"));
        operator.run("closeSessions CU alice");
        let takeover = hint.lines().find(|line| line.contains("take over")).unwrap();
        let steps = suggested_commands(takeover);
        assert!(steps.contains(&"changePswd CU alice -hpswd".to_owned()), "{hint}");
        steps.iter().for_each(|line| drop(operator.run(line)));
        let mut tool = clean_command(env!("CARGO_BIN_EXE_key_mgmt_util"));
        tool.args([&cluster.console()[1], "singlecmd"]);
        succeed(tool.args(format!("loginHSM -u CU -s alice -p {PASSWORD} deleteKey -k 6").split(' ')));
        // The HSMs may not have noticed yet that the tool has exited.
        operator.run("closeSessions CU alice");
        operator.run("deleteUser CU alice");
    }
}

#[test]
fn the_key_of_another_user_is_shared_by_its_owner() {
    for mode in MODES {
        let cluster = Cluster::populated(2);
        let mut operator = Operator::logged_in(&cluster.console(), "CU bob");
        operator.run(mode);
        assert_eq!(suggested_commands(&operator.attempt("getAttribute 6 3")), ["shareKey"]);
        Operator::logged_in(&cluster.console(), "CU alice").run("shareKey 6 bob 1");
        assert!(operator.run("getAttribute 6 3").contains("first"));
    }
}

#[test]
fn two_keys_under_one_handle_are_shown() {
    // Two clones of one cluster have the same node IDs, so they assign the same handles.
    let source = Cluster::populated(1);
    let clones = ["east", "west"].map(|label| {
        let clone = source.cloned(1).started();
        clone.generate_key("alice", label);
        clone
    });
    let console = source.console_with(&[&clones[0].servers()[0], &clones[1].servers()[0]]);
    let mut operator = Operator::logged_in(&console, "CO admin");
    operator.run("server 0");
    let listed = operator.run("listKeys east");
    let handle = listed.lines().last().unwrap().split(' ').next().unwrap();
    let steps = suggested_commands(&operator.attempt(&format!("syncKey {handle} 1")));
    let shown: String = steps.iter().map(|step| operator.run(step)).collect();
    assert!(shown.contains("  1           east\n") && shown.contains("  0           west\n"), "{shown}");
}

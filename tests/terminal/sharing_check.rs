//! At a terminal, `setAttribute` compares a key's sharing before its confirmation. That must not harm the change.

use testutils::cluster::Cluster;

use crate::operator::{Operator, has_failed};

#[test]
fn a_server_that_hangs_until_the_confirmation_keeps_its_login_and_is_compared_afterwards() {
    let cluster = Cluster::populated(2);
    let mut operator = Operator::logged_in(&cluster.console(), "CU alice");
    for line in ["server 0", "shareKey 6 bob 1", "exit"] {
        operator.run(line);
    }

    cluster.signal(1, "-STOP");
    operator.session.send("setAttribute 6 3 renamed\r");
    operator.session.wait_for("(y/n)?");
    cluster.signal(1, "-CONT");
    let text = operator.enter("y").text;

    assert!(!has_failed(&text) && !text.contains("Reconnected"), "{text}");
    assert!(text.contains("Key 6 is shared with bob(CU) on server 0, but not on server 1"), "{text}");
}

//! A new cluster's user is told if its addresses are taken, or if its directory replaces an empty one to their cost.

use testutils::cluster::{Cluster, unused_net};
use testutils::slot::unused_ports;
use testutils::socket::listen;

use super::clone::beside;
use crate::hints::followed_hints::between;

#[test]
fn a_listener_at_a_new_address_gets_a_warning_that_names_free_addresses() {
    let home = Cluster::new(1);
    let (net, _) = unused_net();
    let port = unused_ports(2);
    let _listener = listen((format!("{net}.2"), port + 1));

    for (command, colliding) in [
        (format!("cluster init new --port {}", port + 1), format!("--net {net}.0")),
        (format!("cluster init new --csr --nodes 2 --host {net}.2"), format!("--port {port}")),
        ("init new".to_owned(), format!("--listen {net}.2:{}", port + 1)),
    ] {
        let log = beside(&home, &format!("rm -rf new; hsmd {command} {colliding}")).with_code(0).stderr;
        assert!(log.contains(&format!("warning: a running program also has {net}.2:{};", port + 1)), "{log}");

        let advised = format!("rm -r new; hsmd {command} {}", between(&log, "`", "`"));
        assert_eq!(beside(&home, &advised).with_code(0).stderr, "");
    }
}

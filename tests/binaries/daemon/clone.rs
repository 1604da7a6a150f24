//! `hsmd cluster clone` makes a clone whose configuration leads neither to its source nor to another clone.

use std::fs;

use hsmd::storage::directory::read_settings;
use testutils::cluster::{CO_PASSWORD, Cluster, PASSWORD, listed_users, unused_net};
use testutils::process::{Exited, run};
use testutils::slot::{unused_port, unused_ports};
use testutils::socket::listen;

use crate::hints::followed_hints::{between, shell};

/// Runs a line in the parent of the cluster's directory, whose name is `cluster`.
pub(crate) fn beside(cluster: &Cluster, line: &str) -> Exited {
    run(&mut shell(line, &cluster.path("..")), "")
}

/// Returns the HSMs of the cluster beside `home`, each as `NODE_ID HOST:PORT`.
pub(super) fn members(home: &Cluster, name: &str) -> Vec<String> {
    let members = read_settings(&home.path(&format!("../{name}/hsm0"))).unwrap().members;
    members.iter().map(|member| format!("{} {}:{}", member.node_id, member.hostname, member.port)).collect()
}

#[test]
fn the_printed_commands_reach_a_running_source_and_its_clone() {
    let east = Cluster::activated(2);
    let _east = east.run();
    east.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto123\ny\n")).with_code(0);

    for (source, nodes, hsms, first_node) in [("cluster", "", 4, 2), ("cluster/hsm1/", "--nodes 1", 3, 4)] {
        let (net, port) = unused_net();
        let line =
            format!("hsmd cluster clone {source} {nodes} --net {net}.0 --port {port} --dir 'west {hsms}'");
        let printed = beside(&east, &line).with_code(0).stdout;
        assert!(printed.contains(&format!("node ID {first_node} at {net}.1:{port}\n")), "{printed}");

        beside(&east, between(&printed, "Next: ", "\n")).with_code(0);
        let both = between(&printed, "While both clusters run:", "\n");
        let session = format!("{both} -c 'loginHSM CO admin {CO_PASSWORD}' -c listUsers -c compareHSM");
        let users = listed_users(&beside(&east, &session).with_code(0).stdout);
        assert_eq!(users, vec![["1 CO admin", "2 AU app_user", "3 CU alice"]; hsms]);
    }

    // No backup or key was written beside the three clusters.
    assert_eq!(fs::read_dir(east.path("..")).unwrap().count(), 3);
}

#[test]
fn the_printed_commands_reach_a_test_cluster_and_its_clone() {
    let home = Cluster::new(1);
    let (net, port) = unused_net();
    let script = format!(
        r#"hsmd cluster clone "$CLOUDHSM_CLUSTER_DIR" --net {net}.0 --port {port} --dir west > printed
           hsmd run west & trap "kill $!; wait" EXIT
           hsmd wait west
           eval "$(sed -n 's/While both clusters run://p' printed) -c listUsers""#
    );
    fs::write(home.path("../script"), script).unwrap();

    let session = beside(&home, "hsmd exec --nodes 1 -- sh -e script").with_code(0).stdout;

    assert_eq!(listed_users(&session).len(), 2, "{session}");
}

#[test]
fn the_default_net_is_not_the_sources_and_has_no_listener() {
    let home = Cluster::new(1);
    let port = unused_port();
    beside(&home, "hsmd cluster init --nodes 2 --net 127.0.2.100 --dir east").with_code(0);
    let _other_clone = listen(("127.0.3.9", port));

    beside(&home, &format!("hsmd cluster clone east --port {port} --first-node 7 --dir west")).with_code(0);

    assert_eq!(members(&home, "west"), [format!("7 127.0.4.1:{port}"), format!("8 127.0.4.2:{port}")]);
}

#[test]
fn a_clone_gets_another_port_if_another_address_does_not_keep_it_apart() {
    let (net, _) = unused_net();
    for (source, clone) in [
        ("cluster init --host hsm.example --nodes 2 --dir", ""),
        ("cluster init --host 10.0.2.1 --nodes 2 --dir", &format!("--net {net}.0")),
        ("cluster init --host localhost --nodes 2 --dir", "--host 127.0.0.1"),
        ("init --listen 0.0.0.0:2225", ""),
    ] {
        let home = Cluster::new(1);
        beside(&home, &format!("hsmd {source} east; hsmd cluster clone east {clone} --dir west"))
            .with_code(0);

        let members = members(&home, "west");
        assert!(members.iter().all(|member| !member.contains(":222")), "{source}: {members:?}");
    }
}

#[test]
fn named_addresses_that_lead_to_the_source_or_to_a_listener_are_refused() {
    let home = Cluster::new(2);
    let (net, port) = unused_net();
    let _other_clone = listen((format!("{net}.2"), port));
    let first = unused_ports(3);
    beside(&home, &format!("hsmd cluster init --host hsm.example --port {first} --dir shared")).with_code(0);

    for (arguments, reason) in [
        (format!("cluster --net {} --port {}", home.address(0), home.port), "may lead to the source"),
        (format!("cluster --host hsm.example --port {}", home.port), "may lead to the source"),
        (format!("shared/hsm0 --port {}", first + 2), "may lead to the source"),
        (format!("cluster --net {net}.0 --port {port}"), "is in use"),
    ] {
        let log = beside(&home, &format!("hsmd cluster clone {arguments} --dir west")).with_code(1).stderr;
        assert!(log.contains(reason), "{arguments}: {log}");
        assert!(!home.path("../west").exists());
    }
}

#[test]
fn a_source_that_is_ambiguous_damaged_or_uninitialized_is_refused() {
    let east = Cluster::activated(2);
    let script = format!("loginHSM CO admin {CO_PASSWORD}\nserver 1\ncreateUser CU alice crypto123\ny\n");
    let daemon = east.run();
    east.play(&format!("{script}server 0\ncreateUser CU bob crypto123\ny\n")).with_code(0);
    daemon.kill();
    fs::write(east.path("hsm0/cluster.crt"), "").unwrap();
    beside(&east, "hsmd cluster init --csr --nodes 1 --dir new").with_code(0);

    for (source, reason) in [
        ("cluster", "differ in alice(CU)"),
        ("cluster/hsm0", "cluster.crt is not a valid certificate"),
        ("new", "is not initialized"),
    ] {
        let log = beside(&east, &format!("hsmd cluster clone {source} --dir west")).with_code(1).stderr;
        assert!(log.contains(reason), "{log}");
    }

    beside(&east, "hsmd cluster clone cluster/hsm1 --dir west").with_code(0);
    assert_eq!(members(&east, "west").len(), 2);
}

/// Runs a command of `key_mgmt_util` as alice, on one HSM of a populated cluster without replication.
pub(crate) fn change_keys_on(cluster: &Cluster, node: usize, command: &str) {
    let config = cluster.console_with(&[&cluster.servers()[node]]).remove(1);
    let login = format!("loginHSM -u CU -s alice -p {PASSWORD}");
    // A deletion reports the members that it has missed.
    let code = command.starts_with("deleteKey").into();
    beside(cluster, &format!("key_mgmt_util '{config}' singlecmd {login} {command}")).with_code(code);
}

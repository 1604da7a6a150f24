//! A new cluster's user is told if its addresses are taken, or if its directory replaces an empty one to their cost.

use testutils::cluster::{Cluster, unused_net};
use testutils::needs;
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

#[test]
fn the_advised_addresses_are_not_those_of_a_stopped_cluster_beside_the_new_one() {
    let home = Cluster::new(1);
    let (net, port) = unused_net();
    let _listener = listen((format!("{net}.1"), port));
    let stopped = format!(
        "hsmd cluster clone cluster dr --port {port}; hsmd cluster init other --net 127.0.3.0 --port {port}
         hsmd init single --listen {net}.1:2225"
    );
    beside(&home, &stopped).with_code(0);

    for (command, advice) in [
        (format!("cluster init new --net {net}.0 --port {port}"), "--net 127.0.4.0".to_owned()),
        (format!("init new --listen {net}.1:{port}"), format!("--listen {net}.1:2325")),
    ] {
        let log = beside(&home, &format!("rm -rf new; hsmd {command}")).with_code(0).stderr;
        assert_eq!(between(&log, "`", "`").replace('\'', ""), advice);
    }
}

/// Returns the command that creates a cluster, on addresses where nothing listens.
fn init() -> String {
    format!("hsmd cluster init --nodes 1 --net {}.0", unused_net().0)
}

#[test]
fn an_empty_directory_that_cannot_be_replaced_gets_its_cause_and_a_subdirectory() {
    needs!("unshare");
    // In the second namespace, the user is not root, so the permissions apply.
    for (prepare, directory, cause) in [
        ("mount -t tmpfs tmpfs up/empty", "up/empty", "it is a mount point"),
        ("cd up/empty", ".", "the path is only a dot"),
        ("ln -s up/empty link", "link", "the path is a symbolic link"),
        ("ln -s up/empty link", "link/", "the path is a symbolic link"),
        ("chmod 555 up", "up/empty", "its parent does not allow that (Permission denied"),
    ] {
        let home = Cluster::new(1);
        let init = format!("unshare --user {}", init());
        let script = format!(
            r#"mkdir -p up/empty; trap "chmod 755 \"$PWD/up\"" EXIT; {prepare}
               log=$({init} {directory} 2>&1) && exit 9
               echo "$log" >&2; {init} "${{log##*such as }}"; test -d {directory}/cluster/hsm0"#
        );

        let log =
            beside(&home, &format!("unshare --map-root-user --mount sh -ec '{script}'")).with_code(0).stderr;

        assert!(log.contains(&format!("cannot be replaced with the new one, because {cause}")), "{log}");
    }
}

#[test]
fn an_absent_or_occupied_directory_keeps_its_plain_error() {
    let home = Cluster::new(1);
    beside(&home, "ln -s gone link; touch file").with_code(0);
    for (directory, error) in [
        ("link", "link: Not a directory\n"),
        ("file/", "exists and is not empty"),
        (".", "exists and is not empty"),
    ] {
        let log = beside(&home, &format!("{} {directory}", init())).with_code(1).stderr;
        assert!(log.contains(error), "{log}");
    }
}

#[test]
fn a_replaced_working_directory_is_entered_again() {
    let home = Cluster::new(1);
    let script = format!(
        r#"mkdir 'my cluster'; cd 'my cluster'; log=$({} "$PWD" 2>&1 > /dev/null)
           test ! -e hsm0; advice=${{log#*\`}}; eval "${{advice%\`}}"; test -d hsm0"#,
        init()
    );
    beside(&home, &script).with_code(0);

    let line = r#"mkdir kept; cd kept; cloudhsm_mgmt_util --dev 1 --dev-dir "$PWD" -c quit"#;
    assert!(beside(&home, line).with_code(0).stderr.contains("to enter it, run `cd "));
    assert_eq!(beside(&home, &format!("mkdir empty; {} empty", init())).with_code(0).stderr, "");
}

#[test]
fn root_is_told_how_to_give_a_replaced_directory_back() {
    let home = Cluster::new(1);
    // Only root can give a directory to another user, and nobody else gets the advice.
    let is_root = beside(&home, "mkdir theirs; chown 1234:5678 theirs").code == Some(0);

    let log = beside(&home, &format!("{} theirs", init())).with_code(0).stderr;

    assert_eq!(log.contains("chown"), is_root, "{log}");
    if is_root {
        let line = format!("{}; stat -c %u:%g theirs/hsm0/master.key", between(&log, "`", "`"));
        assert_eq!(beside(&home, &line).with_code(0).stdout, "1234:5678\n");
    }
}

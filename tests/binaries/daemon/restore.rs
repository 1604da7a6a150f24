//! `hsmd restore` brings a cluster back at its own addresses, and replaces nothing.

use hsmd::storage::directory::read_settings;
use testutils::cluster::{Cluster, unused_net};
use testutils::needs;
use testutils::slot::unused_ports;

use super::clone::{beside, members};

#[test]
fn the_restored_hsms_have_the_backups_addresses_and_new_node_ids() {
    let (net, _) = unused_net();
    let port = unused_ports(3);
    for addresses in [&format!("--net {net}.0"), "--host localhost", "--host hsm.example", "--host 10.0.2.1"]
    {
        let home = Cluster::new(1);
        let script = format!(
            "hsmd cluster init prod {addresses} --port {port}; hsmd cluster remove-member prod hsm1
             hsmd backup prod backup; hsmd cluster clone prod dr; hsmd restore new backup"
        );
        let ended = beside(&home, &script).with_code(0);

        assert_eq!(ended.stderr, "");
        assert!(ended.stdout.contains("\nprod has the same") && !ended.stdout.contains("dr has the same"));
        let earlier = members(&home, "prod");
        assert_eq!(
            members(&home, "new"),
            [format!("5{}", &earlier[0][1..]), format!("6{}", &earlier[1][1..])]
        );
        let listen = |hsm: &str| read_settings(&home.path("..").join(hsm)).unwrap().listen;
        assert_eq!(["new/hsm0", "new/hsm1"].map(listen), ["prod/hsm0", "prod/hsm2"].map(listen));
    }
}

#[test]
fn the_printed_steps_replace_a_cluster_behind_a_link_and_keep_its_files() {
    const BACKUP: &str = "link/backup --key-file 'link/its key'";
    let mut cluster = Cluster::populated(1);
    beside(&cluster, &format!("ln -s cluster link; mkdir cluster.old1; hsmd backup link {BACKUP} --new-key"))
        .with_code(0);
    cluster.apply(&["loginHSM CO admin password1", "changePswd CU alice changed123"]);
    let log = beside(&cluster, &format!("hsmd restore new {BACKUP}")).with_code(1).stderr;
    assert!(log.contains("is in use") && !cluster.path("../new").exists(), "{log}");

    let log = beside(&cluster, &format!("hsmd restore link {BACKUP}")).with_code(1).stderr;
    beside(&cluster, log.split('`').nth(1).unwrap()).with_code(0);
    let restored = beside(&cluster, log.split_once("and then run:").unwrap().1).with_code(0);

    assert_eq!(restored.stderr, "");
    assert!(restored.stdout.contains("private key is not restored"), "{}", restored.stdout);
    assert!(restored.stdout.contains("Restart any application"), "{}", restored.stdout);
    assert!(cluster.path("../cluster.old2/owner/customerCA.key").exists());
    cluster.start(0);
    cluster.apply(&["loginHSM CU alice password1", "getKeyInfo 6"]);
    assert!(beside(&cluster, "hsmd status link").with_code(0).stdout.contains("running"));
}

#[test]
fn relatives_count_beside_a_link_and_beside_its_target() {
    let home = Cluster::new(1);
    let (net, port) = unused_net();
    let script = format!(
        "hsmd cluster init disk/prod --nodes 1 --net {net}.0 --port {port}; ln -s disk/prod prod; hsmd backup prod b
         hsmd cluster clone prod disk/one; hsmd cluster clone prod two; hsmd cluster clone prod/hsm0 far/three
         hsmd restore prod b 2>&1 | tail -n 2 | sh -e"
    );

    beside(&home, &script).with_code(0);

    let nodes = ["disk/one", "two", "far/three", "prod"].map(|name| members(&home, name)[0][..1].to_owned());
    assert_eq!(nodes, ["1", "2", "3", "3"]);
}

#[test]
fn members_with_one_port_never_listen_on_all_interfaces() {
    let home = Cluster::new(1);
    let port = unused_ports(2);
    let script = format!(
        "hsmd cluster init prod --nodes 2 --net 10.0.2.0 --port {port}
         hsmd cluster add-member prod --host hsm.example --port {}
         hsmd backup prod/hsm2 b; hsmd restore new b",
        port + 1
    );

    beside(&home, &script).with_code(0);

    let listen =
        |number| read_settings(&home.path(&format!("../new/hsm{number}"))).unwrap().listen.ip().to_string();
    assert_eq!([0, 1, 2].map(listen), ["10.0.2.1", "10.0.2.2", "0.0.0.0"]);
}

#[test]
fn only_an_absent_or_empty_directory_is_filled() {
    let home = Cluster::new(1);
    beside(&home, "hsmd backup cluster backup; mkdir -p empty full/hsm1; ln -s gone link").with_code(0);
    for (directory, code) in [("empty", 0), ("link/", 0), ("full", 1), ("cluster/hsm1", 2)] {
        let log = beside(&home, &format!("hsmd restore {directory} backup")).with_code(code).stderr;
        assert!(!log.contains("mv "), "{log}");
        assert_eq!(home.path(&format!("../{directory}/hsm0")).exists(), code == 0, "{directory}");
    }
}

#[test]
fn a_backup_with_an_invalid_certificate_is_restored_with_a_warning() {
    let home = Cluster::new(1);
    beside(&home, "echo > cluster/hsm0/customerCA.crt; hsmd backup cluster backup").with_code(1);
    for line in ["hsmd restore one backup", "hsmd cluster init two --from-backup backup"] {
        assert!(beside(&home, line).with_code(0).stderr.contains("needs a repair"), "{line}");
    }
}

#[test]
fn hsms_on_one_host_keep_the_interface_that_the_operator_chose() {
    let port = unused_ports(2);
    for (host, interface) in [("hsm.example", "127.0.0.1"), ("127.0.0.1", "0.0.0.0")] {
        let home = Cluster::new(1);
        let script = format!(
            "hsmd cluster init prod --nodes 2 --host {host} --port {port}
             sed -Ei '/listen/s/[0-9.]+:/{interface}:/' prod/hsm?/hsmd.json
             hsmd backup prod b; hsmd restore new b"
        );

        beside(&home, &script).with_code(0);

        for number in [0, 1] {
            let listen = read_settings(&home.path(&format!("../new/hsm{number}"))).unwrap().listen;
            assert_eq!(listen.to_string(), format!("{interface}:{}", port + number));
        }
    }
}

#[test]
fn beside_its_running_cluster_a_restoration_advises_a_command_that_collides_with_nothing() {
    let (net, _) = unused_net();
    for (addresses, options, first_member) in [
        (format!("--net {net}.0"), "", "4 127.0."),
        (format!("--host {net}.9"), "--first-node 70", &format!("70 {net}.9:")),
    ] {
        let home = Cluster::new(1);
        let script = format!(
            "hsmd cluster init prod --nodes 2 {addresses} --port {port}; hsmd start prod
             hsmd cluster clone prod dr --port {port}; hsmd backup prod 'my backup' --key-file 'its key' --new-key
             hsmd restore 'the copy' 'my backup' --key-file 'its key' {options}",
            port = unused_ports(2)
        );
        let log = beside(&home, &script).with_code(1).stderr;

        let created = beside(&home, log.lines().last().unwrap()).with_code(0);

        assert_eq!(created.stderr, "", "{log}");
        let members = members(&home, "the copy");
        assert!(members.len() == 2 && members[0].starts_with(first_member), "{members:?}");
    }
}

#[test]
fn the_advised_clone_listens_on_all_interfaces_only_for_the_same_clients_as_its_source() {
    needs!("unshare", "ip");
    for (create, expected) in [
        ("cluster init prod --host hsm.example", "0.0.0.0:2325"),
        ("cluster init prod --host localhost", "127.0.0.1:2325"),
        ("init prod", "127.0.2.1:2225"),
        ("init prod --listen 10.0.2.9:2225", "127.0.2.1:2225"),
        ("init prod --listen 0.0.0.0:2225", "127.0.2.1:2325"),
    ] {
        let home = Cluster::new(1);
        let script = format!(
            "PATH=$PATH:/usr/sbin; ip link set lo up; ip address add 10.0.2.9/32 dev lo
             hsmd {create}; hsmd start prod; hsmd backup prod b
             hsmd restore new b 2>&1 | tail -n 1 | sh -e; hsmd start new"
        );

        beside(&home, &format!("unshare --map-root-user --net sh -ec '{script}'")).with_code(0);

        assert_eq!(
            read_settings(&home.path("../new/hsm0")).unwrap().listen.to_string(),
            expected,
            "{create}"
        );
    }
}

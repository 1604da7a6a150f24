//! A client serves one cluster, whatever answers at the addresses that it knows.

use std::fs;

use serde_json::{Value, json};
use testutils::cluster::{Cluster, listed_users};
use testutils::process::{Process, hsmd, kmu, run, utf8};

use super::{ADMIN, ALICE, Fixture};
use crate::daemon::zeroize::reissue;

const CREATE: &str = "user create --username carol --role crypto-user --password crypto12";

fn clone_of(cluster: &Cluster) -> Cluster {
    let backup = cluster.path("backup");
    run(&mut hsmd(&["backup", utf8(&cluster.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
    Cluster::clone_of(&backup, 1)
}

/// Returns a cluster with a key of its own, the same admin password, and a certificate of the same CA.
fn sister_of(cluster: &Cluster) -> Cluster {
    let sister = Cluster::activated(1);
    reissue(&sister.path("hsm0"), &cluster.path(""), "owner/customerCA.key");
    sister
}

fn run_at(cluster: &Cluster, host: &str, port: u16) -> Process {
    let address = format!("{host}:{port}");
    let daemon = Process::start(&mut hsmd(&["run", utf8(&cluster.path("hsm0")), "--listen", &address]));
    daemon.wait_until_ready();
    daemon
}

#[test]
fn a_list_with_two_clusters_is_refused_by_every_client_but_the_management_console() {
    for other in [clone_of, sister_of] {
        let (fixture, mut members) = Fixture::with_separate_hsms(2);
        let cluster = &fixture.cluster;
        cluster.move_configs_out();
        let other = other(cluster);
        members.pop();
        let _other = run_at(&other, &cluster.address(1), cluster.port);
        for _order in 0..2 {
            for command in [CREATE, "user list", "cluster hsm-info"] {
                let error = fixture.expect_error(ADMIN, &Vec::from_iter(command.split(' ')));
                assert!(error.contains("belong to different clusters"), "{command}: {error}");
            }
            let error = run(&mut kmu(&[utf8(&cluster.config())]), "listUsers\n").with_code(255).stdout;
            assert!(error.contains("belong to different clusters"), "{error}");
            let users = listed_users(&cluster.play("listUsers\n").with_code(0).stdout);
            assert_eq!(users.len(), 2);
            assert!(!users.concat().concat().contains("carol"), "{users:?}");
            cluster.write_servers(&Vec::from_iter(cluster.servers().into_iter().rev()));
            cluster.configure_applications(|cluster| cluster["servers"].as_array_mut().unwrap().reverse());
        }
    }
}

#[test]
fn another_cluster_that_takes_the_address_of_a_member_later_gets_no_request() {
    for other in [clone_of, sister_of] {
        let (fixture, mut members) = Fixture::with_separate_hsms(2);
        let cluster = &fixture.cluster;
        cluster.move_configs_out();
        let other = other(cluster);
        let mut session = fixture.session();
        session.log_in(ADMIN);
        let mut key_tool = Process::start(&mut kmu(&[utf8(&cluster.config())]));
        key_tool.wait_for("Command:");
        members.pop();
        let impostor = run_at(&other, &cluster.address(1), cluster.port);
        let error = session.expect_error(CREATE);
        assert!(error.contains("of another cluster is at this address"), "{error}");
        key_tool.send(&format!("loginHSM -u CU -s {} -p {}\n", ALICE.1, ALICE.2));
        key_tool.wait_for("Node id 1 and err state 0x30000085");
        let audit = run(&mut hsmd(&["audit", utf8(&other.path("hsm0"))]), "").with_code(0).stdout;
        let since_start = audit.rsplit("CN_CHANGE_PSWD").next().unwrap();
        assert!(!since_start.contains("CN_LOGIN"), "{since_start}");
        drop(impostor);
        let _member = cluster.run_hsm(1);
        assert_eq!(session.expect_ok(CREATE), json!({ "username": "carol", "role": "crypto-user" }));
    }
}

#[test]
fn a_bundle_replaces_that_of_another_cluster_with_a_warning() {
    let cluster = Cluster::new(1);
    let out = cluster.path("bundle");
    let bundle = |cluster: &Cluster, options: &[&str]| {
        run(
            hsmd(&["cluster", "bundle", "--dir", utf8(&cluster.path("")), "--out", utf8(&out)]).args(options),
            "",
        )
    };
    let content = || ["customerCA.crt", "cloudhsm-cli.cfg"].map(|name| fs::read(out.join(name)).unwrap());
    for (other, file) in [(Cluster::new(1), "customerCA.crt"), (clone_of(&cluster), "cloudhsm_mgmt_util.cfg")]
    {
        assert_eq!(bundle(&cluster, &["--force"]).with_code(0).stderr, "");
        assert_eq!(bundle(&cluster, &[]).with_code(0).stderr, "");
        let warning = bundle(&other, &[]).with_code(0).stderr;
        assert!(warning.contains(&format!("{file}: belongs to another cluster")), "{warning}");
        let config: Value = serde_json::from_slice(&content()[1]).unwrap();
        assert_eq!(config["clusters"][0]["cluster"]["servers"][0]["hostname"], other.address(0));
    }
}

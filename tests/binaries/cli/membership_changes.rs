//! `hsmd cluster add-member` and `remove-member`, while clients use the cluster.

use std::fs;

use testutils::cluster::{Cluster, listed_users};
use testutils::environment::clean_command;
use testutils::process::{Exited, Process, hsmd, run, utf8, wait_until};

use super::{ADMIN, ALICE, Fixture};
use crate::consistency::replication::{key_listings, keys_of, run_as_co};

const AES: &str = "key generate-symmetric aes --key-length-bytes 32 --label";

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn change(cluster: &Cluster, line: &str) -> Exited {
    run(hsmd(&["cluster"]).args(words(line)).args(["--dir", utf8(&cluster.path(""))]), "")
}

fn hsms(fixture: &Fixture) -> usize {
    fixture.expect_ok(ALICE, &words("cluster hsm-info"))["hsms"].as_array().unwrap().len()
}

#[test]
fn a_dead_member_is_replaced_while_the_cluster_and_its_clients_run() {
    let cluster = Cluster::activated(3);
    cluster.set_replication_interval(Some(1));
    let fixture = Fixture { _daemon: cluster.run_hsm(0), cluster, home: tempfile::tempdir().unwrap() };
    let cluster = &fixture.cluster;
    let dead = cluster.run_hsm(1);
    let third = cluster.run_hsm(2);
    run_as_co(cluster, "createUser CU alice crypto123\ny").with_code(0);
    let mut alice = fixture.session();
    alice.log_in(ALICE);
    ["a", "b", "c", "d"].iter().for_each(|label| drop(alice.expect_ok(&format!("{AES} {label}"))));
    assert!(change(cluster, "remove-member hsm1").with_code(1).stderr.contains("is running"));
    dead.kill();
    fs::remove_dir_all(cluster.path("hsm1")).unwrap();
    assert!(alice.expect_error("key delete --filter attr.label=a").starts_with("Done on 2 of 3"));

    change(cluster, "remove-member hsm1").with_code(0);
    alice.expect_ok("key delete --filter attr.label=b");
    assert_eq!(hsms(&fixture), 2);

    let added = change(cluster, "add-member").with_code(0).stdout;
    assert!(added.contains(&format!("hsm3 at {}:{}", cluster.address(3), cluster.port)), "{added}");
    let create = words("user create --username bob --role crypto-user --password crypto123");
    assert!(
        fixture.expect_error(ADMIN, &create).starts_with("Nothing was changed"),
        "it would miss the new HSM"
    );
    alice.expect_error("key delete --filter attr.label=c");
    alice.expect_ok(&format!("{AES} late"));
    let new = cluster.run_hsm(3);
    cluster.play("server 2\nloginHSM PRECO admin password\n").with_code(1);
    fixture.expect_ok(ADMIN, &create);
    wait_until(|| keys_of(&key_listings(cluster)) == ["9(o),10(o)"; 3]);
    assert_eq!(alice.expect_ok(&format!("{AES} e"))["key"]["key-info"]["cluster-coverage"], "full");
    run_as_co(cluster, "compareHSM").with_code(0);

    let Fixture { cluster, home, _daemon: first } = fixture;
    drop((first, third, new));
    let fixture = Fixture { _daemon: cluster.run(), cluster, home };
    assert_eq!(hsms(&fixture), 3);
}

#[test]
fn a_removed_hsm_that_comes_back_is_no_member() {
    let (fixture, mut others) = Fixture::with_separate_hsms(3);
    let cluster = &fixture.cluster;
    let old_config = fs::read(cluster.path("cloudhsm-pkcs11.cfg")).unwrap();
    others.pop();
    // The copy stands for an HSM on another host, which the removal does not reach.
    run(clean_command("cp").arg("-a").args([cluster.path("hsm2"), cluster.path("elsewhere")]), "")
        .with_code(0);
    let removed = change(cluster, "remove-member hsm2").with_code(0).stdout;
    assert!(removed.contains("hsm2.removed"), "{removed}");
    change(cluster, "remove-member hsm2").with_code(0);
    fs::write(cluster.path("cloudhsm-pkcs11.cfg"), old_config).unwrap();
    let start = |name| {
        let daemon = Process::start(&mut hsmd(&["run", utf8(&cluster.path(name))]));
        daemon.wait_until_ready();
        daemon
    };
    let unaware = start("elsewhere");
    assert_eq!(hsms(&fixture), 2);
    drop(unaware);
    let _kept = start("hsm2.removed");
    assert!(fixture.expect_error(ALICE, &words("key list")).contains("belong to different clusters"));
}

#[test]
fn a_new_member_never_has_the_node_id_of_an_earlier_one_and_the_clients_keep_their_settings() {
    let cluster = Cluster::activated(2);
    cluster.configure_applications(|cluster| cluster["options"]["failover_timeout_ms"] = 7000.into());
    for (line, code, printed) in [
        ("remove-member hsm7", 1, "hsm7 is not a member; the members are hsm0, hsm1"),
        ("remove-member hsm1", 0, "One HSM is left"),
        ("remove-member hsm0", 1, "hsm0 is the last member"),
        ("add-member --node-id 1", 1, "the node ID must be 2 to"),
        ("add-member", 0, "hsm2 at"),
        ("remove-member hsm1", 0, "hsm1.removed"),
        ("remove-member hsm0", 0, "hsm0.removed"),
        ("add-member --node-id 40", 0, "hsm3 at"),
    ] {
        let Exited { stdout, stderr, .. } = change(&cluster, line).with_code(code);
        assert!(format!("{stdout}{stderr}").contains(printed), "{line}: {stdout}{stderr}");
    }
    let settings: serde_json::Value =
        serde_json::from_slice(&fs::read(cluster.path("hsm2/hsmd.json")).unwrap()).unwrap();
    assert_eq!([&settings["members"][0]["node_id"], &settings["members"][1]["node_id"]], [2, 40]);
    cluster.configure_applications(|cluster| {
        assert_eq!(cluster["options"]["failover_timeout_ms"], 7000);
        assert_eq!(cluster["servers"].as_array().unwrap().len(), 2);
    });
    let daemon = cluster.run();
    assert_eq!(
        listed_users(&run_as_co(&cluster, "listUsers").with_code(0).stdout),
        [["1 CO admin", "2 AU app_user"]; 2]
    );
    drop(daemon);
    fs::remove_dir_all(cluster.path("hsm3")).unwrap();
    let lost = run(&mut hsmd(&["run", utf8(&cluster.path(""))]), "").with_code(1).stderr;
    assert!(lost.contains("hsm3 is missing"), "{lost}");
}

#[test]
fn members_that_disagree_about_users_need_a_choice() {
    let cluster = Cluster::activated(2);
    let daemon = cluster.run();
    run_as_co(&cluster, "server 1\ncreateUser CU alice crypto12\ny\nserver 0\ncreateUser CU bob crypto12\ny")
        .with_code(0);
    let before = fs::read(cluster.path("hsm0/hsmd.json")).unwrap();
    assert!(change(&cluster, "add-member").with_code(1).stderr.contains("differ in "));
    let outsider = Cluster::activated(1);
    let foreign = change(&cluster, &format!("add-member --member {}", utf8(&outsider.path("hsm0"))));
    assert!(foreign.with_code(1).stderr.contains("belongs to another cluster"));
    assert_eq!(fs::read(cluster.path("hsm0/hsmd.json")).unwrap(), before);
    change(&cluster, &format!("add-member --member {}", utf8(&cluster.path("hsm1")))).with_code(0);
    let _new = cluster.run_hsm(2);
    let users = listed_users(&cluster.play("listUsers\n").with_code(0).stdout);
    assert_eq!(users.iter().map(Vec::len).collect::<Vec<_>>(), [3, 3, 3]);
    assert!(users[2] == users[1] && users[2] != users[0], "{users:?}");
    drop(daemon);
}

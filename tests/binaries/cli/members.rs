//! Clusters whose HSMs are not all configured, not all running, or in use by other clients.

use std::{fs, thread};

use serde_json::json;
use testutils::cluster::{Cluster, listed_users};
use testutils::process::{Process, hsmd, run, utf8};

use super::{ADMIN, ALICE, BOB, Fixture};
use crate::consistency::replication::run_as_co;

const AES: &str = "key generate-symmetric aes --key-length-bytes 32 --label";

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn configure_hosts(fixture: &Fixture, hosts: &[String]) {
    let servers: Vec<_> =
        hosts.iter().map(|host| json!({ "hostname": host, "port": fixture.cluster.port })).collect();
    fixture.cluster.configure_applications(|cluster| cluster["servers"] = servers.into());
}

#[test]
fn one_address_leads_to_all_members_and_one_hsm_counts_once() {
    let (fixture, others) = Fixture::with_separate_hsms(3);
    // List one HSM twice, and add a stale address.
    let first = fixture.cluster.address(0);
    configure_hosts(&fixture, &[format!("::ffff:{first}"), fixture.cluster.address(9), first]);
    assert_eq!(fixture.expect_ok(ALICE, &words("cluster hsm-info"))["hsms"].as_array().unwrap().len(), 3);
    assert_eq!(
        fixture.expect_ok(ALICE, &words(&format!("{AES} a")))["key"]["key-info"]["cluster-coverage"],
        "full"
    );
    fixture.expect_ok(ADMIN, &words("user delete --username bob --role crypto-user"));
    run_as_co(&fixture.cluster, "compareHSM").with_code(0);
    drop(others);
    assert!(fixture.expect_error(ALICE, &words(&format!("{AES} b"))).contains("at least 2 HSMs"));
    assert_eq!(fixture.expect_ok(ALICE, &words("key list"))["total_key_count"], 1);
}

#[test]
fn a_clone_at_the_address_of_a_member_is_not_taken_for_it() {
    let (fixture, others) = Fixture::with_separate_hsms(2);
    drop(others);
    fixture.cluster.move_configs_out();
    configure_hosts(&fixture, &[fixture.cluster.address(0)]);
    let backup = fixture.cluster.path("backup");
    let address = format!("{}:{}", fixture.cluster.address(1), fixture.cluster.port);
    run(&mut hsmd(&["backup", utf8(&fixture.cluster.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
    let clone = Cluster::clone_of(&backup, 1);
    let daemon = Process::start(&mut hsmd(&["run", utf8(&clone.path("hsm0")), "--listen", &address]));
    daemon.wait_until_ready();
    let error = fixture.expect_error(ADMIN, &words("user delete --username bob --role crypto-user"));
    assert!(error.contains("of another cluster is at this address"), "{error}");
}

#[test]
fn no_change_that_would_miss_an_hsm_is_a_success() {
    let (fixture, mut others) = Fixture::with_separate_hsms(3);
    let ca = fs::canonicalize("tests/keys/version_1/ca.crt").unwrap();
    fixture.expect_ok(ADMIN, &["cluster", "mtls", "register-trust-anchor", "--path", utf8(&ca)]);
    fixture.expect_ok(ALICE, &words(&format!("{AES} a --share-crypto-users bob")));
    others.pop();
    let deregister = "cluster mtls deregister-trust-anchor --certificate-reference 1";
    for change in [
        deregister,
        "user change-password --username bob --role crypto-user --password another12",
        "quorum token-sign set-quorum-value --service user --value 2",
    ] {
        assert!(fixture.expect_error(ADMIN, &words(change)).starts_with("Nothing was changed"), "{change}");
    }
    let unshare = words("key unshare --filter attr.label=a --username bob --role crypto-user");
    assert!(fixture.expect_error(ALICE, &unshare).starts_with("Done on 2 of 3 HSMs only"));
    assert!(
        fixture
            .expect_error(ADMIN, &words(&format!("{deregister} --allow-unreachable")))
            .starts_with("Done on 2 of 3")
    );
    let mut create = fixture.program(&words(&format!("{AES} late")));
    create.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", format!("{}:{}", ALICE.1, ALICE.2));
    let warning = run(&mut create, "").with_code(0).stderr;
    assert!(warning.contains("server 2(") && warning.contains("lacks the new key"), "{warning}");
    others.push(fixture.cluster.run_hsm(2));
    fixture.expect_ok(ALICE, &unshare);
    fixture.expect_ok(ALICE, &words("key delete --filter attr.label=late"));
    assert_eq!(fixture.expect_ok(BOB, &words("key list"))["total_key_count"], 0);
    let compared = run_as_co(&fixture.cluster, "compareHSM").with_code(4).stdout;
    assert!(
        compared.contains("Trust anchor 0x01: missing on servers 0,1; content B on server 2\n"),
        "{compared}"
    );
    fixture.expect_ok(ADMIN, &words(deregister));
    let create = |name| format!("createUser CU {name} crypto12\ny\n");
    run_as_co(
        &fixture.cluster,
        &format!("server 2\n{}deleteUser CU x\nexit\n{}", create("x"), create("eve")),
    )
    .with_code(0);
    let compared = run_as_co(&fixture.cluster, "compareHSM").with_code(0).stdout;
    assert!(compared.contains("User ID of eve(CU): 5 on servers 0,1; 6 on server 2\n"), "{compared}");
}

#[test]
fn only_the_key_that_the_whole_filter_names_is_deleted() {
    let fixture = Fixture::new(2);
    let store = fixture.cluster.path("hsm0/hsm.redb");
    let older = fs::read(&store).unwrap();
    fixture.expect_ok(ALICE, &words(&format!("{AES} b")));
    assert_eq!(
        fixture.expect_error(ALICE, &words("key delete --filter attr.label=nosuch attr.label=b")),
        "No key matches the filter"
    );
    // The restored HSM assigns the handle of b again.
    let Fixture { cluster, home, _daemon: daemon } = fixture;
    drop(daemon);
    fs::write(store, older).unwrap();
    cluster
        .configure_applications(|cluster| cluster["options"]["disable_key_availability_check"] = true.into());
    let fixture = Fixture { _daemon: cluster.run(), cluster, home };
    let twin = fixture.expect_ok(ALICE, &words(&format!("{AES} a")))["key"]["key-reference"].clone();
    fixture.expect_ok(ALICE, &words("key delete --filter attr.label=a"));
    assert_eq!(
        fixture.expect_ok(ALICE, &words("key list"))["matched_keys"],
        json!([{ "key-reference": twin, "attributes": { "label": "b" } }])
    );
}

#[test]
fn a_session_key_that_becomes_a_token_key_is_on_all_hsms_at_once() {
    let fixture = Fixture::new(3);
    let mut session = fixture.session();
    session.log_in(ALICE);
    session.expect_ok(&format!("{AES} a --session"));
    session.expect_ok("key set-attribute --filter attr.label=a --name token --value true");
    assert!(run_as_co(&fixture.cluster, "compareHSM").with_code(0).stdout.contains("1 key are the same"));
}

#[test]
fn concurrent_changes_from_both_consoles_have_one_order() {
    let (fixture, _others) = Fixture::with_separate_hsms(3);
    thread::scope(|scope| {
        for client in 0..2 {
            let mut new = fixture.session();
            let mut old = fixture.cluster.logged_in();
            new.log_in(ADMIN);
            scope.spawn(move || {
                for count in 0..20 {
                    new.expect_ok(&format!(
                        "user create --username new{client}_{count} --role crypto-user --password crypto12"
                    ));
                }
            });
            scope.spawn(move || {
                for count in 0..20 {
                    assert_eq!(
                        old.command(&format!("createUser CU old{client}_{count} crypto12\ny"))
                            .matches("success")
                            .count(),
                        3
                    );
                }
            });
        }
    });
    let users = listed_users(&fixture.cluster.play("listUsers\n").stdout);
    assert_eq!((users[0].len(), &users[1], &users[2]), (84, &users[0], &users[0]));
}

#[test]
fn a_list_skips_keys_that_vanish_meanwhile() {
    let fixture = Fixture::new(2);
    let mut deleter = fixture.session();
    let mut lister = fixture.session();
    deleter.log_in(ALICE);
    lister.log_in(ALICE);
    (0..40).for_each(|count| drop(deleter.expect_ok(&format!("{AES} k{count}"))));
    let deleting = thread::spawn(move || {
        (0..40)
            .rev()
            .for_each(|count| drop(deleter.expect_ok(&format!("key delete --filter attr.label=k{count}"))));
    });
    while !deleting.is_finished() {
        for how in ["", "--verbose", "--filter attr.sign=true"] {
            lister.expect_ok(&format!("key list --max-items 40 {how}"));
        }
    }
    deleting.join().unwrap();
    assert_eq!(lister.expect_ok("key list")["total_key_count"], 0);
}

#[test]
fn the_audit_log_names_both_handles_of_a_new_pair() {
    let fixture = Fixture::new(1);
    fixture.expect_ok(
        ALICE,
        &words("key generate-asymmetric-pair ec --curve secp256r1 --public-label a --private-label b"),
    );
    let log = run(&mut hsmd(&["audit", utf8(&fixture.cluster.path("hsm0"))]), "").with_code(0).stdout;
    let record = log.split("Opcode : ").find(|record| record.starts_with("CN_GENERATE_KEY_PAIR")).unwrap();
    assert!(record.contains("Priv/Secret Key Handle : 7\nPublic Key Handle : 6\n"), "{log}");
}

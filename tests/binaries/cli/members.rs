//! A cluster whose HSMs are not all configured, not all there, or used by others at the same time.

use std::{fs, thread};

use serde_json::json;
use testutils::cluster::{Cluster, listed_users};
use testutils::process::{Process, hsmd, run, utf8};

use super::{ADMIN, ALICE, BOB, Desk};
use crate::replication::officer;

const AES: &str = "key generate-symmetric aes --key-length-bytes 32 --label";

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn name_only(desk: &Desk, hosts: &[String]) {
    let servers: Vec<_> =
        hosts.iter().map(|host| json!({ "hostname": host, "port": desk.cluster.port })).collect();
    desk.cluster.configure_applications(|cluster| cluster["servers"] = servers.into());
}

#[test]
fn one_address_leads_to_all_members_and_one_hsm_counts_once() {
    let (desk, others) = Desk::apart(3);
    // Twice, and an address that is out of date.
    let first = desk.cluster.address(0);
    name_only(&desk, &[format!("::ffff:{first}"), desk.cluster.address(9), first]);
    assert_eq!(desk.done(ALICE, &words("cluster hsm-info"))["hsms"].as_array().unwrap().len(), 3);
    assert_eq!(desk.done(ALICE, &words(&format!("{AES} a")))["key"]["key-info"]["cluster-coverage"], "full");
    desk.done(ADMIN, &words("user delete --username bob --role crypto-user"));
    officer(&desk.cluster, "compareHSM").with_code(0);
    drop(others);
    assert!(desk.refused(ALICE, &words(&format!("{AES} b"))).contains("at least 2 HSMs"));
    assert_eq!(desk.done(ALICE, &words("key list"))["total_key_count"], 1);
}

#[test]
fn a_clone_at_the_address_of_a_member_is_not_taken_for_it() {
    let (desk, others) = Desk::apart(2);
    drop(others);
    name_only(&desk, &[desk.cluster.address(0)]);
    let (backup, address) =
        (desk.cluster.path("backup"), format!("{}:{}", desk.cluster.address(1), desk.cluster.port));
    run(&mut hsmd(&["backup", utf8(&desk.cluster.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
    let clone = Cluster::clone_of(&backup, 1);
    let daemon = Process::start(&mut hsmd(&["run", utf8(&clone.path("hsm0")), "--listen", &address]));
    daemon.wait_for_log("ready");
    let refused = desk.refused(ADMIN, &words("user delete --username bob --role crypto-user"));
    assert!(refused.contains("of another cluster is at this address"), "{refused}");
}

#[test]
fn no_change_that_would_miss_an_hsm_is_a_success() {
    let (desk, mut others) = Desk::apart(3);
    let ca = fs::canonicalize("tests/keys/version_1/ca.crt").unwrap();
    desk.done(ADMIN, &["cluster", "mtls", "register-trust-anchor", "--path", utf8(&ca)]);
    desk.done(ALICE, &words(&format!("{AES} a --share-crypto-users bob")));
    others.pop();
    let deregister = "cluster mtls deregister-trust-anchor --certificate-reference 1";
    for change in [
        deregister,
        "user change-password --username bob --role crypto-user --password another12",
        "quorum token-sign set-quorum-value --service user --value 2",
    ] {
        assert!(desk.refused(ADMIN, &words(change)).starts_with("Nothing was changed"), "{change}");
    }
    let unshare = words("key unshare --filter attr.label=a --username bob --role crypto-user");
    assert!(desk.refused(ALICE, &unshare).starts_with("Done on 2 of 3 HSMs only"));
    assert!(
        desk.refused(ADMIN, &words(&format!("{deregister} --allow-unreachable")))
            .starts_with("Done on 2 of 3")
    );
    let mut create = desk.program(&words(&format!("{AES} late")));
    create.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", format!("{}:{}", ALICE.1, ALICE.2));
    let warning = run(&mut create, "").with_code(0).stderr;
    assert!(warning.contains("server 2(") && warning.contains("lacks the new key"), "{warning}");
    others.push(desk.cluster.run_hsm(2));
    desk.done(ALICE, &unshare);
    desk.done(ALICE, &words("key delete --filter attr.label=late"));
    assert_eq!(desk.done(BOB, &words("key list"))["total_key_count"], 0);
    let compared = officer(&desk.cluster, "compareHSM").with_code(4).stdout;
    assert!(
        compared.contains("Trust anchor 0x01: missing on servers 0,1; content B on server 2\n"),
        "{compared}"
    );
    desk.done(ADMIN, &words(deregister));
    let create = |name| format!("createUser CU {name} crypto12\ny\n");
    officer(&desk.cluster, &format!("server 2\n{}deleteUser CU x\nexit\n{}", create("x"), create("eve")))
        .with_code(0);
    let compared = officer(&desk.cluster, "compareHSM").with_code(0).stdout;
    assert!(compared.contains("User ID of eve(CU): 5 on servers 0,1; 6 on server 2\n"), "{compared}");
}

#[test]
fn only_the_key_that_the_whole_filter_names_is_deleted() {
    let desk = Desk::new(2);
    let store = desk.cluster.path("hsm0/hsm.redb");
    let older = fs::read(&store).unwrap();
    desk.done(ALICE, &words(&format!("{AES} b")));
    assert_eq!(
        desk.refused(ALICE, &words("key delete --filter attr.label=nosuch attr.label=b")),
        "No key matches the filter"
    );
    // The restored HSM assigns the handle of b again.
    let Desk { cluster, home, _daemon: daemon } = desk;
    drop(daemon);
    fs::write(store, older).unwrap();
    cluster
        .configure_applications(|cluster| cluster["options"]["disable_key_availability_check"] = true.into());
    let desk = Desk { _daemon: cluster.run(), cluster, home };
    let twin = desk.done(ALICE, &words(&format!("{AES} a")))["key"]["key-reference"].clone();
    desk.done(ALICE, &words("key delete --filter attr.label=a"));
    assert_eq!(
        desk.done(ALICE, &words("key list"))["matched_keys"],
        json!([{ "key-reference": twin, "attributes": { "label": "b" } }])
    );
}

#[test]
fn a_session_key_that_becomes_a_token_key_is_on_all_hsms_at_once() {
    let desk = Desk::new(3);
    let mut session = desk.session();
    session.log_in(ALICE);
    session.done(&format!("{AES} a --session"));
    session.done("key set-attribute --filter attr.label=a --name token --value true");
    assert!(officer(&desk.cluster, "compareHSM").with_code(0).stdout.contains("1 key are the same"));
}

#[test]
fn concurrent_changes_from_both_consoles_have_one_order() {
    let (desk, _others) = Desk::apart(3);
    thread::scope(|scope| {
        for client in 0..2 {
            let (mut new, mut old) = (desk.session(), desk.cluster.logged_in());
            new.log_in(ADMIN);
            scope.spawn(move || {
                for count in 0..20 {
                    new.done(&format!(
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
    let users = listed_users(&desk.cluster.play("listUsers\n").stdout);
    assert_eq!((users[0].len(), &users[1], &users[2]), (84, &users[0], &users[0]));
}

#[test]
fn a_list_skips_keys_that_vanish_meanwhile() {
    let desk = Desk::new(2);
    let (mut deleter, mut lister) = (desk.session(), desk.session());
    deleter.log_in(ALICE);
    lister.log_in(ALICE);
    (0..40).for_each(|count| drop(deleter.done(&format!("{AES} k{count}"))));
    let deleting = thread::spawn(move || {
        (0..40)
            .rev()
            .for_each(|count| drop(deleter.done(&format!("key delete --filter attr.label=k{count}"))));
    });
    while !deleting.is_finished() {
        for how in ["", "--verbose", "--filter attr.sign=true"] {
            lister.done(&format!("key list --max-items 40 {how}"));
        }
    }
    deleting.join().unwrap();
    assert_eq!(lister.done("key list")["total_key_count"], 0);
}

#[test]
fn the_audit_log_names_both_handles_of_a_new_pair() {
    let desk = Desk::new(1);
    desk.done(
        ALICE,
        &words("key generate-asymmetric-pair ec --curve secp256r1 --public-label a --private-label b"),
    );
    let log = run(&mut hsmd(&["audit", utf8(&desk.cluster.path("hsm0"))]), "").with_code(0).stdout;
    let record = log.split("Opcode : ").find(|record| record.starts_with("CN_GENERATE_KEY_PAIR")).unwrap();
    assert!(record.contains("Priv/Secret Key Handle : 7\nPublic Key Handle : 6\n"), "{log}");
}

//! Key replication between HSMs that run as separate processes.

use std::fs;
use std::sync::Arc;

use serde_json::Value;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, Process, console, hsmd, kmu, run, utf8, wait_until};
use wire::Limits;
use wire::frame::encode;
use wire::link::{Address, Link};
use wire::verifier::{Trust, client_config};

use crate::daemon::metrics::{endpoint, page};

const LOGIN: [&str; 7] = ["loginHSM", "-u", "CU", "-s", "alice", "-p", "crypto12"];
pub(crate) const REPLICATED: &str = "keys brought up to date";

/// Starts two HSMs with a CU, which replicate every second.
pub(crate) fn start_two_hsms() -> (Cluster, Process, Process) {
    let cluster = Cluster::activated(2);
    cluster.set_replication_interval(Some(1));
    let first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    run_as_co(&cluster, "createUser CU alice crypto12\ny");
    (cluster, first, second)
}

pub(crate) fn run_as_co(cluster: &Cluster, commands: &str) -> Exited {
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{commands}\n"))
}

pub(crate) fn singlecmd(cluster: &Cluster, command: &str) -> Exited {
    let config = cluster.config();
    let words = [utf8(&config), "singlecmd"].into_iter().chain(LOGIN).chain(command.split(' '));
    run(&mut kmu(&words.collect::<Vec<_>>()), "")
}

/// Relabels alice's key on the servers of the configuration.
fn label(cluster: &Cluster, label: &str) {
    cluster.play(&format!("loginHSM CU alice crypto12\nsetAttribute 6 3 {label}\ny\n")).with_code(0);
}

/// Returns alice's keys on each running HSM, with the hash of all its keys.
pub(crate) fn key_listings(cluster: &Cluster) -> Vec<String> {
    let found = run_as_co(cluster, "findAllKeys 3 1").stdout;
    let listings = found.split("number of keys matched").skip(1);
    listings.map(|listing| listing.lines().skip(1).take(3).collect::<Vec<_>>().join(" ")).collect()
}

pub(crate) fn keys_of(held: &[String]) -> Vec<&str> {
    held.iter().map(|listing| listing.split(' ').next().unwrap()).collect()
}

#[test]
fn keys_created_and_deleted_during_an_outage_replicate_after_the_restart() {
    let (cluster, _first, second) = start_two_hsms();
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l old").with_code(0);
    second.kill();
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l new").with_code(1);
    singlecmd(&cluster, "genECCKeyPair -i 2 -l pair").with_code(1);
    singlecmd(&cluster, "deleteKey -k 6").with_code(1);
    let second = cluster.run_hsm(1);
    second.wait_for_log(REPLICATED);
    let listings = key_listings(&cluster);
    assert_eq!(keys_of(&listings), ["7(o),8(o),9(o)"; 2]);
    assert_eq!(listings[0], listings[1]);
    // Both audit logs attribute the replication to the AU, and have no gap.
    for (node, taken) in [(0, "CN_EXTRACT_MASKED_OBJECT_USER"), (1, "CN_INSERT_MASKED_OBJECT_USER")] {
        let audit = run(&mut hsmd(&["audit", utf8(&cluster.path(&format!("hsm{node}")))]), "").with_code(0);
        // Take the records between each of the AU's logins and its logout.
        let by_the_au: String = audit.stdout.split("User Name : app_user").skip(1).step_by(2).collect();
        assert_eq!(by_the_au.matches(taken).count(), 3, "{by_the_au}");
        assert_eq!(by_the_au.matches("CN_DESTROY_OBJECT").count(), node, "{by_the_au}");
    }
}

#[test]
fn hsms_that_start_together_log_no_replication_errors() {
    let cluster = Cluster::activated(3);
    cluster.set_replication_interval(Some(30));
    let all = cluster.servers();
    let alone = cluster.run_hsm(0);
    cluster.write_servers(&all[..1]);
    run_as_co(&cluster, "createUser CU alice crypto12\ny").with_code(4);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(0);
    drop(alone);
    let together = cluster.run();
    // Wait until each of the others has contacted the first one.
    wait_until(|| together.log().matches("a newer key waits").count() >= 2);
    for error in ["handshake", "replication from"] {
        assert!(!together.log().contains(error), "{}", together.log());
    }
}

#[test]
fn keys_replicate_to_a_returning_member_but_users_do_not() {
    let (cluster, first, _second) = start_two_hsms();
    first.kill();
    let both = cluster.servers();
    cluster.write_servers(&both[1..]);
    run_as_co(&cluster, "createUser CU bob crypto12\ny").with_code(4);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l while_away").with_code(0);
    let first = cluster.run_hsm(0);
    first.wait_for_log(REPLICATED);
    cluster.write_servers(&both[..1]);
    assert_eq!(keys_of(&key_listings(&cluster)), ["131078(o)"]);
    let users = run_as_co(&cluster, "listUsers").stdout;
    assert!(users.contains("alice") && !users.contains("bob"), "{users}");
}

#[test]
fn a_key_waits_for_its_owner_and_the_metrics_report_it() {
    let (cluster, first, second) = start_two_hsms();
    second.kill();
    let both = cluster.servers();
    cluster.write_servers(&both[..1]);
    run_as_co(&cluster, "createUser CU bob crypto12\ny").with_code(4);
    let config = cluster.config();
    let words = [utf8(&config), "singlecmd", "loginHSM", "-u", "CU", "-s", "bob", "-p", "crypto12"];
    let make = ["genSymKey", "-t", "31", "-s", "32", "-l", "bobs"];
    run(&mut kmu(&[&words[..], &make].concat()), "").with_code(0);
    let dir = cluster.path("hsm1");
    let second = Process::start(&mut hsmd(&["run", utf8(&dir), "--metrics", &endpoint(&cluster)]));
    second.wait_for_log("a newer key waits");
    wait_until(|| page(&cluster).each("hsmd_keys_behind") == [1]);
    cluster.write_servers(&both);
    run_as_co(&cluster, "server 1\ncreateUser CU bob crypto12\ny\nexit").with_code(0);
    second.wait_for_log(REPLICATED);
    wait_until(|| page(&cluster).each("hsmd_keys_behind") == [0]);
    assert_eq!(page(&cluster).each("hsmd_keys_followed_total"), [1]);
    drop(first);
}

#[test]
fn after_alternate_outages_deletion_and_revocation_win() {
    for (relabels, is_deleted) in [(1, false), (1, true), (300, true)] {
        let (cluster, first, second) = start_two_hsms();
        run_as_co(&cluster, "createUser CU bob crypto12\ny");
        singlecmd(&cluster, "genSymKey -t 31 -s 32 -l key -u 4").with_code(0);
        let both = cluster.servers();
        drop(second);
        cluster.write_servers(&both[..1]);
        let changes: String =
            (0..relabels).map(|count| format!("setAttribute 6 3 first{count}\ny\n")).collect();
        cluster.play(&format!("loginHSM CU alice crypto12\n{changes}shareKey 6 4 0\ny\n")).with_code(0);
        if is_deleted {
            singlecmd(&cluster, "deleteKey -k 6").with_code(1);
        }
        drop(first);
        let _second = cluster.run_hsm(1);
        cluster.write_servers(&both[1..]);
        ["a", "b", "c", "d"].iter().for_each(|text| label(&cluster, text));
        let _first = cluster.run_hsm(0);
        cluster.write_servers(&both);
        wait_until(|| run_as_co(&cluster, "compareHSM").code == Some(0));
        assert_eq!(singlecmd(&cluster, "findSingleKey -k 6").code, Some(is_deleted.into()));
        cluster.play("loginHSM CU bob crypto12\ngetAttribute 6 3\n").with_code(1);
    }
}

/// An HSM that was restored from an older copy assigns a handle again.
#[test]
fn different_keys_with_one_handle_are_not_merged_and_not_deleted_together() {
    let (cluster, first, second) = start_two_hsms();
    let store = cluster.path("hsm0/hsm.redb");
    let both = cluster.servers();
    let older = fs::read(&store).unwrap();
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l kept").with_code(0);
    drop((first, second));
    fs::write(&store, older).unwrap();
    let first = cluster.run_hsm(0);
    cluster.write_servers(&both[..1]);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l doomed").with_code(0);
    let second = cluster.run_hsm(1);
    for hsm in [&first, &second] {
        hsm.wait_for_log("different keys under this handle, and both stay");
    }
    cluster.write_servers(&both);
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let config = cluster.config();
    let compare = ["--output", "json", "-c", &login, "-c", "compareHSM"];
    let compared = run(&mut console(&[&[utf8(&config)], &compare[..]].concat()), "").with_code(4).stdout;
    let compared: Value = serde_json::from_str(compared.lines().last().unwrap()).unwrap();
    assert_eq!(compared["differences"][0]["unordered"], true, "{compared}");

    cluster.write_servers(&both[..1]);
    singlecmd(&cluster, "deleteKey -k 6").with_code(1);
    cluster.write_servers(&both);
    wait_until(|| run_as_co(&cluster, "compareHSM").code == Some(0));
    let kept = cluster.play("loginHSM CU alice crypto12\ngetAttribute 6 3\n").with_code(0).stdout;
    assert_eq!(kept.matches("kept").count(), 2, "{kept}");
}

#[test]
fn an_hsm_with_replication_off_neither_requests_nor_serves_keys() {
    let (cluster, first, second) = start_two_hsms();
    drop((first, second));
    cluster.set(1, |settings| settings["follow_keys_seconds"] = Value::Null);
    let first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    first.wait_for_log("switched off in its hsmd.json");
    drop(second);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(1);
    let second = cluster.run_hsm(1);
    assert_eq!(keys_of(&key_listings(&cluster)), ["6(o)", ""]);
    assert!(!second.log().contains("keys follow"), "{}", second.log());
}

#[test]
fn members_need_no_client_certificates() {
    let (cluster, first, second) = start_two_hsms();
    drop(second);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(1);
    drop(first);
    for node in [0, 1] {
        cluster.set(node, |settings| settings["client_ca"] = "customerCA.crt".into());
    }
    let first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    second.wait_for_log(REPLICATED);
    let refused = cluster.play("listUsers\n").with_code(3).stdout;
    assert!(refused.contains("refused the client certificate"), "{refused}");
    drop(first);
}

/// The client has neither the cluster's key nor any other credential.
#[test]
fn an_unauthenticated_peer_is_refused() {
    let (cluster, _first, _second) = start_two_hsms();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let address = Address::Named(cluster.address(0), cluster.port);
    let open = || {
        let tls = Arc::new(client_config(Trust::Nobody, None).unwrap());
        runtime.block_on(Link::open_as_member(&address, tls, &Limits::default())).unwrap()
    };
    let send_frame =
        |link: Link, frame| runtime.block_on(link.request::<Result<(), u32>>(frame, &Limits::default()));
    let proof = encode(&([0_u8; 32], 1_u32, [0_u8; 32], vec![7_u8; 70])).unwrap();
    let (link, output) = send_frame(open(), proof.clone()).unwrap();
    assert_eq!(output, Err(0));
    // Request all buckets, and then a key.
    for request in [encode(&0_u32).unwrap(), encode(&(2_u32, vec![6_u32])).unwrap()] {
        assert!(send_frame(open(), request).is_err());
    }
    assert!(send_frame(link, encode(&0_u32).unwrap()).is_err(), "it hangs up");
    assert!(send_frame(open(), vec![7; 2000].into()).is_err(), "more than a proof");
}

/// A clone has the same cluster key. The other cluster has an unrelated one.
#[test]
fn neither_another_cluster_nor_a_clone_can_replicate() {
    let (cluster, _first, second) = start_two_hsms();
    drop(second);
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(1);
    let backup = cluster.path("backup");
    run(&mut hsmd(&["backup", utf8(&cluster.path("hsm1")), "--out", utf8(&backup)]), "").with_code(0);
    let foreign = Cluster::activated(2);
    let clone = Cluster::clone_of(&backup, 2);
    for (other, reason) in [(foreign, "Certificate ERROR"), (clone, "does not accept this HSM as a member")] {
        other.set_replication_interval(Some(1));
        // Point both of its members at this cluster's first HSM.
        other.set(1, |settings| {
            for member in settings["members"].as_array_mut().unwrap() {
                member["hostname"] = cluster.address(0).into();
                member["port"] = cluster.port.into();
            }
        });
        let hsm = other.run_hsm(1);
        hsm.wait_for_log(reason);
        assert!(!hsm.log().contains(REPLICATED), "{}", hsm.log());
        let audit = run(&mut hsmd(&["audit", utf8(&cluster.path("hsm0"))]), "").with_code(0);
        assert!(!audit.stdout.contains("app_user"), "{}", audit.stdout);
    }
}

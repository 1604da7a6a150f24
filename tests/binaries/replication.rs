//! HSMs of a cluster bring each other's keys up to date, each in a process of its own.

use std::fs;
use std::sync::Arc;

use serde_json::Value;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, Process, console, hsmd, kmu, run, utf8, wait_until};
use wire::Limits;
use wire::frame::encode;
use wire::link::{Address, Link};
use wire::verifier::{Trust, client_config};

use crate::metrics::{endpoint, page};

const LOGIN: [&str; 7] = ["loginHSM", "-u", "CU", "-s", "alice", "-p", "crypto12"];
pub(crate) const FOLLOWED: &str = "keys brought up to date";

/// Two HSMs with a CU, that ask each other every second.
pub(crate) fn two() -> (Cluster, Process, Process) {
    let cluster = Cluster::activated(2);
    cluster.set_replication_interval(Some(1));
    let (first, second) = (cluster.run_hsm(0), cluster.run_hsm(1));
    officer(&cluster, "createUser CU alice crypto12\ny");
    (cluster, first, second)
}

pub(crate) fn officer(cluster: &Cluster, commands: &str) -> Exited {
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{commands}\n"))
}

pub(crate) fn single(cluster: &Cluster, command: &str) -> Exited {
    let config = cluster.config();
    let words = [utf8(&config), "singlecmd"].into_iter().chain(LOGIN).chain(command.split(' '));
    run(&mut kmu(&words.collect::<Vec<_>>()), "")
}

/// Has alice label her key on the servers of the configuration.
fn label(cluster: &Cluster, label: &str) {
    cluster.play(&format!("loginHSM CU alice crypto12\nsetAttribute 6 3 {label}\ny\n")).with_code(0);
}

/// The keys of alice on each HSM that runs, with the hash of all keys there.
pub(crate) fn held(cluster: &Cluster) -> Vec<String> {
    let found = officer(cluster, "findAllKeys 3 1").stdout;
    let listings = found.split("number of keys matched").skip(1);
    listings.map(|listing| listing.lines().skip(1).take(3).collect::<Vec<_>>().join(" ")).collect()
}

pub(crate) fn keys_of(held: &[String]) -> Vec<&str> {
    held.iter().map(|listing| listing.split(' ').next().unwrap()).collect()
}

#[test]
fn a_key_made_while_an_hsm_was_down_is_there_after_its_restart_and_a_deleted_one_is_not() {
    let (cluster, _first, second) = two();
    single(&cluster, "genSymKey -t 31 -s 32 -l old").with_code(0);
    second.kill();
    single(&cluster, "genSymKey -t 31 -s 32 -l new").with_code(1);
    single(&cluster, "genECCKeyPair -i 2 -l pair").with_code(1);
    single(&cluster, "deleteKey -k 6").with_code(1);
    let second = cluster.run_hsm(1);
    second.wait_for_log(FOLLOWED);
    let held_there = held(&cluster);
    assert_eq!(keys_of(&held_there), ["7(o),8(o),9(o)"; 2]);
    assert_eq!(held_there[0], held_there[1]);
    // As the AU, on both sides, and as a chain without a gap.
    for (node, taken) in [(0, "CN_EXTRACT_MASKED_OBJECT_USER"), (1, "CN_INSERT_MASKED_OBJECT_USER")] {
        let audit = run(&mut hsmd(&["audit", utf8(&cluster.path(&format!("hsm{node}")))]), "").with_code(0);
        // Between its login and its logout.
        let by_the_au = audit.stdout.rsplit("User Name : app_user").nth(1).unwrap();
        assert_eq!(by_the_au.matches(taken).count(), 3, "{by_the_au}");
        assert_eq!(by_the_au.matches("CN_DESTROY_OBJECT").count(), node, "{by_the_au}");
    }
}

#[test]
fn hsms_that_start_together_log_no_trouble_with_each_other() {
    let cluster = Cluster::activated(3);
    cluster.set_replication_interval(Some(30));
    let all = cluster.servers();
    let alone = cluster.run_hsm(0);
    cluster.write_servers(&all[..1]);
    officer(&cluster, "createUser CU alice crypto12\ny").with_code(0);
    single(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(0);
    drop(alone);
    let together = cluster.run();
    // Each of the others has asked the first one.
    wait_until(|| together.log().matches("a newer key waits").count() >= 2);
    for trouble in ["handshake", "do not follow"] {
        assert!(!together.log().contains(trouble), "{}", together.log());
    }
}

#[test]
fn a_member_that_was_away_gives_what_it_has_and_nobody_gets_users() {
    let (cluster, first, _second) = two();
    first.kill();
    let both = cluster.servers();
    cluster.write_servers(&both[1..]);
    officer(&cluster, "createUser CU bob crypto12\ny").with_code(0);
    single(&cluster, "genSymKey -t 31 -s 32 -l while_away").with_code(0);
    let first = cluster.run_hsm(0);
    first.wait_for_log(FOLLOWED);
    cluster.write_servers(&both[..1]);
    assert_eq!(keys_of(&held(&cluster)), ["131078(o)"]);
    let users = officer(&cluster, "listUsers").stdout;
    assert!(users.contains("alice") && !users.contains("bob"), "{users}");
}

#[test]
fn a_key_waits_until_its_owner_is_there_and_monitoring_says_so() {
    let (cluster, first, second) = two();
    second.kill();
    let both = cluster.servers();
    cluster.write_servers(&both[..1]);
    officer(&cluster, "createUser CU bob crypto12\ny").with_code(0);
    let config = cluster.config();
    let words = [utf8(&config), "singlecmd", "loginHSM", "-u", "CU", "-s", "bob", "-p", "crypto12"];
    let make = ["genSymKey", "-t", "31", "-s", "32", "-l", "bobs"];
    run(&mut kmu(&[&words[..], &make].concat()), "").with_code(0);
    let folder = cluster.path("hsm1");
    let second = Process::start(&mut hsmd(&["run", utf8(&folder), "--metrics", &endpoint(&cluster)]));
    second.wait_for_log("a newer key waits");
    wait_until(|| page(&cluster).each("hsmd_keys_behind") == [1]);
    cluster.write_servers(&both);
    officer(&cluster, "server 1\ncreateUser CU bob crypto12\ny\nexit").with_code(0);
    second.wait_for_log(FOLLOWED);
    wait_until(|| page(&cluster).each("hsmd_keys_behind") == [0]);
    assert_eq!(page(&cluster).each("hsmd_keys_followed_total"), [1]);
    drop(first);
}

#[test]
fn after_alternate_outages_deletion_and_revocation_win() {
    // More changes than a key remembers, too.
    for (relabels, is_deleted) in [(1, false), (1, true), (300, true)] {
        let (cluster, first, second) = two();
        officer(&cluster, "createUser CU bob crypto12\ny");
        single(&cluster, "genSymKey -t 31 -s 32 -l key -u 4").with_code(0);
        let both = cluster.servers();
        drop(second);
        cluster.write_servers(&both[..1]);
        let changes: String =
            (0..relabels).map(|count| format!("setAttribute 6 3 first{count}\ny\n")).collect();
        cluster.play(&format!("loginHSM CU alice crypto12\n{changes}shareKey 6 4 0\ny\n")).with_code(0);
        if is_deleted {
            single(&cluster, "deleteKey -k 6").with_code(0);
        }
        drop(first);
        let _second = cluster.run_hsm(1);
        cluster.write_servers(&both[1..]);
        ["a", "b", "c", "d"].iter().for_each(|text| label(&cluster, text));
        let _first = cluster.run_hsm(0);
        cluster.write_servers(&both);
        wait_until(|| officer(&cluster, "compareHSM").code == Some(0));
        assert_eq!(single(&cluster, "findSingleKey -k 6").code, Some(is_deleted.into()));
        cluster.play("loginHSM CU bob crypto12\ngetAttribute 6 3\n").with_code(1);
    }
}

/// An HSM that was restored from an older copy assigns a handle again.
#[test]
fn different_keys_with_one_handle_are_not_merged_and_not_deleted_together() {
    let (cluster, first, second) = two();
    let (store, both) = (cluster.path("hsm0/hsm.redb"), cluster.servers());
    let older = fs::read(&store).unwrap();
    single(&cluster, "genSymKey -t 31 -s 32 -l kept").with_code(0);
    drop((first, second));
    fs::write(&store, older).unwrap();
    let first = cluster.run_hsm(0);
    cluster.write_servers(&both[..1]);
    single(&cluster, "genSymKey -t 31 -s 32 -l doomed").with_code(0);
    single(&cluster, "deleteKey -k 6").with_code(0);
    let second = cluster.run_hsm(1);
    for hsm in [&first, &second] {
        hsm.wait_for_log("changed on both HSMs: it stays as it is");
    }
    cluster.write_servers(&both);
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let (config, compare) = (cluster.config(), ["--output", "json", "-c", &login, "-c", "compareHSM"]);
    let compared = run(&mut console(&[&[utf8(&config)], &compare[..]].concat()), "").with_code(4).stdout;
    let compared: Value = serde_json::from_str(compared.lines().last().unwrap()).unwrap();
    assert_eq!(compared["differences"][0]["unordered"], true, "{compared}");
    officer(&cluster, "server 1\nsyncHSM all\ny\nexit\ncompareHSM").with_code(0);
    assert_eq!(keys_of(&held(&cluster)), ["6(o)"; 2]);
}

#[test]
fn an_hsm_where_it_is_switched_off_neither_asks_nor_answers() {
    let (cluster, first, second) = two();
    drop((first, second));
    cluster.set(1, |settings| settings["follow_keys_seconds"] = Value::Null);
    let first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    first.wait_for_log("switched off in its hsmd.json");
    drop(second);
    single(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(1);
    let second = cluster.run_hsm(1);
    assert_eq!(keys_of(&held(&cluster)), ["6(o)", ""]);
    assert!(!second.log().contains("keys follow"), "{}", second.log());
}

#[test]
fn members_need_no_certificates_of_clients() {
    let (cluster, first, second) = two();
    drop(second);
    single(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(1);
    drop(first);
    for node in [0, 1] {
        cluster.set(node, |settings| settings["client_ca"] = "customerCA.crt".into());
    }
    let (first, second) = (cluster.run_hsm(0), cluster.run_hsm(1));
    second.wait_for_log(FOLLOWED);
    assert!(cluster.play("listUsers\n").with_code(3).stdout.is_empty() || !first.log().is_empty());
}

/// It has neither the cluster's key nor anything else.
#[test]
fn a_stranger_who_says_the_hello_of_a_member_is_turned_away() {
    let (cluster, _first, _second) = two();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let address = Address::Named(cluster.address(0), cluster.port);
    let open = || {
        let tls = Arc::new(client_config(Trust::Nobody, None).unwrap());
        runtime.block_on(Link::open_as(0x8001, &address, tls, &Limits::default())).unwrap()
    };
    let ask = |link: Link, frame| runtime.block_on(link.ask::<Result<(), u32>>(frame, &Limits::default()));
    let proof = encode(&([0_u8; 32], 1_u32, [0_u8; 32], vec![7_u8; 70])).unwrap();
    let (link, answer) = ask(open(), proof.clone()).unwrap();
    assert_eq!(answer, Err(0));
    // For all buckets, and for a key.
    for question in [encode(&0_u32).unwrap(), encode(&(2_u32, vec![6_u32])).unwrap()] {
        assert!(ask(open(), question).is_err());
    }
    assert!(ask(link, encode(&0_u32).unwrap()).is_err(), "it hangs up");
    assert!(ask(open(), vec![7; 2000].into()).is_err(), "more than a proof");
}

/// A clone has the cluster's own key, and another cluster of its own maker.
#[test]
fn an_hsm_of_another_cluster_gets_nothing_not_even_a_clone() {
    let (cluster, _first, second) = two();
    drop(second);
    single(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(1);
    let backup = cluster.path("backup");
    run(&mut hsmd(&["backup", utf8(&cluster.path("hsm1")), "--out", utf8(&backup)]), "").with_code(0);
    let (stranger, clone) = (Cluster::activated(2), Cluster::clone_of(&backup, 2));
    for (other, reason) in [(stranger, "Certificate ERROR"), (clone, "does not take this HSM for a member")] {
        other.set_replication_interval(Some(1));
        // Both of its members are said to be this cluster's first HSM.
        other.set(1, |settings| {
            for member in settings["members"].as_array_mut().unwrap() {
                member["hostname"] = cluster.address(0).into();
                member["port"] = cluster.port.into();
            }
        });
        let hsm = other.run_hsm(1);
        hsm.wait_for_log(reason);
        assert!(!hsm.log().contains(FOLLOWED), "{}", hsm.log());
        let audit = run(&mut hsmd(&["audit", utf8(&cluster.path("hsm0"))]), "").with_code(0);
        assert!(!audit.stdout.contains("app_user"), "{}", audit.stdout);
    }
}

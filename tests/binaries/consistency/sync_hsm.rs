//! A program is killed during syncHSM. A second run copies exactly what the first one did not.

use std::thread;
use std::time::Duration;

use hsm::FIRST_INDEX;
use protocol::compare::PAGE;
use testutils::bulk_keys::generate_keys;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::commit_relay::CommitRelay;
use testutils::process::{Exited, Process, console, hsmd, run, utf8, wait_until};

/// Enough keys for two batches.
const KEYS: usize = 1000;

/// The handle of the first key.
const FIRST: usize = FIRST_INDEX as usize;

const ALICE: (&str, &str) = ("alice", "crypto12");

/// Starts two HSMs, with this many of alice's keys on server 0 and none on server 1.
fn start_with_keys(keys: usize) -> (Cluster, Process, Process) {
    let cluster = Cluster::activated(2);
    let source = run_hsm(&cluster, 0);
    let destination = run_hsm(&cluster, 1);
    run_as_co(&cluster, "createUser CU alice crypto12\ny\n").with_code(0);
    generate_keys(&cluster.config(), 0, ALICE, keys);
    (cluster, source, destination)
}

/// Starts an HSM with every request logged.
fn run_hsm(cluster: &Cluster, node: u32) -> Process {
    let dir = cluster.path(&format!("hsm{node}"));
    let daemon = Process::start(hsmd(&["run", utf8(&dir)]).env("RUST_LOG", "debug"));
    daemon.wait_until_ready();
    daemon
}

fn run_as_co(cluster: &Cluster, commands: &str) -> Exited {
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{commands}"))
}

/// Starts syncHSM, and waits for its confirmation prompt.
fn about_to_copy(cluster: &Cluster) -> Process {
    let mut console = cluster.logged_in();
    console.send("server 0\nsyncHSM 1\n");
    console.wait_for("Do you want to continue(y/n)?");
    console
}

fn calls(daemon: &Process, name: &str) -> usize {
    daemon.log().matches(&format!("call=\"{name}\"")).count()
}

/// Counts the keys that were inserted on the destination, according to its audit log.
fn copied(cluster: &Cluster) -> usize {
    let audit = run(&mut hsmd(&["audit", utf8(&cluster.path("hsm1"))]), "").with_code(0);
    audit.stdout.matches("CN_INSERT_MASKED_OBJECT_USER").count()
}

/// Runs syncHSM again, and asserts that it copies exactly the remaining keys.
fn complete(cluster: &Cluster, total: usize) {
    let before = keys_on_destination(cluster);
    // The prompt appears only if there is something to copy.
    let confirmation = if before < total { "y\n" } else { "" };
    let again = run_as_co(cluster, &format!("server 0\nsyncHSM all\n{confirmation}exit\ncompareHSM\n"));
    let again = again.with_code(0).stdout;
    let place = format!("server 1({})", cluster.address(1));
    let counted = match total - before {
        0 => format!("{place}: nothing to copy\n"),
        1 => format!("{place}: 0 users and 1 key copied\n"),
        rest => format!("{place}: 0 users and {rest} keys copied\n"),
    };
    assert!(again.contains(&counted), "{counted}{again}");
    assert!(again.contains("\nsyncHSM success\n"), "{again}");
    assert!(again.contains(&format!("and {total} keys are the same on servers 0,1\n")), "{again}");
    assert_eq!(copied(cluster), total, "no key was copied twice");
}

fn keys_on_destination(cluster: &Cluster) -> usize {
    let found = run_as_co(cluster, "server 1\nfindAllKeys 3 0\n").with_code(0).stdout;
    let (_, count) = found.split_once("Number of keys found ").unwrap();
    count.lines().next().unwrap().parse().unwrap()
}

#[test]
fn a_console_that_is_killed_is_run_again() {
    let (cluster, source, _destination) = start_with_keys(KEYS);
    let relay = CommitRelay::to(&cluster, 1);
    let mut console = Process::start(&mut console(&[utf8(&relay.config)]));
    console.send(&format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\nsyncHSM 1\ny\n"));
    relay.wait_for_commit();
    // While the first batch waits in the relay, the source delivers the second.
    wait_until(|| calls(&source, "ExtractKeys") >= 2);
    console.kill();
    relay.release();
    // The batch in flight is committed, although nobody receives the response.
    wait_until(|| copied(&cluster) > 0);
    let present = keys_on_destination(&cluster);
    assert!(0 < present && present < KEYS, "{present}");
    complete(&cluster, KEYS);
}

#[test]
fn a_destination_that_is_killed_is_started_and_copied_to_again() {
    let (cluster, _source, mut destination) = start_with_keys(KEYS);
    for (round, delay) in [0, 15].into_iter().enumerate() {
        let total = KEYS * (round + 1);
        let before = calls(&destination, "InsertKeys");
        let mut console = about_to_copy(&cluster);
        console.send("y\n");
        // The first request is the dry run.
        wait_until(|| calls(&destination, "InsertKeys") >= before + 2);
        thread::sleep(Duration::from_millis(delay));
        destination.kill();
        let message = console.wait_for("server0>");
        console.send("quit\n");
        let output = console.end();
        destination = run_hsm(&cluster, 1);
        let present = keys_on_destination(&cluster);
        // Every acknowledged key is there.
        let (acknowledged, _) = message.split_once(" keys copied").expect(&message);
        let acknowledged: usize = acknowledged.rsplit(' ').next().unwrap().parse().unwrap();
        assert!(acknowledged + total - KEYS <= present, "{message}, {present}");
        let is_whole = message.contains("syncHSM success");
        assert!(is_whole || message.contains("Not compared afterwards: server 1("), "{message}");
        assert_eq!(output.code, Some(if is_whole { 0 } else { 4 }), "{message}");
        complete(&cluster, total);
        generate_keys(&cluster.config(), 0, ALICE, KEYS);
    }
}

#[test]
fn keys_of_several_pages_are_compared_and_copied() {
    let keys = PAGE.next_multiple_of(10);
    let (cluster, source, _destination) = start_with_keys(keys);
    complete(&cluster, keys);
    // These keys are on the last page, because handles increase.
    generate_keys(&cluster.config(), 0, ALICE, 10);
    let before = calls(&source, "PrintKeys");
    let compared = run_as_co(&cluster, "compareHSM\n").with_code(4).stdout;
    assert_eq!(calls(&source, "PrintKeys"), before + 2);
    let from = FIRST + keys;
    let to = FIRST + keys + 9;
    let expected = format!("Keys {from}-{to}: server 0: present; server 1: missing\n");
    assert!(compared.contains(&expected), "{expected}{compared}");
    complete(&cluster, keys + 10);
}

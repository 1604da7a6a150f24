//! Rehearses random scripts, and then runs them for real. They meet two tools, stopped members, replication, files and
//! approvals. The real cluster is observed through the console, once replication has settled.

use std::collections::BTreeSet;

use hsmd::provisioning::backup::Backup;
use serde_json::Value;
use testutils::cluster::Cluster;
use testutils::process::wait_until;
use testutils::random::{SeededRandom, seed};

use super::approvals::{APPROVAL, register_officers};
use super::{ALICE, CONSOLE, KMU_ALICE, OFFICER, changes, feed, files_beside};

const NODES: u32 = 3;
const USERS: [&str; 4] = ["alice", "bob", "dave", "erin"];

/// What the servers have. Each entry is a server's number and a user's name, with the handle of a key that the user
/// owns or shares, or with `None` for the user itself.
type Facts = BTreeSet<(u32, String, Option<u64>)>;

#[test]
fn random_scripts_are_predicted_with_stopped_members_replication_and_files() {
    rehearse_and_run(&mut replicating_cluster(), "");
}

#[test]
fn random_scripts_are_predicted_under_a_quorum() {
    let mut cluster = replicating_cluster();
    register_officers(&cluster);
    feed(&cluster, CONSOLE, &format!("{OFFICER}setMValue 3 2\n")).with_code(0);
    rehearse_and_run(&mut cluster, APPROVAL);
}

pub(super) fn replicating_cluster() -> Cluster {
    let mut cluster = Cluster::populated(NODES);
    cluster.generate_key("alice", "kek");
    (0..NODES).for_each(|node| cluster.stop(node));
    cluster.set_replication_interval(Some(1));
    cluster.started()
}

fn rehearse_and_run(cluster: &mut Cluster, approval: &str) {
    let mut random = SeededRandom::new(seed(), "rehearsals");
    for round in 0..6 {
        let mut facts = observe(cluster);
        let stopped = (round % 2 == 1).then(|| random.below(NODES as usize) as u32);
        stopped.into_iter().for_each(|node| cluster.stop(node));
        let mut script: String = (0..8).map(|_| step(&mut random, approval)).collect();
        // A change of one server comes last, because a later step could see it before or after its replication.
        let share = format!("shareKey 6 bob {}", random.below(2));
        script += &console(&format!("{ALICE}server {}\n{share}\n", random.below(NODES as usize)));
        let files = files_beside(cluster);

        let line = format!("{CONSOLE} --allow-unreachable --on-refusal ignore --on-error continue");
        let rehearsed = feed(cluster, &format!("{line} --rehearse"), &script);
        let context = format!("stopped: {stopped:?}\n{script}\n{}", rehearsed.stderr);
        assert_eq!(files_beside(cluster), files, "{context}");
        let real = feed(cluster, &line, &script);

        assert_eq!(
            (rehearsed.code, comparable(&rehearsed.stdout)),
            (real.code, comparable(&real.stdout)),
            "{context}"
        );
        let report = changes(&rehearsed.stderr);
        let listed =
            report.iter().filter(|line| line.starts_with('/')).map(|path| path.rsplit('/').next().unwrap());
        let written = files_beside(cluster).into_iter().filter(|(name, file)| files.get(name) != Some(file));
        assert_eq!(Vec::from_iter(listed), Vec::from_iter(written.map(|(name, _)| name)), "{context}");

        stopped.into_iter().for_each(|node| cluster.start(node));
        report.iter().for_each(|line| apply(line, &mut facts));
        wait_until_settled(cluster);
        assert_eq!(facts, observe(cluster), "{context}");
    }
}

/// Leaves out the IDs of quorum tokens, which an HSM counts from its start.
fn comparable(stdout: &str) -> Vec<&str> {
    stdout.lines().filter(|line| !line.starts_with("Id:")).collect()
}

fn step(random: &mut SeededRandom, approval: &str) -> String {
    let user = USERS[1 + random.below(3)];
    let key = random.below(3);
    let approval = if random.below(4) == 0 { "" } else { approval };
    match random.below(9) {
        0 | 1 => console(&format!("{OFFICER}{approval}createUser CU {user} password1\n")),
        2 => console(&format!("{OFFICER}{approval}deleteUser CU {user}\n")),
        3 => console(&format!("{ALICE}shareKey {} {user} {}\n", ["first", "key0"][key % 2], random.below(2))),
        4 | 5 => key_tool(&format!("genSymKey -t 31 -s 32 -l key{key}\n")),
        6 => key_tool(&format!("deleteKey -k key{key}\n")),
        7 => key_tool(&format!("wrapKey -k first -w kek -out file{key}\n")),
        _ => key_tool(&format!("extractMaskedObject -o 6 -out file{key}\n")),
    }
}

fn console(lines: &str) -> String {
    format!("#! tool cloudhsm_mgmt_util\n{lines}")
}

fn key_tool(lines: &str) -> String {
    format!("#! tool key_mgmt_util\n{KMU_ALICE}{lines}")
}

/// Makes the change that a line of the report predicts.
fn apply(line: &str, facts: &mut Facts) {
    let (change, only) = line.split_once(" (only on ").unwrap_or((line, "012"));
    for server in only.chars().filter_map(|digit| digit.to_digit(10)) {
        let words: Vec<_> = change.split([' ', '(']).filter(|word| !word.is_empty()).collect();
        let (verb, fact) = match words[..] {
            [verb, "user", name, ..] => (verb, (server, name.to_owned(), None)),
            [verb, "key", handle, .., name] => (verb, (server, name.to_owned(), handle.parse().ok())),
            _ => return,
        };
        let is_new =
            if ["create", "share"].contains(&verb) { facts.insert(fact) } else { facts.remove(&fact) };
        assert!(is_new, "{line}");
    }
}

fn observe(cluster: &Cluster) -> Facts {
    let lines = USERS.map(|user| format!("findAllKeys {user} 0\n")).concat();
    let script: String = (0..NODES).map(|node| format!("server {node}\n{lines}")).collect();
    let records =
        feed(cluster, &format!("{CONSOLE} --output json --on-error continue"), &format!("{OFFICER}{script}"))
            .stdout;

    let mut facts = Facts::new();
    for record in records.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
        let Some(keys) = record["servers"][0]["data"]["keys"].as_array() else { continue };
        let server = record["servers"][0]["server"].as_u64().unwrap() as u32;
        let user = record["line"].as_str().unwrap().split(' ').nth(1).unwrap();
        let handles = keys.iter().map(|key| key["handle"].as_u64()).chain([None]);
        facts.extend(handles.map(|handle| (server, user.to_owned(), handle)));
    }
    assert!(facts.contains(&(NODES - 1, "alice".to_owned(), Some(6))), "{records}");
    facts
}

fn wait_until_settled(cluster: &Cluster) {
    wait_until(|| {
        let hsms = Vec::from_iter(
            (0..NODES).map(|node| Backup::of(&cluster.path(&format!("hsm{node}"))).unwrap().hsm),
        );
        let has_all_of = |one: &hsm::Hsm, other: &hsm::Hsm| {
            one.deleted_users().eq(other.deleted_users())
                && other.compared_keys().all(|key| one.record(key) == other.record(key))
        };
        hsms.iter().all(|one| hsms.iter().all(|other| has_all_of(one, other)))
    });
}

//! Random commands on single daemons, which are killed meanwhile. Replication undoes no withdrawal and loses no grant.

use std::collections::BTreeMap;
use std::fs;

use serde_json::{Value, json};
use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{console, kmu, run, utf8, wait_until};
use testutils::random::{SeededRandom, seed};

const USERS: [&str; 3] = ["bob", "dave", "erin"];
const KEYS: usize = 12;

/// What the commands that have succeeded demand of one key.
#[derive(Default)]
struct Expected {
    /// For each user, the node of each successful command, and whether it was a grant.
    shares: BTreeMap<&'static str, Vec<(u32, bool)>>,
    /// The last label that each node has set.
    labels: BTreeMap<u32, String>,
    is_deleted: bool,
}

impl Expected {
    /// Returns whether a user must have the key, or `None` if that depends on when the nodes have replicated.
    fn is_shared_with(&self, user: &str) -> Option<bool> {
        let Some(commands) = self.shares.get(user) else { return Some(false) };
        let (last_node, is_grant) = *commands.last().unwrap();
        // A grant has certainly heard of the withdrawals on its own node.
        let has_heard_of_all = commands.iter().all(|(node, is_grant)| *is_grant || *node == last_node);
        (!is_grant || has_heard_of_all).then_some(is_grant)
    }
}

#[test]
fn the_members_converge_on_what_the_commands_demand() {
    let mut cluster = replicating_cluster();
    let mut random = SeededRandom::new(seed(), "histories");
    let mut expected: BTreeMap<usize, Expected> =
        (6..6 + KEYS).map(|key| (key, Expected::default())).collect();

    for step in 0..240 {
        let node = u32::try_from(random.below(3)).unwrap();
        let key = 6 + random.below(KEYS);
        let user = USERS[random.below(USERS.len())];
        let of_key = expected.get_mut(&key).unwrap();
        match random.below(40) {
            0..=2 => {
                cluster.stop(node);
                cluster.start(node);
            }
            3 if key.is_multiple_of(2) => of_key.is_deleted |= deletes(&cluster, node, key),
            3..=9 if succeeds(&cluster, node, &format!("setAttribute {key} 3 step{step}")) => {
                of_key.labels.insert(node, format!("step{step}"));
            }
            choice @ 10.. if succeeds(&cluster, node, &format!("shareKey {key} {user} {}", choice % 2)) => {
                of_key.shares.entry(user).or_default().push((node, choice % 2 == 1));
            }
            _ => {}
        }
    }

    wait_until(|| cluster.play(&format!("loginHSM CO admin {PASSWORD}\ncompareHSM\n")).code == Some(0));
    let keys = listed_keys(&cluster);
    for (handle, expected) in &expected {
        let key = keys.iter().find(|key| key["handle"] == *handle);
        assert_eq!(key.is_none(), expected.is_deleted, "key {handle}");
        let Some(key) = key else { continue };
        for user in USERS {
            let is_shared = key["shared_with"].as_array().unwrap().contains(&user.into());
            assert_ne!(expected.is_shared_with(user), Some(!is_shared), "{user}: {:?}", expected.shares);
        }
        let labels = &expected.labels;
        assert!(
            labels.is_empty() || labels.values().any(|label| key["label"] == *label),
            "{key}: {labels:?}"
        );
    }
    assert!(expected.values().flat_map(|key| key.shares.values()).flatten().count() > 50);
}

fn replicating_cluster() -> Cluster {
    let mut cluster = Cluster::populated(3);
    let users = ["dave", "erin"].map(|user| format!("createUser CU {user} {PASSWORD}"));
    cluster.apply(&[&[format!("loginHSM CO admin {PASSWORD}")][..], &users].concat());
    (1..KEYS).for_each(|_| cluster.generate_key("alice", "first"));
    cluster.set_replication_interval(Some(1));
    for node in 0..3 {
        cluster.stop(node);
        cluster.start(node);
    }
    cluster
}

fn succeeds(cluster: &Cluster, node: u32, command: &str) -> bool {
    let lines = format!("loginHSM CU alice {PASSWORD}\nserver {node}\n{command}\n");
    run(&mut console(&[utf8(&cluster.config()), "--yes", "--on-refusal", "abort"]), &lines).code == Some(0)
}

/// Deletes a key on one node. The command fails, and says so, because it has not reached the other members.
fn deletes(cluster: &Cluster, node: u32, key: usize) -> bool {
    let config = cluster.scratch_file("one.cfg");
    fs::write(&config, json!({ "servers": [cluster.servers()[node as usize]] }).to_string()).unwrap();
    let lines = format!("loginHSM -u CU -s alice -p {PASSWORD}\ndeleteKey -k {key}\n");
    let output = run(&mut kmu(&[&config]), &lines).with_code(1).stdout;
    output.contains(&format!("Error: key {key} was not deleted on "))
}

fn listed_keys(cluster: &Cluster) -> Vec<Value> {
    let lines = format!("loginHSM CU alice {PASSWORD}\nlistKeys\n");
    let output =
        run(&mut console(&[utf8(&cluster.config()), "--output", "json"]), &lines).with_code(0).stdout;
    let listing: Value = serde_json::from_str(output.lines().last().unwrap()).unwrap();
    listing["keys"].as_array().unwrap().clone()
}

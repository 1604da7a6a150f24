//! Replication in large clusters, and in clusters whose members change.

use std::time::{Duration, Instant};

use protocol::key::{DeleteKey, KeyHandle};
use protocol::user::{CreateUser, DeleteUser, ListUsers, UserType};
use testutils::bulk_keys::generate_keys;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::console::{AES, Console, secret};
use crate::members::Members;

/// The maximum size of a cluster.
const MAX_HSMS: u32 = 32;

fn is_deleted(state: Option<bool>) -> bool {
    state == Some(false)
}

fn exists(state: Option<bool>) -> bool {
    state == Some(true)
}

fn is_unknown(state: Option<bool>) -> bool {
    state.is_none()
}

async fn create_key(console: &mut Console, node: usize) -> KeyHandle {
    console.generate(node, AES).await[0]
}

async fn delete(console: &mut Console, nodes: impl IntoIterator<Item = usize>, handle: KeyHandle) {
    for node in nodes {
        console.send(node, DeleteKey { handle }).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn in_a_cluster_of_32_a_key_and_its_deletion_reach_all_and_cause_few_exchanges() {
    let (mut members, mut console) = Members::start(MAX_HSMS).await;
    members.count();
    let start = Instant::now();
    let handle = create_key(&mut console, 0).await;
    members.wait(handle, &[], exists).await;
    let made = (start.elapsed(), members.count());

    let away = [5, 12, 20, 31];
    for node in away {
        members.stop(node).await;
    }
    delete(&mut console, [0], handle).await;
    let start = Instant::now();
    members.wait(handle, &[], is_deleted).await;
    let deleted = (start.elapsed(), members.count());
    for node in away {
        members.run(node).await;
    }
    let start = Instant::now();
    let without: Vec<u32> = (0..MAX_HSMS).filter(|node| !away.contains(node)).collect();
    members.wait(handle, &without, is_unknown).await;
    let forgotten = (start.elapsed(), members.count());

    members.wait_until_quiet().await;
    let start = Instant::now();
    sleep(Duration::from_secs(3)).await;
    let quiet = (start.elapsed(), members.count());
    println!("a key on all {MAX_HSMS}: {made:?}; deleted on those there: {deleted:?}");
    println!("forgotten by all: {forgotten:?}; quiet: {quiet:?}");
    // Beyond the periodic exchanges, there are fewer than if each HSM contacted every other one once. Only HSMs that
    // restart do that.
    let each = u64::from(MAX_HSMS * (MAX_HSMS - 1));
    for ((elapsed, count), rounds) in [(made, 1), (deleted, 1), (forgotten, 2)] {
        assert!(
            count.exchanges < rounds * each + u64::from(MAX_HSMS) * elapsed.as_secs(),
            "{elapsed:?}, {count:?}"
        );
    }
    // An idle HSM has one exchange a second.
    let (elapsed, quiet) = quiet;
    assert!(quiet.exchanges <= u64::from(MAX_HSMS) * (elapsed.as_secs() + 2), "{elapsed:?}, {quiet:?}");
    assert!(quiet.bytes <= quiet.exchanges * 5000, "{quiet:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_that_a_removed_member_has_not_seen_is_forgotten_and_the_key_stays_away() {
    let (mut members, mut console) = Members::start(3).await;
    let handle = create_key(&mut console, 0).await;
    members.wait(handle, &[], exists).await;
    members.stop(2).await;
    delete(&mut console, [0], handle).await;
    members.wait(handle, &[], is_deleted).await;
    // The deletion must not settle while the stopped member may come back.
    sleep(Duration::from_secs(2)).await;
    members.wait(handle, &[0, 1], is_deleted).await;
    members.set_members(&[0, 1]);
    members.wait(handle, &[0, 1], is_unknown).await;
    members.run(2).await;
    sleep(Duration::from_secs(2)).await;
    for node in [0, 1] {
        assert_eq!(members.exists(node, handle).await, None);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_made_of_an_older_backup_brings_back_nothing_that_was_deleted_since() {
    let (mut members, mut console) = Members::start(2).await;
    let handle = create_key(&mut console, 0).await;
    let kept = create_key(&mut console, 1).await;
    members.wait(handle, &[], exists).await;
    members.wait(kept, &[], exists).await;
    let joins = members.add_from_backup(0).await;
    delete(&mut console, [0, 1], handle).await;
    members.wait(handle, &[], is_unknown).await;
    // The two members learn of the new one at different times.
    members.run(joins).await;
    assert!(members.exists(joins, handle).await.is_some(), "from the backup");
    members.set_members(&[0, 1, joins]);
    members.wait(handle, &[0, 1], is_unknown).await;
    members.wait(kept, &[], exists).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_hsm_that_is_alone_remembers_no_deletions_until_another_one_joins() {
    let (mut members, mut console) = Members::start(1).await;
    let handle = create_key(&mut console, 0).await;
    let joins = members.add_from_backup(0).await;
    delete(&mut console, [0], handle).await;
    members.wait(handle, &[0], is_unknown).await;
    members.run(joins).await;
    members.set_members(&[0, joins]);
    members.wait(handle, &[0], is_unknown).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_that_is_remembered_for_one_that_is_away_is_remembered_for_one_that_joins_too() {
    let (mut members, mut console) = Members::start(3).await;
    let handle = create_key(&mut console, 0).await;
    members.wait(handle, &[], exists).await;
    let joins = members.add_from_backup(0).await;
    members.stop(2).await;
    delete(&mut console, [0, 1], handle).await;
    members.run(joins).await;
    members.set_members(&[0, 1, 2, joins]);
    members.wait(handle, &[0, 1], is_deleted).await;
    members.run(2).await;
    members.wait(handle, &[0, 1, joins], is_unknown).await;
}

/// Runs a CO's commands on both HSMs.
async fn run_commands(console: &mut Console) {
    let user_type = UserType::Co;
    let name = || "idle".to_owned();
    for node in [0, 1] {
        let create =
            CreateUser { user_type, name: name(), password: secret("password1"), second_factor: None };
        console.send(node, create).await.unwrap();
        console.send(node, ListUsers).await.unwrap();
        console.send(node, DeleteUser { user_type, name: name() }).await.unwrap();
    }
}

/// Replication takes keys in small batches, so commands complete between the first batch and the last.
#[tokio::test(flavor = "multi_thread")]
async fn an_officers_commands_do_not_wait_while_an_hsm_catches_up() {
    const KEYS: usize = 2000;
    let (mut members, _) = Members::start(2).await;
    members.stop(1).await;
    let config = members.config();
    spawn_blocking(move || generate_keys(&config, 0, ("alice", "password1"), KEYS)).await.unwrap();
    members.run(1).await;
    let mut busy = Console::open(members.console()).await;
    busy.as_officer().await;
    while members.keys(1).await == 0 {
        sleep(Duration::from_millis(5)).await;
    }
    run_commands(&mut busy).await;
    assert!(members.keys(1).await < KEYS, "the commands have waited for the whole exchange");
    while members.keys(1).await < KEYS {
        run_commands(&mut busy).await;
    }
}

//! Password hashing uses bounded memory, and a flood of logins does not starve other users.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use client::cluster::Dial;
use hsmd::storage::settings::HashCost;
use protocol::user::UserType;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::Process;
use testutils::raw_client::{LONG_TIMEOUTS, connect, dial, login, raise_file_limit, send};
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The documented memory limit after 400 connections have logged in, at the default hash cost.
const MEMORY_KB: u64 = 64 * 1024;

/// Returns a cost with the default's memory and half of its time.
fn single_iteration() -> HashCost {
    HashCost { iterations: 1, ..HashCost::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn logins_leave_little_memory_behind() {
    if !raise_file_limit(4096) {
        return;
    }
    let cluster = Cluster::activated_with(1, single_iteration());
    let daemon = cluster.run();
    let dial = dial(&cluster, 0);
    let before = resident_kb(&daemon);
    // The HSM gives each handshake five seconds, which 400 simultaneous ones can exceed on a busy machine.
    let mut links = Vec::new();
    for _ in 0..400 {
        links.push(connect(&dial, &LONG_TIMEOUTS).await.unwrap());
    }
    let logins = links.into_iter().map(|link| send(link, login(UserType::Co, "admin", CO_PASSWORD)));
    let sessions = logins.collect::<JoinSet<_>>().join_all().await;
    assert!(sessions.iter().all(|session| matches!(session, Some((_, Ok(_))))));
    let after = resident_kb(&daemon);
    println!("resident: {before} kB at the start, {after} kB with 400 sessions");
    assert!(after <= MEMORY_KB, "{after} kB, {before} kB at the start");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_co_does_not_wait_for_a_flood_of_logins() {
    if !raise_file_limit(4096) {
        return;
    }
    let cluster = Cluster::activated_with(1, single_iteration());
    let _daemon = cluster.run();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\n")).with_code(0);
    let dial = dial(&cluster, 0);
    let completed = Arc::<AtomicU64>::default();
    let mut flood = JoinSet::new();
    for _ in 0..200 {
        flood.spawn(log_in_repeatedly(dial.clone(), Arc::clone(&completed)));
    }
    while completed.load(Ordering::Relaxed) < 200 {
        sleep(Duration::from_millis(20)).await;
    }
    let mut counts = Vec::new();
    for _ in 0..15 {
        let link = connect(&dial, &LONG_TIMEOUTS).await.unwrap();
        let before = completed.load(Ordering::Relaxed);
        let (_, response) = send(link, login(UserType::Co, "admin", CO_PASSWORD)).await.unwrap();
        counts.push(completed.load(Ordering::Relaxed) - before);
        response.unwrap();
    }
    counts.sort_unstable();
    // In order of arrival, about 200 logins of the flood would complete before each of the CO's.
    assert!(counts[counts.len() / 2] < 50, "{counts:?}");
}

async fn log_in_repeatedly(dial: Dial, completed: Arc<AtomicU64>) {
    let mut link = connect(&dial, &LONG_TIMEOUTS).await.unwrap();
    loop {
        let (again, response) = send(link, login(UserType::Cu, "alice", "crypto12")).await.unwrap();
        response.unwrap();
        link = again;
        completed.fetch_add(1, Ordering::Relaxed);
    }
}

/// Returns the anonymous resident memory. The mapped program is excluded, because it is three times as large without
/// optimization.
fn resident_kb(daemon: &Process) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", daemon.id())).unwrap();
    let line = status.lines().find(|line| line.starts_with("RssAnon:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

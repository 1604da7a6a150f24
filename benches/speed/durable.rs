//! Times changes that survive a power failure, against appending to a file and syncing it.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use client::cluster::Cluster;
use futures_util::future::join_all;
use protocol::attribute::{Attribute, SetAttribute, Value};
use protocol::key::{GenerateKey, KeyHandle, KeySpec, Template};
use tokio::runtime::Builder;

use super::hsms::{Hsms, send};
use super::process::{Background, is_installed, run};
use super::rounds::{Comparison, Row, time_each};

const CLIENTS: usize = 50;

/// The changes in one round, by all clients together.
const CHANGES: u32 = 1000;

const PEER: &str = "append and fdatasync";

pub(crate) fn compare() -> Vec<Row> {
    let hsms = Hsms::start(1, 95);
    // The real programs also use a single-threaded runtime.
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let (mut clients, key) = runtime.block_on(connect(&hsms));
    let one = |clients: &mut [Cluster]| runtime.block_on(change(clients, key));
    let mut file = File::create(hsms.path().join("raw")).unwrap();
    let mut raw = || time_each(CHANGES, || append(&mut file));
    let timed = |what, budget| Comparison { what, peer: PEER, budget, rounds: 15 };
    let mut rows = vec![
        timed("a durable change, one client", None).run(|| one(&mut clients[..1]), &mut raw),
        timed("a durable change, 50 clients", Some(1.0)).run(|| one(&mut clients), &mut raw),
    ];
    for (what, count) in [("syncs for a change, one client", 1), ("syncs for a change, 50 clients", CLIENTS)]
    {
        rows.push(count_syncs(what, &hsms, || one(&mut clients[..count])));
    }
    rows
}

/// Connects all clients as one crypto user, and generates a key for them to change.
async fn connect(hsms: &Hsms) -> (Vec<Cluster>, KeyHandle) {
    let mut clients = join_all((0..CLIENTS).map(|_| hsms.alice())).await;
    let spec = KeySpec::Aes { bytes: 32 };
    let new = GenerateKey { spec, template: Template::default() };
    let handles = send(&mut clients[0], new).await;
    (clients, handles[0])
}

/// Returns the mean time of a change while all clients send changes concurrently.
async fn change(clients: &mut [Cluster], key: KeyHandle) -> Duration {
    let each = CHANGES / u32::try_from(clients.len()).unwrap();
    let start = Instant::now();
    let changing = clients.iter_mut().enumerate().map(async |(client, cluster)| {
        for number in 0..each {
            let value = Value::Text(format!("label {number} of client {client}"));
            send(cluster, SetAttribute { handle: key, attribute: Attribute::Label, value }).await;
        }
    });
    join_all(changing).await;
    start.elapsed() / CHANGES
}

/// Appends about the size of a change and its audit record.
fn append(file: &mut File) {
    file.write_all(&[7; 360]).unwrap();
    file.sync_data().unwrap();
}

/// Counts the HSM's syncs for each change with strace. A snapshot adds one every 4,096 changes.
fn count_syncs(what: &'static str, hsms: &Hsms, mut changes: impl FnMut() -> Duration) -> Row {
    if !is_installed("strace") {
        return Row::Skipped { what, missing: "strace" };
    }
    let trace = hsms.path().join("trace");
    let mut strace = Command::new("strace");
    strace
        .args(["-f", "-e", "trace=fsync,fdatasync", "-p", &hsms.daemon.0.id().to_string(), "-o"])
        .arg(&trace);
    let mut strace = Background(strace.stdin(Stdio::null()).stderr(Stdio::null()).spawn().unwrap());
    // Give strace time to attach.
    thread::sleep(Duration::from_millis(500));
    // `hsmd` forbids debuggers, so a strace without that privilege has ended by now.
    if strace.0.try_wait().unwrap().is_some() {
        return Row::Skipped { what, missing: "privilege to trace hsmd (CAP_SYS_PTRACE)" };
    }
    changes();
    run(Command::new("kill").args(["-INT", &strace.0.id().to_string()]));
    wait_for_exit(strace);
    let syncs = syncs(&trace);
    assert!(syncs > 0, "{what}: strace has seen no sync");
    // A commit has two phases, so that damage to the last one is detected.
    let comparison = Comparison { what, peer: "one each", budget: Some(2.0), rounds: 1 };
    comparison.counted(f64::from(syncs) / f64::from(CHANGES))
}

fn wait_for_exit(mut strace: Background) {
    // The exit status is not checked, because strace was interrupted.
    let _ = strace.0.wait().unwrap();
}

fn syncs(trace: &Path) -> u32 {
    let text = fs::read_to_string(trace).unwrap();
    let begun = text.lines().filter(|line| line.contains("sync(")).count();
    u32::try_from(begun).unwrap()
}

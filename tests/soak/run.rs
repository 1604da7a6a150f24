//! The soak test, from setup to report.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use testutils::raw_client::raise_file_limit;
use tokio::runtime::Runtime;

use crate::context::{Context, SERVERS, Scale};
use crate::key_tool::{self, KeyToolUser};
use crate::maintenance::{Maintenance, watch};
use crate::nodes::Usage;
use crate::officers::Officer;
use crate::setup;
use crate::worker::{self, Worker};
use crate::{faults, unauthenticated, verify};

/// The growth of an HSM's memory that is tolerated.
const GROWTH_KB: u64 = 16 * 1024;

/// The actors after the run, with their models.
struct Actors {
    workers: Vec<Worker>,
    officers: Vec<Officer>,
    key_users: Vec<KeyToolUser>,
    maintenance: Maintenance,
    usages: Vec<Usage>,
}

pub(crate) fn soak(seed: u64, time: Duration, scale: Scale) -> Result<(), String> {
    println!("soak: {} s with seed {seed}, {scale:?}", time.as_secs());
    if !raise_file_limit(8192) {
        return Ok(());
    }
    let runtime = Runtime::new().unwrap();
    let context = Arc::new(runtime.block_on(setup::context(seed, scale)));
    let workers = runtime.block_on(setup::fill(&context));
    context.begin(time);
    let before = context.nodes[0].usage();
    let actors = disturb(&runtime, &context, workers);
    measure(&context, before, &actors.usages);
    end_and_start_again(&context);
    check(&runtime, &context, &actors);
    println!("\n{}", context.report.table());
    context.report.result()
}

/// Runs all actors and faults concurrently, until the time is over.
fn disturb(runtime: &Runtime, context: &Arc<Context>, workers: Vec<Worker>) -> Actors {
    let clients = unauthenticated::start(context);
    let working: Vec<_> = workers.into_iter().map(|worker| runtime.spawn(worker.work())).collect();
    let config = |number| setup::config(&context.cluster, number);
    let consoles = 0..context.scale.consoles;
    let officers = consoles.clone().map(|number| Officer::new(context, number, config(number + 1)));
    let officers: Vec<_> = officers.map(|officer| thread::spawn(|| officer.work())).collect();
    let key_users = consoles.map(|number| KeyToolUser::new(context, number, config(number)));
    let key_users: Vec<_> = key_users.map(|key_user| thread::spawn(|| key_user.work())).collect();
    let maintenance = Maintenance::new(context, &context.cluster.path(""));
    let maintenance = thread::spawn(|| maintenance.work());
    let watched = Arc::clone(context);
    let watching = thread::spawn(move || watch(&watched));
    for disturbing in faults::start(context) {
        disturbing.join().expect("a fault injector panicked");
    }
    // All HSMs are up again, so every actor can finish its command.
    let workers =
        runtime.block_on(join_all(working)).into_iter().map(|worker| worker.expect("a worker panicked"));
    let actors = Actors {
        workers: workers.collect(),
        officers: officers.into_iter().map(|officer| officer.join().expect("an officer panicked")).collect(),
        key_users: key_users.into_iter().map(|user| user.join().expect("a key tool user panicked")).collect(),
        maintenance: maintenance.join().expect("the operator panicked"),
        usages: watching.join().expect("the watch panicked"),
    };
    clients.shutdown_background();
    actors
}

/// Checks the memory and descriptors of server 0, which has run all the time.
fn measure(context: &Context, before: Option<Usage>, during: &[Usage]) {
    let Some(before) = before else {
        return context.report.line("memory and descriptors", "not measured: /proc cannot be read");
    };
    // Connections that were cut end some time later.
    let began = Instant::now();
    let mut after = context.nodes[0].usage().unwrap();
    while after.files > before.files + 8 && began.elapsed() < Duration::from_secs(60) {
        thread::sleep(Duration::from_millis(200));
        after = context.nodes[0].usage().unwrap();
    }
    let peak = |of: fn(&Usage) -> u64| during.iter().map(of).max().unwrap_or_default();
    let memory = peak(|usage| usage.resident_kb);
    let files = peak(|usage| usage.files);
    let quarter = during.len() / 4;
    let median = |part: &[Usage]| {
        let mut sizes: Vec<u64> = part.iter().map(|usage| usage.resident_kb).collect();
        sizes.sort_unstable();
        sizes.get(sizes.len() / 2).copied().unwrap_or_default()
    };
    let second = median(&during[quarter..2 * quarter]);
    let last = median(&during[3 * quarter..]);
    let report = &context.report;
    report.line(
        "resident memory of server 0: full and quiet, median of the second and of the last quarter, peak, at the end",
        format!("{} kB, {second} kB, {last} kB, {memory} kB, {} kB", before.resident_kb, after.resident_kb),
    );
    report.line(
        "descriptors of server 0: full and quiet, peak, at the end",
        format!("{}, {files}, {}", before.files, after.files),
    );
    let stores: Vec<String> =
        context.nodes.iter().map(|node| format!("{} kB", node.store() / 1024)).collect();
    report.line("stores at the end", stores.join(", "));
    if last > second + second / 10 + GROWTH_KB {
        report.violation(format!("server 0 grows: {second} kB in the second quarter, {last} kB in the last"));
    }
    if after.files > before.files + 8 {
        report.violation(format!("server 0 keeps {} descriptors, {} before", after.files, before.files));
    }
}

/// Kills all HSMs at once, so that none can write anything, and starts them again.
fn end_and_start_again(context: &Context) {
    context.nodes.iter().for_each(|node| node.end("-KILL"));
    context.nodes.iter().for_each(crate::nodes::Node::start_again);
}

fn check(runtime: &Runtime, context: &Arc<Context>, actors: &Actors) {
    let listed = verify::rows(context, "listUsers");
    runtime.block_on(async {
        let workers =
            actors.workers.iter().map(|worker| (&worker.session.name, worker::PASSWORD, &worker.model));
        let key_users = actors.key_users.iter().map(|user| (&user.name, key_tool::PASSWORD, &user.model));
        let checks = workers
            .chain(key_users)
            .map(|(name, password, model)| verify::keys(context, name, password, model));
        join_all(checks).await;
        for officer in &actors.officers {
            verify::users(context, officer, &listed).await;
        }
    });
    verify::hashes(context);
    actors.maintenance.verify();
    for (server, node) in context.nodes.iter().enumerate() {
        if node.log().contains("panicked") {
            context.report.violation(format!("server {server} has panicked: {}", node.log()));
        }
    }
    context.report.line("users and keys of an HSM", {
        let keys = verify::rows(context, "findAllKeys 0 0")[0]["data"]["keys"].as_array().unwrap().len();
        format!("{} and {keys}", listed[0]["data"]["users"].as_array().unwrap().len())
    });
    context.report.line("HSMs", SERVERS.to_string());
}

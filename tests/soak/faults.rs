//! The faults that are injected into the HSMs and their connections.

use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::context::{Context, SERVERS};
use hsmd::faults::{ConnectionFault, Fault};
use testutils::random::SeededRandom;
use testutils::raw_client::{LONG_TIMEOUTS, connect_as_co};

#[derive(Clone, Copy, Debug)]
enum ProcessFault {
    Kill,
    KillTwo,
    Terminate,
    Stop,
    StopLong,
    FillDisk,
}

/// The longest recovery of an HSM whose users all log in again at once, on a busy machine.
const LONGEST_RECOVERY: Duration = Duration::from_secs(300);

/// The number of log lines in a report.
const SHOWN: usize = 20;

/// Server 0 runs until the end, because its memory and descriptors are measured.
const RESTARTABLE: std::ops::Range<usize> = 1..SERVERS;

/// Starts the threads that inject faults. They end with the run, and leave no fault in place.
pub(crate) fn start(context: &Arc<Context>) -> [JoinHandle<()>; 2] {
    let processes = Arc::clone(context);
    let network = Arc::clone(context);
    [thread::spawn(move || disturb_processes(&processes)), thread::spawn(move || disturb_network(&network))]
}

fn disturb_processes(context: &Context) {
    let mut random = SeededRandom::new(context.seed, "processes");
    let has_small_disk = context.nodes.iter().any(crate::nodes::Node::has_small_disk);
    let mut choices = vec![
        (8, ProcessFault::Kill),
        (2, ProcessFault::KillTwo),
        (2, ProcessFault::Terminate),
        (6, ProcessFault::Stop),
    ];
    if context.scale.is_full() {
        choices.push((1, ProcessFault::StopLong));
    }
    if has_small_disk {
        choices.push((4, ProcessFault::FillDisk));
    } else {
        println!("NOT TRIED: a full disk, as this process may not mount a small one (unshare -rm)");
        context.report.line("full disks", "not tried: a small one could not be mounted");
    }
    while !context.is_over() {
        context.pause(random.millis(500..3000));
        let fault = random.weighted(&choices);
        context.report.count(&format!("disturbed: {fault:?}"));
        let victim = RESTARTABLE.start + random.below(RESTARTABLE.len());
        let time = random.millis(0..2000);
        match fault {
            ProcessFault::Kill => restarted(context, &[victim], "-KILL", time),
            ProcessFault::KillTwo => restarted(context, &RESTARTABLE.collect::<Vec<_>>(), "-KILL", time),
            ProcessFault::Terminate => restarted(context, &[victim], "-TERM", time),
            ProcessFault::Stop => stopped(context, random.below(SERVERS), time),
            ProcessFault::StopLong => stopped(context, random.below(SERVERS), time + Duration::from_secs(9)),
            // A large store has free pages in its file, so it takes longer to notice.
            ProcessFault::FillDisk if context.scale.is_full() => without_space(context, time * 5),
            ProcessFault::FillDisk => without_space(context, time),
        }
    }
}

fn restarted(context: &Context, victims: &[usize], signal: &str, time: Duration) {
    let [first, rest @ ..] = victims else { return context.pause(time) };
    let node = &context.nodes[*first];
    node.during_fault(|| {
        node.end(signal);
        restarted(context, rest, signal, time);
        node.start_again();
    });
}

fn stopped(context: &Context, victim: usize, time: Duration) {
    let node = &context.nodes[victim];
    node.during_fault(|| {
        node.signal("-STOP");
        // The end of the run does not shorten the pause, so that the clients' timeouts expire.
        thread::sleep(time);
        node.signal("-CONT");
    });
}

fn without_space(context: &Context, time: Duration) {
    let (number, node) =
        context.nodes.iter().enumerate().find(|(_, node)| node.has_small_disk()).expect("one has");
    node.during_fault(|| node.without_space(|| thread::sleep(time)));
    // A login is audited, so it needs a working store.
    let began = Instant::now();
    let is_logged_in =
        || context.runtime.block_on(connect_as_co(&context.direct[number], &LONG_TIMEOUTS)).is_some();
    while !is_logged_in() {
        if began.elapsed() > LONGEST_RECOVERY {
            let log = node.log();
            let last = log.lines().rev().take(SHOWN).collect::<Vec<_>>().join(
                "
",
            );
            let what = format!(
                "server {number} refuses a login although there is space again:
{last}"
            );
            return context.report.violation(what);
        }
        thread::sleep(Duration::from_millis(50));
    }
    context.report.time("a CO gets in where the disk was full", began.elapsed());
}

fn disturb_network(context: &Context) {
    let mut random = SeededRandom::new(context.seed, "network");
    // A console waits half a minute for a call that stalls: too long for a short run. A relay that has died cannot be
    // made to refuse.
    let is_allowed = |fault: &&Fault| match fault {
        Fault::Dies => false,
        Fault::Stalls => context.scale.is_full(),
        _ => true,
    };
    let allowed: Vec<(usize, Fault)> = Fault::ANY_CALL
        .iter()
        .filter(is_allowed)
        .map(|fault| (if *fault == Fault::Stalls { 1 } else { 6 }, *fault))
        .collect();
    while !context.is_over() {
        context.pause(random.millis(100..1000));
        let relay = random.below(SERVERS);
        let calls = random.below(8);
        let time = random.millis(100..2000);
        if random.below(8) > 0 {
            let fault = random.weighted(&allowed);
            context.report.count(&format!("cut: {fault:?}"));
            context.runtime.block_on(async { context.relays.lock().await[relay].fail_after(calls, fault) });
            continue;
        }
        let fault = random.weighted(&[
            (2, ConnectionFault::Refuses),
            (1, ConnectionFault::StallsInHandshake),
            (1, ConnectionFault::SpeaksNoTls),
        ]);
        context.report.count(&format!("cut: {fault:?}"));
        set_connection_fault(context, relay, fault);
        context.pause(time);
        set_connection_fault(context, relay, ConnectionFault::Open);
    }
    (0..SERVERS).for_each(|relay| set_connection_fault(context, relay, ConnectionFault::Open));
}

fn set_connection_fault(context: &Context, relay: usize, fault: ConnectionFault) {
    context
        .runtime
        .block_on(async { context.relays.lock().await[relay].set_connection_fault(fault).await.unwrap() });
}

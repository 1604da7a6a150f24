//! Times many read-only commands on standard input, each completed before the next is sent.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use super::hsms::Hsms;
use super::process::run;
use super::redis::{REQUIRED, Redis};
use super::rounds::{Comparison, Row};
use super::subject;

const WHAT: &str = "a piped read-only line (three users listed)";

const LINES: u32 = 5000;

pub(crate) fn compare() -> Vec<Row> {
    let hsms = Hsms::start(1, 92);
    vec![console(&hsms), cli(&hsms)]
}

fn console(hsms: &Hsms) -> Row {
    let Some(redis) = Redis::start() else { return Row::Skipped { what: WHAT, missing: REQUIRED } };
    redis.store_users(&mut hsms.console());
    let ours = hsms.path().join("ours.txt");
    let theirs = hsms.path().join("theirs.txt");
    fs::write(&ours, "listUsers\n".repeat(LINES as usize)).unwrap();
    fs::write(&theirs, "LRANGE users 0 -1\n".repeat(LINES as usize)).unwrap();
    let peer = "`redis-cli --tls`, `LRANGE` of the same rows";
    let comparison = Comparison { what: WHAT, peer, budget: Some(1.0), rounds: 15 };
    comparison.run(|| feed(&mut hsms.console(), &ours), || feed(&mut redis.client(), &theirs))
}

fn cli(hsms: &Hsms) -> Row {
    let ours = hsms.path().join("cli.txt");
    let theirs = hsms.path().join("console.txt");
    fs::write(&ours, "user list\n".repeat(LINES as usize)).unwrap();
    fs::write(&theirs, "listUsers\n".repeat(LINES as usize)).unwrap();
    let mut cli = subject::program("cloudhsm-cli");
    cli.arg("interactive").env("CLOUDHSM_CONFIG_FILENAME", hsms.path().join("cluster/cloudhsm-pkcs11.cfg"));
    let what = "a piped line of `cloudhsm-cli interactive` (`user list`)";
    let comparison = Comparison { what, peer: "the console's `listUsers`", budget: None, rounds: 15 };
    comparison.run(|| feed(&mut cli, &ours), || feed(&mut hsms.console(), &theirs))
}

fn feed(command: &mut Command, lines: &Path) -> Duration {
    let start = Instant::now();
    run(command.stdin(File::open(lines).unwrap()));
    start.elapsed() / LINES
}

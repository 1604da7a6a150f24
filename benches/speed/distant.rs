//! Times a script of `syncKey` lines between HSMs that are as far away as another region.

use std::fs::{self, File};
use std::time::{Duration, Instant};

use protocol::key::Template;
use tokio::runtime::Runtime;

use super::hsms::{Hsms, PASSWORD, add_keys};
use super::process::run;
use super::rounds::{Comparison, Row};
use super::subject;

const LINES: usize = 200;

const ROUNDS: usize = 3;

/// The handle of an HSM's first key.
const FIRST_KEY: usize = 6;

pub(crate) fn compare() -> Vec<Row> {
    let hsms = Hsms::start(2, 89);
    // Each round copies new keys, and so does the warm-up.
    Runtime::new().unwrap().block_on(add_keys(&hsms, LINES * (ROUNDS + 1), &Template::default()));
    let fault = ["fault", "server all is slow by 50 ms", "--dir"];
    run(subject::program("hsmd").args(fault).arg(hsms.path().join("cluster")));
    let mut handles = FIRST_KEY..;
    let copies = || {
        let lines = handles.by_ref().take(LINES).map(|handle| format!("syncKey {handle} 1\n"));
        pipe(&hsms, &lines.collect::<String>())
    };
    let round_trips = || pipe(&hsms, &"listUsers\n".repeat(2 * LINES));
    let what = "200 piped `syncKey` lines, with 50 ms of delay";
    let peer = "two round trips each: 400 `listUsers` lines";
    vec![Comparison { what, peer, budget: Some(1.1), rounds: ROUNDS }.run(copies, round_trips)]
}

/// Times a CO's session that runs these lines on server 0.
fn pipe(hsms: &Hsms, lines: &str) -> Duration {
    let script = hsms.path().join("lines.txt");
    fs::write(&script, format!("loginHSM CO admin {PASSWORD}\nserver 0\n{lines}")).unwrap();
    let start = Instant::now();
    run(hsms.console().stdin(File::open(script).unwrap()));
    start.elapsed()
}

//! A cluster of real processes under load, with unauthenticated clients and constant faults. At the end, everything
//! that was acknowledged must be there.
//!
//! ```sh
//! cargo test --test soak                                          # some 20 seconds, a small cluster
//! cargo test --release --test soak -- --seconds 600 --seed 7      # from 300 seconds on, as full as HSMs can be
//! ```
//!
//! The seed chooses commands and faults. Their timing is up to the machine, so a second run with the same seed makes
//! the same attempts, but not the same history.

#![allow(
    clippy::expect_used,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a test fails by panicking and prints its report"
)]

mod context;
mod faults;
mod history;
mod key_tool;
mod maintenance;
mod model;
mod nodes;
mod officers;
mod report;
mod run;
mod setup;
mod unauthenticated;
mod user_session;
mod verify;
mod worker;

use std::env;
use std::os::unix::process::CommandExt;
use std::time::Duration;

use clap::Parser;
use libtest_mimic::Trial;
use testutils::environment::clean_command;
use testutils::random::seed;

use context::Scale;

#[derive(Parser)]
struct Options {
    /// How long to inject faults; setup and verification take extra time. From 300 on, the HSMs are full.
    #[arg(long, default_value_t = 12)]
    seconds: u64,
    /// Chooses commands and faults.
    #[arg(long, default_value_t = seed())]
    seed: u64,
    #[command(flatten)]
    arguments: libtest_mimic::Arguments,
}

fn main() {
    let Options { seconds, seed, arguments } = Options::parse();
    if !arguments.list {
        enter_namespace();
    }
    let time = Duration::from_secs(seconds);
    let soak = move || Ok(run::soak(seed, time, Scale::of(time))?);
    let seconds = env::var("HISTORY_SECONDS").map_or(seconds, |given| given.parse().unwrap());
    let history = move || Ok(history::play(seed, Duration::from_secs(seconds))?);
    // One after the other: the soak measures times and memory.
    let arguments = libtest_mimic::Arguments { test_threads: Some(1), ..arguments };
    let mut trials = vec![Trial::test("soak", soak), Trial::test("history", history)];
    trials.extend(history::scenarios::all());
    libtest_mimic::run(&arguments, trials).exit();
}

/// The variable that shows that the program runs in its own namespace.
const INSIDE: &str = "SOAK_NAMESPACE";

/// Restarts the program in a namespace where it may mount a small disk, which disappears with the program. Where that
/// is not allowed, as in some containers, it continues without.
fn enter_namespace() {
    let namespace = ["--user", "--map-root-user", "--mount"];
    if env::var_os(INSIDE).is_some() || !nodes::run(clean_command("unshare").args(namespace).arg("true")) {
        return;
    }
    let program = env::current_exe().unwrap();
    let error = clean_command("unshare")
        .args(namespace)
        .arg(program)
        .args(env::args_os().skip(1))
        .env(INSIDE, "")
        .exec();
    eprintln!("unshare: {error}");
}

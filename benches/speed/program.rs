//! Starts and drives a PKCS #11 [application](super::application).
//!
//! A library is initialized once in a process, so each side of a comparison runs in a child process of this executable.

use std::env;
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use super::hsms::Hsms;
use super::rounds::{Comparison, Row};
use super::soft_hsm::{PIN, SoftHsm};
use super::subject;

/// The argument that makes this executable run as the application.
pub(crate) const PROGRAM: &str = "program";

/// The line of input that makes the application time empty round trips instead of its workload.
pub(crate) const ROUND_TRIP: &str = "round trip";

/// The application's process, which runs until this is dropped.
pub(crate) struct Program(Child);

impl Program {
    /// Starts the application with this project's library and the given HSMs.
    pub(crate) fn ours(hsms: &Hsms, work: &[&str]) -> Self {
        let mut program = Command::new(env::current_exe().unwrap());
        program.env("CLOUDHSM_CONFIG_FILENAME", hsms.path().join("cluster/cloudhsm-pkcs11.cfg"));
        Self::start(&mut program, library().to_str().unwrap(), "alice:alicepw1", work)
    }

    /// Starts the application under `hsmd exec`, with a throw-away cluster.
    pub(crate) fn under_exec(work: &[&str]) -> Self {
        let mut program = subject::program("hsmd");
        program.arg("exec").arg(env::current_exe().unwrap());
        Self::start(&mut program, library().to_str().unwrap(), "app:password1", work)
    }

    /// Starts the application with SoftHSM, which computes in-process.
    pub(crate) fn theirs(soft_hsm: &SoftHsm, work: &[&str]) -> Self {
        let mut program = soft_hsm.with_config(env::current_exe().unwrap().to_str().unwrap());
        Self::start(&mut program, soft_hsm.module, PIN, work)
    }

    fn start(program: &mut Command, module: &str, pin: &str, work: &[&str]) -> Self {
        Self::spawn(program.args([PROGRAM, module, pin]).args(work))
    }

    /// Starts any program that reads counts and prints mean times in nanoseconds, one on each line.
    pub(crate) fn spawn(program: &mut Command) -> Self {
        Self(program.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap())
    }

    /// Compares this application with a peer's. Each round also times empty round trips, in this one.
    pub(crate) fn compare(mut self, mut theirs: Self, comparison: Comparison, count: u32) -> Row {
        let mut multiples = Vec::new();
        let ours = || {
            let time = self.work(count);
            multiples.push(time.div_duration_f64(self.time(ROUND_TRIP)));
            time
        };
        comparison.run(ours, || theirs.work(count)).with_round_trips(multiples)
    }

    /// Runs the workload `count` times, and returns the mean time.
    pub(crate) fn work(&mut self, count: u32) -> Duration {
        self.time(&count.to_string())
    }

    fn time(&mut self, line: &str) -> Duration {
        writeln!(self.0.stdin.as_mut().unwrap(), "{line}").unwrap();
        let mut response = String::new();
        BufReader::new(self.0.stdout.as_mut().unwrap()).read_line(&mut response).unwrap();
        Duration::from_nanos(response.trim().parse().unwrap())
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // The application exits at the end of its input.
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

fn library() -> PathBuf {
    subject::library("libcloudhsm_pkcs11.so")
}

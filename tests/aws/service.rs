//! Runs `hsmd service` as a child process.

use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Child, Stdio};
use std::thread;

use testutils::environment::clean_command;

/// A running service. Dropping it sends SIGKILL.
pub(crate) struct Service {
    child: Child,
    pub(crate) address: String,
}

impl Service {
    /// Starts a service whose HSMs listen on this port.
    pub(crate) fn start(account: &Path, port: &str) -> Self {
        Self::launch(account, port).ready()
    }

    /// Starts a service with these options of `hsmd service`.
    pub(crate) fn start_with(account: &Path, options: &[&str]) -> Self {
        Self::spawn(account, options).ready()
    }

    /// Starts a service in which each transitional state lasts a second.
    pub(crate) fn start_slow(account: &Path, port: &str) -> Self {
        Self::spawn(account, &["--port", port, "--pace", "1"]).ready()
    }

    /// Starts a service without waiting until it listens.
    pub(crate) fn launch(account: &Path, port: &str) -> Self {
        Self::spawn(account, &["--port", port])
    }

    fn spawn(account: &Path, arguments: &[&str]) -> Self {
        let mut command = clean_command(env!("CARGO_BIN_EXE_hsmd"));
        command.args(["service", "--listen", "127.0.0.1:0", "--log-format", "json", "--dir"]).arg(account);
        let child = command.args(arguments).stderr(Stdio::piped()).spawn().unwrap();
        Self { child, address: String::new() }
    }

    fn ready(mut self) -> Self {
        let mut log = BufReader::new(self.child.stderr.take().unwrap());
        let mut observed = String::new();
        self.address = loop {
            let mut line = String::new();
            assert!(log.read_line(&mut line).unwrap() > 0, "it ended: {observed}");
            observed.push_str(&line);
            let line: serde_json::Value = serde_json::from_str(&line).unwrap();
            // The HSMs log the same message.
            if line["message"] == "listening" && line.get("hsm_id").is_none() {
                break line["address"].as_str().unwrap().to_owned();
            }
        };
        // Drain the log, so that the service never blocks on it.
        thread::spawn(move || log.read_to_end(&mut Vec::new()));
        self
    }

    /// Sends SIGKILL. Another thread may call this.
    pub(crate) fn kill(&self) {
        let id = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(id, rustix::process::Signal::KILL).unwrap();
    }

    /// Kills the service and waits for it, so that another can use its directory.
    pub(crate) fn end(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.end();
    }
}

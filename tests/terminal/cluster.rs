//! A cluster of real daemons, one process for each HSM.

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use hsmd::storage::settings::HashCost;
use serde_json::{Value, json};
use tempfile::TempDir;
use testutils::terminal::wait_for_text;

use super::operator::PASSWORD;

pub(crate) struct Cluster {
    dir: TempDir,
    daemons: Vec<Child>,
    net: String,
}

/// Returns a loopback network that no other cluster uses.
fn net() -> String {
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let cluster = COUNT.fetch_add(1, Ordering::SeqCst);
    format!("127.{}.{cluster}.0", 16 + testutils::slot::slot())
}

impl Cluster {
    pub(crate) fn run(nodes: usize) -> Self {
        Self::run_with(nodes, &[])
    }

    /// Starts a cluster with the COs admin and carol, the CUs alice and bob, and alice's key 6.
    pub(crate) fn populated(nodes: usize) -> Self {
        let cluster = Self::run(nodes);
        let users = ["CU alice", "CU bob", "CO carol"].map(|user| format!("createUser {user} {PASSWORD}"));
        let activation = format!("changePswd PRECO admin {PASSWORD}");
        cluster.play(&[&["loginHSM PRECO admin password".to_owned(), activation][..], &users].concat());
        cluster.generate_key("alice", "first");
        cluster
    }

    /// Starts a clone of this cluster's current state.
    pub(crate) fn cloned(&self, nodes: usize) -> Self {
        let backup = self.path("backup");
        succeed(hsmd().args(["backup", &self.path("cluster/hsm0"), "--out", &backup]));
        Self::run_with(nodes, &["--from-backup", &backup])
    }

    fn run_with(nodes: usize, options: &[&str]) -> Self {
        let mut cluster = Self { dir: tempfile::tempdir().unwrap(), daemons: Vec::new(), net: net() };
        let init = ["cluster", "init", "--nodes", &nodes.to_string(), "--net", &cluster.net];
        succeed(hsmd().args(init).args(["--dir", &cluster.path("cluster")]).args(options));
        for node in 0..nodes {
            // Turn replication off, so that an HSM changes only when the test changes it, and make logins fast.
            let settings = cluster.path(&format!("cluster/hsm{node}/hsmd.json"));
            let mut changed: Value = serde_json::from_slice(&fs::read(&settings).unwrap()).unwrap();
            changed["follow_keys_seconds"] = Value::Null;
            changed["password_hash"] = json!(HashCost::LEAST);
            fs::write(settings, changed.to_string()).unwrap();
            let daemon = cluster.spawn(node);
            cluster.daemons.push(daemon);
        }
        cluster
    }

    /// Kills an HSM.
    pub(crate) fn stop(&mut self, node: usize) {
        self.daemons[node].kill().unwrap();
        self.daemons[node].wait().unwrap();
    }

    pub(crate) fn start(&mut self, node: usize) {
        self.daemons[node] = self.spawn(node);
    }

    fn spawn(&self, node: usize) -> Child {
        let log = self.log_file(node);
        let daemon = hsmd()
            .args(["run", &self.path(&format!("cluster/hsm{node}"))])
            .env("RUST_LOG", "debug")
            .stdout(Stdio::null())
            .stderr(fs::File::create(&log).unwrap())
            .spawn()
            .unwrap();
        wait_for_text(&log, "ready");
        daemon
    }

    /// Runs commands in another console; all must succeed.
    pub(crate) fn play(&self, lines: &[impl AsRef<str>]) {
        let [program, config] = <[String; 2]>::try_from(self.console()).unwrap();
        let lines = lines.iter().flat_map(|line| ["-c", line.as_ref()]);
        succeed(Command::new(program).args([&config, "--yes"]).args(lines));
    }

    /// Generates an AES key on every HSM.
    pub(crate) fn generate_key(&self, owner: &str, label: &str) {
        let mut tool = Command::new(env!("CARGO_BIN_EXE_key_mgmt_util"));
        tool.args([&self.console()[1], "singlecmd", "loginHSM", "-u", "CU", "-s", owner, "-p", PASSWORD]);
        succeed(tool.args(["genSymKey", "-t", "31", "-s", "32", "-l", label]));
    }

    /// Returns the entries of the console's configuration.
    pub(crate) fn servers(&self) -> Vec<Value> {
        let config: Value = serde_json::from_slice(&fs::read(&self.console()[1]).unwrap()).unwrap();
        config["servers"].as_array().unwrap().clone()
    }

    /// Returns the command line of a console that is configured with these entries.
    pub(crate) fn console_with(&self, servers: &[&Value]) -> Vec<String> {
        let config = self.path("chosen.cfg");
        fs::write(&config, json!({ "servers": servers }).to_string()).unwrap();
        vec![self.console().remove(0), config]
    }

    /// Returns the path of a file that is removed with the cluster.
    pub(crate) fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    /// Returns the names that the console shows for the HSMs.
    pub(crate) fn names<const N: usize>(&self) -> [String; N] {
        let prefix = self.net.trim_end_matches('0');
        std::array::from_fn(|node| format!("{prefix}{}", node + 1))
    }

    pub(crate) fn console(&self) -> Vec<String> {
        let config = self.dir.path().join("cluster/cloudhsm_mgmt_util.cfg");
        [env!("CARGO_BIN_EXE_cloudhsm_mgmt_util").to_owned(), config.display().to_string()].to_vec()
    }

    pub(crate) fn log(&self, node: usize) -> String {
        fs::read_to_string(self.log_file(node)).unwrap()
    }

    pub(crate) fn log_file(&self, node: usize) -> PathBuf {
        self.dir.path().join(format!("log{node}"))
    }

    pub(crate) fn signal(&self, node: usize, name: &str) {
        let process = self.daemons[node].id().to_string();
        assert!(Command::new("kill").args([name, &process]).status().unwrap().success());
        // Signals are asynchronous, so wait until the process has stopped.
        while name == "-STOP"
            && !fs::read_to_string(format!("/proc/{process}/stat")).unwrap().contains(") T ")
        {
            thread::sleep(Duration::from_millis(1));
        }
    }
}

fn hsmd() -> Command {
    Command::new(env!("CARGO_BIN_EXE_hsmd"))
}

#[track_caller]
pub(crate) fn succeed(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for daemon in &mut self.daemons {
            // The daemon may have exited already.
            let _ = daemon.kill();
            let _ = daemon.wait();
        }
    }
}

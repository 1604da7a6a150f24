//! A running cluster for terminal tests: one process for each HSM, with its debug log in a file.

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};
use testutils::environment::clean_command;
use testutils::process::{hsmd, send_signal};
use testutils::terminal::wait_for_text;

use super::operator::PASSWORD;

pub(crate) struct Cluster {
    files: testutils::cluster::Cluster,
    daemons: Vec<Child>,
}

impl Cluster {
    pub(crate) fn run(nodes: u32) -> Self {
        Self::start_all(testutils::cluster::Cluster::on_default_port(nodes))
    }

    /// Starts a cluster with the COs admin and carol, the CUs alice and bob, and alice's key 6.
    pub(crate) fn populated(nodes: u32) -> Self {
        let cluster = Self::run(nodes);
        let users = ["CU alice", "CU bob", "CO carol"].map(|user| format!("createUser {user} {PASSWORD}"));
        let activation = format!("changePswd PRECO admin {PASSWORD}");
        cluster.play(&[&["loginHSM PRECO admin password".to_owned(), activation][..], &users].concat());
        cluster.generate_key("alice", "first");
        cluster
    }

    /// Starts a clone of this cluster's current state.
    pub(crate) fn cloned(&self, nodes: u32) -> Self {
        Self::start_all(self.files.cloned(nodes))
    }

    fn start_all(files: testutils::cluster::Cluster) -> Self {
        let mut cluster = Self { files, daemons: Vec::new() };
        for node in 0..cluster.servers().len() {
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
        let daemon = hsmd(&["run", &self.path(&format!("cluster/hsm{node}"))])
            .env("RUST_LOG", "debug")
            .stdout(Stdio::null())
            .stderr(fs::File::create(&log).unwrap())
            .spawn()
            .unwrap();
        wait_for_text(&log, ": ready\n");
        daemon
    }

    /// Runs commands in another console; all must succeed.
    pub(crate) fn play(&self, lines: &[impl AsRef<str>]) {
        let [program, config] = <[String; 2]>::try_from(self.console()).unwrap();
        let lines = lines.iter().flat_map(|line| ["-c", line.as_ref()]);
        succeed(clean_command(program).args([&config, "--yes"]).args(lines));
    }

    /// Generates an AES key on every HSM.
    pub(crate) fn generate_key(&self, owner: &str, label: &str) {
        let mut tool = clean_command(env!("CARGO_BIN_EXE_key_mgmt_util"));
        tool.args([&self.console()[1], "singlecmd", "loginHSM", "-u", "CU", "-s", owner, "-p", PASSWORD]);
        succeed(tool.args(["genSymKey", "-t", "31", "-s", "32", "-l", label]));
    }

    /// Returns the entries of the console's configuration.
    pub(crate) fn servers(&self) -> Vec<Value> {
        self.files.servers()
    }

    /// Returns the command line of a console that is configured with these entries.
    pub(crate) fn console_with(&self, servers: &[&Value]) -> Vec<String> {
        let config = self.path("chosen.cfg");
        fs::write(&config, json!({ "servers": servers }).to_string()).unwrap();
        vec![self.console().remove(0), config]
    }

    /// Returns the path of a file that is removed with the cluster.
    pub(crate) fn path(&self, name: &str) -> String {
        self.files.path("").with_file_name(name).display().to_string()
    }

    /// Returns the names that the console shows for the HSMs.
    pub(crate) fn names<const N: usize>(&self) -> [String; N] {
        std::array::from_fn(|node| self.files.address(node.try_into().unwrap()))
    }

    pub(crate) fn console(&self) -> Vec<String> {
        let config = self.files.config();
        [env!("CARGO_BIN_EXE_cloudhsm_mgmt_util").to_owned(), config.display().to_string()].to_vec()
    }

    pub(crate) fn log(&self, node: usize) -> String {
        fs::read_to_string(self.log_file(node)).unwrap()
    }

    pub(crate) fn log_file(&self, node: usize) -> PathBuf {
        self.path(&format!("log{node}")).into()
    }

    pub(crate) fn signal(&self, node: usize, name: &str) {
        send_signal(self.daemons[node].id(), name);
    }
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

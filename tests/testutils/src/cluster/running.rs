//! A [`Cluster`] that runs its own HSMs, each in one process that logs every request. The terminal tests use this.

use std::fs;

use serde_json::{Value, json};

use super::{Cluster, PASSWORD};
use crate::process::{Process, console, hsmd, kmu, program_path, succeed, utf8};

impl Cluster {
    /// Starts a new cluster on AWS's port. The cluster is not activated.
    pub fn running(nodes: u32) -> Self {
        Self::on_default_port(nodes).started()
    }

    /// Starts a cluster with the COs admin and carol, the CUs alice and bob, and alice's key 6.
    pub fn populated(nodes: u32) -> Self {
        let cluster = Self::running(nodes);
        let users = ["CU alice", "CU bob", "CO carol"].map(|user| format!("createUser {user} {PASSWORD}"));
        let activation = format!("changePswd PRECO admin {PASSWORD}");
        cluster.apply(&[&["loginHSM PRECO admin password".to_owned(), activation][..], &users].concat());
        cluster.generate_key("alice", "first");
        cluster
    }

    /// Starts every HSM as [`start`](Self::start) does.
    pub fn started(mut self) -> Self {
        (0..self.nodes).for_each(|node| self.start(node));
        self
    }

    /// Starts an HSM, which runs until it is stopped or the cluster is dropped.
    pub fn start(&mut self, node: u32) {
        let directory = self.path(&format!("hsm{node}"));
        let daemon = Process::start(hsmd(&["run", utf8(&directory)]).env("RUST_LOG", "debug"));
        daemon.wait_until_ready();
        self.daemons.insert(node, daemon);
    }

    /// Kills an HSM.
    pub fn stop(&mut self, node: u32) {
        self.daemons.remove(&node).unwrap().kill();
    }

    pub fn signal(&self, node: u32, name: &str) {
        self.daemons[&node].signal(name);
    }

    /// Returns what an HSM has logged since its last start.
    pub fn log(&self, node: u32) -> String {
        self.daemons[&node].log()
    }

    /// Runs commands in another console, and confirms their changes. All commands must succeed.
    #[track_caller]
    pub fn apply(&self, lines: &[impl AsRef<str>]) {
        let lines = lines.iter().flat_map(|line| ["-c", line.as_ref()]);
        succeed(console(&[utf8(&self.config()), "--yes"]).args(lines));
    }

    /// Generates an AES key on every HSM, for a user who has [`PASSWORD`].
    pub fn generate_key(&self, owner: &str, label: &str) {
        let mut tool = kmu(&[utf8(&self.config())]);
        tool.args(["singlecmd", "loginHSM", "-u", "CU", "-s", owner, "-p", PASSWORD]);
        succeed(tool.args(["genSymKey", "-t", "31", "-s", "32", "-l", label]));
    }

    /// Returns the command line of a console for this cluster.
    pub fn console(&self) -> Vec<String> {
        [program_path("cloudhsm_mgmt_util"), self.config()].map(|path| utf8(&path).to_owned()).to_vec()
    }

    /// Returns the command line of a console that is configured with these entries.
    pub fn console_with(&self, servers: &[&Value]) -> Vec<String> {
        let config = self.scratch_file("chosen.cfg");
        fs::write(&config, json!({ "servers": servers }).to_string()).unwrap();
        vec![self.console().remove(0), config]
    }

    /// Returns the path of a file beside the cluster's directory. The file is removed with the cluster.
    pub fn scratch_file(&self, name: &str) -> String {
        utf8(&self.home.path().join(name)).to_owned()
    }

    /// Returns the names that the console shows for the HSMs.
    pub fn names<const N: usize>(&self) -> [String; N] {
        std::array::from_fn(|node| self.address(node.try_into().unwrap()))
    }
}

//! On a lasting cluster, no deletion follows a step that has failed or was left out, however the steps are run.
//!
//! `table` crosses the ways of running with the kinds of failure and deletion. `rules` tests the messages, and what
//! must still run.

mod rules;
mod table;

use std::fs;

use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{Exited, run};

use crate::hints::followed_hints::shell;

/// A lasting cluster of two HSMs, which accepts directives because `CLOUDHSM_CLUSTER_DIR` names it.
struct Named(Cluster);

impl Named {
    fn new() -> Self {
        Self(Cluster::populated(2))
    }

    /// Writes a file into the directory in which [`run`](Self::run) works.
    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.scratch_file(name), text).unwrap();
    }

    /// Runs a shell command. `$CONFIG` is the console's configuration, and `$PW` is every user's password.
    fn run(&self, line: &str) -> Exited {
        let mut command = shell(line, &self.0.path(".."));
        command.env("CLOUDHSM_CLUSTER_DIR", "cluster").env("CONFIG", "cluster/cloudhsm_mgmt_util.cfg");
        run(command.env("PW", PASSWORD).env("CLOUDHSM_PIN", format!("admin:{PASSWORD}")), "")
    }

    /// Returns whether both HSMs have the user.
    fn has_user(&self, name: &str) -> bool {
        self.0.play("listUsers\n").stdout.split_whitespace().filter(|word| *word == name).count() == 2
    }

    /// Returns whether both HSMs have this key of alice.
    fn has_key(&self, handle: &str) -> bool {
        self.0.play(&format!("loginHSM CU alice {PASSWORD}\ngetKeyInfo {handle}\n")).code == Some(0)
    }

    fn create_user(&self, name: &str) {
        self.0.apply(&[format!("loginHSM CO admin {PASSWORD}"), format!("createUser CU {name} {PASSWORD}")]);
    }
}

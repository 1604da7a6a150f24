//! Under `--dev-dir`, no deletion follows a step that has failed or was left out, not even that of a directive.
//!
//! `table` crosses the ways of running with the kinds of failure and deletion. `rules` tests the messages, and what
//! must still run.

mod rules;
mod table;

use std::fs;

use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{Exited, run};

use crate::hints::followed_hints::shell;

const CONSOLE: &str = "cloudhsm_mgmt_util --dev-dir cluster";
const LOGIN: &str = "loginHSM CO admin -env PW\n";

/// A stopped cluster of two HSMs, with the CUs alice and bob, and alice's key 6. `--dev-dir` opens it.
struct Kept(Cluster);

impl Kept {
    fn new() -> Self {
        let kept = Self(Cluster::new(2));
        let users = "createUser CU alice -env PW\ncreateUser CU bob -env PW\n";
        kept.write("setup", &format!("{users}loginHSM CU alice -env PW\ngenSymKey -t 31 -s 32 -l k\n"));
        kept.run(&format!("{CONSOLE} --setup setup -c quit")).with_code(0);
        kept
    }

    /// Writes a file into the directory in which [`run`](Self::run) works.
    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.scratch_file(name), text).unwrap();
    }

    /// Runs a shell command. `$PW` is every user's password.
    fn run(&self, line: &str) -> Exited {
        run(shell(line, &self.0.path("..")).env("PW", PASSWORD), "")
    }

    /// Pipes a script into the console.
    fn play(&self, script: &str) -> Exited {
        self.write("piped", script);
        self.run(&format!("{CONSOLE} < piped"))
    }

    /// Returns whether both HSMs have the user.
    fn has_user(&self, name: &str) -> bool {
        self.play("listUsers\n").stdout.split_whitespace().filter(|word| *word == name).count() == 2
    }

    /// Returns whether both HSMs have this key of alice.
    fn has_key(&self, handle: &str) -> bool {
        self.play(&format!("loginHSM CU alice -env PW\ngetKeyInfo {handle}\n")).code == Some(0)
    }

    fn create_user(&self, name: &str) {
        self.play(&format!("{LOGIN}createUser CU {name} -env PW\ny\n")).with_code(0);
    }
}

//! A lasting cluster that accepts no directives, and the ways to run a script on it.

use std::fs;

use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{Exited, run};

use crate::hints::followed_hints::shell;

pub(crate) const OFFICER: &str = "loginHSM CO admin -env PW\n";
pub(crate) const ALICE: &str = "loginHSM CU alice -env PW\n";
pub(crate) const DELETE_BOB: &str = "loginHSM CO admin -env PW\ndeleteUser CU bob\n";

/// The commands that run the file `script`.
pub(crate) const FILE: &str = "cloudhsm_mgmt_util cluster --yes -f script";
pub(crate) const PIPE: &str = "cloudhsm_mgmt_util cluster --yes < script";
pub(crate) const RECORD: &str = "cloudhsm_mgmt_util record --config cluster --yes script";

/// Two HSMs with the users and the key of [`Cluster::populated`].
pub(crate) struct Lasting(pub(crate) Cluster);

impl Lasting {
    pub(crate) fn new() -> Self {
        Self(Cluster::populated(2))
    }

    /// Writes a file beside the directory `cluster`.
    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.0.scratch_file(name), text).unwrap();
    }

    /// Runs a shell command beside the directory `cluster`. `$PW` is every user's password.
    pub(crate) fn run(&self, line: &str) -> Exited {
        run(shell(line, &self.0.path("..")).env("PW", PASSWORD), "")
    }

    /// Saves the file `script`, and runs a shell command.
    pub(crate) fn play(&self, line: &str, script: &str) -> Exited {
        self.write("script", script);
        self.run(line)
    }

    /// Returns the number of HSMs that have a user.
    pub(crate) fn copies_of(&self, name: &str) -> usize {
        self.0.play("listUsers\n").stdout.split_whitespace().filter(|word| *word == name).count()
    }

    /// Returns whether bob has been deleted, and then creates him again.
    pub(crate) fn has_deleted_bob(&self) -> bool {
        let is_deleted = self.copies_of("bob") == 0;
        if is_deleted {
            self.play(FILE, &format!("{OFFICER}createUser CU bob -env PW\n")).with_code(0);
        }
        is_deleted
    }
}

#[track_caller]
pub(crate) fn assert_logged(ended: &Exited, part: &str) {
    assert!(ended.stderr.contains(part), "{part:?} is not in:\n{}", ended.stderr);
}

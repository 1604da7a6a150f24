//! Applications that use the HSMs through the PKCS #11 library: programs as they are, and stories in Rust.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod certificates;
mod cluster_types;
mod conformance;
mod error_messages;
mod failover_timeout;
mod failures;
mod long_running;
mod openssl;
mod programs;
mod pytest;
mod scenarios;
mod shell;
mod test_suites;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::Process;

/// What a program gives as its PIN.
const PIN: &str = "alice:crypto12";

/// The library, as cargo has built it beside the tests.
fn library() -> PathBuf {
    env::current_exe().unwrap().with_file_name("libcloudhsm_pkcs11.so")
}

/// A running cluster with a crypto user.
fn cluster(nodes: u32) -> (Cluster, Process) {
    let cluster = Cluster::activated(nodes);
    let daemon = cluster.run();
    let user = format!(
        "loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\ncreateUser CU bob crypto12\ny\n"
    );
    cluster.play(&user).with_code(0);
    (cluster, daemon)
}

/// Has a program use this cluster.
fn on<'a>(cluster: &Cluster, program: &'a mut Command) -> &'a mut Command {
    program.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg"))
}

/// Runs one of the `stories` as a program of its own, as a process has the library once.
fn story(name: &str, cluster: &Cluster) -> Process {
    story_with(&format!("scenarios::{name}"), &cluster.path("cloudhsm-pkcs11.cfg"))
}

/// As [`story`], by its whole path and with any configuration.
fn story_with(name: &str, config: &Path) -> Process {
    let mut program = Command::new(env::current_exe().unwrap());
    program.args(["--ignored", "--exact", "--nocapture", name]);
    Process::start(program.env("CLOUDHSM_CONFIG_FILENAME", config))
}

//! Applications that use the HSMs through the PKCS #11 library: third-party programs, and scenarios in Rust.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod certificates;
mod cluster_types;
mod conformance;
mod error_messages;
mod every_program;
mod failover_timeout;
mod failures;
mod finalize;
mod jce;
mod long_running;
mod openssl;
mod programs;
mod pytest;
mod safety;
mod scenarios;
mod servers;
mod session_work;
mod shell;
mod test_suites;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::process::Process;

/// The PIN that applications log in with.
const PIN: &str = "alice:crypto12";

/// Returns the path of the library under test.
fn library() -> PathBuf {
    testutils::built::pkcs11_library()
}

/// Starts a cluster with the crypto users alice and bob.
fn cluster(nodes: u32) -> (Cluster, Process) {
    let cluster = Cluster::activated(nodes);
    let daemon = cluster.run();
    let user = format!(
        "loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\ncreateUser CU bob crypto12\ny\n"
    );
    cluster.play(&user).with_code(0);
    (cluster, daemon)
}

/// Configures a program to use this cluster.
fn on<'a>(cluster: &Cluster, program: &'a mut Command) -> &'a mut Command {
    program.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg"))
}

/// Runs a test of [`scenarios`] in a child process, because the library's state is global to a process.
fn start_scenario(name: &str, cluster: &Cluster) -> Process {
    start_test(&format!("scenarios::{name}"), &cluster.path("cloudhsm-pkcs11.cfg"))
}

/// Runs the ignored test with this full name in a child process, with the given configuration.
fn start_test(name: &str, config: &Path) -> Process {
    let mut program = clean_command(env::current_exe().unwrap());
    program.args(["--ignored", "--exact", "--nocapture", name]);
    let mut process = Process::start(program.env("CLOUDHSM_CONFIG_FILENAME", config));
    // For an unknown name, the harness runs nothing and succeeds.
    process.wait_for("running ");
    assert_eq!(process.wait_for(" test"), "1", "there is no ignored test named {name}");
    process
}

//! A copy of a `--dev-dir` is a cluster of its own, although its `dev.json` has the addresses of the original.

use std::path::Path;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::process::{PROMPT, Process, console, run, utf8};

#[test]
fn a_copy_of_a_running_cluster_does_not_join_the_original() {
    let cluster = Cluster::activated(2);
    let home = tempfile::tempdir().unwrap();
    let original = open(&cluster);
    copy(&cluster, home.path());
    assert_separate(original, home.path());
}

#[test]
fn a_copy_of_a_killed_cluster_does_not_join_the_restarted_original() {
    let cluster = Cluster::activated(2);
    let home = tempfile::tempdir().unwrap();
    open(&cluster).kill();
    copy(&cluster, home.path());
    assert_separate(open(&cluster), home.path());
}

fn open(cluster: &Cluster) -> Process {
    let mut program = Process::start(&mut console(&["--dev-dir", utf8(&cluster.path(""))]));
    program.wait_for(PROMPT);
    program
}

fn copy(cluster: &Cluster, target: &Path) {
    run(clean_command("cp").arg("-a").arg(cluster.path(".")).arg(target), "").with_code(0);
}

/// Creates a user in the copy, and checks that only the copy has that user.
fn assert_separate(mut original: Process, copy: &Path) {
    let in_copy = |script: &str| run(&mut console(&["--dev-dir", utf8(copy)]), script).with_code(0).stdout;
    in_copy(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\n"));
    assert_eq!(original.command("listUsers").matches("alice").count(), 0);
    original.end().with_code(0);
    assert_eq!(in_copy("listUsers\n").matches("alice").count(), 2);
}

//! A cluster is temporary only while `hsmd exec` runs it, in the directory where `hsmd exec` has created it.

use std::fs;
use std::path::{Path, PathBuf};

use testutils::cluster::Cluster;
use testutils::process::{PROMPT, Process, console, hsmd, run, utf8};

use crate::hints::followed_hints::shell;

/// Starts `hsmd exec`, and returns it with its cluster's directory. Its program ends when standard input does.
fn start_exec(home: &Path) -> (Process, PathBuf) {
    let mut exec = hsmd(&["exec", "--nodes", "1", "--", "sh", "-c", r#"echo "$CLOUDHSM_CLUSTER_DIR"; cat"#]);
    let mut exec = Process::start(exec.env("TMPDIR", home));
    let directory = exec.wait_for("\n").into();
    (exec, directory)
}

/// Runs the cluster in a directory, and returns the console that runs it.
fn start_kept(directory: &Path) -> Process {
    let mut kept = Process::start(&mut console(&["--dev-dir", utf8(directory)]));
    kept.wait_for(PROMPT);
    kept
}

/// Returns whether a running cluster counts as lasting. Only then does `hsmd fault` warn of what it removes.
fn is_lasting(directory: &Path) -> bool {
    let removal = run(&mut hsmd(&["fault", utf8(directory), "server", "0", "lacks", "CU", "app"]), "");
    removal.with_code(0).stderr.contains("removed CU app")
}

#[test]
fn check_does_not_change_a_cluster_with_the_addresses_of_a_killed_program() {
    let cluster = Cluster::populated(1);
    let home = cluster.path("..");
    fs::write(home.join("page.md"), "```\nCommand: deleteKey -k 6\n```\n").unwrap();
    fs::write(cluster.path("dev.json"), r#"["127.0.0.1:0"]"#).unwrap();

    let line = "mkdir cloudhsm-dev-env; mv cluster cloudhsm-dev-env/c; export CLOUDHSM_CLUSTER_DIR=cloudhsm-dev-env/c
        cloudhsm_mgmt_util check --config cloudhsm-dev-env/c/cloudhsm_mgmt_util.cfg page.md";
    assert!(run(&mut shell(line, &home), "").with_code(2).stderr.contains("only read a lasting cluster"));
}

#[test]
fn a_copy_is_lasting_wherever_it_lies() {
    let home = tempfile::tempdir().unwrap();
    let (exec, cluster) = start_exec(home.path());
    let temporary = cluster.parent().unwrap();
    let copy = |from: &Path, to: &Path| {
        run(shell(r#"cp -a "$FROM" "$TO""#, home.path()).envs([("FROM", from), ("TO", to)]), "").with_code(0);
    };

    copy(temporary, &home.path().join("cloudhsm-dev-copy"));
    copy(&cluster, &temporary.join("beside"));
    copy(&temporary.join("beside"), &cluster.join("below"));
    for directory in
        [home.path().join("cloudhsm-dev-copy/cluster"), temporary.join("beside"), cluster.join("below")]
    {
        let kept = start_kept(&directory);
        assert!(is_lasting(&directory), "{}", directory.display());
        kept.end().with_code(0);
    }

    assert!(!is_lasting(&cluster));
    exec.end().with_code(0);
}

#[test]
fn a_cluster_is_lasting_once_it_is_moved_out_of_reach_of_its_removal() {
    let home = tempfile::tempdir().unwrap();
    let (_exec, cluster) = start_exec(home.path());
    let moved = home.path().join("cloudhsm-dev-moved");
    fs::rename(cluster.parent().unwrap(), &moved).unwrap();

    assert!(is_lasting(&moved.join("cluster")));
}

#[test]
fn the_cluster_that_a_killed_program_leaves_behind_is_lasting() {
    let home = tempfile::tempdir().unwrap();
    let (exec, cluster) = start_exec(home.path());
    exec.signal("-KILL");
    exec.end();

    let _kept = start_kept(&cluster);
    assert!(is_lasting(&cluster));
}

//! Runs the steps of the example CI workflow unchanged, except the one that builds the programs.

use std::fs;
use std::path::Path;
use std::process::Command;

use testutils::cluster::{listed_users, unused_net};

/// Returns the commands of each step.
fn steps(workflow: &str) -> Vec<String> {
    let mut steps = Vec::new();
    let mut is_open = false;
    for line in workflow.lines() {
        match (line.strip_prefix("        run: "), line.strip_prefix("          ")) {
            (Some("|"), _) => steps.push(String::new()),
            (Some(command), _) => steps.push(format!("{command}\n")),
            (None, Some(command)) if is_open => steps.last_mut().unwrap().push_str(&format!("{command}\n")),
            (None, _) => {}
        }
        is_open = line.ends_with("run: |") || is_open && line.starts_with("          ");
    }
    steps
}

#[test]
fn the_workflow_runs_a_runbook() {
    let steps = steps(&fs::read_to_string("examples/ci/github.yml").unwrap());
    let [build, find, start, run] = &steps[..] else { panic!("{steps:#?}") };
    assert!(build.contains("--root ~/cloudhsm") && find.contains("~/cloudhsm/bin"), "{build}{find}");

    let home = tempfile::tempdir().unwrap();
    fs::copy("examples/first_session.txt", home.path().join("runbook.txt")).unwrap();
    let start = start.replace("cluster init", &format!("cluster init --net {}.0", unused_net().0));
    let programs = Path::new(env!("CARGO_BIN_EXE_hsmd")).parent().unwrap().display();
    let script = format!("trap 'kill $(jobs -p)' EXIT\n{start}{run}");
    let path = format!("{programs}:{}", std::env::var("PATH").unwrap());
    let mut job = Command::new("bash");
    job.args(["-ec", &script]).current_dir(&home).env("PATH", path).env("RUNNER_TEMP", home.path());
    let ran = job.output().unwrap();
    let stdout = String::from_utf8_lossy(&ran.stdout);
    let stderr = String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success(), "{stdout}{stderr}");
    assert_eq!(listed_users(&stdout), [["1 CO admin", "2 AU app_user", "3 CU alice"]], "{stdout}");
}

//! Runs the steps of the example CI workflow unchanged, except the one that installs the wheel.

use std::fs;
use std::path::Path;
use std::process::Command;

use testutils::needs;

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
fn the_workflow_checks_transcripts_and_runs_pytest() {
    needs!("pytest");
    let steps = steps(&fs::read_to_string("examples/ci/github.yml").unwrap());
    let [install, check, pytest] = &steps[..] else { panic!("{steps:#?}") };
    assert!(install.contains(concat!("download v", env!("CARGO_PKG_VERSION"), " ")), "{install}");

    let home = tempfile::tempdir().unwrap();
    for (example, copy) in [
        ("examples/runbook.transcript", "runbooks/runbook.transcript"),
        ("examples/pytest/test_cluster.py", "tests/test_cluster.py"),
        ("examples/pytest/setup.txt", "tests/setup.txt"),
    ] {
        let copy = home.path().join(copy);
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(example, copy).unwrap();
    }
    let programs = Path::new(env!("CARGO_BIN_EXE_hsmd")).parent().unwrap().display();
    let mut job = Command::new("bash");
    job.args(["-ec", &format!("{check}{pytest}")]).current_dir(&home);
    job.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
    job.env("PYTHONPATH", fs::canonicalize("packaging/python").unwrap());
    job.env("PYTEST_PLUGINS", "pytest_cloudhsm").env("PYTHONDONTWRITEBYTECODE", "1");
    let ran = job.output().unwrap();
    let output = String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat()).into_owned();
    assert!(ran.status.success(), "{output}");
    for (report, case) in [("runbooks.xml", "runbook.transcript"), ("tests.xml", "test_failover")] {
        assert!(fs::read_to_string(home.path().join(report)).unwrap().contains(case), "{report}: {output}");
    }
}

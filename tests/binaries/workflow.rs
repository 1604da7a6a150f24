//! Runs the shell steps of the example CI workflows as a runner does after a cache hit, with a local Git address.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;
use testutils::needs;
use testutils::process::{Exited, program_path, run, utf8};

const PAGE: &str = "\
<!-- #! cluster 2 -->
<!-- #! setup loginHSM CO admin password1 -->

    aws-cloudhsm> loginHSM CO admin <admin password>
    aws-cloudhsm> createUser CU bob <first password>
";

const SECRET: &str = "from-the-vault";

#[test]
fn the_first_workflow_checks_runbooks_with_a_secret() {
    let job = Job::new("github.yml");
    job.copy("examples/runbook.transcript", "runbooks/runbook.transcript");
    fs::write(job.path("work/runbooks/joiner.md"), PAGE).unwrap();
    job.fetch("v1");
    job.step("Check the runbooks", &[("secrets.FIRST_PASSWORD", SECRET)]).with_code(0);
    let report = fs::read_to_string(job.path("work/runbooks.xml")).unwrap();
    assert!(report.contains("runbook.transcript") && report.contains("joiner.md"), "{report}");
    assert!(!report.contains(SECRET), "{report}");

    // A secret that is not set is empty. Only a page that needs it fails.
    assert_ne!(job.step("Check the runbooks", &[("secrets.FIRST_PASSWORD", "")]).code, Some(0));
    fs::remove_file(job.path("work/runbooks/joiner.md")).unwrap();
    job.step("Check the runbooks", &[("secrets.FIRST_PASSWORD", "")]).with_code(0);
}

#[test]
fn the_second_workflow_runs_pytest() {
    needs!("pytest");
    let job = Job::new("github-pytest.yml");
    job.copy("examples/pytest/test_cluster.py", "tests/test_cluster.py");
    job.copy("examples/pytest/setup.txt", "tests/setup.txt");
    job.fetch("");
    job.step("Run the tests", &[]).with_code(0);
    assert!(fs::read_to_string(job.path("work/tests.xml")).unwrap().contains("test_failover"));
}

#[test]
fn a_missing_git_address_is_named() {
    for workflow in ["github.yml", "github-pytest.yml"] {
        let unset = [("vars.CLOUDHSM_GIT_URL", ""), ("vars.CLOUDHSM_GIT_REF", "")];
        let failed = Job::new(workflow).step(FETCH, &unset).with_code(1);
        assert!(failed.stderr.contains("set the repository variable CLOUDHSM_GIT_URL"), "{}", failed.stderr);
    }
}

const FETCH: &str = "Fetch the source of the tools";

/// A workflow, and a runner's directories: `work` is the user's checkout, and `temp` is `RUNNER_TEMP`.
struct Job {
    workflow: String,
    home: TempDir,
}

impl Job {
    fn new(name: &str) -> Self {
        let workflow = fs::read_to_string(Path::new("examples/ci").join(name)).unwrap();
        let job = Self { workflow, home: tempfile::tempdir().unwrap() };
        fs::create_dir(job.path("work")).unwrap();
        fs::write(job.path("path"), "").unwrap();
        job
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn copy(&self, example: &str, name: &str) {
        let copy = self.path("work").join(name);
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(example, copy).unwrap();
    }

    /// Fetches a repository that has the pytest plugin, and puts the programs under test where the cache would.
    fn fetch(&self, revision: &str) {
        let origin = self.path("origin");
        let publish = "git init --quiet \"$1\" && cp -r --parents packaging/python \"$1\" && cd \"$1\" && git add . &&
            git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m Tools && git tag v1 &&
            git rev-parse HEAD";
        let commit =
            run(Command::new("sh").args(["-c", publish, "sh", utf8(&origin)]), "").with_code(0).stdout;
        let url = format!("file://{}", origin.display());
        self.step(FETCH, &[("vars.CLOUDHSM_GIT_URL", &url), ("vars.CLOUDHSM_GIT_REF", revision)])
            .with_code(0);
        assert_eq!(fs::read_to_string(self.path("output")).unwrap(), format!("commit={commit}"));
        fs::create_dir(self.path("temp/cloudhsm/target")).unwrap();
        symlink(program_path("hsmd").parent().unwrap(), self.path("temp/cloudhsm/target/debug")).unwrap();
    }

    /// Runs the step of this name, with these values for its expressions.
    fn step(&self, name: &str, values: &[(&str, &str)]) -> Exited {
        let (_, rest) = self.workflow.split_once(&format!("      - name: {name}\n")).unwrap();
        let mut text = rest.split("\n      - ").next().unwrap().to_owned();
        let temp = self.path("temp");
        for (expression, value) in values.iter().chain(&[("runner.temp", utf8(&temp))]) {
            text = text.replace(&format!("${{{{ {expression} }}}}"), value);
        }
        assert!(!text.contains("${{"), "{text}");
        let (settings, script) = text.split_once("        run: ").unwrap();
        let mut shell = Command::new("bash");
        shell.args(["-ec", script.trim_start_matches('|')]).current_dir(self.path("work"));
        for line in settings.lines() {
            if let Some((variable, value)) =
                line.strip_prefix("          ").and_then(|line| line.split_once(": "))
            {
                shell.env(variable, value);
            }
        }
        let added = fs::read_to_string(self.path("path")).unwrap().replace('\n', ":");
        shell.env("PATH", added + &std::env::var("PATH").unwrap()).env("RUNNER_TEMP", &temp);
        shell.env("GITHUB_PATH", self.path("path")).env("GITHUB_OUTPUT", self.path("output"));
        run(&mut shell, "")
    }
}

//! Runs the shell steps of the example CI workflows as a runner does after a cache hit, with a local Git address.
//! Also runs the recipe of docs/aws-scripts.md, which is one of them.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;
use testutils::cover::OPT;
use testutils::environment::clean_command;
use testutils::process::{Exited, program_path, run, utf8};
use testutils::{needs, needs_cover};

const PAGE: &str = "\
<!-- #! cluster 2 -->
<!-- #! setup createUser CO carol her-own-1 -->
<!-- #! var admin password=her-own-1 -->
<!-- #! var first password=at-the-desk -->

    aws-cloudhsm> loginHSM CO carol <admin password>
    aws-cloudhsm> createUser CU bob <first password>
";

const SECRET: &str = "from-the-vault";

#[test]
fn the_first_workflow_checks_runbooks_with_their_own_values_or_a_secret() {
    needs!("git");
    let mut job = Job::new("github.yml");
    job.copy("examples/runbook.transcript", "runbooks/runbook.transcript");
    fs::write(job.path("work/runbooks/joiner.md"), PAGE).unwrap();
    job.fetch("v1");
    job.step("Check the runbooks", &[("secrets.FIRST_PASSWORD", "")]).with_code(0);

    job.workflow = job.workflow.replace("# env:", "env:").replace("#   CLOUDHSM_VAR_", "  CLOUDHSM_VAR_");
    fs::write(job.path("work/runbooks/joiner.md"), PAGE.replace("#! var first password", "Was")).unwrap();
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
    needs!("git", "pytest");
    let job = Job::new("github-pytest.yml");
    job.copy("examples/pytest/test_cluster.py", "tests/test_cluster.py");
    job.copy("examples/pytest/setup.txt", "tests/setup.txt");
    job.fetch("");
    job.step("Run the tests", &[]).with_code(0);
    assert!(fs::read_to_string(job.path("work/tests.xml")).unwrap().contains("test_failover"));
}

#[test]
fn the_third_workflow_runs_an_old_script() {
    needs!("git", "ip", "jq");
    needs_cover!(OPT);
    let mut job = Job::new("github-script.yml");
    job.copy("examples/old_script/script.sh", "script.sh");
    job.copy("examples/old_script/setup.txt", "setup.txt");
    job.fetch("");
    job.isolate();
    job.step(INSTALL, &[]).with_code(0);
    let ran = job.step(RUN_SCRIPT, &[]).with_code(0);
    for line in
        ["shareKey success on server 1(10.0.2.10)", "Connected to server '10.0.2.11'", "syncKey success"]
    {
        assert!(ran.stdout.contains(line), "{line}: {}", ran.stdout);
    }
    assert!(ran.stderr.contains("may reach 10.0.2.9, 10.0.2.10, 10.0.2.11,"), "{}", ran.stderr);
    assert!(fs::read_to_string(job.path("unit.log")).unwrap().contains("server 1(10.0.2.10)"));

    // A runner that is kept has the files of the last run. The script's own settings count, and so does its failure.
    job.step(INSTALL, &[]).with_code(0);
    fs::write(job.path("work/script.sh"), OWN_SETTINGS).unwrap();
    let ran = job.step(RUN_SCRIPT, &[]).with_code(7);
    assert!(ran.stdout.contains("Connected to server '10.0.2.10'"), "{}", ran.stdout);
}

const OWN_SETTINGS: &str = r#"#!/bin/sh -e
[ -z "$CLOUDHSM_CONFIG_FILENAME$CLOUDHSM_PIN$CLOUDHSM_ROLE" ]
[ -e "$PKCS11_MODULE_PATH" ]
sudo /opt/cloudhsm/bin/configure -a 10.0.2.10
sudo /opt/cloudhsm/bin/configure -m
cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg -c listUsers
sudo /opt/cloudhsm/bin/configure-cli -a 10.0.2.10
CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=billing:billing123 cloudhsm-cli key list | grep 0x0000000000040021
exit 7
"#;

#[test]
fn the_manual_has_the_recipe_of_the_third_workflow() {
    let [_, install, _, _, run_script] = recipe();
    for (name, block) in [(INSTALL, install), (RUN_SCRIPT, run_script)] {
        let text = Job::new("github-script.yml").text_of(name);
        let (_, script) = text.split_once("        run: |\n").unwrap();
        assert_eq!(script.lines().map(|line| format!("{}\n", &line[10..])).collect::<String>(), block);
    }
}

#[test]
fn the_recipe_of_the_manual_runs_twice_in_a_container_with_or_without_service() {
    needs!("git", "ip", "jq");
    needs_cover!(OPT);
    let [own_directories, install, replace_systemd, write_setup, run_script] = recipe();
    let service = Path::new("/usr/sbin/service");
    for has_service in [false, service.exists()] {
        let mut job = Job::new("github-script.yml");
        job.copy("examples/old_script/script.sh", "script.sh");
        job.fetch("");
        job.isolate_as_container();
        if has_service {
            fs::copy(service, job.path("sbin/service")).unwrap();
        }
        for _ in 0..2 {
            for block in [&install, &own_directories, &replace_systemd] {
                run(job.command(block).current_dir(job.path("temp/cloudhsm")), "").with_code(0);
            }
            run(&mut job.command(&write_setup), "").with_code(0);
            let ran = run(&mut job.command(&run_script), "").with_code(0);
            assert!(ran.stdout.contains("syncKey success"), "{}", ran.stdout);
        }
        if has_service {
            assert_eq!(fs::read(job.path("sbin/service")).unwrap(), fs::read(service).unwrap());
        }
        let login =
            "cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg -c 'loginHSM CO admin co12345'";
        fs::write(job.path("work/script.sh"), login).unwrap();
        run(&mut job.command(&run_script), "").with_code(0);
    }
}

/// Returns the `bash` blocks of the manual as a reader copies them from its source.
fn recipe() -> [String; 5] {
    let page = fs::read_to_string("docs/aws-scripts.md").unwrap();
    let blocks = page.split("```bash\n").skip(1).map(|rest| rest.split_once("```").unwrap().0.to_owned());
    blocks.collect::<Vec<_>>().try_into().unwrap()
}

#[test]
fn a_build_is_saved_before_a_later_step_can_fail() {
    for name in WORKFLOWS {
        let job = Job::new(name);
        let steps: Vec<_> = job.workflow.split("\n      - ").collect();
        let build = steps.iter().position(|step| step.contains("cargo build")).unwrap();
        // The cache finds an entry only by the same list of paths.
        let [restored, saved] = [(build - 1, "restore"), (build + 1, "save")].map(|(step, action)| {
            assert!(steps[step].starts_with(&format!("uses: actions/cache/{action}@")), "{name}");
            steps[step].split_once("path:").unwrap().1
        });
        assert_eq!(restored, saved, "{name}");
    }
}

#[test]
fn a_missing_git_address_is_named() {
    needs!("git");
    for workflow in WORKFLOWS {
        let unset = [("vars.CLOUDHSM_GIT_URL", ""), ("vars.CLOUDHSM_GIT_REF", "")];
        let failed = Job::new(workflow).step(FETCH, &unset).with_code(1);
        assert!(failed.stderr.contains("set the repository variable CLOUDHSM_GIT_URL"), "{}", failed.stderr);
    }
}

const WORKFLOWS: [&str; 3] = ["github.yml", "github-pytest.yml", "github-script.yml"];

const FETCH: &str = "Fetch the source of the tools";
const INSTALL: &str = "Install the tools where AWS's are";
const RUN_SCRIPT: &str = "Run the script";

/// Runs a step as root of its own namespaces, with the job's directory for `/etc/systemd`.
const ISOLATED: &str = r#"
mount --bind "$RUNNER_TEMP/../systemd" /etc/systemd
PATH=$PATH:/usr/sbin
ip link set lo up
trap 'service cloudhsm-client stop' EXIT
bash -ec "$0"
"#;

/// Runs a script as [`ISOLATED`] does, but without systemd, and with only the job's init scripts and system programs.
const CONTAINER: &str = r#"
mount --bind "$RUNNER_TEMP/../systemd" /etc/systemd
# A minimal system lacks this mount point, so it goes into a private /etc of links.
if [ ! -d /etc/init.d ]; then
    mount --rbind /etc "$RUNNER_TEMP/../etc"
    mount -t tmpfs none /etc
    ln -s "$RUNNER_TEMP"/../etc/* /etc
    mkdir /etc/init.d
fi
mount --bind "$RUNNER_TEMP/../init.d" /etc/init.d
[ ! -d /run/systemd ] || mount -t tmpfs none /run/systemd
PATH=$PATH:/usr/sbin
cp "$(command -v ip)" "$RUNNER_TEMP/../sbin"
mount --bind "$RUNNER_TEMP/../sbin" /usr/sbin
ip link set lo up
bash -ec "$0"
"#;

/// The namespaces have one user, so `sudo` only has to clear the environment.
const SUDO: &str = r#"#!/bin/sh
exec env -i PATH="$PATH" "$@"
"#;

/// Without systemd, `service` runs the command of the installed unit. packaging/try-installed tests the unit under
/// systemd.
const SERVICE: &str = r#"#!/bin/sh -e
cd "$(dirname "$0")/.."
command=$(sed -n 's/^ExecStart=//p' "/etc/systemd/system/$1.service")
[ ! -e unit.pid ] || { kill "$(cat unit.pid)"; rm unit.pid; }
[ "$2" = start ] || exit 0
: > unit.log
$command >> unit.log 2>&1 &
echo $! > unit.pid
until grep -q 'Ready !' unit.log && grep -q 'server 1' unit.log; do kill -0 $!; sleep 0.1; done
"#;

/// A workflow, and a runner's directories: `work` is the user's checkout, and `temp` is `RUNNER_TEMP`.
struct Job {
    workflow: String,
    home: TempDir,
    /// [`ISOLATED`] or [`CONTAINER`], if the steps run in namespaces. They then have the job's directory for `/opt`.
    isolation: Option<&'static str>,
}

impl Job {
    fn new(name: &str) -> Self {
        let workflow = fs::read_to_string(Path::new("examples/ci").join(name)).unwrap();
        let job = Self { workflow, home: tempfile::tempdir().unwrap(), isolation: None };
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

    /// Fetches a repository that has `packaging`, and puts the programs under test where the cache would.
    fn fetch(&self, revision: &str) {
        let origin = self.path("origin");
        let publish = "git init --quiet \"$1\" && cp -r --parents packaging \"$1\" && cd \"$1\" && git add . &&
            git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m Tools && git tag v1 &&
            git rev-parse HEAD";
        let commit =
            run(clean_command("sh").args(["-c", publish, "sh", utf8(&origin)]), "").with_code(0).stdout;
        let url = format!("file://{}", origin.display());
        self.step(FETCH, &[("vars.CLOUDHSM_GIT_URL", &url), ("vars.CLOUDHSM_GIT_REF", revision)])
            .with_code(0);
        assert_eq!(fs::read_to_string(self.path("output")).unwrap(), format!("commit={commit}"));
        let cache = self.path("temp/cloudhsm/target/debug");
        fs::create_dir_all(&cache).unwrap();
        let library = testutils::built::pkcs11_library();
        let programs = ["cloudhsm-cli", "cloudhsm_mgmt_util", "hsmd", "key_mgmt_util"].map(program_path);
        for file in programs.iter().chain([&library]) {
            symlink(file, cache.join(file.file_name().unwrap())).unwrap();
        }
    }

    /// Keeps the following steps from the machine's files and network.
    fn isolate(&mut self) {
        for directory in ["bin", "opt", "systemd"] {
            fs::create_dir(self.path(directory)).unwrap();
        }
        for (name, script) in [("bin/sudo", SUDO), ("bin/service", SERVICE)] {
            // A file cannot be executed while it is open for writing. If this process wrote the script, a child that
            // another test is starting could keep it open.
            let install = r#"cat >"$0" && chmod 755 "$0""#;
            run(clean_command("sh").args(["-c", install]).arg(self.path(name)), script).with_code(0);
        }
        fs::write(self.path("path"), format!("{}\n", self.path("bin").display())).unwrap();
        self.isolation = Some(ISOLATED);
    }

    /// Works like [`isolate`](Self::isolate), but nothing stands in for systemd.
    fn isolate_as_container(&mut self) {
        self.isolate();
        fs::remove_file(self.path("bin/service")).unwrap();
        for directory in ["etc", "init.d", "sbin"] {
            fs::create_dir(self.path(directory)).unwrap();
        }
        self.isolation = Some(CONTAINER);
    }

    /// Returns the lines of a step below its name, without comments.
    fn text_of(&self, name: &str) -> String {
        let (_, rest) = self.workflow.split_once(&format!("      - name: {name}\n")).unwrap();
        let lines = rest.split("\n      - ").next().unwrap().lines();
        lines.filter(|line| !line.trim_start().starts_with('#')).map(|line| format!("{line}\n")).collect()
    }

    /// Runs the step of this name, with these values for its expressions.
    fn step(&self, name: &str, values: &[(&str, &str)]) -> Exited {
        let mut text = self.text_of(name);
        let temp = self.path("temp");
        for (expression, value) in values.iter().chain(&[("runner.temp", utf8(&temp))]) {
            text = text.replace(&format!("${{{{ {expression} }}}}"), value);
        }
        assert!(!text.contains("${{"), "{text}");
        let (settings, script) = text.split_once("        run: ").unwrap();
        let mut shell = self.command(script.replace("\n          ", "\n").trim_start_matches('|'));
        for line in settings.lines() {
            if let Some(directory) = line.strip_prefix("        working-directory: ") {
                shell.current_dir(directory);
            }
            if let Some((variable, value)) =
                line.strip_prefix("          ").and_then(|line| line.split_once(": "))
            {
                shell.env(variable, value);
            }
        }
        run(&mut shell, "")
    }

    /// Returns the command that runs a script in the user's checkout, with the runner's variables.
    fn command(&self, script: &str) -> Command {
        let mut shell = self.shell();
        shell.arg(script).current_dir(self.path("work"));
        let added = fs::read_to_string(self.path("path")).unwrap().replace('\n', ":");
        shell.env("PATH", added + &std::env::var("PATH").unwrap()).env("RUNNER_TEMP", self.path("temp"));
        shell.env("GITHUB_PATH", self.path("path")).env("GITHUB_OUTPUT", self.path("output"));
        shell
    }

    /// Returns the command to which a step's script is appended.
    fn shell(&self) -> Command {
        let Some(isolation) = self.isolation else {
            let mut bash = clean_command("bash");
            bash.arg("-ec");
            return bash;
        };
        let wrapper = OPT.script_with(&self.path("opt")) + isolation;
        let mut unshare = clean_command("unshare");
        unshare.args(["--map-root-user", "--mount", "--net", "bash", "-ec", &wrapper]);
        unshare
    }
}

//! `cloudhsm_mgmt_util translate`: old scripts in the commands of `cloudhsm-cli`.

mod exact;
mod generated;
mod labels;
mod marked;
mod proof;
mod rule;
mod shebangs;
mod status;
mod targets;

use std::collections::BTreeSet;
use std::process::Command;
use std::{env, fs};

use cloudhsm::internal::{cmu, kmu};
use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::process::{Exited, console, hsmd, run};

/// The scripts, which together contain every old command.
const ALL: [&str; 4] = ["users.txt", "keys.txt", "sharing.txt", "lost.txt"];

/// Returns a script's absolute path, because the programs run in another directory.
fn path(name: &str) -> String {
    format!("{}/tests/binaries/translate/{name}", env!("CARGO_MANIFEST_DIR"))
}

const SETUP: &str = "createUser CU alice crypto123\ncreateUser CU bob crypto456\n\
    loginHSM CU alice crypto123\ngenSymKey -t 31 -s 32 -l kek\n";

/// The calls of the old tools under `hsmd exec`.
const CMU: &str = r#"cloudhsm_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG""#;
const KMU: &str =
    r#"key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" singlecmd loginHSM -u CU -s alice -p crypto123"#;

/// A directory with the files `old` and `setup`, and the environment of the programs that run there.
struct Case {
    home: TempDir,
    variables: Vec<(String, String)>,
}

impl Case {
    fn new(old: &str) -> Self {
        let known = [("CO_ADMIN_PASSWORD", "password1"), ("CU_ALICE_PASSWORD", "crypto123")];
        Self { home: tempfile::tempdir().unwrap(), variables: Vec::new() }
            .with(&known)
            .file("old", old)
            .file("setup", SETUP)
    }

    fn file(self, name: &str, content: &str) -> Self {
        fs::write(self.home.path().join(name), content).unwrap();
        self
    }

    fn with(mut self, variables: &[(&str, &str)]) -> Self {
        self.variables
            .extend(variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        self
    }

    fn run(&self, command: &mut Command) -> Exited {
        let programs = testutils::built::directory();
        command.env("PATH", format!("{}:{}", programs.display(), env::var("PATH").unwrap()));
        run(command.current_dir(self.home.path()).envs(self.variables.iter().cloned()), "")
    }

    fn translate(&self, options: &[&str]) -> Exited {
        self.run(console(&["translate", "old"]).args(options))
    }

    /// Runs a shell script on a cluster with the set-up. Returns the users, alice's keys, and whether these PINs log in.
    fn cluster_after(&self, script: &str, arguments: &[&str], pins: &[String]) -> String {
        let inspect = r#"bash -c "$0" script "$@" >log 2>&1
            cloudhsm-cli user list | jq -c '[.data.users[] | [.username, .role]] | sort'
            cloudhsm-cli key list --verbose | jq -c '.data.matched_keys | map(del(."key-reference", .attributes["check-value", "ec-point"])) | sort[]'
            printf '%s\n' "$PINS" | while IFS= read -r pin; do
                CLOUDHSM_PIN=$pin cloudhsm-cli key list >/dev/null 2>&1; printf '%s %s\n' "$?" "$pin"
            done"#;
        let mut exec = hsmd(&["exec", "--setup", "setup", "--", "bash", "-c", inspect, script]);
        self.run(exec.args(arguments).env("PINS", pins.join("\n"))).with_code(0).stdout
    }

    /// Translates a shell script, runs both versions, asserts that they leave the same cluster, and returns its
    /// description.
    #[track_caller]
    fn assert_equivalent(&self, arguments: &[&str], pins: &[String]) -> String {
        let old = fs::read_to_string(self.home.path().join("old")).unwrap();
        let new = self.translate(&["--setup", "setup"]).with_code(0).stdout;
        let before = self.cluster_after(&old, arguments, pins);
        let after = self.cluster_after(&new, arguments, pins);
        assert_eq!(
            before,
            after,
            "{old}\n{new}\n{}",
            fs::read_to_string(self.home.path().join("log")).unwrap()
        );
        after
    }
}

#[test]
fn every_old_command_is_tried() {
    let scripts = ALL.map(|name| fs::read_to_string(path(name)).unwrap()).concat();
    let tried: BTreeSet<&str> = scripts.lines().filter_map(|line| line.split(' ').next()).collect();
    let old = cmu::COMMANDS.iter().map(|command| command.name);
    let untried: Vec<_> = old
        .chain(kmu::COMMANDS.iter().map(|command| command.name))
        .filter(|name| !tried.contains(name))
        .collect();
    assert!(
        untried.is_empty(),
        "Add a line that runs each of {untried:?} to a script in tests/binaries/translate: to users.txt, sharing.txt or \
        keys.txt if its translation leaves the same cluster, and otherwise to lost.txt."
    );
}

/// `examples/from_old_to_new` is a runbook and its translation.
#[test]
fn the_example_is_a_script_that_runs() {
    let new =
        run(&mut console(&["translate", "examples/from_old_to_new/runbook.txt"]), "").with_code(0).stdout;
    assert_eq!(new, fs::read_to_string("examples/from_old_to_new/runbook.sh").unwrap());
    let error = run(clean_command("sh").args(["-c", &new]), "");
    assert!(error.code != Some(0) && error.stderr.contains("must be the password of CO admin"));
    let case =
        Case::new("").with(&[("CO_ADMIN_PASSWORD", "officer $1"), ("CU_ALICE_PASSWORD", "cry\"p'to\\123")]);
    let on_new_cluster = new.replace("cloudhsm-cli ", "cloudhsm-cli --dev-dir cluster ");
    case.run(clean_command("sh").args(["-c", &on_new_cluster])).with_code(0);
    let case = case.with(&[("CLOUDHSM_ROLE", "crypto-user"), ("CLOUDHSM_PIN", "alice:cry\"p'to\\123")]);
    case.run(&mut testutils::process::cli(&["--dev-dir", "cluster", "key", "list"])).with_code(0);
}

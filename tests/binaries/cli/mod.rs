//! `cloudhsm-cli`: single commands and sessions, with signatures from openssl.

mod approvals;
mod digests;
mod filters;
mod keys;
mod lines;
mod members;
mod membership_changes;
mod mtls;
mod one_cluster;
mod partial;
mod published;
mod replicate;
mod scripts;
mod signature_files;
mod simultaneous_signers;
mod tips;
mod users;
mod wrap_path;

use std::fs;
use std::path::Path;
use std::process::Command;

use data_encoding::BASE64;
use serde_json::{Value, json};
use tempfile::TempDir;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Process, cli, run, utf8};
use testutils::test_keys::rsa_key;

use crate::daemon::certificates::openssl;

/// A running cluster, and the program's working directory.
struct Fixture {
    cluster: Cluster,
    home: TempDir,
    _daemon: Process,
}

const ADMIN: (&str, &str, &str) = ("admin", "admin", CO_PASSWORD);
const ALICE: (&str, &str, &str) = ("crypto-user", "alice", "crypto123");
const BOB: (&str, &str, &str) = ("crypto-user", "bob", "crypto123");

impl Fixture {
    /// Creates a cluster with the crypto users alice and bob.
    fn new(nodes: u32) -> Self {
        let cluster = Cluster::activated(nodes);
        let daemon = cluster.run();
        let fixture = Self { cluster, home: tempfile::tempdir().unwrap(), _daemon: daemon };
        for (role, name, password) in [ALICE, BOB] {
            let create = ["user", "create", "--username", name, "--role", role, "--password", password];
            assert_eq!(fixture.expect_ok(ADMIN, &create), json!({ "username": name, "role": role }));
        }
        fixture
    }

    /// Runs each HSM in its own process. The fixture keeps the first, and the others are returned.
    fn with_separate_hsms(nodes: u32) -> (Self, Vec<Process>) {
        let Self { cluster, home, _daemon: together } = Self::new(nodes);
        drop(together);
        let others = (1..nodes).map(|node| cluster.run_hsm(node)).collect();
        (Self { _daemon: cluster.run_hsm(0), cluster, home }, others)
    }

    fn program(&self, arguments: &[&str]) -> Command {
        let mut program = cli(arguments);
        program.current_dir(self.home.path()).env("LC_ALL", "C.UTF-8");
        program.env("CLOUDHSM_CONFIG_FILENAME", self.cluster.path("cloudhsm-pkcs11.cfg"));
        program
    }

    /// Runs a single command, and returns its JSON result.
    fn execute(&self, (role, name, password): (&str, &str, &str), arguments: &[&str]) -> Value {
        let mut program = self.program(arguments);
        program.env("CLOUDHSM_ROLE", role).env("CLOUDHSM_PIN", format!("{name}:{password}"));
        let output = run(&mut program, "");
        let response: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|error| {
            panic!("{arguments:?}: {error}: {:?} {:?}", output.stdout, output.stderr)
        });
        assert_eq!(response["error_code"], json!(output.code), "{response}");
        response
    }

    fn expect_ok(&self, user: (&str, &str, &str), arguments: &[&str]) -> Value {
        let response = self.execute(user, arguments);
        assert_eq!(response["error_code"], 0, "{arguments:?}: {response}");
        response["data"].clone()
    }

    fn expect_error(&self, user: (&str, &str, &str), arguments: &[&str]) -> String {
        let response = self.execute(user, arguments);
        assert_eq!(response["error_code"], 1, "{arguments:?}: {response}");
        response["data"].as_str().unwrap().to_owned()
    }

    /// Starts an interactive session.
    fn session(&self) -> Session {
        Session(Process::start(&mut self.program(&["interactive"])))
    }

    /// Creates an RSA key pair as `name.key` and `name.pub`.
    fn create_keys(&self, name: &str) {
        let key = format!("{name}.key");
        let public = format!("{name}.pub");
        fs::write(self.home.path().join(&key), rsa_key(name)).unwrap();
        openssl(self.home.path(), &["rsa", "-in", &key, "-pubout", "-out", &public]);
    }

    /// Signs a token file as AWS's guide does: either every token, or the one operation that a user approves.
    fn sign(&self, file: &str, name: &str, role: &str) {
        let path = self.home.path().join(file);
        let mut tokens: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        let sign = |value: &Value| sign(self.home.path(), name, value.as_str().unwrap());
        if tokens["signatures"].is_array() {
            let signature = sign(&tokens["token"]);
            let signature = json!({ "username": name, "role": role, "signature": signature });
            tokens["signatures"].as_array_mut().unwrap().push(signature);
        } else {
            for token in tokens["tokens"].as_array_mut().unwrap() {
                token["signed"] = sign(&token["unsigned"]).into();
            }
        }
        fs::write(&path, tokens.to_string()).unwrap();
    }
}

fn sign(home: &Path, name: &str, value: &str) -> String {
    fs::write(home.join("digest"), BASE64.decode(value.as_bytes()).unwrap()).unwrap();
    let key = format!("{name}.key");
    let arguments = [
        "pkeyutl",
        "-sign",
        "-inkey",
        &key,
        "-pkeyopt",
        "digest:sha256",
        "-in",
        "digest",
        "-out",
        "signature",
    ];
    openssl(home, &arguments);
    BASE64.encode(&fs::read(home.join("signature")).unwrap())
}

/// A running `cloudhsm-cli interactive`.
struct Session(Process);

impl Session {
    /// Enters lines, and returns the JSON result of the command on the first.
    fn execute(&mut self, lines: &str) -> Value {
        self.0.send(&format!("{lines}\n"));
        let before = self.0.wait_for("\n}\n");
        serde_json::from_str(&format!("{before}\n}}")).unwrap()
    }

    fn expect_ok(&mut self, lines: &str) -> Value {
        let response = self.execute(lines);
        assert_eq!(response["error_code"], 0, "{lines}: {response}");
        response["data"].clone()
    }

    fn expect_error(&mut self, lines: &str) -> String {
        let response = self.execute(lines);
        assert_eq!(response["error_code"], 1, "{lines}: {response}");
        response["data"].as_str().unwrap().to_owned()
    }

    fn log_in(&mut self, (role, name, password): (&str, &str, &str)) {
        self.expect_ok(&format!("login --username {name} --role {role} --password {password}"));
    }
}

#[test]
fn a_session_reads_lines_and_prints_only_results() {
    let fixture = Fixture::new(1);
    let lines = "\
# what a runbook says
login --username alice --role crypto-user
crypto123
key generate-symmetric aes --key-length-bytes 32 \\
--label \"my key\"
key list --filter attr.label=\"my key\"
kye list
logout
quit
user list
";
    let output = run(&mut fixture.program(&["interactive"]), lines);
    assert_eq!(output.code, Some(1), "{}", output.stderr);
    let results: Vec<Value> =
        serde_json::Deserializer::from_str(&output.stdout).into_iter().collect::<Result<_, _>>().unwrap();
    assert_eq!(results.len(), 4, "{results:?}");
    assert_eq!(results[2]["data"]["matched_keys"][0]["attributes"]["label"], "my key");
    assert_eq!(results[3]["data"], "Logout successful");
    assert_eq!(output.stderr, "stdin:7: error: unrecognized subcommand 'kye'\n");
    let help = run(&mut fixture.program(&["interactive"]), "help key list\n");
    assert!(help.stdout.contains("Usage: key list [OPTIONS]"), "{}", help.stdout);
    help.with_code(0);
}

#[test]
fn usage_errors_are_distinguished_from_failed_commands() {
    let fixture = Fixture::new(1);
    let wrong = run(&mut fixture.program(&["user", "create", "--role", "king"]), "");
    assert_eq!((wrong.code, wrong.stdout.as_str()), (Some(2), ""));
    let missing = run(cli(&["user", "list"]).env("CLOUDHSM_CONFIG_FILENAME", utf8(fixture.home.path())), "");
    assert_eq!((missing.code, missing.stdout.as_str()), (Some(2), ""));
    assert!(missing.stderr.starts_with("cloudhsm-cli: "), "{}", missing.stderr);
    let mut anonymous = fixture.program(&["key", "list"]);
    let anonymous = run(anonymous.env_remove("CLOUDHSM_ROLE").env_remove("CLOUDHSM_PIN"), "");
    assert!(anonymous.stdout.contains("set CLOUDHSM_ROLE and CLOUDHSM_PIN"), "{}", anonymous.stdout);
    assert_eq!(fixture.expect_error(("admin", "admin", "wrong1234"), &["logout"]), "Wrong password");
}

//! `cloudhsm-cli`: single commands and sessions, with signatures that openssl makes.

mod approvals;
mod keys;
mod members;
mod membership_changes;
mod mtls;
mod one_cluster;
mod partial;
mod published;
mod replicate;
mod scripts;
mod users;

use std::fs;
use std::path::Path;
use std::process::Command;

use data_encoding::BASE64;
use serde_json::{Value, json};
use tempfile::TempDir;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Process, cli, run, utf8};
use testutils::test_keys::rsa_key;

use crate::certificates::openssl;

/// A cluster and a folder for files, in which the program runs.
struct Desk {
    cluster: Cluster,
    home: TempDir,
    _daemon: Process,
}

const ADMIN: (&str, &str, &str) = ("admin", "admin", CO_PASSWORD);
const ALICE: (&str, &str, &str) = ("crypto-user", "alice", "crypto123");
const BOB: (&str, &str, &str) = ("crypto-user", "bob", "crypto123");

impl Desk {
    /// With the crypto users alice and bob.
    fn new(nodes: u32) -> Self {
        let cluster = Cluster::activated(nodes);
        let daemon = cluster.run();
        let desk = Self { cluster, home: tempfile::tempdir().unwrap(), _daemon: daemon };
        for (role, name, password) in [ALICE, BOB] {
            let create = ["user", "create", "--username", name, "--role", role, "--password", password];
            assert_eq!(desk.done(ADMIN, &create), json!({ "username": name, "role": role }));
        }
        desk
    }

    /// With a process for each HSM: the first stays, and the others are returned.
    fn apart(nodes: u32) -> (Self, Vec<Process>) {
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

    /// The answer of a single command.
    fn answer(&self, (role, name, password): (&str, &str, &str), arguments: &[&str]) -> Value {
        let mut program = self.program(arguments);
        program.env("CLOUDHSM_ROLE", role).env("CLOUDHSM_PIN", format!("{name}:{password}"));
        let ended = run(&mut program, "");
        let answer: Value = serde_json::from_str(&ended.stdout)
            .unwrap_or_else(|error| panic!("{arguments:?}: {error}: {:?} {:?}", ended.stdout, ended.stderr));
        assert_eq!(answer["error_code"], json!(ended.code), "{answer}");
        answer
    }

    fn done(&self, user: (&str, &str, &str), arguments: &[&str]) -> Value {
        let answer = self.answer(user, arguments);
        assert_eq!(answer["error_code"], 0, "{arguments:?}: {answer}");
        answer["data"].clone()
    }

    fn refused(&self, user: (&str, &str, &str), arguments: &[&str]) -> String {
        let answer = self.answer(user, arguments);
        assert_eq!(answer["error_code"], 1, "{arguments:?}: {answer}");
        answer["data"].as_str().unwrap().to_owned()
    }

    /// A session whose lines come one by one.
    fn session(&self) -> Session {
        Session(Process::start(&mut self.program(&["interactive"])))
    }

    /// Makes a pair of RSA keys, `name.key` and `name.pub`.
    fn equip(&self, name: &str) {
        let (key, public) = (format!("{name}.key"), format!("{name}.pub"));
        fs::write(self.home.path().join(&key), rsa_key(name)).unwrap();
        openssl(self.home.path(), &["rsa", "-in", &key, "-pubout", "-out", &public]);
    }

    /// Signs a token file as the guide does: each value, or the one of an operation that a user approves.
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

/// `cloudhsm-cli interactive`
struct Session(Process);

impl Session {
    /// Types lines, and returns the answer to the first.
    fn answer(&mut self, lines: &str) -> Value {
        self.0.send(&format!("{lines}\n"));
        let before = self.0.wait_for("\n}\n");
        serde_json::from_str(&format!("{before}\n}}")).unwrap()
    }

    fn done(&mut self, lines: &str) -> Value {
        let answer = self.answer(lines);
        assert_eq!(answer["error_code"], 0, "{lines}: {answer}");
        answer["data"].clone()
    }

    fn refused(&mut self, lines: &str) -> String {
        let answer = self.answer(lines);
        assert_eq!(answer["error_code"], 1, "{lines}: {answer}");
        answer["data"].as_str().unwrap().to_owned()
    }

    fn log_in(&mut self, (role, name, password): (&str, &str, &str)) {
        self.done(&format!("login --username {name} --role {role} --password {password}"));
    }
}

#[test]
fn a_session_reads_lines_and_prints_answers_only() {
    let desk = Desk::new(1);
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
    let ended = run(&mut desk.program(&["interactive"]), lines);
    assert_eq!(ended.code, Some(1), "{}", ended.stderr);
    let answers: Vec<Value> =
        serde_json::Deserializer::from_str(&ended.stdout).into_iter().collect::<Result<_, _>>().unwrap();
    assert_eq!(answers.len(), 4, "{answers:?}");
    assert_eq!(answers[2]["data"]["matched_keys"][0]["attributes"]["label"], "my key");
    assert_eq!(answers[3]["data"], "Logout successful");
    assert_eq!(ended.stderr, "stdin:7: error: unrecognized subcommand 'kye'\n");
    let help = run(&mut desk.program(&["interactive"]), "help key list\n");
    assert!(help.stdout.contains("Usage: key list [OPTIONS]"), "{}", help.stdout);
    help.with_code(0);
}

#[test]
fn wrong_words_and_files_are_told_from_refusals() {
    let desk = Desk::new(1);
    let wrong = run(&mut desk.program(&["user", "create", "--role", "king"]), "");
    assert_eq!((wrong.code, wrong.stdout.as_str()), (Some(2), ""));
    let missing = run(cli(&["user", "list"]).env("CLOUDHSM_CONFIG_FILENAME", utf8(desk.home.path())), "");
    assert_eq!((missing.code, missing.stdout.as_str()), (Some(2), ""));
    assert!(missing.stderr.starts_with("cloudhsm-cli: "), "{}", missing.stderr);
    let mut nobody = desk.program(&["key", "list"]);
    let nobody = run(nobody.env_remove("CLOUDHSM_ROLE").env_remove("CLOUDHSM_PIN"), "");
    assert!(nobody.stdout.contains("set CLOUDHSM_ROLE and CLOUDHSM_PIN"), "{}", nobody.stdout);
    assert_eq!(desk.refused(("admin", "admin", "wrong1234"), &["logout"]), "Wrong password");
}

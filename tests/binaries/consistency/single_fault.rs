//! Under any single fault at any request of a script, exit code 0 means the state of the clean run. For a new key, it
//! means the documented minimum of HSMs.
//!
//! Every fault meets every request, each time on a copy of the same cluster. To bound the run time, the faulty server
//! rotates.

use std::assert_matches;
use std::path::Path;
use std::process::Command;
use std::thread;

use tempfile::TempDir;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::process::{Exited, cli, console, kmu, run, utf8};
use testutils::servers::REQUEST_FAULTS;

const SERVERS: usize = 3;

/// No script here needs as many requests on one server.
const MAX_REQUESTS: usize = 40;

/// Creates users 3 to 5, and key 6.
const SETUP: &str = "\
#! setup createUser CU alice crypto123
#! setup createUser CU bob crypto123
#! setup createUser CU dave crypto123
#! setup loginHSM CU alice crypto123
#! setup genSymKey -t 31 -s 32 -l old
";

/// Prints the users and the sharing of key 6, for each server.
const INSPECTION: &str = "\
listUsers
loginHSM CU bob changed123
logoutHSM
loginHSM CU alice crypto123
getKeyInfo 6
logoutHSM
";

/// What exit code 0 promises.
enum Promise {
    CleanState,
    /// At least this many HSMs have a second key.
    NewKeyOn(usize),
}

#[test]
fn the_console_changes_users() {
    let script = format!(
        "loginHSM CO admin {CO_PASSWORD}\ncreateUser CU carol crypto123\nchangePswd CU bob changed123\n\
         deleteUser CU dave\n"
    );
    check(console, &["--yes"], &script, &Promise::CleanState);
}

#[test]
fn the_console_shares_a_key() {
    check(console, &["--yes"], "loginHSM CU alice crypto123\nshareKey 6 4 1\n", &Promise::CleanState);
}

#[test]
fn cloudhsm_cli_creates_a_user() {
    let script = format!(
        "login --username admin --role admin --password {CO_PASSWORD}\n\
         user create --username carol --role crypto-user --password crypto123\n"
    );
    check(cli, &["interactive"], &script, &Promise::CleanState);
}

#[test]
fn cloudhsm_cli_deletes_a_key() {
    let script = "login --username alice --role crypto-user --password crypto123\n\
                  key delete --filter attr.label=old\n";
    check(cli, &["interactive"], script, &Promise::CleanState);
}

#[test]
fn cloudhsm_cli_generates_a_key() {
    let script = "login --username alice --role crypto-user --password crypto123\n\
                  key generate-symmetric aes --label new --key-length-bytes 32\n";
    check(cli, &["interactive"], script, &Promise::NewKeyOn(2));
}

#[test]
fn key_mgmt_util_generates_a_key() {
    let script = "loginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 32 -l new -min_srv 2\n";
    check(kmu, &[], script, &Promise::NewKeyOn(2));
}

#[test]
fn key_mgmt_util_deletes_a_key() {
    check(kmu, &[], "loginHSM -u CU -s alice -p crypto123\ndeleteKey -k 6\n", &Promise::CleanState);
}

fn check(tool: fn(&[&str]) -> Command, arguments: &[&str], script: &str, promise: &Promise) {
    let cluster = Cluster::activated(SERVERS.try_into().unwrap());
    let original = cluster.path("");
    let setup = format!("#! setup loginHSM CO admin {CO_PASSWORD}\n{SETUP}");
    run(&mut console(&["--dev-dir", utf8(&original)]), &setup).with_code(0);
    let play = |options: &[&str]| {
        let copy = copy_of(&original);
        let exited = run(tool(&["--dev-dir", utf8(copy.path())]).args(options).args(arguments), script);
        (exited, copy)
    };
    let (exited, copy) = play(&[]);
    exited.with_code(0);
    let clean = state(copy.path());
    assert_ne!(clean, state(copy_of(&original).path()), "the inspection does not show the script's effect");
    // Returns the exit code, if the fault has fired.
    let play_with = |request: usize, turn: usize| {
        let kind = REQUEST_FAULTS[turn];
        let fault = format!("server {} {kind} after {request}", (request + turn) % SERVERS);
        let timeout = if kind == "stalls" { "2" } else { "60" };
        let (Exited { code, stdout, stderr, .. }, copy) = play(&["--fault", &fault, "--timeout", timeout]);
        assert_matches!(code, Some(0 | 1 | 3 | 4), "{fault}: exit code {code:?}\n{stdout}{stderr}");
        let code = code.filter(|_| !stderr.contains("never fired"));
        if code == Some(0) {
            let found = state(copy.path());
            assert!(promise.holds(&found, &clean), "{fault}:\n{stdout}{stderr}\n{found}\nclean:\n{clean}");
        }
        code
    };
    let mut has_succeeded = false;
    for request in 0..MAX_REQUESTS {
        // The runs mostly wait, for timeouts and for reservations to expire.
        let codes: Vec<i32> = thread::scope(|scope| {
            let spawn = |turn| scope.spawn(move || play_with(request, turn));
            let runs: Vec<_> = (0..REQUEST_FAULTS.len()).map(spawn).collect();
            runs.into_iter().filter_map(|run| run.join().unwrap()).collect()
        });
        has_succeeded |= codes.contains(&0);
        if codes.is_empty() {
            return assert!(has_succeeded, "no run had a fault and exit code 0");
        }
    }
    panic!("faults still fire after {MAX_REQUESTS} requests");
}

fn copy_of(directory: &Path) -> TempDir {
    let copy = tempfile::tempdir().unwrap();
    run(clean_command("cp").arg("-a").arg(directory.join(".")).arg(copy.path()), "").with_code(0);
    copy
}

/// Returns what the HSMs in a directory have stored. Trying a password may change that.
fn state(directory: &Path) -> String {
    let script = format!("{INSPECTION}loginHSM CO admin {CO_PASSWORD}\nfindAllKeys 0 0\n");
    run(&mut console(&["--dev-dir", utf8(directory), "--on-refusal", "ignore"]), &script).stdout
}

impl Promise {
    fn holds(&self, state: &str, clean: &str) -> bool {
        match self {
            Self::CleanState => state == clean,
            Self::NewKeyOn(minimum) => state.matches("Number of keys found 2").count() >= *minimum,
        }
    }
}

//! Officers who run `cloudhsm_mgmt_util sign` at the same time lose none of their approvals.

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::Path;

use testutils::process::{Process, console};

use super::signature_files::tokens;

const OFFICERS: usize = 6;

const WARNING: &str = "another program has locked its directory";

fn start_signing(home: &Path, arguments: &str) -> Process {
    Process::start(console(&["sign", "--key", "admin.key"]).args(arguments.split(' ')).current_dir(home))
}

#[test]
fn every_approval_reaches_a_shared_file() {
    let fixture = tokens();
    let home = fixture.home.path();
    fs::create_dir(home.join("elsewhere")).unwrap();
    symlink("../linked", home.join("elsewhere/link")).unwrap();
    start_signing(home, "--approver first --approval linked old").end().with_code(0);

    // The officers alternate between two ways to name the file.
    for (file, arguments) in [
        ("list", ["--approval list old", "--approval ./list old"]),
        ("linked", ["--approval linked old", "--approval elsewhere/link old"]),
        ("all", ["--approval all one", "--out all one"]),
        ("two", ["two", "./two"]),
    ] {
        let start =
            |number| start_signing(home, &format!("--approver officer{number} {}", arguments[number % 2]));
        let signers: Vec<Process> = (0..OFFICERS).map(start).collect();
        for signer in signers {
            signer.end().with_code(0);
        }

        let text = fs::read_to_string(home.join(file)).unwrap();
        assert!((0..OFFICERS).all(|number| text.contains(&format!("officer{number}"))), "{text}");
    }
}

#[test]
fn a_caller_that_holds_the_lock_only_delays_the_signers_who_share_a_file() {
    let fixture = tokens();
    let home = fixture.home.path();
    let directory = File::open(home).unwrap();
    directory.lock().unwrap();

    let shared = ["--approver admin --approval list old", "--approver admin one", "--out signature old"];
    for signer in shared.map(|arguments| start_signing(home, arguments)) {
        let log = signer.end().with_code(0).stderr;
        assert_eq!(log.matches(WARNING).count(), 1, "{log}");
    }
    for file in ["list", "one"] {
        assert!(fs::read_to_string(home.join(file)).unwrap().contains("admin"));
    }
    assert_eq!(fs::read(home.join("signature")).unwrap().len(), 256);

    for (token, approval) in [("old", "Approver Name = admin;"), ("two", r#""username": "admin""#)] {
        let streamed = start_signing(home, &format!("--approver admin --approval /dev/stdout {token}")).end();
        assert!(streamed.stdout.contains(approval), "{}", streamed.stdout);
        assert_eq!(streamed.with_code(0).stderr, "");
    }
}

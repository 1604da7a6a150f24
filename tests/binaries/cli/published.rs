//! Replays sessions that AWS has published: the text after each prompt is entered, and the result must match the lines
//! below it. `[..]` matches anything, because keys are random. `#!` starts a step outside the program: `equip` creates
//! a user's key pair, `sign` signs a token file, and `ca` creates a CA. `TRANSCRIPTS=overwrite` regenerates the
//! results.

use std::path::Path;
use std::{env, fs};

use cloudhsm::internal::transcript::with_wildcards;
use tempfile::tempdir;
use testutils::cluster::Cluster;
use testutils::process::Process;

use super::mtls::create_ca;
use super::{Fixture, Session};

const PROMPT: &str = "aws-cloudhsm > ";

fn play(name: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/binaries/cli/published").join(name);
    let expected = fs::read_to_string(&path).unwrap();
    let cluster = Cluster::new(2);
    let daemon = cluster.run();
    let fixture = Fixture { cluster, home: tempdir().unwrap(), _daemon: daemon };
    let mut session =
        Session(Process::start(&mut fixture.program(&["interactive", "--on-error", "continue"])));
    let mut printed = String::new();
    for line in expected.lines().filter(|line| line.starts_with('#') || line.starts_with(PROMPT)) {
        printed += &format!("{line}\n");
        if let Some(directive) = line.strip_prefix("#! ") {
            run_directive(&fixture, directive);
        } else if let Some(command) = line.strip_prefix(PROMPT) {
            session.0.send(&format!("{command}\n"));
            printed += &format!("{}\n}}\n", session.0.wait_for("\n}\n"));
        }
    }
    let printed = with_wildcards(&expected, &printed);
    if env::var("TRANSCRIPTS").is_ok_and(|value| value == "overwrite") {
        fs::write(path, printed).unwrap();
    } else {
        assert_eq!(printed, expected);
    }
}

fn run_directive(fixture: &Fixture, directive: &str) {
    match directive.split(' ').collect::<Vec<_>>()[..] {
        ["equip", name] => fixture.create_keys(name),
        ["sign", file, name, role] => fixture.sign(file, name, role),
        ["ca"] => create_ca(fixture.home.path(), "clients"),
        _ => panic!("no such directive: {directive}"),
    }
}

#[test]
fn clusters() {
    play("cluster.txt");
}

#[test]
fn users_and_quorum() {
    play("user.txt");
}

#[test]
fn keys() {
    play("key.txt");
}

#[test]
fn signatures() {
    play("crypto.txt");
}

//! The published outputs of the original, story by story: what stands behind the prompt is typed, and the answer must be the
//! one below it. `[..]` stands for anything, as keys are random. `#!` begins what happens beside the program: `equip` makes
//! a user's pair of keys, `sign` signs a token file, `ca` makes a CA. `TRANSCRIPTS=overwrite` writes the answers anew.

use std::path::Path;
use std::{env, fs};

use cloudhsm::transcript::with_wildcards;
use tempfile::tempdir;
use testutils::cluster::Cluster;

use super::Desk;
use super::mtls::make_ca;

const PROMPT: &str = "aws-cloudhsm > ";

fn play(name: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/binaries/cli/published").join(name);
    let expected = fs::read_to_string(&path).unwrap();
    let cluster = Cluster::new(2);
    let daemon = cluster.run();
    let desk = Desk { cluster, home: tempdir().unwrap(), _daemon: daemon };
    let mut session = desk.session();
    let mut printed = String::new();
    for line in expected.lines() {
        if let Some(command) = line.strip_prefix(PROMPT) {
            session.0.send(&format!("{command}\n"));
            printed += &format!("{line}\n{}\n}}\n", session.0.wait_for("\n}\n"));
        } else if line.starts_with('#') {
            printed += &format!("{line}\n");
            direct(&desk, line);
        }
    }
    let printed = with_wildcards(&expected, &printed);
    if env::var("TRANSCRIPTS").is_ok_and(|value| value == "overwrite") {
        fs::write(path, printed).unwrap();
    } else {
        assert_eq!(printed, expected);
    }
}

fn direct(desk: &Desk, line: &str) {
    let words: Vec<&str> = line.split(' ').collect();
    match words[..] {
        ["#!", "equip", name] => desk.equip(name),
        ["#!", "sign", file, name, role] => desk.sign(file, name, role),
        ["#!", "ca"] => make_ca(desk.home.path(), "clients"),
        ["#!", ..] => panic!("{line}"),
        _ => {}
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

//! Replays sessions that AWS has published: the text after each prompt is entered, and the result must match the lines
//! below it. `[..]` matches anything, because keys are random. `#!` starts a step outside the program: `equip` creates
//! a user's key pair, `sign` signs a token file, and `ca` creates a CA. `TRANSCRIPTS=overwrite` regenerates the
//! results.

use std::path::Path;
use std::{env, fs};

use cloudhsm::console::{Console, Input};
use cloudhsm::testbed::Testbed;
use cloudhsm::transcript::{Stage, Strictness, replay_with};
use tempfile::tempdir;
use testutils::cluster::Cluster;

use super::Fixture;
use super::mtls::create_ca;

const PROMPT: &str = "aws-cloudhsm > ";

fn play(name: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/binaries/cli/published").join(name);
    let expected = fs::read_to_string(&path).unwrap();
    let cluster = Cluster::new(2);
    let daemon = cluster.run();
    let fixture = Fixture { cluster, home: tempdir().unwrap(), _daemon: daemon };
    let mut session = fixture.session();
    let testbed = Testbed::existing(Vec::new());
    let played = replay_with(&expected, &testbed, &fixture, Strictness::Exact, |player, _| {
        while let Input::Given(command) = player.line(PROMPT) {
            session.0.send(&format!("{command}\n"));
            player.print(&format!("{}\n}}\n", session.0.wait_for("\n}\n")));
        }
        Ok(())
    });
    let played = played.unwrap();
    assert!(played.unplayed.is_empty());
    let printed = played.text;
    if env::var("TRANSCRIPTS").is_ok_and(|value| value == "overwrite") {
        fs::write(path, printed).unwrap();
    } else {
        assert_eq!(printed, expected);
    }
}

impl Stage for &Fixture {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        match directive.split(' ').collect::<Vec<_>>()[..] {
            ["equip", name] => self.create_keys(name),
            ["sign", file, name, role] => self.sign(file, name, role),
            ["ca"] => create_ca(self.home.path(), "clients"),
            _ => return Err("no such directive".to_owned()),
        }
        Ok(String::new())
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

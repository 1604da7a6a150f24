//! `examples/stand_in.py` rebuilds a cluster from its listings.

mod files;
mod generated;
mod notes;
mod user_ids;

use std::collections::BTreeMap;
use std::fs;

use serde_json::{Deserializer, Value};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Exited, cli, console, hsmd, run};

const USERS: &str = include_str!("../../../../examples/listings/users.json");
const QUORUM: &str = include_str!("../../../../examples/listings/quorum.json");
const ALICE: &str = include_str!("../../../../examples/listings/alice.json");

/// Runs the script on files with these contents, which are named `0.json`, `1.json` and so on.
fn stand_in(contents: &[impl AsRef<[u8]>]) -> Exited {
    stand_in_with(&[], contents)
}

fn stand_in_with(options: &[&str], contents: &[impl AsRef<[u8]>]) -> Exited {
    let home = tempfile::tempdir().unwrap();
    let mut script = clean_command(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/stand_in.py"));
    script.args(options);
    for (number, content) in contents.iter().enumerate() {
        fs::write(home.path().join(format!("{number}.json")), content).unwrap();
        script.arg(format!("{number}.json"));
    }
    run(script.current_dir(home.path()), "")
}

/// Returns a saved session that lists the cluster of a set-up, with the keys of these users.
fn list(setup: &str, cluster: &[&str], users: &[&str]) -> String {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("setup.txt"), setup).unwrap();
    let mut script = "user list\nquorum token-sign list-quorum-values\n".to_owned();
    for user in users {
        script += &format!("login --username {user} --role crypto-user --password password1\n");
        script += "key list --verbose --max-items 20000\nlogout\n";
    }
    let mut program = cli(cluster);
    program.args(["--setup", "setup.txt", "interactive"]).current_dir(home.path());
    let listed = run(&mut program, &script);
    assert_eq!(listed.code, Some(0), "{setup}\n{}{}", listed.stdout, listed.stderr);
    listed.stdout
}

/// What a saved session lists, without the values that depend on the key material.
#[derive(Debug, Default, PartialEq)]
struct Inventory {
    users: Vec<Value>,
    quorum_values: Value,
    keys: BTreeMap<String, Value>,
}

impl Inventory {
    fn of(session: &str) -> Self {
        let mut inventory = Self::default();
        for (start, _) in session.match_indices("{\n  \"error_code\"") {
            let response: Value =
                Deserializer::from_str(&session[start..]).into_iter().next().unwrap().unwrap();
            let data = &response["data"];
            inventory.users.extend(data["users"].as_array().cloned().unwrap_or_default());
            if data["quorum"].is_number() {
                inventory.quorum_values = data.clone();
            }
            for key in data["matched_keys"].as_array().into_iter().flatten() {
                let reference = key["key-reference"].as_str().unwrap().to_owned();
                inventory.keys.insert(reference, without_material(key.clone()));
            }
        }
        inventory
    }
}

fn without_material(mut key: Value) -> Value {
    let attributes = key["attributes"].as_object_mut().unwrap();
    attributes.retain(|name, _| !["check-value", "modulus", "ec-point"].contains(&name.as_str()));
    if attributes["key-type"] == "rsa" && attributes["class"] == "private-key" {
        attributes.remove("key-length-bytes");
    }
    key
}

#[test]
fn one_setup_serves_every_program_and_two_admins_can_approve() {
    needs!("python3");
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("setup.txt"), stand_in(&[USERS, QUORUM, ALICE]).with_code(0).stdout).unwrap();
    let mut exec = hsmd(&["exec", "--hsm-type", "hsm1.medium", "--setup", "setup.txt", "--"]);
    exec.arg(cli(&[]).get_program()).args(["key", "list", "--filter", "key-reference=0x40021"]);
    let listed = run(exec.current_dir(home.path()), "").with_code(0).stdout;
    assert!(listed.contains(r#""label": "release""#), "{listed}");

    let start = "#! setup-file setup.txt\nloginHSM CO admin password1\n";
    let approval = "getToken 3 admin token\n\
                    #! sign --officer admin --approval approval token\n\
                    #! sign --officer carol --approval approval token\n\
                    approveToken approval\n";
    for (approval, code) in [("", 1), (approval, 0)] {
        let script = format!("{start}{approval}createUser CU dave password1\n");
        run(console(&["--dev", "2", "--yes"]).current_dir(home.path()), &script).with_code(code);
    }
}

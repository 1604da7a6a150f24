//! A user ID in a runbook means the user whom it means in the real cluster, or nobody.

use std::fs;

use testutils::needs;
use testutils::process::{Exited, console, run};

use super::{ALICE, USERS, stand_in_with};

/// Writes the setup with these values of `--user-id`.
fn setup(ids: &[&str], users: &str) -> Exited {
    let options = Vec::from_iter(ids.iter().flat_map(|id| ["--user-id", id]));
    stand_in_with(&options, &[users, ALICE])
}

fn play(setup: &Exited, script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("setup.txt"), &setup.stdout).unwrap();
    let options = ["--dev", "2", "--yes", "--on-error", "continue", "--setup", "setup.txt"];
    run(console(&options).current_dir(home.path()), script)
}

fn share_with(ids: impl Iterator<Item = u32>) -> String {
    let shares: String = ids.map(|id| format!("shareKey 262177 {id} 1\n")).collect();
    format!("loginHSM CU alice password1\n{shares}listKeys release\n")
}

#[test]
fn only_an_id_that_was_given_reaches_a_user() {
    needs!("python3");
    let without_ids = setup(&[], USERS).with_code(0);
    assert!(without_ids.stderr.contains("--user-id NAME=ID"), "{}", without_ids.stderr);
    let output = play(&without_ids, &share_with(1..=12)).with_code(1).stdout;
    assert!(!output.contains("shareKey success") && output.contains("EC private  alice  -"), "{output}");

    // The ID of alice is below bob's, and is not given.
    let with_bob = setup(&["Bob=9"], USERS).with_code(0);
    let output = play(&with_bob, &share_with(1..=8)).with_code(1).stdout;
    assert!(!output.contains("shareKey success"), "{output}");
    let output = play(&with_bob, &share_with(9..=9)).with_code(0).stdout;
    assert!(output.contains("EC private  alice  bob"), "{output}");
}

#[test]
fn with_all_ids_a_runbook_chooses_the_next_one() {
    needs!("python3");
    let complete = setup(&["carol=7", "admin=1", "CU:alice=5", "bob=3"], USERS).with_code(0);
    assert!(!complete.stderr.contains("--user-id"), "{}", complete.stderr);

    let script = "loginHSM CO admin password1\n#! next user 9\ncreateUser CU dave password1\nlistUsers\n";
    let users = play(&complete, script).with_code(0).stdout;

    for user in [["3", "CU", "bob"], ["5", "CU", "alice"], ["7", "CO", "carol"], ["9", "CU", "dave"]] {
        assert!(users.lines().any(|row| row.split_whitespace().take(3).eq(user)), "{user:?}: {users}");
    }
}

#[test]
fn an_id_that_cannot_be_right_is_refused() {
    needs!("python3");
    let with_namesakes = USERS.replace("carol", "bob");
    for (ids, reason) in [
        (&["bob"][..], "the form is"),
        (&["bop=4"], "no such user"),
        (&["CO:alice=4"], "no such user"),
        (&["bob=4"], "write CO:bob or CU:bob"),
        (&["alice=2"], "must be from 3"),
        (&["alice=1000001"], "must be from 3"),
        (&["admin=4"], "always has the ID 1"),
        (&["alice=4", "CU:bob=4"], "given twice"),
        (&["alice=4", "alice=5"], "given twice"),
    ] {
        let refused = setup(ids, &with_namesakes).with_code(1);
        assert!(refused.stderr.contains(reason) && refused.stdout.is_empty(), "{ids:?}: {}", refused.stderr);
    }
    setup(&["CO:bob=4", "CU:bob=5"], &with_namesakes).with_code(0);
}

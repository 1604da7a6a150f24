//! The cluster and the user that the prompt of `cloudhsm-cli` names if there are several clusters.

use std::fs;

use testutils::process::{console, run, utf8};

use crate::tools::CLI;

const ON_CLONE: &str = "login --username admin --role admin --password password1 --cluster-id clone";

#[test]
fn a_person_sees_the_default_cluster_and_a_program_the_last_one() {
    for (mode, prompt, state) in
        [("full", "alice@original >", "alice(crypto-user)"), ("plain", "admin@clone >", "")]
    {
        let mut session = CLI.start(mode);
        // The state beside the prompt appears only after an editing key.
        CLI.enter(&mut session, "x\x7f#! clone 1");
        session.send(&format!("{}\r", CLI.login));
        session.wait_for("alice@original > ");
        session.send(&format!("{ON_CLONE}\r"));
        session.wait_for("\"role\": \"admin\"");
        session.wait_for_state(prompt, state);
    }
}

#[test]
fn check_accepts_either_prompt_but_no_other() {
    let script = format!(
        "#! setup createUser CU alice password1\n#! clone 1\n#! tool cloudhsm-cli\n{}\n{ON_CLONE}\n\
         user list --cluster-id clone\nlogout\n",
        CLI.login
    );
    let recording = run(&mut console(&["record", "--dev", "1", "-"]), &script).with_code(0).stdout;
    assert_eq!(recording.matches("admin@clone >").count(), 2, "{recording}");

    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("session.transcript");
    for (prompt, times, code) in [
        ("admin@clone >", 2, 0),
        ("alice@original >", 1, 0),
        ("alice@original >", 2, 0),
        ("alice@clone >", 1, 1),
    ] {
        fs::write(&file, recording.replacen("admin@clone >", prompt, times)).unwrap();
        run(&mut console(&["check", utf8(&file)]), "").with_code(code);
    }
}

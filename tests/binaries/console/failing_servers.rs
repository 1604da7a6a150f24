//! What a script does when servers fail, and which server and cause the console reports.

use serde_json::{Value, json};
use testutils::process::{Exited, console, run};

const SETUP: &str = "#! setup createUser CU alice password1\n#! setup createUser CU bob password1\n\
    #! setup loginHSM CU alice password1\n#! setup genSymKey -t 31 -s 32 -l key\nloginHSM CO admin password1\n";

/// Runs lines as a CO on three servers, which have bob, alice and her key 6.
fn play(options: &[&str], lines: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    run(console(&["--dev", "3"]).args(options).current_dir(&home), &format!("{SETUP}{lines}\n"))
}

fn last_object(ended: &Exited) -> Value {
    serde_json::from_str(ended.stdout.lines().last().unwrap()).unwrap()
}

/// Returns whether a script that stops at a failure gets past these lines while server 2 is down.
fn goes_on_after(lines: &str, code: i32) -> bool {
    let options = ["--allow-unreachable", "--on-error", "stop", "--output", "json"];
    let ended = play(&options, &format!("#! server 2 is down\n{lines}\nhelp")).with_code(code);
    last_object(&ended)["command"] == "help"
}

#[test]
fn a_skipped_server_does_not_excuse_another_failure() {
    for lines in [
        "#! server 1 lacks CU bob\ncompareHSM",
        "compareHSM 2",
        "compareHSM 0 missing/plan",
        "findAllKeys 3 0 missing/keys",
        // An AES key has no modulus.
        "loginHSM CU alice password1\ngetAttribute 6 288",
    ] {
        assert!(!goes_on_after(lines, 4), "{lines}");
    }
}

#[test]
fn a_script_goes_on_if_a_skipped_server_is_the_only_failure() {
    for lines in ["compareHSM", "findAllKeys 3 0 keys", "info", "enable_e2e", "server 0\ninfo"] {
        assert!(goes_on_after(lines, 4), "{lines}");
    }
    assert!(!goes_on_after("#! server 1 has another key\n#! server 1 restarts\nenable_e2e", 1));
    assert!(!goes_on_after("server 0\nsyncKey 6 2", 3));

    play(&[], "#! server 2 is down\nenable_e2e").with_code(1);
    let successful = play(&["--allow-unreachable", "--output", "json"], "enable_e2e").with_code(0);
    assert_eq!(last_object(&successful)["servers"], json!([]));
}

#[test]
fn the_failure_prompt_skips_only_a_yes_that_the_option_has_left_unread() {
    for (options, answers, is_created) in [
        (&["--yes"][..], "y\nI\nI", true),
        (&["--yes"], " YES\nI\nI", true),
        (&["--yes"], "I\nI", true),
        (&["--yes"], "n\nI\nI", false),
        (&["--yes"], "y", false),
        (&[], "y\ny\nI\nI", false),
    ] {
        let lines = format!("#! server 1 lacks CU bob\ncreateUser CU bob password1\n{answers}\nlistUsers");
        let output = play(options, &lines).stdout;
        assert_eq!(output.contains("createUser success on server 1"), is_created, "{answers}: {output}");
        assert!(output.contains("Users on server 0"), "{output}");
    }
}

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
    assert!(!goes_on_after("#! server all is down\nenable_e2e", 1));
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

#[test]
fn a_failed_retry_leaves_a_lost_answer_in_doubt() {
    let lines =
        "#! server 1 loses an answer after 1\ncreateUser CU carol password1\n#! server 1 is down\nR\nA";
    for (mode, row, code) in [("server 1", 0, 1), ("", 1, 4)] {
        let ended = play(&["--yes", "--output", "json"], &format!("{mode}\n{lines}")).with_code(code);
        assert_eq!(last_object(&ended)["servers"][row]["outcome"], "no_answer");
        assert!(ended.stderr.contains("Server 1 is down, so"), "{}", ended.stderr);
    }
}

#[test]
fn a_retry_after_an_outage_of_all_servers_tries_each_before_reporting_it() {
    let outage = "#! server all refuses\n#! server all restarts\ncreateUser CU carol password1";
    let failures = |output: &str| {
        [0, 1, 2].map(|server| output.matches(&format!("creating user on server {server}")).count())
    };

    let lines = format!("{outage}\n#! server 1 is back\n#! server 2 is back\nR\nI");
    let output = play(&["--yes"], &lines).with_code(4).stdout;
    assert_eq!(failures(&output), [2, 1, 1], "{output}");
    assert_eq!(output.matches("createUser success").count(), 2, "{output}");

    // If all servers are still down, one prompt covers them again.
    let output = play(&["--yes"], &format!("{outage}\nR\nI")).with_code(3).stdout;
    assert_eq!((failures(&output), output.matches("(R/I/A)").count()), ([2, 2, 2], 2), "{output}");
}

#[test]
fn sync_hsm_names_the_source_whenever_the_source_dies() {
    for requests in 0..6 {
        let lines = format!(
            "#! server 1 lacks CU bob\n#! server 2 lacks CU bob\nserver 0\n\
             #! server 0 dies after {requests}\nsyncHSM all"
        );
        let ended = play(&["--yes"], &lines);
        for text in [ended.stdout, ended.stderr] {
            let is_named =
                [0, 1, 2].map(|server| text.contains(&format!("syncHSM failed on server {server}")));
            assert_eq!(is_named, [true, false, false], "after {requests}: {text}");
        }
    }
}

#[test]
fn sync_hsm_gives_the_cause_if_the_destination_dies_after_the_dry_run() {
    let lines = "#! server 1 lacks CU bob\nserver 0\n#! server 1 dies after 4\nsyncHSM 1";
    let ended = play(&["--yes"], lines);
    assert!(ended.stdout.contains("Not compared afterwards"), "{}", ended.stdout);
    assert!(ended.stderr.contains("syncHSM failed on server 1: "), "{}", ended.stderr);
    assert!(!ended.stderr.contains("could not be compared"), "{}", ended.stderr);
}

#[test]
fn json_output_leaves_a_certificate_error_on_standard_error() {
    let warning = "server 1(127.0.1.2) is in limited commands mode: Certificate ERROR";
    let lines = "#! server 1 has another key\n#! server 1 restarts\nlistUsers";
    let reconnected = play(&["--output", "json"], lines).with_code(0);
    assert!(reconnected.stderr.contains(warning), "{}", reconnected.stderr);
    assert_eq!(last_object(&reconnected)["text"], json!([]));
    assert!(!play(&[], lines).stderr.contains(warning));

    let options = ["--dev", "2", "--output", "json", "--fault", "server 1 has another key"];
    let started = run(&mut console(&options), "listUsers\n").with_code(0);
    assert!(started.stderr.contains(warning), "{}", started.stderr);
}

//! Runs the same commands in every input mode: typed or pasted at a terminal, from a pipe, a file or options, and with
//! JSON output.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod arguments;
mod canary;
mod closed_pipe;
mod mode;
mod passwords;
mod process_list;
mod slips;

use std::fs;

use mode::Mode;
use serde_json::Value;
use testutils::cluster::{CO_PASSWORD, Cluster};

/// Returns the sessions that run in every mode, each with its exit code.
fn table() -> Vec<(Vec<String>, i32)> {
    let login = &format!("loginHSM CO admin {CO_PASSWORD}");
    let rows: [(&[&str], i32); 9] = [
        (&["listUsers", "info", "quit"], 0),
        (&["", "listU", "server 1", "getHSMInfo", "exit", "quit"], 0),
        (&[login, "getMValue 3", "listTokens", "logoutHSM", "quit"], 0),
        (&[login, "createUser CU alice crypto12", "y", "deleteUser CU alice", "quit"], 0),
        (&["loginHSM CO admin -hpswd", CO_PASSWORD, "createUser CU alice crypto12", "n", "quit"], 0),
        (&["getMValue 3", "listUsers", "quit"], 1),
        (&["nonsense", "listUsers now", "loginHSM CO", "quit"], 1),
        (
            &[
                &[login, "server 0", "createUser CO bob crypto12", "y", "exit"][..],
                &["deleteUser CO bob", "A", "server 0", "deleteUser CO bob", "exit", "quit"],
            ]
            .concat(),
            1,
        ),
        (
            &[login, "server 0", "createUser CO bob crypto12", "y", "exit", "deleteUser CO bob", "I", "quit"],
            4,
        ),
    ];
    rows.map(|(lines, code)| (lines.iter().map(|line| (*line).to_owned()).collect(), code)).into()
}

#[test]
fn every_mode_agrees_on_text_outcome_and_exit_code() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    for (lines, code) in table() {
        let piped = Mode::Pipe.run(&cluster, &lines);
        assert_eq!(piped.code, code, "{lines:?}: {}", piped.text);
        for mode in [Mode::Options, Mode::File] {
            let same = mode.run(&cluster, &lines);
            assert_eq!((same.text, same.code), (piped.text.clone(), code), "{mode:?}");
        }
        for mode in [Mode::Typed, Mode::Burst] {
            let same = mode.run(&cluster, &lines);
            // A terminal also shows standard error, with its hints and the note after `createUser` in server mode.
            let is_advice = |line: &str| line.starts_with("hint: ") || line.contains(" is still missing on ");
            let text: String = same.text.split_inclusive('\n').filter(|line| !is_advice(line)).collect();
            // At a terminal the exit code is 0, because the operator has seen the failures.
            assert_eq!((text, same.code), (piped.text.clone(), 0), "{mode:?}");
        }
        let json = Mode::Json.run(&cluster, &lines);
        assert_eq!(json.code, code, "{}", json.text);
        assert_eq!(outcome(&json.text), code, "{}", json.text);
    }
}

/// Returns the exit code that the commands' outcomes imply.
fn outcome(json: &str) -> i32 {
    let objects = json.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let outcomes = objects.map(|object| match object["outcome"].as_str().unwrap() {
        "ok" => 0,
        "failed" => 1,
        "unreached" => 3,
        "partial" | "different" => 4,
        other => panic!("{other}"),
    });
    outcomes.max().unwrap()
}

/// No prompt is shown in that case.
#[test]
fn every_mode_reports_that_no_server_is_reachable() {
    let cluster = Cluster::new(2);
    let lines = ["listUsers".to_owned()];
    for mode in [Mode::Pipe, Mode::Options, Mode::File, Mode::Burst] {
        let result = mode.run(&cluster, &lines);
        assert_eq!(result.code, 3, "{mode:?}");
        // The terminal echoes a line that arrives after the program has exited.
        let (text, rest) =
            result.text.split_once("\nConnection to one of servers failed, exiting...\n").unwrap();
        let echo = rest.rsplit_once("rewrites it\n").map_or(rest, |(_, echo)| echo);
        assert!("listUsers\n".starts_with(echo), "{mode:?}: {rest}");
        assert!(!text.contains("aws-cloudhsm>"), "{mode:?}: {text}");
    }
    let json = Mode::Json.run(&cluster, &lines);
    assert_eq!((outcome(&json.text), json.code), (3, 3), "{}", json.text);
}

/// Input sent before the first prompt is not lost, whatever its line endings.
#[test]
fn pasted_input_may_have_any_line_ending() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let lines = ["listUsers", "nonsense", "quit"].map(str::to_owned);
    let file = cluster.path("commands.txt");
    let expected = Mode::Pipe.run(&cluster, &lines);
    for end in ["\r", "\n", "\r\n"] {
        let burst = mode::burst(&cluster, &lines, end);
        assert_eq!(burst.text, expected.text, "{end:?}");
        fs::write(&file, lines.join(end)).unwrap();
        let from_file = mode::play_file(&cluster, &file);
        assert_eq!((from_file.text, from_file.code), (expected.text.clone(), expected.code), "{end:?}");
    }
}

//! Transcripts that earlier releases recorded, before help and messages were reworded.

use std::fs;
use std::path::Path;

use testutils::process::{Exited, console, run};

fn check(nodes: &str, transcript: &str) -> Exited {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("saved.transcript");
    fs::write(&path, transcript).unwrap();
    run(&mut console(&["check", "--dev", nodes, path.to_str().unwrap()]), "")
}

#[test]
fn earlier_wordings_pass_and_no_others() {
    for (name, nodes, recorded, altered) in [
        ("680d9d7-help", "1", "owner and sharers to a file", "owner and friends to a file"),
        ("680d9d7-messages", "2", "Left on server 0: User bob", "Left on server 1: User bob"),
        ("680d9d7-messages", "2", "What was done stays done.", "What was done is undone."),
        ("cc0d525-messages", "2", "Log a user out everywhere", "Log a user out somewhere"),
    ] {
        let saved = fs::read_to_string(format!("tests/earlier/{name}.transcript")).unwrap();
        assert_eq!(check(nodes, &saved).with_code(0).stdout, "1 transcript passed\n");
        assert!(saved.contains(recorded), "{name}: {recorded}");
        check(nodes, &saved.replace(recorded, altered)).with_code(1);
    }
}

/// A message that is reworded again needs its entry updated, or the earlier wording would stop passing.
#[test]
fn the_current_wording_of_each_message_is_in_the_source() {
    let source = rust_source(Path::new("src"));
    let entries = fs::read_to_string("src/transcript/compare/tolerance/earlier_wording.txt").unwrap();
    let messages: Vec<_> = entries.lines().filter_map(|line| line.strip_prefix("=== message: ")).collect();
    assert!(!messages.is_empty());
    for message in messages {
        assert!(source.contains(message), "{message}");
    }
}

fn rust_source(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| rust_source(&entry.unwrap().path())).collect(),
        Err(_) if path.extension().is_some_and(|extension| extension == "rs") => {
            fs::read_to_string(path).unwrap()
        }
        Err(_) => String::new(),
    }
}

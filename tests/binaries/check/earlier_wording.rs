//! Transcripts that earlier releases recorded, before help and messages were reworded.

use std::fs;
use std::path::Path;

use testutils::process::{Exited, console, run};

const ENTRIES: &str = "src/transcript/compare/tolerance/earlier_wording.txt";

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
        ("c8262335-help", "1", "as members of the cluster", "as friends of the cluster"),
        ("c8262335-hints", "1", "trickles, gives another token", "trickles, gives another key"),
    ] {
        let saved = fs::read_to_string(format!("tests/earlier/{name}.transcript")).unwrap();
        assert_eq!(check(nodes, &saved).with_code(0).stdout, "1 transcript passed\n");
        assert!(saved.contains(recorded), "{name}: {recorded}");
        check(nodes, &saved.replace(recorded, altered)).with_code(1);
    }
}

#[test]
fn the_help_of_the_last_release_passes() {
    // The help of 5da890ca is the same, byte for byte. For later releases, the pages that differ are recorded.
    let recording = "tests/earlier/f065bcb2-help.transcript";
    let later = ["41859902", "5e38b30f", "30ef4b70", "c8262335", "1d37c5d1", "264aecbc", "dd75f992"]
        .map(|commit| format!("tests/earlier/{commit}-help.transcript"));
    let checked = run(console(&["check", recording]).args(later), "");
    assert!(
        checked.code == Some(0),
        "{}{}\nUsers' transcripts have this help, too. Leave {recording} as it is, and add each page that differs to \
        {ENTRIES}: a line such as `=== help` or `=== help syncKey`, and below it the whole page as recorded. For \
        cloudhsm-cli, add `=== message: CURRENT TEXT`, and below it the earlier text.",
        checked.stdout,
        checked.stderr
    );
}

/// A message that is reworded again needs its entry updated, or the earlier wording would stop passing.
#[test]
fn the_current_wording_of_each_message_is_in_the_source() {
    // A long literal continues after a backslash.
    let source: String = rust_source(Path::new("src")).split("\\\n").map(str::trim_start).collect();
    let entries = fs::read_to_string(ENTRIES).unwrap();
    let messages: Vec<_> = entries.lines().filter_map(|line| line.strip_prefix("=== message: ")).collect();
    assert!(!messages.is_empty());
    for message in messages {
        assert!(
            source.contains(message),
            "{message:?} is no longer in src. In {ENTRIES}, put its new text into each title that has it, and add an \
            entry with that title and this text."
        );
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

#[test]
fn a_word_that_names_no_user_may_still_be_called_no_number() {
    let recorded = r#"aws-cloudhsm>shareKey 6 bob, dave 0
shareKey failed: "" is not a number
Syntax: shareKey <key-handle> <user-ids> <(share/unshare key?) 1/0>
aws-cloudhsm>findAllKeys a-b 0
findAllKeys failed: "a-b" is not a number
Syntax: findAllKeys <user-id> <key-hash (0/1)> [-k <key-handles>] [<output-file>]
"#;
    check("1", recorded).with_code(0);
    check("1", &recorded.replace("\"a-b\"", "\"a-c\"")).with_code(1);
}

//! A file's name neither controls the terminal nor splits a line of a message.

use std::fs;
use std::process::Command;

use testutils::cluster::Cluster;
use testutils::process::{console, hsmd, kmu, run};

const NAME: &str = "odd\x1b[31m\r\n\tname";
const SHOWN: &str = "odd?[31m???name";

/// Asserts that the program names the file, and only in its sanitized form.
fn assert_sanitized(command: &mut Command) {
    let ended = run(command, "");
    let text = ended.stdout + &ended.stderr;
    assert!(text.contains(SHOWN) && !text.replace(SHOWN, "").contains("[31m"), "{command:?}: {text:?}");
}

#[test]
fn hsmd_sanitizes_its_results_warnings_and_errors() {
    let cluster = Cluster::new(1);
    let file = cluster.scratch_file(NAME);
    let key_option = format!("--key-file={file}.other");
    for arguments in [
        &["status", &file][..],
        &["backup", &file, "unused"],
        &["backup", ".", &file, &key_option],
        &["check-backup", &file],
        &["check-backup", &file, &key_option],
    ] {
        assert_sanitized(hsmd(arguments).current_dir(cluster.path("")));
    }
}

#[test]
fn the_name_of_a_missing_or_failing_script_is_sanitized() {
    let home = tempfile::tempdir().unwrap();
    for exists in [false, true] {
        if exists {
            fs::write(home.path().join(NAME), "listUsers\nxyzzy\n").unwrap();
        }
        for mut command in [
            console(&["--dev", "1", "-f", NAME]),
            console(&["--dev", "1", "--setup", NAME]),
            console(&["--syntax-check", NAME]),
            kmu(&["--dev", "1", "scriptfile", NAME]),
        ] {
            assert_sanitized(command.current_dir(&home));
        }
    }
}

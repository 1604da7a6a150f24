//! The advice of an update is still true afterwards, and following it repeats no change on a lasting cluster.

use std::fs;

use testutils::cluster::{Cluster, PASSWORD};
use testutils::process::{console, run, utf8};

use super::page::{Page, assert_has, fenced};
use super::{Kept, check};

const ALONE: &str = "update this file alone";

#[test]
fn nobody_is_told_to_remove_a_failure_that_the_update_has_removed() {
    let session = "#! cluster 1\naws-cloudhsm>loginHSM PRECO admin password\nloginHSM failed\n";
    let transcript = Kept::new(session);
    let page = Page::new(fenced(session));

    for path in [transcript.place(), page.0.path().join("page.md")] {
        check(&["--update", utf8(&path)]).with_code(1);
        let log = check(&["--update", "--accept-failures", utf8(&path)]).with_code(0).stderr;

        assert_has(&log, "the command now succeeds; the file now expects the success");
        assert!(!log.contains("remove"), "{log}");
        assert!(!fs::read_to_string(&path).unwrap().contains("failed"));
        check(&[utf8(&path)]).with_code(0);
    }
}

#[test]
fn the_advice_after_a_refused_update_of_a_directory_generates_each_key_once() {
    let login = format!("Command: loginHSM -u CU -s alice -p {PASSWORD}\n");
    let generate = format!("{login}Command: genSymKey -t 31 -s 32 -l once\n");
    // The first faulty file runs in part, and the second does not run at all.
    for (faulty, code) in
        [(format!("{login}server0>listUsers\n"), 1), (login.replace(PASSWORD, "********"), 2)]
    {
        let cluster = Cluster::populated(1);
        let home = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(home.path().join(name), text).unwrap();
        let update = |path: &str| {
            run(
                console(&["check", "--update", "--config", utf8(&cluster.config()), path]).current_dir(&home),
                "",
            )
        };
        write("1.transcript", &generate);
        write("2.transcript", &faulty);
        write("3.transcript", &generate);
        assert!(!update("2.transcript").with_code(code).stderr.contains(ALONE));

        let log = update(".").with_code(code).stderr;

        let files_with = |text: &str| -> Vec<&str> {
            log.lines()
                .filter(|line| line.contains(text))
                .map(|line| line.split_once(':').unwrap().0)
                .collect()
        };
        assert_eq!(files_with(ALONE), ["./2.transcript"], "{log}");
        write("2.transcript", &login);
        for file in [files_with(ALONE), files_with(": not run, because")].concat() {
            update(file).with_code(0);
        }
        let keys = cluster.play(&format!("loginHSM CU alice {PASSWORD}\nlistKeys\n")).with_code(0).stdout;
        assert_eq!(keys.matches("once").count(), 2, "{keys}");
    }
}

#[test]
fn a_file_whose_deletion_was_held_back_is_not_to_be_updated_alone() {
    let cluster = Cluster::populated(1);
    let home = tempfile::tempdir().unwrap();
    let login = format!("Command: loginHSM -u CU -s alice -p {PASSWORD}\n");
    for (name, command) in [
        ("1.transcript", "genSymKey -t 31 -s 32 -l once"),
        ("2.transcript", "exSymKey -k 6 -w 99 -out key.bin"),
        ("3.transcript", "deleteKey -k 6"),
    ] {
        fs::write(home.path().join(name), format!("{login}Command: {command}\n")).unwrap();
    }
    let update = |paths: &[&str]| {
        let mut command = console(&["check", "--update", "--config", utf8(&cluster.config())]);
        run(command.args(paths).current_dir(&home), "").with_code(1).stderr
    };

    let log = update(&["."]);
    assert_has(&log, &format!("./2.transcript: note: next time, {ALONE}"));
    assert_eq!(log.matches(ALONE).count(), 1, "{log}");

    assert_has(&update(&["2.transcript", "3.transcript"]), "not run, because 2.transcript:2 has failed");
    let keys = cluster.play(&format!("loginHSM CU alice {PASSWORD}\nlistKeys\ngetKeyInfo 6\n")).with_code(0);
    assert_eq!(keys.stdout.matches("once").count(), 1, "{}", keys.stdout);
}

#[test]
fn on_test_clusters_all_files_may_be_updated_again() {
    let files = ["aws-cloudhsm>listUsers\n", "server0>listUsers\n"].map(Kept::new);
    let log = check(&["--update", "--dev", "1", files[0].path(), files[1].path()]).with_code(1).stderr;
    assert!(!log.contains(ALONE), "{log}");
}

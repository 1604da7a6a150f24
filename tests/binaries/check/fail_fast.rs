//! `check --fail-fast` starts no file after a failure, and accounts for the files that it has not run.

use std::fs;
use std::io::Write;

use testutils::environment::clean_command;
use testutils::process::{Process, console, succeed};

use super::page::assert_has;
use super::skipped_files::{FAILING, PASSING, Suite};

#[test]
fn the_files_after_a_failure_are_reported_as_not_run() {
    for (name, content, option, code) in [
        ("b.transcript", FAILING, "--strict", 1),
        ("b.transcript", "#! nonsense\naws-cloudhsm>listUsers\n", "--strict", 2),
        ("b.txt", FAILING, "--fail-skipped", 1),
    ] {
        let passing = PASSING.as_bytes();
        let suite =
            Suite::of(&[("a.transcript", passing), (name, content.as_bytes()), ("c.transcript", passing)]);
        assert_has(&suite.check(&format!("-j1 {option} d")).with_code(code).stdout, "2 transcripts passed");

        let ended = suite.check(&format!("-j1 {option} --fail-fast d")).with_code(code);

        assert!(ended.stdout.contains("1 transcript passed") && ended.stdout.ends_with(", 1 not run\n"));
        let reason = format!("d/c.transcript: not run, because d/{name} has failed under --fail-fast");
        assert_has(&ended.stderr, &reason);
        assert_has(&suite.read("report.xml"), &format!("<error message=\"{reason}"));
    }
}

#[test]
fn neither_an_update_nor_a_skipped_file_is_a_failure() {
    let failing = FAILING.as_bytes();
    let suite = Suite::of(&[
        ("a.txt", b"aws-cloudhsm>listUsers\n"),
        ("b.transcript", failing),
        ("c.transcript", failing),
    ]);

    let ended = suite.check("-j1 --update --fail-fast d").with_code(0);

    assert!(ended.stdout.ends_with("\n2 transcripts updated\n"), "{}", ended.stdout);
}

#[test]
fn a_file_that_is_running_finishes() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name| directory.path().join(name);
    succeed(clean_command("mkfifo").args([path("slow"), path("failing")]));
    fs::write(path("late"), PASSING).unwrap();
    let mut command = console(&["check", "-j2", "--fail-fast", "failing", "slow", "late"]);
    let mut check = Process::start(command.current_dir(directory.path()));

    // Opening a pipe waits for its reader, so the slow file has begun before the other file can fail.
    let mut slow = fs::File::options().write(true).open(path("slow")).unwrap();
    fs::write(path("failing"), FAILING).unwrap();
    check.wait_for("-nobody");
    slow.write_all(PASSING.as_bytes()).unwrap();
    drop(slow);

    let summary = check.wait().with_code(1).stdout;
    assert!(summary.ends_with("1 transcript passed, 1 differs, 1 not run\n"), "{summary}");
}

#[test]
fn no_file_starts_after_an_update_that_cannot_be_written() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name| directory.path().join(name);
    succeed(clean_command("mkfifo").arg(path("gone")));
    fs::write(path("late"), FAILING).unwrap();
    let mut command = console(&["check", "-j1", "--update", "--fail-fast", "gone", "late"]);
    let mut check = Process::start(command.current_dir(directory.path()));

    // A file that is deleted while it is played is not updated, which shows only when the update is to be written.
    let mut gone = fs::File::options().write(true).open(path("gone")).unwrap();
    fs::remove_file(path("gone")).unwrap();
    gone.write_all(FAILING.as_bytes()).unwrap();
    drop(gone);

    assert_has(&check.wait().with_code(1).stderr, "late: not run, because gone has failed");
    assert_eq!(fs::read_to_string(path("late")).unwrap(), FAILING);
}

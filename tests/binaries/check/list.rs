//! `check --list` prints the files that the same command would check.

use std::fs;

use testutils::process::{console, run};

use super::page::assert_has;
use super::skipped_files::{FAILING, PASSING, Suite};

#[test]
fn the_files_are_listed_in_their_order_and_neither_run_nor_validated() {
    let suite = Suite::of(&[
        ("b.transcript", FAILING.as_bytes()),
        ("a/z.md", b"<!-- #! cluster 1 -->\n<!-- #! setup-file ../setup -->\n"),
        ("invalid.transcript", b"\xff\x00"),
        ("setup", b"listUsers\n"),
        ("notes.md", b"No test.\n"),
    ]);

    let listed = suite.check("--list --update --config missing d/b.transcript d d/setup").with_code(0);

    assert_eq!(listed.stdout, "d/b.transcript\nd/a/z.md\nd/invalid.transcript\n");
    assert_eq!(listed.stderr, "d/setup: skipped, as it is a setup file\n");
    assert_eq!(suite.read("d/b.transcript"), FAILING);
}

#[test]
fn skipped_files_and_missing_paths_are_reported_as_by_a_check() {
    let suite = Suite::of(&[("a.transcript", PASSING.as_bytes()), ("b.txt", b"aws-cloudhsm>listUsers\n")]);

    for (arguments, code, message) in [
        ("d", 0, "d/b.txt: skipped"),
        ("--fail-skipped d", 1, "d/b.txt: skipped"),
        ("missing d/a.transcript", 2, "missing: No such file"),
    ] {
        let listed = suite.check(&format!("--list {arguments}")).with_code(code);

        assert_eq!(listed.stdout, "d/a.transcript\n");
        assert_has(&listed.stderr, message);
        assert_eq!(listed.stderr, suite.check(arguments).with_code(code).stderr);
    }
}

#[test]
fn no_report_is_written() {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("a.transcript"), PASSING).unwrap();

    let mut command = console(&["check", "--list", "--junit", "reports/report.xml", "."]);
    let listed = run(command.current_dir(directory.path()), "").with_code(0);

    assert_eq!(listed.stdout, "./a.transcript\n");
    assert!(!directory.path().join("reports").exists());
}

#[test]
fn a_directory_inside_another_adds_no_file_but_a_repeated_path_does() {
    let suite = Suite::of(&[("a.transcript", PASSING.as_bytes()), ("sub/b.transcript", PASSING.as_bytes())]);

    assert_eq!(suite.check("--list d d/sub").with_code(0).stdout, "d/a.transcript\nd/sub/b.transcript\n");
    assert_eq!(suite.check("--list d/sub d/sub").with_code(0).stdout, "d/sub/b.transcript\n".repeat(2));
}

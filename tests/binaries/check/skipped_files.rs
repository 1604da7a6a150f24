//! `check` accounts for every file of a directory that may be meant as a test.

use std::fs;

use tempfile::TempDir;
use testutils::process::{Exited, console, run};

use super::page::{assert_has, fenced};
use crate::hints::followed_hints::shell;

pub(super) const PASSING: &str =
    "#! cluster 1\naws-cloudhsm>loginHSM PRECO admin password\nloginHSM success on server 0(127.0.1.1)\n";
pub(super) const FAILING: &str = "#! cluster 1\naws-cloudhsm>listUsers\nnobody\n";
/// A recording that does not say that it is a test.
const WITHOUT_CLUSTER: &str = "aws-cloudhsm>listUsers\nnobody\n";

/// A directory whose subdirectory `d` has the tests.
pub(super) struct Suite(TempDir);

impl Suite {
    pub(super) fn of(files: &[(&str, &[u8])]) -> Self {
        let suite = Self(tempfile::tempdir().unwrap());
        fs::create_dir(suite.0.path().join("d")).unwrap();
        for (name, content) in files {
            let path = suite.0.path().join("d").join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        suite
    }

    pub(super) fn check(&self, arguments: &str) -> Exited {
        let mut command = console(&["check", "--junit", "report.xml"]);
        run(command.args(arguments.split(' ')).current_dir(self.0.path()), "")
    }

    pub(super) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }
}

#[test]
fn a_recording_or_page_that_does_not_run_is_named_and_fails_on_request_or_if_it_states_a_cluster() {
    let utf16: Vec<u8> = format!("\u{feff}{FAILING}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let page = fenced("aws-cloudhsm>listUsers");
    let partly_skipped = format!("<!-- #! skip -->\n{page}{page}");
    let without_prompts = format!("<!-- #! skip -->\n{page}{}", fenced("#! cluster 2\nlistUsers"));
    let commented = format!("\u{feff}# A test.\n\n{FAILING}").replace('\n', "\r\n");
    let long_setup = FAILING.replacen('\n', &"\n#! setup listUsers\n".repeat(2000), 1);
    for (name, content, reason) in [
        ("b.out", FAILING.as_bytes(), "does not end in .transcript"),
        ("a.expected", commented.as_bytes(), "does not end in .transcript"),
        ("b.TRANSCRIPT", &utf16, "does not end in .transcript"),
        ("b", long_setup.as_bytes(), "does not end in .transcript"),
        ("b.transcript.orig", FAILING.as_bytes(), "does not end in .transcript"),
        ("b.txt", b"#! cluster 1\r# caf\xe9\r  aws-cloudhsm>listUsers\r", "does not end in .transcript"),
        ("b.md", without_prompts.as_bytes(), "states no cluster"),
        ("b.txt", FAILING.as_bytes(), "does not end in .transcript"),
        ("b.golden", b"\xef\xbb\xbfCommand: listUsers\r\n", "does not end in .transcript"),
        ("b.TXT", b"# Saved.\raws-cloudhsm > user list\r", "does not end in .transcript"),
        ("b.txt", &utf16, "does not end in .transcript"),
        ("b.md", page.as_bytes(), "states no cluster"),
        ("b.md", partly_skipped.as_bytes(), "states no cluster"),
        ("b.md", b"caf\xe9", "cannot be read"),
    ] {
        let suite = Suite::of(&[("a.transcript", PASSING.as_bytes()), (name, content)]);

        let states_cluster =
            content == utf16 || (name != "b.md" && content.windows(10).any(|it| it == b"#! cluster"));
        let passed = suite.check("d").with_code(i32::from(states_cluster));
        assert!(passed.stderr.starts_with(&format!("d/{name}: skipped")), "{}", passed.stderr);
        assert_has(&passed.stderr, reason);
        assert_has(&suite.read("report.xml"), &format!(r#"skipped="{}""#, u8::from(!states_cluster)));

        let failed = suite.check("--fail-skipped d").with_code(1);
        assert_eq!(
            failed.stdout,
            format!("failed as skipped: d/{name}\n1 transcript passed, 1 failed as skipped\n")
        );
        assert_eq!(failed.stderr, passed.stderr);
        assert_has(&suite.read("report.xml"), r#"failures="1" errors="0" skipped="0""#);
    }
}

#[test]
fn files_that_are_no_tests_neither_fail_nor_get_a_new_mention() {
    let skipped = format!("<!-- #! skip -->\n{}", fenced("aws-cloudhsm>listUsers"));
    let quoted: String = skipped.lines().map(|line| format!("> {line}\n")).collect();
    let suite = Suite::of(&[
        ("a.transcript", PASSING.as_bytes()),
        ("commands.txt", b"listUsers\n"),
        ("notes.txt", b"Type it at aws-cloudhsm>listUsers\nCommand: make all\n"),
        ("binary.golden", b"aws-cloudhsm>listUsers\n\xff\xfe\x00"),
        ("._a.txt", FAILING.as_bytes()),
        ("session.log", b"aws-cloudhsm>listUsers\n#! cluster 1\n"),
        ("script.cmu", b"#! cluster 1\nlistUsers\n"),
        (".b.out", FAILING.as_bytes()),
        (".svn/pristine/0f.svn-base", FAILING.as_bytes()),
        ("a.transcript~", FAILING.as_bytes()),
        ("a.transcript.orig", FAILING.as_bytes()),
        ("a.transcript.~1~", FAILING.as_bytes()),
        ("#a.transcript#", FAILING.as_bytes()),
        ("a.bak", FAILING.as_bytes()),
        ("shown.md~", FAILING.as_bytes()),
        ("setup.txt", b"listUsers\n"),
        ("shown.md", skipped.as_bytes()),
        ("quoted.md", quoted.as_bytes()),
    ]);

    let log = suite.check("--fail-skipped d d/setup.txt --setup d/setup.txt --dev 1").stderr;

    let named: Vec<_> = log.lines().filter_map(|line| Some(line.split_once(": skipped")?.0)).collect();
    assert_eq!(named, ["d/quoted.md", "d/shown.md", "d/setup.txt"], "{log}");
    assert_has(&suite.read("report.xml"), r#"skipped="3""#);
    suite.check("--fail-skipped d").with_code(0);
}

#[test]
fn a_recording_that_is_also_named_runs_once_where_it_is_named() {
    let suite = Suite::of(&[("a.txt", PASSING.as_bytes()), ("b.transcript", PASSING.as_bytes())]);

    let ended = suite.check("--fail-skipped d ./d/a.txt").with_code(0);

    assert_eq!((ended.stdout.as_str(), ended.stderr.as_str()), ("2 transcripts passed\n", ""));
    let report = suite.read("report.xml");
    assert!(report.find("b.transcript") < report.find("a.txt"), "{report}");
}

#[test]
fn a_directory_with_only_a_recording_has_no_test_and_is_not_updated() {
    let suite = Suite::of(&[("a.txt", WITHOUT_CLUSTER.as_bytes())]);
    for arguments in ["d", "--update d", "--fail-skipped d"] {
        let log = suite.check(arguments).with_code(2).stderr;
        assert!(log.contains("d/a.txt: skipped") && log.contains("no *.transcript file"), "{log}");
    }
    assert_eq!(suite.read("d/a.txt"), WITHOUT_CLUSTER);
}

#[test]
fn the_search_neither_opens_a_pipe_nor_reads_a_huge_file() {
    let suite = Suite::of(&[("a.transcript", PASSING.as_bytes())]);
    run(&mut shell("mkfifo d/pipe; truncate -s 1T d/disk.img", suite.0.path()), "").with_code(0);
    assert_eq!(suite.check("--fail-skipped d").with_code(0).stderr, "");
}

//! A shell's pattern can put a file in the wrong place on the command line. `check` must not destroy that file.

use std::fs;

use tempfile::TempDir;
use testutils::cluster::Cluster;
use testutils::process::{Exited, console, hsmd, program_path, run};

use super::page::{Page, assert_has, fenced};

const SETUP: &str = "createUser CU alice crypto123\n";
const SESSION: &str = "aws-cloudhsm>loginHSM CU alice crypto123\nloginHSM success on server 0(127.0.1.1)\n";

#[test]
fn the_setup_files_of_a_run_are_skipped() {
    let page = format!("<!-- #! setup-file <file> -->\n{}", fenced(SESSION));
    for (test, options) in [
        (format!("#! setup-file setup.txt\n{SESSION}"), "--update"),
        (format!("#! setup-file t/setup.txt\n{SESSION}"), "--strict"),
        (format!("#! setup-file setup.txt\n{SESSION}"), "--update --setup other.txt"),
        ("#! setup-file ../t/setup.txt\nlistUsers\n".to_owned(), "--update"),
        (page, "--update --var file=setup.txt"),
        (SESSION.to_owned(), "--update --setup ./t/setup.txt"),
    ] {
        let home = Home::with(&[("t/setup.txt", SETUP), ("other.txt", SETUP), ("t/test", &test)]);
        let ended = home.check(&format!("--dev 1 {options} t/setup.txt t/test")).with_code(0);
        assert_eq!(ended.stderr, "t/setup.txt: skipped, as it is a setup file\n", "{test}");
        assert_eq!(home.read("t/setup.txt"), SETUP.as_bytes());
    }
}

#[test]
fn a_setup_alone_fails_a_check_but_not_an_update() {
    let home = Home::with(&[("setup.txt", SETUP)]);
    let ended = home.check("--dev 1 --update --setup setup.txt setup.txt").with_code(0);
    assert_eq!(ended.stderr, "setup.txt: skipped, as it is a setup file\n");
    let ended = home.check("--dev 1 --setup setup.txt setup.txt").with_code(2);
    assert_has(&ended.stderr, "there is no test to check");
    assert_eq!(home.read("setup.txt"), SETUP.as_bytes());
}

#[test]
fn a_report_replaces_no_test_input_or_store() {
    let cluster = Cluster::activated(1);
    let home = Home::with(&[
        ("t/test", &format!("#! cluster 1\n#! setup-file setup.txt\n{SESSION}")),
        ("t/setup.txt", SETUP),
        ("new.transcript", "listUsers\n"),
        ("session.txt", SESSION),
        ("notes.md", "# Notes\n"),
        ("script.txt", SETUP),
        ("invalid.cfg", "{"),
    ]);
    std::os::unix::fs::symlink(cluster.path("hsm0"), home.0.path().join("hsm")).unwrap();
    for (report, options) in [
        ("new.transcript", ""),
        ("session.txt", ""),
        ("notes.md", ""),
        ("t/test", ""),
        ("t/setup.txt", ""),
        ("script.txt", "--setup ./script.txt"),
        ("script.txt", "--update t/../script.txt"),
        ("invalid.cfg", "--config invalid.cfg"),
        ("hsm/hsm.redb", ""),
        ("hsm/master.key", ""),
    ] {
        let before = home.read(report);
        let ended = home.check(&format!("--junit {report} {options} t/test")).with_code(2);
        assert_has(&ended.stderr, &format!("{report}: --junit would replace"));
        assert!(home.read(report) == before, "{report}");
    }
}

#[test]
fn a_report_replaces_an_earlier_report_and_an_empty_file_without_a_copy() {
    let merged = "<?xml version=\"1.0\"?>\n<!-- Merged. -->\n<testsuites></testsuites>\n";
    let home = Home::with(&[("fails", SESSION), ("empty", ""), ("merged", merged)]);
    for report in ["report.xml", "report.md", "report.transcript", "empty", "merged"] {
        home.check(&format!("--dev 1 --junit {report} fails")).with_code(1);
        home.check(&format!("--dev 1 --junit {report} fails fails")).with_code(1);
        assert_has(&String::from_utf8(home.read(report)).unwrap(), r#"tests="2""#);
        assert!(!home.0.path().join(format!("{report}.bak")).exists(), "{report}");
    }
}

#[test]
fn a_report_keeps_one_copy_of_any_other_file() {
    for (report, text) in [
        ("other", "listUsers\n"),
        ("other", "<?xml version=\"1.0\"?>\n<project></project>\n"),
        ("other", "<?xml version=\"1.0\"?>\n<phpunit><testsuites></testsuites></phpunit>\n"),
        ("new/../other", "Some text.\n"),
    ] {
        let home = Home::with(&[("other", text), ("script", "listUsers\n")]);
        let ended = home.check(&format!("--dev 1 --update --junit {report} script")).with_code(0);
        assert_has(&ended.stderr, &format!("the previous file is kept as {report}.bak\n"));
        assert_eq!(ended.stderr.lines().count(), 1, "{}", ended.stderr);
        assert_eq!(home.read("other.bak"), text.as_bytes());
        assert_has(&String::from_utf8(home.read("other")).unwrap(), r#"tests="1""#);
    }
}

#[test]
fn a_file_that_cannot_be_copied_is_replaced_with_a_warning() {
    // The name leaves no room for the suffix of a copy.
    let name = "n".repeat(254);
    let home = Home::with(&[(&name, "Some text.\n"), ("script", "listUsers\n")]);
    let ended = home.check(&format!("--dev 1 --update --junit {name} script")).with_code(0);
    assert_has(&ended.stderr, "it is replaced, and no copy can be made");
}

#[test]
fn on_a_configured_cluster_a_report_replaces_no_script() {
    let cluster = Cluster::new(1);
    let home = Home::with(&[("export", "listUsers\n"), ("delete", "listUsers\n")]);
    let arguments = format!("--config {} --update --junit export delete", cluster.config().display());
    assert_has(&home.check(&arguments).with_code(2).stderr, "--junit would replace a script");
    assert_eq!(home.read("export"), b"listUsers\n");
}

#[test]
fn a_new_directory_in_its_path_does_not_let_a_report_replace_an_input() {
    let home = Home::with(&[("test", SESSION)]);
    assert_has(&home.check("--dev 1 --junit new/../test test").with_code(2).stderr, "an input of this run");
    assert_eq!(home.read("test"), SESSION.as_bytes());
}

/// A working directory with the subdirectory `t`.
struct Home(TempDir);

impl Home {
    fn with(files: &[(&str, &str)]) -> Self {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join("t")).unwrap();
        for (name, text) in files {
            fs::write(directory.path().join(name), text).unwrap();
        }
        Self(directory)
    }

    fn check(&self, arguments: &str) -> Exited {
        run(console(&["check"]).args(arguments.split_whitespace()).current_dir(self.0.path()), "")
    }

    fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.0.path().join(name)).unwrap()
    }
}

#[test]
fn a_page_on_the_cluster_of_hsmd_exec_overwrites_no_file_of_the_user() {
    let page = Page::new(fenced(
        "Command: loginHSM -u CU -s app -p password1\nCommand: genSymKey -t 31 -s 16 -l key\n\
         aws-cloudhsm>loginHSM CU app password1\naws-cloudhsm>getAttribute 6 3 out.txt",
    ));
    let file = page.0.path().join("out.txt");
    fs::write(&file, "precious").unwrap();

    let mut exec =
        hsmd(&["exec", "--", "sh", "-c", r#""$0" check --config "$CLOUDHSM_CONSOLE_CONFIG" page.md"#]);
    let checked = run(exec.arg(program_path("cloudhsm_mgmt_util")).current_dir(&page.0), "").with_code(0);
    assert_has(&(checked.stdout + &checked.stderr), "ran 4 commands");
    assert_eq!(fs::read_to_string(file).unwrap(), "precious");
}

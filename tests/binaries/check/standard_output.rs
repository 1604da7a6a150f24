//! Commands that name standard output in place of a file, and `#! file` with a standard stream.

use std::fs;
use std::os::unix::fs::symlink;

use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::process::{Exited, run};

use super::page::{assert_has, fenced};

const SETUP: &str = "\
#! cluster 1
#! setup createUser CU alice crypto123
#! setup loginHSM CU alice crypto123
#! setup genSymKey -t 31 -s 32 -l payroll
#! setup genECCKeyPair -i 2 -l signer
";
const LOGIN: &str = "loginHSM -u CU -s alice -p crypto123\n";
const LABEL: &str = "OBJ_ATTR_LABEL\npayroll\n";
const NOTE: &str = "note: what this command writes to standard output is not compared";
const STOPPED: &str = "the recording stopped here";

/// A working directory with `link`, which is a symbolic link to `/dev/stdout`.
struct Directory(TempDir);

impl Directory {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        symlink("/dev/stdout", directory.path().join("link")).unwrap();
        Self(directory)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    /// Runs `cloudhsm_mgmt_util` with these arguments and redirections.
    fn console(&self, arguments: &str, input: &str) -> Exited {
        let mut bash = clean_command("bash");
        bash.args(["-c", &format!("exec \"$0\" {arguments}"), env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")]);
        run(bash.current_dir(self.0.path()), input)
    }

    /// Returns a transcript whose last command writes a key's label to `path`. The transcript does not show the label.
    fn transcript(&self, path: &str) -> String {
        let recorded = self.console("record -", &script("label.txt")).with_code(0);
        recorded.stdout.replace("label.txt", path)
    }
}

fn script(path: &str) -> String {
    format!("{SETUP}{LOGIN}getAttribute -o 6 -a 3 -out {path}\n")
}

#[test]
fn record_prints_no_private_key_and_its_advice_works() {
    let directory = Directory::new();
    let export = |path: &str| format!("{SETUP}{LOGIN}exportPrivateKey -k 8 -w 6 -out {path}\n");

    for path in ["/dev/stdout", "/dev/fd/1", "/proc/self/fd/1", "link"] {
        let refused = directory.console("record -", &export(path)).with_code(2);
        assert_eq!(refused.stdout, "");
        assert_has(&refused.stderr, &format!(":7: {STOPPED}"));
        assert_has(&refused.stderr, "write to a file, and put `#! file PATH` below it");
        assert!(!refused.stderr.contains("PRIVATE KEY"), "{}", refused.stderr);
    }
    // The link now leads to a regular file.
    directory.console("record - > log", &export("link")).with_code(2);
    assert_eq!(directory.read("log"), "");

    let recorded = directory.console("record -", &(export("key.pem") + "#! file key.pem\n")).with_code(0);
    assert_has(&recorded.stdout, "#! file key.pem\n-----BEGIN PRIVATE KEY-----\nsha256:");
}

#[test]
fn no_tool_and_no_setup_writes_into_a_recording() {
    let directory = Directory::new();
    let cli_login = "login --username alice --role crypto-user\ncrypto123\n";
    let cli_export = "key generate-file --encoding pem --path /dev/stdout --filter key-reference=0x7\n";

    for (lines, reason) in [
        ("loginHSM CU alice crypto123\ngetAttribute 6 3 /dev/stdout\n".to_owned(), STOPPED),
        (format!("{cli_login}{cli_export}"), STOPPED),
        ("#! setup exportPrivateKey -k 8 -w 6 -out /dev/stdout\nlistUsers\n".to_owned(), "name a file"),
    ] {
        let script = format!("{SETUP}{lines}");
        directory.write("script", &script);
        for command in ["record script", "check --update script"] {
            let refused = directory.console(command, "").with_code(2);
            assert_eq!(refused.stdout, "");
            assert_has(&refused.stderr, reason);
            assert_eq!(directory.read("script"), script);
        }
    }
}

#[test]
fn no_command_runs_below_a_refused_write() {
    let directory = Directory::new();
    let second_command = "getAttribute -o 6 -a 3 -out /dev/stderr\n";

    for session in [String::new(), format!("#! tool key_mgmt_util\n{LOGIN}")] {
        let two_commands = |path| format!("{}{session}{second_command}", script(path));
        let refused = directory.console("record -", &two_commands("/dev/stdout")).with_code(2);
        assert!(!refused.stderr.contains(LABEL), "{}", refused.stderr);
        assert_has(&directory.console("record -", &two_commands("label.txt")).with_code(0).stderr, LABEL);
    }
}

#[test]
fn check_runs_the_command_and_notes_that_the_content_is_not_compared() {
    let directory = Directory::new();
    let page = format!("Command: {LOGIN}Command: getAttribute -o 6 -a 3 -out /dev/stdout");
    directory.write("page.md", &fenced(&format!("{SETUP}{page}")));
    directory.write("saved.transcript", &directory.transcript("/dev/stdout"));

    for file in ["page.md", "saved.transcript"] {
        let passed = directory.console(&format!("check --strict {file}"), "").with_code(0);
        assert_eq!(passed.stdout.matches(LABEL).count(), 1, "{}", passed.stdout);
        assert_eq!(passed.stderr.matches(NOTE).count(), 1, "{}", passed.stderr);
    }
}

#[test]
fn a_junit_report_has_standard_output_to_itself() {
    let directory = Directory::new();
    let in_setup = format!("{SETUP}#! setup getAttribute -o 6 -a 3 -out /dev/stdout\n");

    for transcript in [
        directory.transcript("/dev/stdout"),
        directory.transcript("link"),
        directory.transcript("label.txt").replace(SETUP, &in_setup),
    ] {
        directory.write("saved.transcript", &transcript);
        let passed = directory.console("check --junit - saved.transcript", "").with_code(0);
        assert!(passed.stdout.starts_with("<?xml") && !passed.stdout.contains(LABEL), "{}", passed.stdout);
        assert_has(&passed.stderr, LABEL);
    }
}

#[test]
fn an_update_does_not_erase_the_content() {
    let directory = Directory::new();
    let transcript = directory.transcript("/dev/stdout");
    let copied = transcript.replace("-out /dev/stdout\n", &format!("-out /dev/stdout\n{LABEL}"));

    for (file, text) in [("saved.transcript", copied.clone()), ("page.md", fenced(&copied))] {
        directory.write(file, &text);
        let differs = directory.console(&format!("check {file}"), "").with_code(1);
        assert_has(&differs.stderr, NOTE);
        assert!(!differs.stdout.contains("--update rewrites"), "{}", differs.stdout);

        for options in ["--update", "--update --accept-failures"] {
            let kept = directory.console(&format!("check {options} {file}"), "").with_code(1);
            assert_has(&kept.stderr, "not updated, as this command's output differs");
            assert_eq!(directory.read(file), text);
        }
    }

    // A difference in another command's output is still corrected.
    directory.write("saved.transcript", &transcript.replace(LOGIN, &format!("{LOGIN}stale\n")));
    assert_has(&directory.console("check --update saved.transcript", "").with_code(0).stderr, NOTE);
    assert_eq!(directory.read("saved.transcript"), transcript);
}

#[test]
fn other_descriptors_are_written_without_a_note() {
    let directory = Directory::new();

    for (path, redirection) in [("/dev/stderr", ""), ("/dev/fd/3", "3>&2")] {
        let recorded = directory.console(&format!("record - {redirection}"), &script(path)).with_code(0);
        assert_has(&recorded.stderr, LABEL);
        directory.write("saved.transcript", &recorded.stdout);
        let passed = directory.console(&format!("check saved.transcript {redirection}"), "").with_code(0);
        assert_eq!(passed.stderr, LABEL);
    }
}

#[test]
fn a_standard_stream_is_no_file_to_compare() {
    let directory = Directory::new();
    // The label on standard error would show that a command has run.
    let script = script("/dev/stderr");
    let transcript = directory.transcript("/dev/stderr");

    for path in ["/dev/stdout", "/dev/fd/1", "link", "/dev/stderr", "/dev/stdin"] {
        let directive = format!("#! file {path}\n");
        directory.write("script", &format!("{script}{directive}"));
        directory.write("saved.transcript", &format!("{transcript}{directive}"));
        directory.write("page.md", &fenced(&format!("{transcript}{directive}")));

        for command in ["record script", "check --update script", "check saved.transcript", "check page.md"] {
            let refused = directory.console(command, "").with_code(2);
            assert_has(&refused.stderr, "nothing was run, because `#! file` cannot read a standard stream");
            assert!(!refused.stderr.contains(LABEL), "{}", refused.stderr);
        }
        let piped = directory.console("--dev 1", &format!("{directive}listUsers\n")).with_code(2);
        assert_has(&piped.stderr, "a standard stream, and not a file");
    }

    let recorded = directory.console("record - 3< <(echo piped)", &format!("{script}#! file /dev/fd/3\n"));
    assert_has(&recorded.with_code(0).stdout, "#! file /dev/fd/3\npiped\n");
}

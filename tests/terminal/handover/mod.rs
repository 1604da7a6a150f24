//! `--prompt`: a session passes from a script, or from a file that `check` plays, to a person.

mod after_script;
mod before_prompt;
mod guides;
mod in_check;

use std::fs;
use std::path::PathBuf;

use tempfile::TempDir;
use testutils::process::quoted;
use testutils::terminal::Session;

const CONFIRMATION: &str = "Do you want to continue(y/n)?";

/// A working directory. Its subdirectory `tmp` gets the program's temporary files.
struct Home(TempDir);

impl Home {
    fn with(files: &[(&str, &str)]) -> Self {
        let home = Self(tempfile::tempdir().unwrap());
        fs::create_dir(home.path("tmp")).unwrap();
        fs::create_dir(home.path("tests")).unwrap();
        for (name, text) in files {
            fs::write(home.path(name), text).unwrap();
        }
        home
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Starts the console in place of a shell, which reads `arguments`.
    fn start(&self, arguments: &str) -> Session {
        self.start_with(arguments, &[])
    }

    fn start_with(&self, arguments: &str, variables: &[(&str, &str)]) -> Session {
        let script = format!(r#"cd {} && TMPDIR=$PWD/tmp exec "$0" {arguments}"#, quoted(self.0.path()));
        let arguments = ["sh", "-c", &script, env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")];
        Session::start_with(&arguments.map(str::to_owned), &[&[("TERM", "xterm")], variables].concat())
    }

    /// Runs the console to its end, and returns all that it has shown.
    #[track_caller]
    fn run(&self, arguments: &str, code: u32) -> String {
        let mut session = self.start(arguments);
        assert_eq!(session.wait_for_end().exit_code(), code, "{}", session.everything());
        session.assert_modes_restored();
        session.everything()
    }

    fn temporary_files(&self) -> usize {
        fs::read_dir(self.path("tmp")).unwrap().count()
    }
}

/// Waits until the person's first prompt is shown, and returns all output above it. A script prints the same prompt,
/// but leaves Ctrl-C a signal.
#[track_caller]
fn wait_for_handover(session: &mut Session, prompt: &str) -> String {
    session.wait_until_ctrl_c_is_a_key();
    session.wait_for_row(prompt.trim_end());
    session.skip();
    session.everything().rsplit_once(prompt).unwrap().0.replace('\r', "")
}

/// Types a line, and returns the output up to the next prompt.
#[track_caller]
fn enter(session: &mut Session, line: &str, prompt: &str) -> String {
    session.send(&format!("{line}\r"));
    session.wait_for(prompt)
}

/// Ends the prompt with Ctrl-D, and returns the exit code.
#[track_caller]
fn quit(session: &mut Session) -> u32 {
    session.wait_until_ctrl_c_is_a_key();
    session.send("\x04");
    let code = session.wait_for_end().exit_code();
    session.assert_modes_restored();
    code
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is missing from:\n{text}");
}

#[track_caller]
fn assert_lacks(text: &str, part: &str) {
    assert!(!text.contains(part), "{part:?} is in:\n{text}");
}

//! A Markdown page in a directory of its own.

use std::fs;
use std::process::Command;

use tempfile::TempDir;
use testutils::process::{Exited, console, run};

pub(super) const HEAD: &str =
    "# Runbook\n\n<!--\n#! cluster 2\n#! setup createUser CU alice crypto123\n-->\n\n";

/// A file named `page.md`.
pub(super) struct Page(pub(super) TempDir);

impl Page {
    pub(super) fn new(content: impl AsRef<[u8]>) -> Self {
        let page = Self(tempfile::tempdir().unwrap());
        fs::write(page.0.path().join("page.md"), content).unwrap();
        page
    }

    /// Returns a page with this text below [`HEAD`], so that the text begins in line 8.
    pub(super) fn with(text: &str) -> Self {
        Self::new(format!("{HEAD}{text}\n"))
    }

    /// Returns a page with [`HEAD`] and one fenced block for each session.
    pub(super) fn of(blocks: &[&str]) -> Self {
        Self::new(
            blocks
                .iter()
                .fold(HEAD.to_owned(), |page, block| format!("{page}```\n{block}\n```\n\nNext:\n\n")),
        )
    }

    pub(super) fn check(&self, options: &[&str]) -> Exited {
        run(self.command().args(options), "")
    }

    pub(super) fn command(&self) -> Command {
        let mut command = console(&["check", "page.md"]);
        command.current_dir(self.0.path());
        command
    }

    /// Checks the page, and returns all that is printed. The exit code must be this one.
    #[track_caller]
    pub(super) fn report(&self, options: &[&str], code: i32) -> String {
        let ended = self.check(options);
        let report = ended.stdout + &ended.stderr;
        assert_eq!(ended.code, Some(code), "{}\n{report}", self.text());
        report
    }

    pub(super) fn read(&self) -> Vec<u8> {
        fs::read(self.0.path().join("page.md")).unwrap()
    }

    pub(super) fn text(&self) -> String {
        String::from_utf8(self.read()).unwrap()
    }
}

/// Returns the lines as a fenced block, with a blank line below.
pub(super) fn fenced(lines: &str) -> String {
    format!("```\n{lines}\n```\n\n")
}

#[track_caller]
pub(super) fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in:\n{text}");
}

//! Transcript and script files.

use std::path::{Path, PathBuf};
use std::{fs, io};

use files::{Text, unreadable};

use crate::console;
use crate::plural::counted;
use crate::transcript::{Failure, SavedText, UnplayedLine};

/// The maximum number of unplayed lines that a report names. After the first, the others are usually its consequence.
const MAX_REPORTED: usize = 10;

/// A path, with an error if it is a directory that cannot be read or has no matching files.
pub(super) type Found = (PathBuf, Option<String>);

pub(super) struct TextFile {
    path: PathBuf,
    pub(super) name: String,
    pub(super) saved: SavedText,
    original: Text,
}

impl TextFile {
    pub(super) fn read(path: &Path) -> Result<Self, String> {
        let original = console::read_script(path).map_err(|error| error.to_string())?;
        let saved = SavedText::read(&original);
        console::warn_of_spaces(path, saved.input_lines());
        Ok(Self { path: path.to_owned(), name: path.display().to_string(), saved, original })
    }

    /// Returns a file, or those with this extension below a directory in the order of their paths. A directory that cannot
    /// be searched is among them.
    pub(super) fn find(path: &Path, extension: &str) -> Vec<Found> {
        if !path.is_dir() {
            return vec![(path.to_owned(), None)];
        }
        let mut found = Vec::new();
        search(path, extension, &mut found);
        if found.is_empty() {
            found.push((
                path.to_owned(),
                Some(format!("{}: no *.{extension} file in this directory", path.display())),
            ));
        }
        found.sort();
        found
    }

    /// Replaces the file's text, and keeps its encoding and line endings.
    pub(super) fn write(&self, text: &str) -> Result<(), String> {
        let content = self.original.encode(&self.saved.with(text));
        fs::write(&self.path, content).map_err(|error| unreadable(&self.path)(error).to_string())
    }

    /// Formats an error about the whole file.
    pub(super) fn error(&self, what: &str) -> String {
        format!("{}: {what}", self.name)
    }

    /// Formats an error about each of these lines.
    pub(super) fn errors(&self, lines: &[usize], what: &str) -> String {
        lines.iter().map(|number| format!("{}:{number}: {what}", self.name)).collect::<Vec<_>>().join("\n")
    }

    /// Names the first lines that were not played on standard error, and returns that text.
    pub(super) fn report(&self, unplayed: &[UnplayedLine]) -> String {
        let describe = |it: &UnplayedLine| format!("{}:{}: {}: {}", self.name, it.number, it.reason, it.line);
        let more = unplayed.len().saturating_sub(MAX_REPORTED);
        let summary = (more > 0).then(|| self.error(&format!("{} not played", counted(more, "more line"))));
        unplayed.iter().take(MAX_REPORTED).map(describe).chain(summary).map(reported).collect()
    }

    /// Names every failed command on standard error, and returns that text.
    pub(super) fn report_failures<'a>(&self, failures: impl Iterator<Item = &'a Failure>) -> String {
        failures.map(|it| reported(format!("{}:{}: {}", self.name, it.number, it.reason))).collect()
    }
}

/// Prints a line on standard error, and returns it for the JUnit report.
pub(super) fn reported(line: String) -> String {
    console::report(&line);
    line + "\n"
}

/// Adds the files with this extension below a directory. Links to directories are not followed.
fn search(directory: &Path, extension: &str, found: &mut Vec<Found>) {
    let entries = fs::read_dir(directory).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let entries = match entries {
        Ok(entries) => entries,
        Err(error) => {
            return found.push((directory.to_owned(), Some(unreadable(directory)(error).to_string())));
        }
    };
    for entry in entries {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            search(&entry.path(), extension, found);
        } else if entry.path().extension().is_some_and(|own| own == extension) {
            found.push((entry.path(), None));
        }
    }
}

//! Transcript and script files.

use std::path::{Path, PathBuf};
use std::{fs, io};

use files::{Text, unreadable};

use crate::console;
use crate::plural::counted;
use crate::testbed::ClusterPlan;
use crate::transcript::markdown::{self, Page};
use crate::transcript::{Failure, SavedText, UnplayedLine};

/// The maximum number of unplayed lines that a report names. After the first, the others are usually its consequence.
const MAX_REPORTED: usize = 10;

/// A path, with an error if it is a directory that cannot be read or has no matching files.
pub(super) type Found = (PathBuf, Option<String>);

pub(super) struct TextFile {
    path: PathBuf,
    pub(super) name: String,
    /// The text. For a page, that is only its sessions and directives.
    pub(super) saved: SavedText,
    pub(super) page: Option<Page>,
    original: Text,
}

impl TextFile {
    pub(super) fn read(path: &Path) -> Result<Self, String> {
        let original = console::read_script(path).map_err(|error| error.to_string())?;
        Ok(Self::of(path, original, None))
    }

    /// Reads a file that may also be a Markdown page.
    pub(super) fn read_runbook(path: &Path) -> Result<Self, String> {
        let original = console::read_script(path).map_err(|error| error.to_string())?;
        let may_be_page = is_markdown(path) || original.contains("```") || original.contains("~~~");
        let page = may_be_page.then(|| Page::read(&original)).filter(|page| page.is_meant(is_markdown(path)));
        Ok(Self::of(path, original, page))
    }

    fn of(path: &Path, original: Text, page: Option<Page>) -> Self {
        let saved =
            page.as_ref().map_or_else(|| SavedText::read(&original), |it| SavedText::read(&it.transcript()));
        console::warn_of_spaces(path, saved.input_lines());
        Self { path: path.to_owned(), name: path.display().to_string(), saved, page, original }
    }

    /// Returns whether the file is named as a page, but has its session outside code blocks. Its prose could not be told
    /// from output.
    pub(super) fn lacks_blocks(&self) -> bool {
        self.page.is_none() && is_markdown(&self.path)
    }

    /// Returns the directory of the file. For a pipe, that is the working directory.
    pub(super) fn directory(&self) -> &Path {
        let is_file = self.path.is_file() && !files::is_standard_input(&self.name);
        self.path.parent().filter(|_| is_file).unwrap_or(Path::new(""))
    }

    /// Returns a file, or the transcripts below a directory in the order of their paths. A directory that cannot be
    /// searched is among them.
    pub(super) fn find(path: &Path) -> Vec<Found> {
        if !path.is_dir() {
            return vec![(path.to_owned(), None)];
        }
        let mut found = Vec::new();
        search(path, &mut found);
        if found.is_empty() {
            found.push((
                path.to_owned(),
                Some(format!(
                    "{}: no *.transcript file in this directory, and no page with `#! cluster`",
                    path.display()
                )),
            ));
        }
        found.sort();
        found
    }

    /// Replaces the file's text, and keeps its encoding and line endings.
    pub(super) fn write(&self, text: &str) -> Result<(), String> {
        // A page has kept the ending of each line.
        let text = if self.page.is_some() { text.to_owned() } else { self.saved.with(text) };
        let content = self.original.encode(&text);
        files::replace(&self.path, &content, files::Readers::Everybody)
            .map_err(|error| unreadable(&self.path)(error).to_string())
    }

    /// Formats an error about the whole file.
    pub(super) fn error(&self, what: &str) -> String {
        format!("{}: {what}", self.name)
    }

    /// Formats an error about each of these lines.
    pub(super) fn errors(&self, lines: &[usize], what: &str) -> String {
        lines.iter().map(|number| format!("{}:{number}: {what}", self.name)).collect::<Vec<_>>().join("\n")
    }

    /// Names the first lines that were not played, one on each line.
    pub(super) fn describe(&self, unplayed: &[UnplayedLine]) -> String {
        let describe = |it: &UnplayedLine| format!("{}:{}: {}: {}", self.name, it.number, it.reason, it.line);
        let more = unplayed.len().saturating_sub(MAX_REPORTED);
        let summary = (more > 0).then(|| self.error(&format!("{} not played", counted(more, "more line"))));
        unplayed.iter().take(MAX_REPORTED).map(describe).chain(summary).map(|line| line + "\n").collect()
    }

    /// Says how many commands of a page have run, and what was left out.
    pub(super) fn describe_page(&self, commands: usize) -> Option<String> {
        let places =
            self.page.as_ref()?.left_out.iter().map(|(number, reason)| format!("line {number} ({reason})"));
        let places = places.collect::<Vec<_>>().join(", ");
        let left_out = if places.is_empty() { "nothing" } else { &places };
        Some(format!("{}: ran {}; left out {left_out}\n", self.name, counted(commands, "command")))
    }

    /// Names every failed command, one on each line.
    pub(super) fn describe_failures<'a>(&self, failures: impl Iterator<Item = &'a Failure>) -> String {
        failures.map(|it| format!("{}:{}: {}\n", self.name, it.number, it.reason)).collect()
    }
}

fn is_markdown(path: &Path) -> bool {
    path.extension().is_some_and(|own| ["md", "markdown"].iter().any(|known| own.eq_ignore_ascii_case(known)))
}

/// Returns whether a file is a page that states a cluster. Other pages, such as a README, are not tests.
fn is_runbook(path: &Path) -> bool {
    let states_cluster =
        |text: Text| ClusterPlan::default().as_stated_in(&markdown::sessions(&text)).nodes.is_some();
    is_markdown(path) && files::read_regular_text(path, files::limit::SCRIPT).is_ok_and(states_cluster)
}

/// Adds the transcripts and runbooks below a directory. Links to directories are not followed.
fn search(directory: &Path, found: &mut Vec<Found>) {
    let entries = fs::read_dir(directory).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let entries = match entries {
        Ok(entries) => entries,
        Err(error) => {
            return found.push((directory.to_owned(), Some(unreadable(directory)(error).to_string())));
        }
    };
    for entry in entries {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            search(&entry.path(), found);
        } else if entry.path().extension().is_some_and(|own| own == "transcript") || is_runbook(&entry.path())
        {
            found.push((entry.path(), None));
        }
    }
}

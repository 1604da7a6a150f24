//! Reads the input files of `check`, `record` and `translate`, and rewrites them for `check --update`.
//!
//! A *script* has only commands. A *transcript* is a saved session, with prompts and output. A *page* is a Markdown
//! file that shows sessions. A *runbook* is a transcript or a page that has been parsed so that `check` can play it.

use std::path::{Path, PathBuf};

use files::{AccessError, Text, limit};

use crate::transcript::markdown::Page;
use crate::transcript::{Finding, FindingKind, Kind, Runbook, SavedText};
use crate::ui;
use crate::ui::sanitize::shown_path;

pub(crate) struct TextFile {
    path: PathBuf,
    /// The path as messages show it.
    pub(crate) name: String,
    /// The text. For a page, that is only its sessions and directives.
    pub(crate) saved: SavedText,
    /// The parsed transcript or page. Only `read_runbook` sets this.
    pub(crate) runbook: Option<Runbook>,
    /// The whole file as it was read, with its encoding.
    original: Text,
}

impl TextFile {
    pub(crate) fn read(path: &Path) -> Result<Self, files::ReadError> {
        let original = ui::read_script(path)?;
        Ok(Self::of(path, SavedText::read(&original), original, None))
    }

    /// Reads a file that may be a transcript, a script or a Markdown page.
    pub(crate) fn read_runbook(path: &Path) -> Result<Self, Finding> {
        let original = ui::read_script(path).map_err(|error| error.reason)?;
        // The name alone does not decide: a page need not be named `.md`, and a plain transcript may be.
        if is_markdown(path) || original.contains("```") || original.contains("~~~") {
            let runbook = Runbook::of_page(&original);
            if runbook.page.as_ref().is_some_and(|page| page.is_meant(is_markdown(path))) {
                return Ok(Self::of(path, SavedText::read(&runbook.sessions()), original, Some(runbook)));
            }
        }
        let saved = SavedText::read(&original);
        let runbook = (saved.kind() == Kind::Transcript).then(|| Runbook::of_transcript(&saved.text));
        Ok(Self::of(path, saved, original, runbook))
    }

    /// Reads a file as [`read_runbook`](Self::read_runbook) does, but reports nothing. Returns `None` if the file is
    /// unreadable, or is not a regular file, since a pipe can be read only once.
    pub(crate) fn peek(path: &Path) -> Option<Self> {
        if !path.is_file() {
            return None;
        }
        let (file, _) = ui::capture_reports(|| Self::read_runbook(path));
        file.ok()
    }

    fn of(path: &Path, saved: SavedText, original: Text, runbook: Option<Runbook>) -> Self {
        let name = shown_path(path);
        ui::warn_of_spaces(Path::new(&name), saved.input_lines());
        Self { path: path.to_owned(), name, saved, runbook, original }
    }

    pub(crate) fn page(&self) -> Option<&Page> {
        self.runbook.as_ref()?.page.as_ref()
    }

    /// Returns the directory of the file. For a pipe, that is the working directory.
    pub(crate) fn directory(&self) -> &Path {
        let directory = if self.is_regular() { self.path.parent() } else { None };
        directory.unwrap_or(Path::new(""))
    }

    pub(crate) fn is_regular(&self) -> bool {
        is_regular(&self.path)
    }

    /// Returns the reason why this text must not replace the file, if there is one.
    pub(crate) fn obstacle_to_update(&self, text: &str) -> Option<Finding> {
        // A Markdown file whose session is not in code blocks was read as a plain transcript. Its prose cannot be told
        // from output, so an update could delete the prose.
        if self.page().is_none() && is_markdown(&self.path) {
            return Some(FindingKind::NoBlocks.into());
        }
        self.runbook.as_ref()?.first_loss(text)
    }

    /// Replaces the file's text, and keeps its encoding. Fails if the file was changed or deleted since it was read.
    pub(crate) fn write(&self, text: &str) -> Result<(), Finding> {
        let is_unchanged = |now: Text| *now == *self.original;
        if !self.path.exists()
            || self.is_regular()
                && !files::read_regular_text(&self.path, limit::SCRIPT).is_ok_and(is_unchanged)
        {
            return Err(FindingKind::ChangedOnDisk.into());
        }
        // The new text of a page still has the original ending of each line. In any other file, all lines get the same
        // ending, which is CRLF if even one line of the original had it.
        let text = if self.page().is_some() { text.to_owned() } else { self.saved.with(text) };
        let written = files::replace(&self.path, &self.original.encode(&text), files::Readers::Everybody);
        Ok(written.map_err(AccessError::from)?)
    }
}

/// Returns whether a path names a regular file, which can be read again. Standard input does not count.
pub(crate) fn is_regular(path: &Path) -> bool {
    path.is_file() && !files::is_standard_input(&shown_path(path))
}

pub(crate) fn is_markdown(path: &Path) -> bool {
    path.extension().is_some_and(|extension| {
        ["md", "markdown", "mdx"].iter().any(|known| extension.eq_ignore_ascii_case(known))
    })
}

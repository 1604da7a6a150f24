//! Transcript and script files.

use std::path::{Path, PathBuf};

use files::{AccessError, Text, limit};

use super::check::case::name_of;
use crate::console;
use crate::programs::error::ProgramError;
use crate::transcript::markdown::Page;
use crate::transcript::{Finding, FindingKind, Kind, Runbook, SavedText};

pub(super) struct TextFile {
    path: PathBuf,
    pub(super) name: String,
    /// The text. For a page, that is only its sessions and directives.
    pub(super) saved: SavedText,
    /// The steps, if the file was read as a runbook and is a transcript or a page.
    pub(super) runbook: Option<Runbook>,
    original: Text,
}

impl TextFile {
    pub(super) fn read(path: &Path) -> Result<Self, ProgramError> {
        let original = console::read_script(path)?;
        Ok(Self::of(path, SavedText::read(&original), original, None))
    }

    /// Reads a file that may be a transcript, a script or a Markdown page.
    pub(super) fn read_runbook(path: &Path) -> Result<Self, Finding> {
        let original = console::read_script(path).map_err(|error| error.reason)?;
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

    fn of(path: &Path, saved: SavedText, original: Text, runbook: Option<Runbook>) -> Self {
        let name = name_of(path);
        console::warn_of_spaces(Path::new(&name), saved.input_lines());
        Self { path: path.to_owned(), name, saved, runbook, original }
    }

    pub(super) fn page(&self) -> Option<&Page> {
        self.runbook.as_ref()?.page.as_ref()
    }

    /// Returns the directory of the file. For a pipe, that is the working directory.
    pub(super) fn directory(&self) -> &Path {
        let directory = if self.is_regular() { self.path.parent() } else { None };
        directory.unwrap_or(Path::new(""))
    }

    fn is_regular(&self) -> bool {
        self.path.is_file() && !files::is_standard_input(&self.name)
    }

    /// Returns the reason why this text must not replace the file, if there is one.
    pub(super) fn obstacle_to_update(&self, text: &str) -> Option<Finding> {
        // Outside code blocks, a page's prose cannot be told from output.
        if self.page().is_none() && is_markdown(&self.path) {
            return Some(FindingKind::NoBlocks.into());
        }
        self.runbook.as_ref()?.first_loss(text)
    }

    /// Replaces the file's text, and keeps its encoding and line endings.
    pub(super) fn write(&self, text: &str) -> Result<(), Finding> {
        let is_unchanged = |now: Text| *now == *self.original;
        if !self.path.exists()
            || self.is_regular()
                && !files::read_regular_text(&self.path, limit::SCRIPT).is_ok_and(is_unchanged)
        {
            return Err(FindingKind::ChangedOnDisk.into());
        }
        // A page has kept the ending of each line.
        let text = if self.page().is_some() { text.to_owned() } else { self.saved.with(text) };
        let written = files::replace(&self.path, &self.original.encode(&text), files::Readers::Everybody);
        Ok(written.map_err(AccessError::from)?)
    }
}

pub(super) fn is_markdown(path: &Path) -> bool {
    path.extension()
        .is_some_and(|own| ["md", "markdown", "mdx"].iter().any(|known| own.eq_ignore_ascii_case(known)))
}

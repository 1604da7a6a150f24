//! The transcripts and scripts that people keep.

use std::path::{Path, PathBuf};
use std::{fs, io};

use cloudhsm::console;
use cloudhsm::transcript::{Saved, Unplayed};
use files::{Text, unreadable};

/// How many lines that were not played are named.
const NAMED: usize = 10;

pub(crate) struct TextFile {
    path: PathBuf,
    pub(crate) name: String,
    pub(crate) saved: Saved,
    original: Text,
}

impl TextFile {
    pub(crate) fn read(path: &Path) -> Result<Self, String> {
        let original = console::read_script(path).map_err(|error| error.to_string())?;
        let saved = Saved::read(&original);
        console::warn_of_spaces(path, saved.input_lines());
        Ok(Self { path: path.to_owned(), name: path.display().to_string(), saved, original })
    }

    /// Reads a file, or those with this extension below a directory, in the order of their paths.
    pub(crate) fn read_all(path: &Path, extension: &str) -> Result<Vec<Self>, String> {
        if !path.is_dir() {
            return Ok(vec![Self::read(path)?]);
        }
        let mut found = Vec::new();
        search(path, extension, &mut found).map_err(|error| unreadable(path)(error).to_string())?;
        if found.is_empty() {
            return Err(format!("{}: no *.{extension} file in this directory", path.display()));
        }
        found.sort();
        found.iter().map(|path| Self::read(path)).collect()
    }

    /// Gives the file another text, in the form in which it was saved.
    pub(crate) fn write(&self, text: &str) -> Result<(), String> {
        let content = self.original.encode(&self.saved.with(text));
        fs::write(&self.path, content).map_err(|error| unreadable(&self.path)(error).to_string())
    }

    /// An error about the whole file.
    pub(crate) fn error(&self, what: &str) -> String {
        format!("{}: {what}", self.name)
    }

    /// An error about each of these lines.
    pub(crate) fn errors(&self, lines: &[usize], what: &str) -> String {
        lines.iter().map(|number| format!("{}:{number}: {what}", self.name)).collect::<Vec<_>>().join("\n")
    }

    /// Names the lines that were not played on standard error, and returns that text.
    pub(crate) fn report(&self, unplayed: &[Unplayed]) -> String {
        let named =
            |Unplayed { number, line }: &Unplayed| format!("{}:{number}: not played: {line}", self.name);
        let more = match unplayed.len().saturating_sub(NAMED) {
            0 => None,
            1 => Some(self.error("1 more line was not played")),
            more => Some(self.error(&format!("{more} more lines were not played"))),
        };
        let lines = unplayed.iter().take(NAMED).map(named).chain(more);
        lines.inspect(|line| console::report(line)).map(|line| line + "\n").collect()
    }
}

/// Adds the files with this extension below a directory. Links to directories are not followed.
fn search(directory: &Path, extension: &str, found: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            search(&entry.path(), extension, found)?;
        } else if entry.path().extension().is_some_and(|own| own == extension) {
            found.push(entry.path());
        }
    }
    Ok(())
}

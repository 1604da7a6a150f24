//! The transcripts and scripts that people keep.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use cloudhsm::console;
use cloudhsm::transcript::{Saved, Unplayed};
use files::{Unreadable, unreadable};

/// The largest file, in bytes: a hundred times what a session of thousands of lines takes.
const MAX: u64 = 10_000_000;

/// How many lines that were not played are named.
const NAMED: usize = 10;

/// Written before a text by editors that want to name its encoding.
const MARK: &str = "\u{feff}";

pub(crate) struct TextFile {
    path: PathBuf,
    pub(crate) name: String,
    pub(crate) saved: Saved,
    has_mark: bool,
}

impl TextFile {
    pub(crate) fn read(path: &Path) -> Result<Self, String> {
        let content = content(path).map_err(|reason| unreadable(path)(reason).to_string())?;
        let has_mark = content.starts_with(MARK);
        let saved = Saved::read(content.trim_start_matches(MARK));
        Ok(Self { path: path.to_owned(), name: path.display().to_string(), saved, has_mark })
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
        let mark = if self.has_mark { MARK } else { "" };
        let content = format!("{mark}{}", self.saved.with(text));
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

/// It may come through a pipe, too.
fn content(path: &Path) -> Result<String, Unreadable> {
    let mut content = Vec::new();
    File::open(path)?.take(MAX.saturating_add(1)).read_to_end(&mut content)?;
    if content.len() as u64 > MAX {
        return Err(Unreadable::TooLarge(MAX));
    }
    String::from_utf8(content).map_err(|_| Unreadable::NotText)
}

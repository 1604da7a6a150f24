//! Finds the directives of a script before the script runs, and without consuming it. A pipe cannot be read ahead, so
//! it seems to have none.

use std::fs::File;
use std::io::{self, Read, Seek};
use std::os::fd::AsFd;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::input::Waiting;
use super::{EchoedBy, Script};
use crate::ui::line::{RawLine, is_directive};
use crate::ui::sanitize::shown_path;

/// The directives of one source of a script.
pub(crate) struct Preview {
    /// The source's name in reports.
    pub(crate) name: String,
    /// The lines that begin with `#!`, each with its number.
    pub(crate) directives: Vec<(usize, String)>,
}

impl Preview {
    /// Reads the script at a path. `-` stands for standard input, unless a file has that name.
    pub(crate) fn of_path(path: &Path) -> Option<Self> {
        // Opening a named pipe would wait for a writer.
        if path.is_file() {
            return Self::of_file(&shown_path(path), File::open(path).ok()?);
        }
        if path == "-" { Self::of_standard_input() } else { None }
    }

    pub(crate) fn of_standard_input() -> Option<Self> {
        Self::of_file("stdin", io::stdin().as_fd().try_clone_to_owned().ok()?.into())
    }

    /// Reads any lines, and numbers them from `lines_before + 1`.
    pub(crate) fn of_lines(name: &str, lines: impl Read, lines_before: usize) -> Self {
        let mut script = Script::new(lines, io::sink(), str::to_owned, EchoedBy::Console);
        script.line_number = lines_before;
        let mut directives = Vec::new();
        loop {
            match script.next(Waiting::Allowed) {
                RawLine::Line(line) if is_directive(&line) => directives.push((script.line_number, line)),
                // The malformed part may be a remark after the directive.
                RawLine::Rejected(line, _) if is_directive(&line) => {
                    directives.push((script.line_number, line.as_str().to_owned()));
                }
                RawLine::Line(_) | RawLine::Rejected(..) => {}
                RawLine::End => return Self { name: name.to_owned(), directives },
            }
        }
    }

    fn of_file(name: &str, mut file: File) -> Option<Self> {
        if !file.metadata().ok()?.is_file() {
            return None;
        }
        let rest = Unconsumed { offset: file.stream_position().ok()?, file };
        Some(Self::of_lines(name, rest.take(files::limit::SCRIPT), 0))
    }
}

/// Reads a file without moving its position, which this descriptor may share with the script's own.
struct Unconsumed {
    file: File,
    offset: u64,
}

impl Read for Unconsumed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read_at(buffer, self.offset)?;
        self.offset = self.offset.saturating_add(count as u64);
        Ok(count)
    }
}

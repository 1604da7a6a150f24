//! Finds the directives of a script before the script runs. Nothing is consumed, because a tool that fails to start
//! leaves its standard input to the next program.

use std::fs::File;
use std::io::{self, Read, Seek};
use std::os::fd::AsFd;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::input::Waiting;
use super::{EchoedBy, Script};
use crate::ui::line::{RawLine, is_directive, starts_with_hash};
use crate::ui::sanitize::shown_path;

/// The directives of one source of a script. A source that cannot be read ahead seems to have none.
#[derive(Default)]
pub(crate) struct Preview {
    /// The source's name in reports.
    pub(crate) name: String,
    /// The lines that begin with `#!`, each with its number.
    pub(crate) directives: Vec<(usize, String)>,
    /// The number of the first line that is no directive, no comment and not blank.
    first_command: Option<usize>,
}

impl Preview {
    /// Reads the script at a path. `-` stands for standard input, unless a file has that name.
    pub(crate) fn of_path(path: &Path) -> Self {
        // Opening a named pipe would wait for a writer.
        if path.is_file() {
            return File::open(path)
                .and_then(|file| Self::of_file(&shown_path(path), file))
                .unwrap_or_default();
        }
        if path == "-" { Self::of_standard_input() } else { Self::default() }
    }

    pub(crate) fn of_standard_input() -> Self {
        let read = |input: File| {
            if input.metadata()?.is_file() {
                return Self::of_file("stdin", input);
            }
            // A pipe shows only the lines that have arrived so far. A real run does not look at them, so that its result
            // is the same however fast they arrive.
            #[cfg(target_os = "linux")]
            if files::rehearsal::is_active() {
                return Ok(Self::of_lines("stdin", duplicate_pipe(&input)?, 0));
            }
            Ok(Self::default())
        };
        io::stdin().as_fd().try_clone_to_owned().map(File::from).and_then(read).unwrap_or_default()
    }

    /// Reads any lines, and numbers them from `lines_before + 1`.
    pub(crate) fn of_lines(name: &str, lines: impl Read, lines_before: usize) -> Self {
        let mut script = Script::new(lines, io::sink(), str::to_owned, EchoedBy::Console);
        script.line_number = lines_before;
        let mut preview = Self { name: name.to_owned(), ..Self::default() };
        loop {
            let read = script.next(Waiting::Allowed);
            let line = match &read {
                RawLine::Line(line) => line.as_str(),
                // The malformed part may be a remark after the directive.
                RawLine::Rejected(line, _) => line.as_str(),
                RawLine::End => return preview,
            };
            if is_directive(line) {
                preview.directives.push((script.line_number, line.to_owned()));
            } else if !starts_with_hash(line) && !line.trim().is_empty() {
                preview.first_command.get_or_insert(script.line_number);
            }
        }
    }

    /// Returns the directives above the first command.
    pub(crate) fn opening_directives(&self) -> impl Iterator<Item = &str> {
        let is_opening =
            |(number, _): &&(usize, String)| self.first_command.is_none_or(|first| *number < first);
        self.directives.iter().take_while(is_opening).map(|(_, line)| line.as_str())
    }

    fn of_file(name: &str, mut file: File) -> io::Result<Self> {
        let rest = Unconsumed { offset: file.stream_position()?, file };
        Ok(Self::of_lines(name, rest.take(files::limit::SCRIPT), 0))
    }
}

/// Returns a second pipe with the data that has arrived in a pipe so far. The data stays in the first pipe, too.
#[cfg(target_os = "linux")]
fn duplicate_pipe(pipe: &File) -> io::Result<io::PipeReader> {
    use rustix::pipe::{SpliceFlags, tee};
    const PIPE_CAPACITY: usize = 64 * 1024;
    let (reader, writer) = io::pipe()?;
    tee(pipe, writer, PIPE_CAPACITY, SpliceFlags::NONBLOCK)?;
    Ok(reader)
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

//! Splits a script's input into lines.

use std::io::{self, Read, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{fs, mem};

use zeroize::Zeroizing;

use super::{Origin, Output, Script};
use crate::ui::line::{MAX_LINE, RawLine, check_line};
use crate::ui::signals::has_input;
use files::{AccessError, limit, os_error_text};

/// The number of bytes that are allocated for a line in advance.
const LINE_CAPACITY: usize = 512;

static HAS_REPORTED_FILE: AtomicBool = AtomicBool::new(false);

/// Returns whether a script of this program has ended at a file that it could not use, and has reported why.
pub(crate) fn has_reported_unusable_file() -> bool {
    HAS_REPORTED_FILE.load(Ordering::Relaxed)
}

/// Whether a read waits for input that has not arrived.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Waiting {
    Allowed,
    /// If more input would have to be waited for, the read reports the end of input. An incomplete line is dropped.
    Never,
    /// Like `Never`, but the read ends with the buffer, even if more input has arrived.
    OnlyBuffered,
}

impl<R: Read, W: Write> Script<R, W> {
    /// Returns the next line, starting with one that a prompt has pushed back.
    pub(super) fn next(&mut self, waiting: Waiting) -> RawLine {
        if let Some(read) = self.pushed_back.take() {
            return read;
        }
        if self.line_number >= self.last_line {
            return RawLine::End;
        }
        self.line_number = self.line_number.saturating_add(1);
        self.read_raw(waiting)
    }

    /// Reads one line, which may end in CR, LF or CR LF, and strips the ending.
    fn read_raw(&mut self, waiting: Waiting) -> RawLine {
        // The line may be a password, and a growing string would leave copies in memory.
        let mut line = Zeroizing::new(String::with_capacity(LINE_CAPACITY));
        let mut bytes_read = 0_usize;

        loop {
            let must_end = match waiting {
                Waiting::Allowed => false,
                Waiting::Never => self.would_wait(),
                Waiting::OnlyBuffered => self.input.buffer().is_empty(),
            };
            if must_end {
                return RawLine::End;
            }
            let Some(first) = self.fill_buffer().bytes().next() else { break };
            if mem::take(&mut self.after_return) && first == b'\n' {
                self.input.consume(1);
                continue;
            }

            let (part, ending) = files::lines_with_endings(self.input.buffer()).next().unwrap_or_default();
            // Keep one character beyond the limit, so that `check_line` can tell that the line is too long.
            let capacity = MAX_LINE.saturating_add(1).saturating_sub(line.len());
            line.push_str(part.get(..part.ceil_char_boundary(capacity)).unwrap_or(part));

            // The LF of a CR LF may arrive later.
            self.after_return = ending == "\r";
            let taken = part.len().saturating_add(ending.len());
            self.input.consume(taken);
            if !ending.is_empty() {
                return check_line(line);
            }

            // A device such as /dev/zero may never send a line ending.
            bytes_read = bytes_read.saturating_add(taken);
            if bytes_read as u64 > limit::SCRIPT {
                self.fail_input(&AccessError::TooLarge(limit::SCRIPT).to_string());
            }
        }

        // The last line needs no line ending. But after an error or a signal, the line may be incomplete.
        if bytes_read > 0 && !self.lost && self.signals.caught().is_none() {
            check_line(line)
        } else {
            RawLine::End
        }
    }

    /// Returns whether reading the next line may block. Only standard input is polled. A named source is assumed to
    /// block if it exists and is something other than a regular file, such as a pipe.
    pub(super) fn would_wait(&self) -> bool {
        self.pushed_back.is_none()
            && self.input.buffer().is_empty()
            && match &self.origin {
                Some(Origin::StandardInput) => !has_input(io::stdin(), Duration::ZERO),
                Some(Origin::Named(name)) => fs::metadata(name).is_ok_and(|source| !source.is_file()),
                None => false,
            }
    }

    /// Returns the buffered input, and waits for more if there is none. The result is empty at the end of input, after
    /// a signal, and after an I/O error.
    fn fill_buffer(&mut self) -> &str {
        if self.input.buffer().is_empty() && !self.lost {
            // The sender of the next line may be waiting for our output.
            self.write(Output::flush);
            // If the output has been closed, nobody sees the prompt, so more input is not worth waiting for.
            if self.closed_at.is_some() && self.would_wait() {
                self.lost = true;
            }
            let has_input = match self.origin {
                _ if self.lost => false,
                Some(Origin::StandardInput) => self.signals.await_input(),
                // Check for a signal before each read, because a device may supply input forever.
                Some(Origin::Named(_)) | None => self.signals.caught().is_none(),
            };
            // Read only once: a terminal reports Ctrl-D as the end of input once, and then blocks again.
            if has_input && let Err(error) = self.input.fill() {
                self.fail_input(&os_error_text(&error));
            }
        }
        if self.lost { "" } else { self.input.buffer() }
    }

    /// Ends the script because the rest of its input cannot be read.
    pub(super) fn fail_input(&mut self, reason: &str) {
        self.report_at(self.line_number, reason);
        if matches!(self.origin, Some(Origin::Named(_))) {
            HAS_REPORTED_FILE.store(true, Ordering::Relaxed);
        }
        self.lost = true;
    }
}

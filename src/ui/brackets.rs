//! Bracketed paste, in which the terminal marks the start and the end of pasted text.
//!
//! A *mark* is one of the two escape sequences that the terminal sends for this. The line editor, rustyline, would
//! insert a whole paste as one line, so the marks are removed before anything else reads the input.

use std::collections::VecDeque;

/// The escape sequences that make a terminal start and stop marking pastes.
pub(super) const ENABLE: &str = "\x1b[?2004h";
pub(super) const DISABLE: &str = "\x1b[?2004l";

const START: &[u8] = b"\x1b[200~";
const END: &[u8] = b"\x1b[201~";

const CTRL_C: u8 = 3;

/// Removes the marks from a terminal's input, and keeps pasted control characters from acting as editing keys.
#[derive(Default)]
pub(super) struct PasteFilter {
    /// The last bytes, while they may be the beginning of a mark.
    partial: Vec<u8>,
    /// Set between the start mark and the end mark of a paste.
    is_open: bool,
    /// Set once any paste has started.
    has_opened: bool,
    /// The number of bytes that have been passed on since the last pasted byte.
    unmarked: usize,
}

impl PasteFilter {
    /// Appends the input to `keys`, except for marks and for what may yet become one.
    pub(super) fn push(&mut self, input: &[u8], keys: &mut VecDeque<u8>) {
        for &byte in input {
            if !self.continues_mark(byte) {
                self.flush(keys);
            }
            // Check again, because a byte that breaks off one mark may be the first byte of another.
            if !self.continues_mark(byte) {
                self.pass(byte, keys);
                continue;
            }
            self.partial.push(byte);
            if self.partial == START || self.partial == END {
                self.is_open = self.partial == START;
                if self.is_open {
                    self.has_opened = true;
                }
                self.partial.clear();
            }
        }
    }

    /// Returns whether the end of a marked paste is still to be read.
    pub(super) fn is_open(&self) -> bool {
        self.is_open
    }

    /// Stops expecting the end of a marked paste.
    pub(super) fn close(&mut self) {
        self.is_open = false;
    }

    pub(super) fn has_opened(&self) -> bool {
        self.has_opened
    }

    /// Returns how many bytes have been passed on since the last marked paste.
    pub(super) fn unmarked(&self) -> usize {
        self.unmarked
    }

    /// Counts no more than the last `count` bytes as passed on since the last marked paste.
    pub(super) fn limit_unmarked(&mut self, count: usize) {
        self.unmarked = self.unmarked.min(count);
    }

    /// Returns whether the input so far ends with the beginning of a mark.
    pub(super) fn is_undecided(&self) -> bool {
        !self.partial.is_empty()
    }

    /// Appends the bytes that have turned out not to be a mark, such as the Escape key.
    pub(super) fn flush(&mut self, keys: &mut VecDeque<u8>) {
        for byte in std::mem::take(&mut self.partial) {
            self.pass(byte, keys);
        }
    }

    /// Returns whether `partial`, which may be empty, and this byte together are a mark or its beginning.
    fn continues_mark(&self, byte: u8) -> bool {
        let continues =
            |mark: &&[u8]| mark.starts_with(&self.partial) && mark.get(self.partial.len()) == Some(&byte);
        [START, END].iter().any(continues)
    }

    /// Appends a byte that is no part of a mark. Within a paste, a tab becomes a space, and other control characters
    /// are dropped unless they end a line.
    fn pass(&mut self, byte: u8, keys: &mut VecDeque<u8>) {
        self.unmarked = if self.is_open { 0 } else { self.unmarked.saturating_add(1) };
        // Ctrl-C is the way out if the end mark never arrives.
        if byte == CTRL_C {
            self.is_open = false;
        }
        match byte {
            b'\t' if self.is_open => keys.push_back(b' '),
            _ if self.is_open && byte.is_ascii_control() && !matches!(byte, b'\r' | b'\n') => {}
            _ => keys.push_back(byte),
        }
    }
}

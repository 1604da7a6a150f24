//! Decodes the terminal's bytes into keystrokes, including those typed ahead of the prompt.
//!
//! This module also tracks the *rest of a paste*: the pasted input that follows the line just read. A terminal with
//! bracketed paste *marks* the start and the end of a paste. Without those marks, a paste is recognized by its speed.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{mem, str};

use zeroize::{Zeroize, Zeroizing};

use super::detector::is_job_of_a_shell;
use crate::ui::tty::{CHUNK, Tty, pop_and_zeroize};
use crate::ui::type_ahead::PASTE_GAP;

/// A decoded key press.
#[derive(Clone, Copy)]
pub(super) enum Keystroke {
    /// One printable character.
    Text(char),
    /// `\r`, `\n` or `\r\n`.
    Enter,
    /// Any other control byte; DEL is one.
    Control(u8),
    /// The terminal has hung up.
    HangUp,
}

/// Input that arrives within this time after Enter belongs to a paste, because nobody presses the next key so soon.
const KEY_GAP: Duration = Duration::from_millis(15);

/// The maximum length of a character in UTF-8.
const MAX_CHARACTER_BYTES: usize = 4;

/// A queue of keystrokes. Consumed bytes are zeroed, because they may be part of a password.
pub(super) struct Keyboard {
    tty: Arc<Tty>,
    /// The bytes that have been read from the terminal, but not yet consumed.
    ahead: VecDeque<u8>,
    /// The bytes so far of an incomplete UTF-8 character.
    partial_character: Zeroizing<Vec<u8>>,
    /// Set if the last byte was CR, so that an LF after it belongs to the same line ending.
    after_return: bool,
    /// Set while `ahead` holds only what has arrived together with the last line.
    is_pasting: bool,
    /// Set if input counts as a paste only when the terminal has marked it. That is so unless a shell with job control
    /// has started this process, because a program that has created the terminal, such as expect, sends its lines as
    /// fast as a paste.
    needs_marks: bool,
    /// The rest of a paste, which is set aside while a person answers a command's prompts.
    held_paste: Zeroizing<String>,
}

impl Keyboard {
    pub(super) fn new(tty: Arc<Tty>) -> Self {
        Self {
            tty,
            ahead: VecDeque::with_capacity(CHUNK),
            partial_character: Zeroizing::new(Vec::with_capacity(MAX_CHARACTER_BYTES)),
            after_return: false,
            is_pasting: false,
            needs_marks: !is_job_of_a_shell(),
            held_paste: Zeroizing::default(),
        }
    }

    /// Waits for the next keystroke.
    pub(super) fn next(&mut self) -> Keystroke {
        loop {
            let Some(byte) = self.next_byte() else { return Keystroke::HangUp };
            if let Some(key) = self.decode_keystroke(byte) {
                return key;
            }
        }
    }

    /// Returns whether the read-ahead buffer is empty.
    pub(super) fn is_empty(&self) -> bool {
        self.ahead.is_empty()
    }

    /// Returns whether no input arrives within `timeout`.
    pub(super) fn is_idle_for(&mut self, timeout: Duration) -> bool {
        self.ahead.is_empty() && !self.tty.has_input(timeout)
    }

    /// Returns whether anything has been typed or pasted ahead.
    pub(super) fn has_keys(&self) -> bool {
        !self.ahead.is_empty() || !self.held_paste.is_empty() || self.tty.has_input(Duration::ZERO)
    }

    /// Returns how many bytes have been typed ahead.
    pub(super) fn waiting_bytes(&self) -> usize {
        self.ahead.len() + self.held_paste.len() + self.tty.unread_bytes()
    }

    /// Waits for the terminal's reply to a query, and removes it from the typed input. Returns whether it arrived in
    /// time.
    pub(super) fn await_reply(&mut self, reply: &[u8], timeout: Duration) -> bool {
        let start = Instant::now();
        loop {
            let typed = self.ahead.make_contiguous();
            if let Some(at) = typed.windows(reply.len()).position(|window| window == reply) {
                self.ahead.drain(at..at.saturating_add(reply.len()));
                return true;
            }
            let remaining = timeout.saturating_sub(start.elapsed());
            if remaining.is_zero() || !self.tty.has_input(remaining) || !self.tty.read(&mut self.ahead) {
                return false;
            }
        }
    }

    /// Consumes the input typed during a command if it consists only of Enter, and returns whether it did.
    pub(super) fn take_enter(&mut self) -> bool {
        if !self.ahead.is_empty() || !self.tty.has_input(Duration::ZERO) {
            return false;
        }
        self.fill();
        let is_enter = !self.ahead.is_empty() && self.ahead.iter().all(|byte| matches!(byte, b'\r' | b'\n'));
        if is_enter {
            self.ahead.clear();
        }
        is_enter
    }

    /// Returns whether the rest of the line is already buffered. A program or a paste sends a line at once; a person
    /// does not.
    pub(super) fn has_complete_line(&self) -> bool {
        self.ahead.iter().any(|byte| matches!(byte, b'\r' | b'\n'))
    }

    /// Treats the input that has arrived together with a line as the rest of a paste. Call this when the line has
    /// ended.
    ///
    /// Not every terminal marks pastes. So unless `needs_marks` is set, this function reads on until the input pauses.
    pub(super) fn gather_paste(&mut self) {
        let is_already_gathered = mem::replace(&mut self.is_pasting, true);
        if is_already_gathered || self.needs_marks {
            return;
        }
        let gap = |ahead: &VecDeque<u8>| if ahead.is_empty() { KEY_GAP } else { PASTE_GAP };
        while self.tty.has_input(gap(&self.ahead)) && self.tty.read(&mut self.ahead) {}
    }

    /// Returns whether the next input is the rest of a paste.
    pub(super) fn is_pasting(&self) -> bool {
        self.is_pasting && (self.pasted_bytes() > 0 || self.tty.is_in_paste())
    }

    /// Waits for the end of a marked paste, and returns the pasted text that is buffered.
    pub(super) fn rest_of_paste(&mut self) -> &str {
        while self.tty.is_in_paste() && self.tty.read(&mut self.ahead) {}
        let length = self.pasted_bytes();
        // Decoding cannot fail, because the terminal's input is buffered only as whole, valid characters.
        let text = str::from_utf8(self.ahead.make_contiguous().split_at(length).0).unwrap_or_default();
        // If the last line ended in CR LF, the LF is still buffered, and is not part of the rest.
        text.strip_prefix('\n').filter(|_| self.after_return).unwrap_or(text)
    }

    /// Discards the pasted text that is buffered.
    pub(super) fn discard_paste(&mut self) {
        for _ in 0..self.pasted_bytes() {
            pop_and_zeroize(&mut self.ahead);
        }
    }

    /// Sets the rest of a paste aside, so that no prompt reads it.
    pub(super) fn hold_paste(&mut self) {
        let rest = Zeroizing::new(self.rest_of_paste().to_owned());
        self.held_paste.push_str(&rest);
        self.discard_paste();
    }

    /// Returns the text that has been set aside.
    pub(super) fn held_paste(&self) -> &str {
        &self.held_paste
    }

    /// Makes the text that has been set aside the next input, as a paste.
    pub(super) fn resume_paste(&mut self) {
        if self.held_paste.is_empty() {
            return;
        }
        // If the last answer ended in CR LF, its LF is still buffered. Drop the LF, because it would follow the paste,
        // and would enter a last line that was pasted without a line ending.
        if mem::take(&mut self.after_return) && self.ahead.front() == Some(&b'\n') {
            self.ahead.pop_front();
        }
        // `pasted_bytes` takes all bytes that were read since the paste to be at the end of the buffer. The answers
        // were read since then but have been consumed, so count only the bytes that are still buffered.
        self.tty.limit_unmarked_bytes(self.ahead.len());
        for byte in mem::take(&mut self.held_paste).bytes().rev() {
            self.ahead.push_front(byte);
        }
        self.is_pasting = true;
    }

    /// Returns how many bytes at the front of the buffer belong to a paste. If a paste needs marks, the unmarked bytes
    /// that have arrived after it are left out.
    fn pasted_bytes(&self) -> usize {
        let unmarked = if self.needs_marks { self.tty.unmarked_bytes() } else { 0 };
        self.ahead.len().saturating_sub(unmarked)
    }

    /// Skips the spaces that are buffered next.
    pub(super) fn skip_spaces(&mut self) {
        while self.ahead.front() == Some(&b' ') {
            self.ahead.pop_front();
        }
    }

    /// Skips the bytes that an arrow or function key sends after ESC. The terminal sends them together, so they are
    /// already buffered.
    pub(super) fn skip_sequence(&mut self) {
        if !matches!(self.ahead.front(), Some(b'[' | b'O')) {
            return;
        }
        self.ahead.pop_front();
        while let Some(byte) = self.ahead.pop_front() {
            let is_final_byte = matches!(byte, b'@'..=b'~');
            if is_final_byte {
                return;
            }
        }
    }

    /// Discards the buffered input.
    pub(super) fn clear(&mut self) {
        self.ahead.iter_mut().for_each(Zeroize::zeroize);
        self.ahead.clear();
    }

    /// Discards the input that waits in the terminal, and returns whether there was any. A long paste arrives in parts,
    /// so this reads on until the input pauses.
    pub(super) fn discard_pending(&mut self) -> bool {
        let had_input = self.tty.has_input(Duration::ZERO);
        while had_input && self.tty.has_input(PASTE_GAP) && self.tty.read(&mut self.ahead) {
            self.clear();
        }
        had_input
    }

    /// Takes the buffered bytes, to pass them to the line editor.
    pub(super) fn take(&mut self) -> VecDeque<u8> {
        mem::replace(&mut self.ahead, VecDeque::with_capacity(CHUNK))
    }

    /// Puts back the bytes that the line editor has not read.
    pub(super) fn put_back(&mut self, unread: VecDeque<u8>) {
        self.ahead = unread;
        self.is_pasting = false;
        // The editor ends a line at CR, so a following LF belongs to the same line ending.
        self.after_return = true;
    }

    fn next_byte(&mut self) -> Option<u8> {
        while self.ahead.is_empty() && self.fill() {}
        pop_and_zeroize(&mut self.ahead)
    }

    /// Reads into the empty buffer. Returns `false` if the terminal is gone.
    fn fill(&mut self) -> bool {
        // The rest of a paste has been consumed, unless the end of a marked paste is still to come.
        self.is_pasting &= self.tty.is_in_paste();
        !self.tty.is_lost() && self.tty.read(&mut self.ahead)
    }

    /// Returns the keystroke that this byte completes, if any.
    fn decode_keystroke(&mut self, byte: u8) -> Option<Keystroke> {
        let after_return = mem::replace(&mut self.after_return, byte == b'\r');
        match byte {
            b'\n' if after_return => None,
            b'\r' | b'\n' => Some(Keystroke::Enter),
            0..0x20 | 0x7f => Some(Keystroke::Control(byte)),
            _ => self.decode_character(byte),
        }
    }

    /// Returns the character that this byte completes, if any. Unicode control characters are dropped, because the
    /// terminal would interpret their echo.
    fn decode_character(&mut self, byte: u8) -> Option<Keystroke> {
        self.partial_character.push(byte);
        let character = str::from_utf8(&self.partial_character).ok()?.chars().next();
        self.partial_character.zeroize();
        character.filter(|character| !character.is_control()).map(Keystroke::Text)
    }
}

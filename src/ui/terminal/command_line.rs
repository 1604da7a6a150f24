//! Reads a command line. The line begins as plain typing, in which characters are only echoed, and continues in the
//! line editor after an editing key, or when a person pauses.

use std::time::Duration;

use unicode_width::UnicodeWidthStr;

use super::Terminal;
use super::typed_line::{Echo, TypedLine};
use super::typing::{ESCAPE, TAB, TypingEnd};
use crate::ui::{Input, REHEARSAL};

impl Terminal {
    /// Reads one line of a command. `begun` has the command's earlier lines, if any.
    pub(super) fn read_command(&mut self, prompt: &str, state: &str, begun: &str) -> Input<String> {
        let mut line = TypedLine::new(Echo::Redacted(self.redact));
        line.begun.push_str(begun);
        self.write_prompt(prompt, state);
        self.detector.prompt_shown();

        loop {
            let pause = self.has_screen().then_some(HINT_PAUSE);
            match self.read_keys(prompt, &mut line, pause) {
                TypingEnd::Enter => {
                    self.query_terminal();
                    return Input::Given(line.into_text());
                }
                TypingEnd::Interrupt => return Input::Interrupted,
                TypingEnd::CtrlD => return self.end_input(),
                TypingEnd::HangUp => return Input::Ended,
                // If the whole line is already buffered, the Tab was pasted rather than pressed.
                TypingEnd::Control(TAB) if self.keyboard.has_complete_line() => line.push(' '),
                // Over a slow connection, the reply to `query_terminal` may arrive only now. Its ESC has just been
                // read.
                TypingEnd::Control(ESCAPE)
                    if self.can_edit()
                        && self.keyboard.await_reply(STATUS_REPLY_AFTER_ESCAPE, Duration::ZERO) =>
                {
                    self.has_person = true;
                }
                TypingEnd::Control(key) => {
                    if !self.can_edit() {
                        self.apply_editing_key(&mut line, key);
                    } else if let Some(input) = self.edit(prompt, &line, Some(key)) {
                        return input;
                    }
                }
                TypingEnd::Pause => {
                    if let Some(input) = self.edit(prompt, &line, None) {
                        return input;
                    }
                }
            }
        }
    }

    /// Writes a command prompt. A person also sees the session's state beside it, unless a whole line has been typed
    /// ahead.
    fn write_prompt(&mut self, prompt: &str, state: &str) {
        self.notice_marked_paste();
        let columns = self.tty.screen().columns;
        let rehearsal = files::rehearsal::is_active().then(|| format!("{REHEARSAL} {state}"));
        self.label.set(rehearsal.as_deref().map_or(state, str::trim_end), prompt.width(), columns);
        let is_awaited = !self.keyboard.has_complete_line();
        let has_label = self.has_screen() && is_awaited;
        let mut label =
            if has_label { self.label.draw_before_prompt(prompt.width(), columns) } else { String::new() };
        // Nobody may take a rehearsal for the real run, so without a label, a line above the prompt names it.
        if label.is_empty() && is_awaited && rehearsal.is_some() {
            label = format!("[{REHEARSAL}]\n");
        }
        self.tty.write(&format!("{label}{prompt}"));
    }

    /// Sends the terminal one status query (DSR) after a line has been typed by hand. A real terminal replies, which
    /// confirms a person. A program does not reply, so if the guess was wrong, the program has only received this one
    /// escape sequence.
    fn query_terminal(&mut self) {
        if !self.has_person && self.can_edit() && self.detector.detects_person() {
            self.tty.write(STATUS_QUERY);
            if self.keyboard.await_reply(STATUS_REPLY, QUERY_TIMEOUT) {
                self.has_person = true;
            }
        }
    }

    /// Hands the line over to the editor, and returns the finished line. `key` is the editing key that was pressed, or
    /// `None` after a pause. Returns `None` if there is no editor or it fails, in which case plain typing continues.
    fn edit(&mut self, prompt: &str, line: &TypedLine, key: Option<u8>) -> Option<Input<String>> {
        let editor = self.editor.as_mut()?;
        self.has_person = true;
        self.tty.enable_brackets();
        let mut keys = self.keyboard.take();
        if let Some(key) = key {
            keys.push_front(key);
            self.label.reveal();
        }
        let (input, unread) = editor.edit(prompt, line, keys, &self.tty, &self.label).ok()?;
        self.keyboard.put_back(unread);
        Some(if self.tty.is_lost() { Input::Ended } else { input })
    }
}

/// The Device Status Report (DSR) query.
const STATUS_QUERY: &str = "\x1b[5n";
/// The reply of a terminal that works.
const STATUS_REPLY: &[u8] = b"\x1b[0n";
const STATUS_REPLY_AFTER_ESCAPE: &[u8] = b"[0n";

/// The pause in a person's typing after which the editor takes over the line, to show the remaining arguments as a
/// hint. The pause is longer than the gap between the bytes of one key.
const HINT_PAUSE: Duration = Duration::from_millis(60);

/// The time that the terminal has to reply to a status query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

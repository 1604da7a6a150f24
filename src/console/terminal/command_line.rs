//! Reads a command line, which begins as plain typing and may continue in the line editor.

use std::mem;
use std::time::Duration;

use unicode_width::UnicodeWidthStr;

use super::typed_line::{Echo, TypedLine};
use super::typing::{ESCAPE, TAB, TypingEnd};
use super::{Audience, Terminal};
use crate::console::Input;

impl Terminal {
    pub(super) fn read_command(&mut self, prompt: &str) -> Input<String> {
        let mut line = TypedLine::new(Echo::Redacted(self.redact));
        self.write_prompt(prompt);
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
                // A late reply to `query_terminal`, over a slow connection.
                TypingEnd::Control(ESCAPE)
                    if self.can_edit() && self.keyboard.await_reply(b"[0n", Duration::ZERO) =>
                {
                    self.reader = Audience::Person;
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

    /// Writes a command prompt, and the state beside it unless the line is already complete.
    fn write_prompt(&mut self, prompt: &str) {
        self.notice_marked_paste();
        let columns = self.tty.screen().columns;
        self.label.set(&mem::take(&mut self.state), prompt.width(), columns);
        let has_label = self.has_screen() && !self.keyboard.has_complete_line();
        let label =
            if has_label { self.label.draw_before_prompt(prompt.width(), columns) } else { String::new() };
        self.tty.write(&format!("{label}{prompt}"));
    }

    /// Sends the terminal one status query (DSR) after a line has been typed by hand. A real terminal replies, which
    /// confirms a person. A program does not, so a wrong guess costs it only this one escape sequence.
    fn query_terminal(&mut self) {
        if self.reader == Audience::Unknown && self.can_edit() && self.detector.detects_person() {
            self.tty.write("\x1b[5n");
            if self.keyboard.await_reply(b"\x1b[0n", QUERY_TIMEOUT) {
                self.reader = Audience::Person;
            }
        }
    }

    /// Hands the line over to the editor, if there is one.
    fn edit(&mut self, prompt: &str, line: &TypedLine, key: Option<u8>) -> Option<Input<String>> {
        let editor = self.editor.as_mut()?;
        self.reader = Audience::Person;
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

/// The pause in typing after which the hint is shown. It is longer than the gap between the bytes of one key.
const HINT_PAUSE: Duration = Duration::from_millis(60);

/// The time that the terminal has to reply to a status query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

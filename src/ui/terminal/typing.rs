//! Plain typing, in which characters are echoed as they arrive, without the line editor or escape sequences.

use std::time::Duration;

use unicode_width::UnicodeWidthStr;

use super::Terminal;
use super::keyboard::Keystroke;
use super::typed_line::{Echo, TypedLine};
use crate::ui::Input;

/// The reason why plain typing ended.
pub(super) enum TypingEnd {
    Enter,
    Interrupt,
    /// Ctrl-D in an empty line.
    CtrlD,
    HangUp,
    /// A control byte that only an editor understands.
    Control(u8),
    /// A pause, in which a person may want a hint.
    Pause,
}

impl Terminal {
    /// Prints a prompt and reads its answer, without the line editor.
    pub(super) fn read_answer(&mut self, prompt: &str, echo: Echo) -> Input<String> {
        let mut line = TypedLine::new(echo);
        self.tty.write(prompt);
        loop {
            match self.read_keys(prompt, &mut line, None) {
                TypingEnd::Enter => return Input::Given(line.into_text()),
                TypingEnd::Interrupt => return Input::Interrupted,
                TypingEnd::CtrlD if self.has_screen() => {
                    // Without `^D`, a copy of the screen would look as if Enter had been pressed.
                    self.tty.write("^D\n");
                    // At a password prompt, Ctrl-D only cancels the command. Whoever gives up on a password does not
                    // want to lose the session, or a test cluster that runs inside this program.
                    let is_password = matches!(echo, Echo::Nothing);
                    return if is_password { Input::Interrupted } else { Input::Ended };
                }
                TypingEnd::CtrlD => return self.end_input(),
                TypingEnd::HangUp => return Input::Ended,
                TypingEnd::Control(key) => self.apply_editing_key(&mut line, key),
                TypingEnd::Pause => {}
            }
        }
    }

    /// Appends typed characters to the line, until Enter or a control key. If `pause` is given, typing also ends when
    /// the line is not empty and no key arrives for that long.
    pub(super) fn read_keys(
        &mut self,
        prompt: &str,
        line: &mut TypedLine,
        pause: Option<Duration>,
    ) -> TypingEnd {
        loop {
            // Input that arrived together is echoed in one write.
            if self.keyboard.is_empty() {
                self.echo(prompt, line);
            }
            if !line.is_empty() && pause.is_some_and(|pause| self.keyboard.is_idle_for(pause)) {
                return TypingEnd::Pause;
            }

            let key = self.keyboard.next();
            self.notice_marked_paste();
            match key {
                Keystroke::Text(character) => {
                    self.detector.key_pressed();
                    line.push(character);
                    // A pasted line may begin with a copy of the prompt. Drop that copy, and the spaces after it.
                    if self.has_screen() && !self.keyboard.is_empty() && line.take_prompt(prompt) {
                        self.keyboard.skip_spaces();
                    }
                }
                Keystroke::Control(CTRL_Z) => self.suspend(prompt, line),
                key @ (Keystroke::Control(_) | Keystroke::Enter | Keystroke::HangUp) => {
                    self.tty.write(&(self.label.erase() + &line.take_unechoed()));
                    return self.typing_end(key, line);
                }
            }
        }
    }

    /// Echoes the new characters. If they would reach the label with the session's state, erases that label first.
    fn echo(&mut self, prompt: &str, line: &mut TypedLine) {
        let end = prompt.width().saturating_add(line.text().width());
        if self.label.margin(end, self.tty.screen().columns).is_none() {
            self.tty.write(&self.label.erase());
        }
        self.tty.write(&line.take_unechoed());
    }

    /// Ends the line on which Ctrl-D was pressed.
    pub(super) fn end_input(&self) -> Input<String> {
        self.tty.write("\n");
        Input::Ended
    }

    /// Echoes the line ending for a key that has ended plain typing, and returns what the key means. The key is never
    /// text.
    fn typing_end(&mut self, key: Keystroke, line: &TypedLine) -> TypingEnd {
        let (line_end, end) = match key {
            Keystroke::Enter => ("\n", TypingEnd::Enter),
            Keystroke::Control(CTRL_C) => ("^C\n", TypingEnd::Interrupt),
            Keystroke::Control(CTRL_D) if line.is_empty() => ("", TypingEnd::CtrlD),
            Keystroke::Control(other) => ("", TypingEnd::Control(other)),
            Keystroke::Text(_) | Keystroke::HangUp => ("\n", TypingEnd::HangUp),
        };
        self.tty.write(line_end);
        if self.tty.is_lost() { TypingEnd::HangUp } else { end }
    }

    /// Handles the editing keys that work without the line editor.
    pub(super) fn apply_editing_key(&mut self, line: &mut TypedLine, key: u8) {
        match key {
            BACKSPACE | DELETE => self.tty.write(&line.erase()),
            ESCAPE => self.keyboard.skip_sequence(),
            CTRL_W if line.is_hidden() => line.erase_hidden_word(),
            CTRL_U => {
                while !line.is_empty() {
                    self.tty.write(&line.erase());
                }
            }
            _ => {}
        }
    }

    fn suspend(&mut self, prompt: &str, line: &mut TypedLine) {
        self.tty.write(&(self.label.erase() + &line.take_unechoed()));
        self.tty.suspend();
        // The shell has written to the screen in the meantime, so show the prompt and the line again.
        line.reset_echo();
        self.tty.write(prompt);
    }
}

const CTRL_C: u8 = 3;
const CTRL_D: u8 = 4;
const BACKSPACE: u8 = 8;
pub(super) const TAB: u8 = 9;
const CTRL_U: u8 = 21;
const CTRL_W: u8 = 23;
const CTRL_Z: u8 = 26;
pub(super) const ESCAPE: u8 = 27;
const DELETE: u8 = 127;

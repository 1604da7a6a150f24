//! The console for a terminal, used either by a person or by a program such as expect.
//!
//! Such a program waits for a prompt, and parses the text between two prompts. Every prompt must therefore be written
//! once, and printable input must be echoed as it arrives, without escape sequences. Line editors cannot do that:
//! rustyline and reedline repaint the prompt on every `readline`, which breaks these programs (tested with expect and
//! pexpect). That is why this module and `tty` implement plain typing themselves.
//!
//! Only a person presses an arrow key, Tab or Backspace. The first such key in a line hands the line over to rustyline,
//! which repaints it in place. Answers to prompts, including passwords, are never handed over.
//!
//! After such a key, or after human-like typing (see `detector`), the user counts as a person for the rest of the
//! session. Lines are then saved in the history, a pause in typing shows a hint, wide tables are narrowed, long lists
//! go through a pager, and a slow command shows which servers it is waiting for. A [`TerminalMode`] overrides the
//! detection.

mod detector;
mod directives;
mod editor;
mod helper;
mod hints;
mod history;
mod keyboard;
mod mode;
mod secrets;
mod signals;
mod typed_line;
mod typing;

pub use history::history_file;
pub use mode::TerminalMode;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use self::detector::HumanDetector;
use self::directives::Directives;
use self::editor::LineEditor;
use self::keyboard::Keyboard;
use self::typed_line::{Echo, TypedLine};
use self::typing::{ESCAPE, TAB, TypingEnd};
use super::fold::{fit, rows, truncate};
use super::tty::{Tty, TtyPhase};
use super::{Console, Input, IsAnswer, Language, NOT_TEXT, OnComment, Redact, Screen, pager};
use crate::sanitize::printed;
use client::interrupt::Interrupt;
use protocol::Secret;

/// The console for standard input and output when both are a terminal. Dropping it restores the terminal's modes.
pub struct Terminal {
    tty: Arc<Tty>,
    keyboard: Keyboard,
    redact: Redact,
    editor: Option<LineEditor>,
    mode: TerminalMode,
    reader: Audience,
    detector: HumanDetector,
    /// The status line of a waiting command, as currently shown in the cursor's row.
    status: String,
    directives: Directives,
    /// Set once a hint has named the servers that the current command is waiting for.
    has_reported_wait: bool,
    ended: bool,
}

/// The reader of the output.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Audience {
    /// Possibly a program, which any unexpected byte could break.
    Unknown,
    /// A person, who has used the line editor or has typed by hand.
    Person,
}

impl Terminal {
    /// Takes over the terminal. A program should do this first, because until then the kernel echoes everything that is
    /// typed, including passwords.
    ///
    /// Until the first prompt, Ctrl-C ends the program. Afterwards it raises `interrupt` while a command runs.
    ///
    /// # Errors
    ///
    /// Fails if standard input or output is not a terminal, if the process is out of descriptors or threads, or if
    /// `CLOUDHSM_TERMINAL` is invalid.
    pub fn open(language: Language, interrupt: Interrupt, history: Option<&Path>) -> io::Result<Self> {
        let mode = TerminalMode::from_env()?;
        let tty = Arc::new(Tty::open()?);
        let mut terminal = Self {
            keyboard: Keyboard::new(Arc::clone(&tty)),
            tty,
            redact: language.redact,
            editor: LineEditor::new(language, history),
            mode,
            reader: Audience::Unknown,
            detector: HumanDetector::new(),
            status: String::new(),
            has_reported_wait: false,
            directives: Directives::default(),
            ended: false,
        };
        terminal.set_mode(mode);
        // `terminal` already exists, so if this fails, dropping it restores the modes.
        signals::watch(&terminal.tty, interrupt)?;
        Ok(terminal)
    }

    /// Runs `read` with the terminal in its prompting modes, and discards input typed before a Ctrl-C.
    fn prompting(&mut self, read: impl FnOnce(&mut Self) -> Input<String>) -> Input<String> {
        if self.ended || self.directives.is_halted {
            return Input::Ended;
        }
        self.show_status(String::new());
        self.has_reported_wait = false;
        self.tty.enter(TtyPhase::Prompting);
        if self.tty.take_interrupt() {
            self.keyboard.clear();
        }
        let input = read(self);
        self.ended = matches!(input, Input::Ended);
        self.tty.enter(TtyPhase::Running);
        self.reject_invalid_text(input)
    }

    /// Rejects a line that was not valid UTF-8, because lossy decoding would map different passwords to the same
    /// string.
    fn reject_invalid_text(&mut self, input: Input<String>) -> Input<String> {
        match input {
            Input::Given(line) if line.contains(char::REPLACEMENT_CHARACTER) => {
                self.print(NOT_TEXT);
                Input::Interrupted
            }
            other => other,
        }
    }

    fn read_command(&mut self, prompt: &str) -> Input<String> {
        let mut line = TypedLine::new(Echo::Redacted(self.redact));
        self.tty.write(prompt);
        self.detector.prompt_shown();
        loop {
            let pause = self.has_screen().then_some(HINT_PAUSE);
            match self.read_keys(prompt, &mut line, pause) {
                TypingEnd::Enter => {
                    self.query_terminal();
                    return Input::Given(line.into_text());
                }
                TypingEnd::Interrupt => return Input::Interrupted,
                TypingEnd::EndOfInput => return Input::Ended,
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

    fn can_edit(&self) -> bool {
        self.editor.is_some() && self.mode != TerminalMode::Plain
    }

    /// Returns whether a person is using a terminal that understands escape sequences.
    fn has_screen(&self) -> bool {
        self.has_person() && self.can_edit()
    }

    /// Hands the line over to the editor, if there is one.
    fn edit(&mut self, prompt: &str, line: &TypedLine, key: Option<u8>) -> Option<Input<String>> {
        let editor = self.editor.as_mut()?;
        self.reader = Audience::Person;
        let mut keys = self.keyboard.take();
        if let Some(key) = key {
            keys.push_front(key);
        }
        let (input, unread) = editor.edit(prompt, line, keys, &self.tty).ok()?;
        self.keyboard.put_back(unread);
        Some(if self.tty.is_lost() { Input::Ended } else { input })
    }

    /// Replaces the status line in the cursor's row.
    fn show_status(&mut self, status: String) {
        if status != self.status {
            self.tty.write(&format!("\r\x1b[K{status}"));
            self.status = status;
        }
    }
}

impl Console for Terminal {
    fn line(&mut self, prompt: &str) -> Input<String> {
        let input = self.prompting(|terminal| terminal.read_command(prompt));
        if let (Input::Given(line), Some(editor)) = (&input, &mut self.editor) {
            if self.mode == TerminalMode::Full {
                editor.open_history();
            }
            editor.add_to_history(line);
        }
        self.directives.dispatch(&input);
        input
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        loop {
            // Redact the answer, because the line may have been meant as a command with a password.
            let input =
                self.prompting(|terminal| terminal.read_answer(prompt, Echo::Redacted(terminal.redact)));
            if !self.directives.dispatch(&input) {
                return input;
            }
        }
    }

    fn on_comment(&mut self, listener: OnComment) {
        self.directives.listener = Some(listener);
    }

    fn resume(&mut self, _: Redact, _: IsAnswer) {
        self.directives.is_halted = false;
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        match self.prompting(|terminal| terminal.read_answer(prompt, Echo::Nothing)) {
            Input::Given(secret) => Input::Given(Secret::new(secret)),
            Input::Interrupted => Input::Interrupted,
            Input::Ended => Input::Ended,
        }
    }

    fn print(&mut self, text: &str) {
        self.show_status(String::new());
        let text = printed(text);
        match self.reader {
            Audience::Unknown => self.tty.write(&text),
            Audience::Person => self.tty.write(&fit(&text, self.tty.screen().columns)),
        }
    }

    /// Shows a person the list in a pager if it is longer than the screen, unless the next command has already been
    /// typed.
    fn list(&mut self, text: &str) {
        let Some(screen) = self.screen() else { return self.print(text) };
        let fitted = fit(&printed(text), screen.columns);
        let is_long = rows(&fitted, screen.columns) >= screen.rows;
        if !is_long || self.keyboard.has_keys() || !self.tty.delegate(|| pager::show(&fitted)) {
            self.print(text);
        }
    }

    fn screen(&self) -> Option<Screen> {
        self.has_screen().then(|| self.tty.screen())
    }

    fn set_mode(&mut self, mode: TerminalMode) {
        self.mode = mode;
        self.reader = if mode == TerminalMode::Full { Audience::Person } else { Audience::Unknown };
    }

    fn advise(&mut self, message: &str) {
        match self.reader {
            Audience::Unknown => {}
            Audience::Person => self.print(&format!("{message}\n")),
        }
    }

    fn hint(&mut self, message: &str) {
        match self.reader {
            _ if !hints::are_enabled(self.reader) => {}
            Audience::Unknown => hints::lines(message).for_each(|line| super::report(&line)),
            Audience::Person => self.advise(message),
        }
    }

    fn warn(&mut self, message: &str) {
        self.show_status(String::new());
        message.lines().for_each(|line| super::report(&hints::plain(line)));
    }

    fn has_diagnostics(&self) -> bool {
        true
    }

    fn has_person(&self) -> bool {
        self.reader == Audience::Person
    }

    /// Shows a status line, but only to a person: it consumes Enter, which a program may have typed ahead.
    fn still_waiting(&mut self, waited: Duration, pending: &mut dyn FnMut() -> Vec<String>) {
        let is_due = if self.has_screen() { waited >= STATUS_DELAY } else { waited >= WAIT_HINT_DELAY };
        if !is_due || self.has_reported_wait {
            return;
        }
        let names = pending();
        if names.is_empty() {
            return;
        }
        if !self.has_screen() {
            self.has_reported_wait = true;
            return self.hint(&format!("Waiting for {}; press Ctrl-C to interrupt", names.join(", ")));
        }
        let text = format!("Waiting {} s for {}", waited.as_secs(), names.join(", "));
        if self.keyboard.take_enter() {
            self.print(&format!("{text}; press Ctrl-C to interrupt\n"));
        } else {
            self.show_status(truncate(&text, self.tty.screen().columns.saturating_sub(1)));
        }
    }

    fn reads_standard_input(&self) -> bool {
        true
    }

    fn is_lost(&self) -> bool {
        self.tty.is_lost()
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        self.tty.close();
    }
}

/// The pause in typing after which the hint is shown. It is longer than the gap between the bytes of one key.
const HINT_PAUSE: Duration = Duration::from_millis(60);

/// The time after which a person sees which servers a command is waiting for.
const STATUS_DELAY: Duration = Duration::from_secs(1);

/// The time that the terminal has to reply to a status query.
const QUERY_TIMEOUT: Duration = Duration::from_secs(1);

/// The time after which a hint names those servers, if there is no status line.
const WAIT_HINT_DELAY: Duration = Duration::from_secs(2);

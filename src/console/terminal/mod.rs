//! A person at a terminal, or a program that drives one.
//!
//! A program such as expect waits for a prompt and splits the text between two prompts. So every prompt is written once,
//! and printable input is echoed as it arrives, without an escape sequence. A line editor cannot do that: rustyline and
//! reedline repaint the prompt at every `readline`, and such programs break (measured with expect and pexpect). Hence the
//! plain typing here and in `tty` is our own.
//!
//! Only a person presses an arrow, Tab or Backspace. The first such key in a line hands that line over to rustyline, which
//! repaints it in place. Questions and hidden answers are never handed over.
//!
//! Whoever has pressed such a key, or types as a person does (see `typist`), is a person for the rest of the session: lines
//! are saved for later sessions, a pause in typing shows a hint, wide tables are narrowed, long lists go through a pager, and
//! a slow command shows which servers it waits for. A [`TerminalMode`] replaces this guess by a choice.

mod directives;
mod editor;
mod face;
mod hints;
mod history;
mod keyboard;
mod mode;
mod secrets;
mod signals;
mod typed_line;
mod typing;
mod typist;

pub use history::history_file;
pub use mode::TerminalMode;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use self::directives::Directives;
use self::editor::LineEditor;
use self::keyboard::Keyboard;
use self::typed_line::{Echo, TypedLine};
use self::typing::{ESCAPE, TAB, TypingEnd};
use self::typist::Typist;
use super::fold::{cut, fit, rows};
use super::tty::{Phase, Tty};
use super::{Console, Input, IsAnswer, Language, NOT_TEXT, OnComment, Redact, Screen, pager};
use crate::foreign::printed;
use client::interrupt::Interrupt;
use protocol::Secret;

/// Standard input and output, when both are a terminal. Dropping it gives the terminal back with the modes it had.
pub struct Terminal {
    tty: Arc<Tty>,
    keyboard: Keyboard,
    redact: Redact,
    editor: Option<LineEditor>,
    mode: TerminalMode,
    reader: Reader,
    typist: Typist,
    /// The text in the cursor's row about a command that waits.
    status: String,
    directives: Directives,
    /// Whether a plain line has named the servers that the current command waits for.
    has_reported_wait: bool,
    ended: bool,
}

/// The reader of the output.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reader {
    /// Possibly a program, which takes every byte seriously.
    Anybody,
    /// Somebody who has used the line editor, or who types by hand.
    Person,
}

impl Terminal {
    /// Takes over the terminal. The kernel has echoed what was typed before, even a password, so a program does this
    /// first.
    ///
    /// Until the first prompt Ctrl-C ends the program; afterwards it raises `interrupt` while a command runs.
    ///
    /// # Errors
    ///
    /// If standard input or output is not a terminal, the process has no descriptor or thread left, or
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
            reader: Reader::Anybody,
            typist: Typist::new(),
            status: String::new(),
            has_reported_wait: false,
            directives: Directives::default(),
            ended: false,
        };
        terminal.set_mode(mode);
        // After `terminal` is made: if this fails, dropping it gives the terminal back.
        signals::watch(&terminal.tty, interrupt)?;
        Ok(terminal)
    }

    fn asking(&mut self, ask: impl FnOnce(&mut Self) -> Input<String>) -> Input<String> {
        if self.ended || self.directives.is_halted {
            return Input::Ended;
        }
        self.show_status(String::new());
        self.has_reported_wait = false;
        self.tty.enter(Phase::Asking);
        if self.tty.take_interrupt() {
            self.keyboard.clear();
        }
        let input = ask(self);
        self.ended = matches!(input, Input::Ended);
        self.tty.enter(Phase::Running);
        self.only_text(input)
    }

    /// Refuses a line with bytes that are not UTF-8: decoded by guessing, different passwords would become the same one.
    fn only_text(&mut self, input: Input<String>) -> Input<String> {
        match input {
            Input::Given(line) if line.contains(char::REPLACEMENT_CHARACTER) => {
                self.print(NOT_TEXT);
                Input::Interrupted
            }
            other => other,
        }
    }

    fn ask_line(&mut self, prompt: &str) -> Input<String> {
        let mut line = TypedLine::new(Echo::Redacted(self.redact));
        self.tty.write(prompt);
        self.typist.ask();
        loop {
            let pause = self.has_screen().then_some(PAUSE);
            match self.type_on(prompt, &mut line, pause) {
                TypingEnd::Enter => {
                    self.greet();
                    return Input::Given(line.into_text());
                }
                TypingEnd::Interrupt => return Input::Interrupted,
                TypingEnd::EndOfInput => return Input::Ended,
                // With the whole line here already it was pasted, not pressed.
                TypingEnd::Control(TAB) if self.keyboard.holds_a_line() => line.push(' '),
                // The answer to `greet`, over a slow line.
                TypingEnd::Control(ESCAPE)
                    if self.can_edit() && self.keyboard.hears(b"[0n", Duration::ZERO) =>
                {
                    self.reader = Reader::Person;
                }
                TypingEnd::Control(key) => {
                    if !self.can_edit() {
                        self.rub_out(&mut line, key);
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

    /// Asks the terminal for its status, once, if a line was typed by hand. People sit at one that answers. Programs do not
    /// answer, so that even one that is mistaken gets no more than this question.
    fn greet(&mut self) {
        if self.reader == Reader::Anybody && self.can_edit() && self.typist.turns_out_a_person() {
            self.tty.write("\x1b[5n");
            if self.keyboard.hears(b"\x1b[0n", PATIENCE) {
                self.reader = Reader::Person;
            }
        }
    }

    fn can_edit(&self) -> bool {
        self.editor.is_some() && self.mode != TerminalMode::Plain
    }

    /// Whether a person reads a terminal that understands escape sequences.
    fn has_screen(&self) -> bool {
        self.has_person() && self.can_edit()
    }

    /// Hands the line over to the editor, if there is one.
    fn edit(&mut self, prompt: &str, line: &TypedLine, key: Option<u8>) -> Option<Input<String>> {
        let editor = self.editor.as_mut()?;
        self.reader = Reader::Person;
        let mut keys = self.keyboard.take();
        if let Some(key) = key {
            keys.push_front(key);
        }
        let (input, unread) = editor.edit(prompt, line, keys, &self.tty).ok()?;
        self.keyboard.put_back(unread);
        Some(if self.tty.is_lost() { Input::Ended } else { input })
    }

    /// Replaces what the cursor's row shows while a command waits.
    fn show_status(&mut self, status: String) {
        if status != self.status {
            self.tty.write(&format!("\r\x1b[K{status}"));
            self.status = status;
        }
    }
}

impl Console for Terminal {
    fn line(&mut self, prompt: &str) -> Input<String> {
        let input = self.asking(|terminal| terminal.ask_line(prompt));
        if let (Input::Given(line), Some(editor)) = (&input, &mut self.editor) {
            if self.mode == TerminalMode::Full {
                editor.open_history();
            }
            editor.remember(line);
        }
        self.directives.hear(&input);
        input
    }

    fn answer(&mut self, question: &str) -> Input<String> {
        loop {
            // Redacted: it may have been meant as a command, with a password in it.
            let input = self.asking(|terminal| terminal.ask(question, Echo::Redacted(terminal.redact)));
            if !self.directives.hear(&input) {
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
        match self.asking(|terminal| terminal.ask(prompt, Echo::Nothing)) {
            Input::Given(secret) => Input::Given(Secret::new(secret)),
            Input::Interrupted => Input::Interrupted,
            Input::Ended => Input::Ended,
        }
    }

    fn print(&mut self, text: &str) {
        self.show_status(String::new());
        let text = printed(text);
        match self.reader {
            Reader::Anybody => self.tty.write(&text),
            Reader::Person => self.tty.write(&fit(&text, self.tty.screen().columns)),
        }
    }

    /// A person reads it in a pager if it is longer than the screen, unless the next command is typed already.
    fn list(&mut self, text: &str) {
        let Some(screen) = self.screen() else { return self.print(text) };
        let fitted = fit(&printed(text), screen.columns);
        let is_long = rows(&fitted, screen.columns) >= screen.rows;
        if !is_long || self.keyboard.has_keys() || !self.tty.lend(|| pager::show(&fitted)) {
            self.print(text);
        }
    }

    fn screen(&self) -> Option<Screen> {
        self.has_screen().then(|| self.tty.screen())
    }

    fn set_mode(&mut self, mode: TerminalMode) {
        self.mode = mode;
        self.reader = if mode == TerminalMode::Full { Reader::Person } else { Reader::Anybody };
    }

    fn advise(&mut self, what: &str) {
        match self.reader {
            Reader::Anybody => {}
            Reader::Person => self.print(&format!("{what}\n")),
        }
    }

    fn hint(&mut self, what: &str) {
        match self.reader {
            _ if !hints::are_wanted(self.reader) => {}
            Reader::Anybody => hints::lines(what).for_each(|line| super::report(&line)),
            Reader::Person => self.advise(what),
        }
    }

    fn warn(&mut self, what: &str) {
        self.show_status(String::new());
        what.lines().for_each(|line| super::report(&hints::plain(line)));
    }

    fn has_diagnostics(&self) -> bool {
        true
    }

    fn has_person(&self) -> bool {
        self.reader == Reader::Person
    }

    /// Only a person gets a status line: a program may have typed ahead, and Enter would be taken from it.
    fn still_waiting(&mut self, waited: Duration, pending: &mut dyn FnMut() -> Vec<String>) {
        let is_due = if self.has_screen() { waited >= PATIENCE } else { waited >= WAIT_HINT_DELAY };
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
            self.show_status(cut(&text, self.tty.screen().columns.saturating_sub(1)));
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

/// The pause in typing after which the hint is shown. Longer than between the bytes of one key.
const PAUSE: Duration = Duration::from_millis(60);

/// How long a command may take before a person sees which servers it waits for.
const PATIENCE: Duration = Duration::from_secs(1);

/// How long a command may take before a hint names the servers, where there is no status line.
const WAIT_HINT_DELAY: Duration = Duration::from_secs(2);

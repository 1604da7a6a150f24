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
//! The user counts as a *person* for the rest of the session after any of these: such a key, human-like typing (see
//! `detector`), or a *marked paste*, which is text that the terminal has enclosed in the escape sequences of bracketed
//! paste. A [`TerminalMode`] overrides the detection.
//!
//! For a person, lines are saved in the history, a pause in typing shows the remaining arguments, wide tables are
//! narrowed, long lists go through a pager, and a slow command shows which servers it is waiting for. The session's
//! *state*, such as who is logged in, appears beside the prompt, and the rest of a paste is dropped after a failure.

mod command_line;
mod detector;
mod directives;
mod editor;
mod helper;
mod hints;
mod history;
mod keyboard;
mod layout;
mod mode;
mod paste;
mod secrets;
mod signals;
mod state_label;
mod typed_line;
mod typing;

pub(crate) use detector::is_job_of_a_shell;
pub(crate) use directives::{DirectiveSupport, Safeguards};
pub(crate) use hints::{are_hints_off, make_safe_for_expect};
pub(crate) use history::history_file;
pub(crate) use mode::TerminalMode;

use std::io::{self, IsTerminal};
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use self::detector::HumanDetector;
use self::directives::{Directives, with_directive_completion};
use self::editor::LineEditor;
use self::keyboard::Keyboard;
use self::paste::{PastedCommands, without_prompt};
use self::state_label::StateLabel;
use self::typed_line::Echo;
use super::fold::{fit_tables, rows, truncate};
use super::sanitize::printed;
use super::signal_listener::handle_pending_signals;
use super::tty::Tty;
use super::tty_modes::TtyPhase;
use super::{Console, Input, IsAnswer, Language, NOT_TEXT, OnComment, Redact, Screen, pager};
use client::interrupt::Interrupt;
use protocol::Secret;

/// The console for standard input and output when both are a terminal. Dropping it restores the terminal's modes.
pub(crate) struct Terminal {
    tty: Arc<Tty>,
    keyboard: Keyboard,
    redact: Redact,
    /// `None` if the terminal cannot repaint a line.
    editor: Option<LineEditor>,
    mode: TerminalMode,
    reader: Audience,
    detector: HumanDetector,
    /// The status line of a waiting command, as currently shown in the cursor's row.
    status: String,
    /// The session's state, such as `admin(CO)`, until the next command prompt moves it into `label`.
    state: String,
    label: StateLabel,
    directives: Directives,
    pasted_commands: PastedCommands,
    /// Set once a hint has named the servers that the current command is waiting for.
    has_reported_wait: bool,
    /// Set once the input has ended. No later prompt is shown.
    ended: bool,
}

/// Restores the modes of a [leaked](Terminal::leak) terminal when it is dropped.
pub(crate) struct ModesGuard(Arc<Tty>);

/// The reader of the output.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Audience {
    /// Possibly a program, which any unexpected byte could break.
    Unknown,
    /// A person, who has used the line editor or has typed by hand.
    Person,
}

impl Terminal {
    /// Takes over the terminal for a session. A program should do this first, because until then the kernel echoes
    /// everything that is typed, including passwords. A background job takes the terminal over only at its first
    /// prompt.
    ///
    /// Until the first prompt, Ctrl-C ends the program. Afterwards it raises `interrupt` while a command runs.
    ///
    /// # Errors
    ///
    /// Fails if standard input or output is not a terminal, if the process is out of descriptors or threads, or if
    /// `CLOUDHSM_TERMINAL` is invalid.
    pub(crate) fn open(language: Language, interrupt: Interrupt, history: Option<&Path>) -> io::Result<Self> {
        let terminal = Self::open_lazily(language, interrupt, history)?;
        if !terminal.tty.is_in_background() {
            terminal.tty.enter(TtyPhase::Starting);
        }
        Ok(terminal)
    }

    /// Works like [`open`](Self::open), but leaves the terminal's modes and its input alone unless there is a prompt.
    pub(super) fn open_lazily(
        language: Language,
        interrupt: Interrupt,
        history: Option<&Path>,
    ) -> io::Result<Self> {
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
            state: String::new(),
            label: StateLabel::new(),
            has_reported_wait: false,
            directives: Directives::default(),
            pasted_commands: PastedCommands::default(),
            ended: false,
        };
        terminal.set_mode(mode);
        signals::watch(&terminal.tty, interrupt)?;
        Ok(terminal)
    }

    /// Keeps the terminal until the program ends, so that a session of any lifetime can borrow it. The terminal is
    /// then never dropped, so the guard restores the modes instead.
    pub(crate) fn leak(self) -> (&'static mut Self, ModesGuard) {
        let guard = ModesGuard(Arc::clone(&self.tty));
        (Box::leak(Box::new(self)), guard)
    }

    /// Discards all that has been typed so far, and returns whether there was anything. A background job first waits
    /// until it is in the foreground.
    pub(crate) fn discard_input(&mut self) -> bool {
        self.tty.enter(TtyPhase::Starting);
        self.keyboard.discard_pending()
    }

    /// Runs `read` with the terminal modes for a prompt, and then switches to the modes for a running command. If
    /// Ctrl-C was pressed since the last prompt, the input that was typed ahead of it is discarded first.
    fn with_prompt_modes(&mut self, read: impl FnOnce(&mut Self) -> Input<String>) -> Input<String> {
        if self.ended || self.directives.is_halted {
            return Input::Ended;
        }
        self.show_status(String::new());
        self.has_reported_wait = false;
        // Ctrl-C ends the program before the first prompt, but not at a prompt. So before the phase changes, handle the
        // signals that have already arrived.
        handle_pending_signals();
        self.tty.enter(TtyPhase::Prompting);
        if self.tty.take_interrupt() {
            self.stop_paste();
            // The kernel has already flushed its own queue, because NOFLSH is off.
            self.keyboard.clear();
        }
        if self.has_screen() {
            // Make the terminal mark pastes.
            self.tty.enable_brackets();
        }
        let input = read(self);
        self.label.clear();
        if self.has_screen() && matches!(input, Input::Given(_)) {
            self.keyboard.gather_paste();
        }
        self.ended = matches!(input, Input::Ended);
        self.tty.enter(TtyPhase::Running);
        self.reject_invalid_text(input)
    }

    /// Rejects a line that was not valid UTF-8. Decoding has replaced its invalid bytes with U+FFFD, so different
    /// passwords would otherwise become the same string.
    fn reject_invalid_text(&mut self, input: Input<String>) -> Input<String> {
        match input {
            Input::Given(line) if line.contains(char::REPLACEMENT_CHARACTER) => {
                self.print(NOT_TEXT);
                Input::Interrupted
            }
            other => other,
        }
    }

    /// Reads the answer to a prompt. If a `#!` directive is typed instead, runs the directive and repeats the prompt.
    fn read_past_directives(&mut self, prompt: &str) -> Input<String> {
        loop {
            // Redact the answer, because the line may have been meant as a command with a password.
            let input = self
                .with_prompt_modes(|terminal| terminal.read_answer(prompt, Echo::Redacted(terminal.redact)));
            if !self.run_if_directive(&input) {
                return input;
            }
            self.stop_paste();
        }
    }

    /// Returns whether the terminal and the mode allow line editing, whoever the reader is.
    fn can_edit(&self) -> bool {
        self.editor.is_some() && self.mode != TerminalMode::Plain
    }

    /// Returns whether a person is using a terminal that understands escape sequences.
    fn has_screen(&self) -> bool {
        self.has_person() && self.can_edit()
    }

    /// Replaces the status line in the cursor's row. An empty status erases the line.
    fn show_status(&mut self, status: String) {
        if status != self.status {
            self.tty.write(&format!("\r{ERASE_TO_END_OF_ROW}{status}"));
            self.status = status;
        }
    }
}

impl Console for Terminal {
    fn line(&mut self, prompt: &str) -> Input<String> {
        self.continuation_line(prompt, "")
    }

    fn continuation_line(&mut self, prompt: &str, begun: &str) -> Input<String> {
        prompt.clone_into(&mut self.pasted_commands.prompt);
        self.keyboard.resume_paste();
        let input = match self.with_prompt_modes(|terminal| terminal.read_command(prompt, begun)) {
            // A line that was copied from a session may begin with the prompt. That copy is usually removed as it
            // arrives, but not if it was already echoed, or was pasted before other text.
            Input::Given(mut line) if self.has_screen() => {
                let command_start = line.len().saturating_sub(without_prompt(&line, prompt).len());
                line.drain(..command_start);
                Input::Given(line)
            }
            other => other,
        };
        if let (Input::Given(line), Some(editor)) = (&input, &mut self.editor) {
            if self.reader == Audience::Person {
                editor.open_history();
            }
            editor.add_to_history(begun, line);
        }
        self.run_if_directive(&input);
        input
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        self.stop_paste();
        self.read_past_directives(prompt)
    }

    fn choose(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> Option<Input<String>> {
        Some(self.read_choice(prompt, is_answer))
    }

    fn show_state(&mut self, state: String) {
        self.state = state;
    }

    fn expect_pastes(&mut self, is_command: fn(&str) -> bool) {
        self.pasted_commands.is_command = Some(is_command);
        // Asking the terminal to mark pastes takes an escape sequence, and the reader may still be a program. But a
        // program that types into a shell has to put up with this sequence already, because bash sends it too.
        if self.can_edit() && is_job_of_a_shell() {
            self.tty.enable_brackets();
        }
    }

    fn drop_paste(&mut self) {
        self.stop_paste();
    }

    fn on_comment(&mut self, listener: OnComment) {
        self.directives.listener = Some(listener);
    }

    fn support_directives(&mut self, support: DirectiveSupport) {
        if !support.accepts_all {
            return;
        }
        if let Some(editor) = &mut self.editor {
            editor.extend_completion(|commands| {
                with_directive_completion(commands, Rc::clone(&support.complete))
            });
        }
        self.directives.support = Some(support);
    }

    fn mention_directives(&mut self) {
        if let Some(summary) = self.directives.support.as_ref().map(|support| support.summary.clone()) {
            self.hint(&summary);
        }
    }

    fn resume(&mut self, _: Redact, _: IsAnswer) {
        self.directives.is_halted = false;
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        self.hold_paste();
        match self.with_prompt_modes(|terminal| terminal.read_answer(prompt, Echo::Nothing)) {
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
            Audience::Person => self.tty.write(&fit_tables(&text, self.tty.screen().columns)),
        }
    }

    /// Shows a person the list in a pager if it is longer than the screen, unless the next command has already been
    /// typed.
    fn list(&mut self, text: &str) {
        let Some(screen) = self.screen() else { return self.print(text) };
        let fitted = fit_tables(&printed(text), screen.columns);
        let is_long = rows(&fitted, screen.columns) >= screen.rows;
        if !is_long
            || !self.tty.is_held()
            || self.keyboard.has_keys()
            || !self.tty.delegate(|| pager::show(&fitted))
        {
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
        if self.has_person() {
            self.show_status(String::new());
            self.tty.write(&self.for_person(message));
        }
    }

    fn hint(&mut self, message: &str) {
        if !hints::are_enabled(self.reader) {
            return;
        }
        match self.reader {
            Audience::Unknown => hints::lines(message).for_each(|line| super::report(&line)),
            Audience::Person => self.advise(message),
        }
    }

    fn warn(&mut self, message: &str) {
        self.show_status(String::new());
        match self.reader {
            Audience::Unknown => {
                message.lines().for_each(|line| super::report(&make_safe_for_expect(line)));
            }
            Audience::Person if io::stderr().is_terminal() => {
                super::report(self.for_person(message).trim_end());
            }
            Audience::Person => super::report(message),
        }
    }

    fn has_diagnostics(&self) -> bool {
        true
    }

    fn may_name_password(&self) -> bool {
        self.has_person() || !io::stderr().is_terminal()
    }

    fn has_person(&self) -> bool {
        self.reader == Audience::Person
    }

    /// Shows which servers a slow command is waiting for.
    ///
    /// With line editing, a person sees a status line, and can press Enter to have it printed as a lasting line.
    /// Otherwise there is a single hint, and Enter is not consumed, because a program may have typed it ahead.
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
        if self.tty.is_held() && self.keyboard.take_enter() {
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

impl Drop for ModesGuard {
    fn drop(&mut self) {
        self.0.close();
    }
}

const ERASE_TO_END_OF_ROW: &str = "\x1b[K";
const ERASE_TO_END_OF_SCREEN: &str = "\x1b[J";

/// The time after which a person sees which servers a command is waiting for.
const STATUS_DELAY: Duration = Duration::from_secs(1);

/// The time after which a hint names those servers, if there is no status line.
const WAIT_HINT_DELAY: Duration = Duration::from_secs(2);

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
mod console;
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
pub(crate) use hints::{are_hints_off, make_safe_for_expect};
pub(crate) use history::history_file;
pub(crate) use mode::TerminalMode;

use std::io;
use std::path::Path;
use std::sync::Arc;

use self::detector::HumanDetector;
use self::editor::LineEditor;
use self::keyboard::Keyboard;
use self::paste::PastedCommands;
use self::state_label::StateLabel;
use super::signal_listener::handle_pending_signals;
use super::tty::Tty;
use super::tty_modes::TtyPhase;
use super::type_ahead::TypeAhead;
use super::{ConsoleOutput, Input, Language, NOT_TEXT, Redact};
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
    /// Set once the user has used the line editor, or has typed by hand. Until then, the user may be a program.
    has_person: bool,
    detector: HumanDetector,
    /// The status line of a waiting command, as currently shown in the cursor's row.
    status: String,
    label: StateLabel,
    /// The text that follows the output of `help`, if the cluster accepts all directives.
    directive_summary: Option<String>,
    type_ahead: TypeAhead,
    /// The value of [`InputStatus::rejected`](super::InputStatus).
    rejected_line: Option<Secret>,
    pasted_commands: PastedCommands,
    /// Set once a hint has named the servers that the current command is waiting for.
    has_reported_wait: bool,
    /// Set once the input has ended. No later prompt is shown.
    ended: bool,
}

/// Restores the modes of a [leaked](Terminal::leak) terminal when it is dropped.
pub(crate) struct ModesGuard(Arc<Tty>);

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
    pub(crate) fn open(
        language: Language,
        interrupt: Interrupt,
        history: Option<&Path>,
        mode: Option<TerminalMode>,
    ) -> io::Result<Self> {
        let is_command = language.is_pasted_command;
        let mut terminal = Self::open_lazily(language, interrupt, history, mode)?;
        if !terminal.tty.is_in_background() {
            terminal.tty.enter(TtyPhase::Starting);
        }
        terminal.pasted_commands.is_command = Some(is_command);
        // Asking the terminal to mark pastes takes an escape sequence, and the reader may still be a program. But a
        // program that types into a shell has to put up with this sequence already, because bash sends it too.
        if terminal.can_edit() && is_job_of_a_shell() {
            terminal.tty.enable_brackets();
        }
        Ok(terminal)
    }

    /// Works like [`open`](Self::open), but leaves the terminal's modes and its input alone unless there is a prompt.
    pub(super) fn open_lazily(
        language: Language,
        interrupt: Interrupt,
        history: Option<&Path>,
        mode: Option<TerminalMode>,
    ) -> io::Result<Self> {
        let mode = mode.unwrap_or(TerminalMode::from_env()?);
        let tty = Arc::new(Tty::open()?);
        let terminal = Self {
            keyboard: Keyboard::new(Arc::clone(&tty)),
            tty,
            redact: language.redact,
            editor: LineEditor::new(language, history),
            mode,
            has_person: mode == TerminalMode::Full,
            detector: HumanDetector::new(),
            status: String::new(),
            label: StateLabel::new(),
            has_reported_wait: false,
            directive_summary: None,
            type_ahead: TypeAhead::default(),
            rejected_line: None,
            pasted_commands: PastedCommands::default(),
            ended: false,
        };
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
        if self.ended {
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
                self.rejected_line = Some(Secret::new(line));
                Input::Interrupted
            }
            other => other,
        }
    }

    /// Returns whether the terminal and the mode allow line editing, whoever the reader is.
    fn can_edit(&self) -> bool {
        self.editor.is_some() && self.mode != TerminalMode::Plain
    }

    /// Returns whether a person is using a terminal that understands escape sequences.
    fn has_screen(&self) -> bool {
        self.has_person && self.can_edit()
    }

    /// Replaces the status line in the cursor's row. An empty status erases the line.
    fn show_status(&mut self, status: String) {
        if status != self.status {
            self.tty.write(&format!("\r{ERASE_TO_END_OF_ROW}{status}"));
            self.status = status;
        }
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

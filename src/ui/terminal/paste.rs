//! The rules for pasted lines, which apply only with line editing.
//!
//! Whoever pastes several lines expects each line to run only if the earlier lines have done their work. So the rest of
//! a paste is dropped after a failure, and at any prompt whose answer cannot have been known in advance.
//!
//! A prompt for a password or a confirmation is expected, though. If the paste continues with a command there, the
//! rest of the paste is *held*: it is set aside while the person answers, and runs once the command has succeeded.

use rustyline::{
    Cmd, ConditionalEventHandler, Event, EventContext, EventHandler, KeyEvent, Movement, RepeatCount,
};

use super::Terminal;
use crate::ui::line_rules::is_spaced_comment;
use crate::ui::signal_listener::handle_pending_signals;
use crate::ui::tty_modes::TtyPhase;
use crate::ui::{ConsoleOutput, Input, Reply};

/// The text that distinguishes a confirmation prompt from other prompts.
const CONFIRMATION: &str = "(y/n)";

/// What is needed to distinguish a pasted command from a pasted line that could be a password.
#[derive(Default)]
pub(super) struct PastedCommands {
    /// Returns whether a line is a command. `None` outside an interactive session, because no further command runs
    /// there.
    pub(super) is_command: Option<fn(&str) -> bool>,
    /// The last command prompt, with which a pasted line may start.
    pub(super) prompt: String,
}

impl PastedCommands {
    /// Returns whether the first line that is not a comment is a command. A text with only comments counts too.
    fn begins_with_command(&self, text: &str) -> bool {
        let Some(is_command) = self.is_command else { return false };
        let mut lines = lines_with_text(text).map(|line| without_prompt(line, &self.prompt));
        lines.find(|line| !is_spaced_comment(line)).is_none_or(is_command)
    }
}

impl Terminal {
    /// Concludes that a person is typing if the terminal has marked a paste with the escape sequences of bracketed
    /// paste. Only a real terminal sends those.
    pub(super) fn notice_marked_paste(&mut self) {
        if self.can_edit() && self.tty.has_marked_a_paste() {
            self.has_person = true;
            self.label.reveal();
        }
    }

    /// Discards the rest of a paste, including any held lines, and prints how many lines were dropped. Their text is
    /// not shown, because it may be a password.
    pub(super) fn stop_paste(&mut self) {
        self.keyboard.resume_paste();
        let Some(count) = self.rest_of_paste().map(|rest| lines_with_text(rest).count()) else { return };
        self.keyboard.discard_paste();
        match count {
            0 => {}
            1 => self.print("The paste stops here: 1 line was dropped.\n"),
            _ => self.print(&format!("The paste stops here: {count} lines were dropped.\n")),
        }
    }

    /// Keeps the next prompt from reading the rest of a paste. If the rest begins with a command and contains no
    /// Ctrl-C, it is held until the current command ends. Otherwise it is dropped, because it may begin with a
    /// password.
    pub(super) fn hold_paste(&mut self) {
        if !self.has_pasted_line() {
            return;
        }
        let rest = self.keyboard.rest_of_paste();
        if !self.pasted_commands.begins_with_command(rest) || rest.contains(CTRL_C) {
            return self.stop_paste();
        }
        self.keyboard.hold_paste();
        let count = lines_with_text(self.keyboard.held_paste()).count();
        let lines = if count == 1 { "line" } else { "lines" };
        self.print(&format!("The paste waits here: {count} {lines} will run if this command succeeds.\n"));
    }

    /// Reads the answer to a prompt with fixed answers.
    ///
    /// A confirmation takes its answer from a paste if the paste's next line is an answer. Otherwise
    /// [`hold_paste`](Self::hold_paste) holds or drops the rest of the paste. Any other prompt always drops it.
    pub(super) fn read_choice(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> Reply {
        let begins_with_answer = |rest: &str| {
            rest.split(LINE_ENDS).next().is_some_and(|line| is_answer(without_prompt(line, prompt)))
        };
        if !prompt.contains(CONFIRMATION) {
            self.stop_paste();
        } else if !self.rest_of_paste().is_some_and(begins_with_answer) {
            self.hold_paste();
        }
        let reply = self.read_echoed_answer(prompt);
        let Reply::Input(Input::Given(line)) = &reply else { return reply };
        let must_stop_paste = if is_answer(line) {
            // A declined command has not failed, but the held lines were pasted on the assumption that it runs.
            let is_declined = line.trim_start().starts_with(['n', 'N']);
            is_declined && !self.keyboard.held_paste().is_empty()
        } else {
            // The line is not an answer, so the prompt will be repeated. If the line was the start of a paste, the next
            // pasted line must not answer that prompt.
            self.has_pasted_line()
        };
        if must_stop_paste {
            self.stop_paste();
        }
        reply
    }

    /// Returns whether a paste has another line that is not blank. A paste that has none left is discarded.
    fn has_pasted_line(&mut self) -> bool {
        let Some(rest) = self.rest_of_paste() else { return false };
        let has_line = lines_with_text(rest).next().is_some();
        if !has_line {
            self.keyboard.discard_paste();
        }
        has_line
    }

    /// Returns the rest of a paste, once all of it has arrived, or `None` outside a paste.
    fn rest_of_paste(&mut self) -> Option<&str> {
        if !self.keyboard.is_pasting() {
            return None;
        }
        // The last call below waits for the end of a marked paste. With the terminal modes for a prompt, Ctrl-C is read
        // as a byte, which ends that wait.
        self.tty.enter(TtyPhase::Prompting);
        // Until now, Ctrl-C was a signal. It made the kernel discard the queued input, so that the end of the paste
        // would never arrive. Let the signal handler record any such Ctrl-C first.
        handle_pending_signals();
        Some(self.keyboard.rest_of_paste())
    }
}

const CTRL_C: char = '\x03';
const LINE_ENDS: [char; 2] = ['\r', '\n'];

fn lines_with_text(text: &str) -> impl Iterator<Item = &str> {
    files::lines(text)
        .filter(|line| line.contains(|character: char| !character.is_whitespace() && !character.is_control()))
}

/// A key handler for a line that was copied from a session together with its prompt. When the last character of that
/// prompt arrives, the handler clears the editor's line, so that the prompt is not shown twice.
pub(super) struct PromptEraser {
    /// The prompt without its last character, such as `aws-cloudhsm`.
    beginning: String,
}

impl PromptEraser {
    /// Returns the key of the prompt's last character, and its handler. Returns `None` if the prompt has no other
    /// character.
    pub(super) fn binding(prompt: &str) -> Option<(KeyEvent, EventHandler)> {
        let mut beginning = prompt.trim().to_owned();
        let last = beginning.pop().filter(|_| !beginning.is_empty())?;
        Some((KeyEvent::from(last), EventHandler::Conditional(Box::new(Self { beginning }))))
    }
}

impl ConditionalEventHandler for PromptEraser {
    fn handle(&self, _: &Event, _: RepeatCount, _: bool, line: &EventContext<'_>) -> Option<Cmd> {
        (line.line().trim_start() == self.beginning).then_some(Cmd::Kill(Movement::WholeLine))
    }
}

/// Removes this prompt from the start of a line that was copied from a session. Any other prompt stays, and makes the
/// line invalid. For example, a command that was copied with `server0>` must not run on all servers at `aws-cloudhsm>`.
pub(super) fn without_prompt<'l>(line: &'l str, prompt: &str) -> &'l str {
    line.trim_start().strip_prefix(prompt.trim()).map_or(line, str::trim_start)
}

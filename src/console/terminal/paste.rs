//! The rules for pasted lines, which apply only with line editing.
//!
//! Whoever pastes several lines expects each to find the state that the earlier ones were meant to leave. So the rest of
//! a paste is dropped after a failure, and at any prompt whose answer cannot have been known in advance. But a password
//! or a confirmation is no surprise: the commands that follow wait until the person has answered.

use rustyline::{
    Cmd, ConditionalEventHandler, Event, EventContext, EventHandler, KeyEvent, Movement, RepeatCount,
};

use super::{Audience, Terminal};
use crate::console::line_rules::is_spaced_comment;
use crate::console::tty_modes::TtyPhase;
use crate::console::{Console, Input};

/// The text by which a confirmation is told from other prompts.
const CONFIRMATION: &str = "(y/n)";

/// Tells a pasted command from a line that could be a password.
#[derive(Default)]
pub(super) struct PastedCommands {
    /// `None` outside an interactive session, where no command follows.
    pub(super) is_command: Option<fn(&str) -> bool>,
    /// The last command prompt, with which a pasted line may start.
    pub(super) prompt: String,
}

impl PastedCommands {
    /// Returns whether the first line that is not a comment is a command, if there is such a line.
    fn begins_with_command(&self, text: &str) -> bool {
        let Some(is_command) = self.is_command else { return false };
        let mut lines = lines_with_text(text).map(|line| without_prompt(line, &self.prompt));
        lines.find(|line| !is_spaced_comment(line)).is_none_or(is_command)
    }
}

impl Terminal {
    /// Takes a marked paste for a person's, because only a real terminal marks one.
    pub(super) fn notice_marked_paste(&mut self) {
        if self.can_edit() && self.tty.has_marked_a_paste() {
            self.reader = Audience::Person;
            self.label.reveal();
        }
    }

    /// Discards the rest of a paste, also if it waits, and says how many lines it had. Their text is not shown, because
    /// it may be a password.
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

    /// Keeps the rest of a paste from the prompt that follows. It waits for the end of the command if it goes on with
    /// another command, and is dropped otherwise.
    pub(super) fn hold_paste(&mut self) {
        if !self.has_pasted_line() {
            return;
        }
        let rest = self.keyboard.rest_of_paste();
        if !self.pasted_commands.begins_with_command(rest) || rest.contains(CTRL_C) {
            return self.stop_paste();
        }
        self.keyboard.hold_paste();
        let count = lines_with_text(self.keyboard.waiting()).count();
        let lines = if count == 1 { "line" } else { "lines" };
        self.print(&format!("The paste waits here: {count} {lines} will run if this command succeeds.\n"));
    }

    /// Reads the answer to a prompt with fixed answers. Only a confirmation takes it from a paste, or lets one wait.
    pub(super) fn read_choice(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> Input<String> {
        let answers = |rest: &str| {
            rest.split(LINE_ENDS).next().is_some_and(|line| is_answer(without_prompt(line, prompt)))
        };
        if !prompt.contains(CONFIRMATION) {
            self.stop_paste();
        } else if !self.rest_of_paste().is_some_and(answers) {
            self.hold_paste();
        }
        let input = self.read_past_directives(prompt);
        let Input::Given(line) = &input else { return input };
        let stops = if is_answer(line) {
            // A declined command has not failed, but the lines that wait were pasted on the assumption that it runs.
            line.trim_start().starts_with(['n', 'N']) && !self.keyboard.waiting().is_empty()
        } else {
            // A paste that began at this prompt has failed, and its next line must not answer the repeated prompt.
            self.has_pasted_line()
        };
        if stops {
            self.stop_paste();
        }
        input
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
        // In these modes, Ctrl-C is a key, and ends the wait.
        self.tty.enter(TtyPhase::Prompting);
        // Until now it was a signal, after which the end of the paste never arrives.
        self.tty.await_signal_thread();
        Some(self.keyboard.rest_of_paste())
    }
}

const CTRL_C: char = '\x03';
const LINE_ENDS: [char; 2] = ['\r', '\n'];

fn lines_with_text(text: &str) -> impl Iterator<Item = &str> {
    text.split(LINE_ENDS).filter(|line| line.contains(|it: char| !it.is_whitespace() && !it.is_control()))
}

/// Takes a pasted prompt out of the editor's line as soon as its last character arrives, so that it is not shown twice.
pub(super) struct PromptEraser {
    /// The prompt without that character.
    beginning: String,
}

impl PromptEraser {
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
/// line invalid: a command for one server must not run on all.
pub(super) fn without_prompt<'l>(line: &'l str, prompt: &str) -> &'l str {
    line.trim_start().strip_prefix(prompt.trim()).map_or(line, str::trim_start)
}

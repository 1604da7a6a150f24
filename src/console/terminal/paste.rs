//! The rules for pasted lines, which apply only with line editing.
//!
//! Whoever pastes several lines expects each to find the state that the earlier ones were meant to leave. So the rest of
//! a paste is dropped after a failure, and at any prompt whose answer cannot have been known in advance.

use rustyline::{
    Cmd, ConditionalEventHandler, Event, EventContext, EventHandler, KeyEvent, Movement, RepeatCount,
};

use super::Terminal;
use crate::console::Console;
use crate::console::tty_modes::TtyPhase;

/// The text by which a confirmation is told from other prompts.
const CONFIRMATION: &str = "(y/n)";

impl Terminal {
    /// Discards the rest of a paste, and says how many lines it had. Their text is not shown, because it may be a
    /// password.
    pub(super) fn stop_paste(&mut self) {
        let has_text = |line: &&str| line.contains(|it: char| !it.is_whitespace() && !it.is_control());
        let count = self.pasted_lines(|lines| lines.filter(has_text).count());
        let Some(count) = count else { return };
        self.keyboard.discard_paste();
        match count {
            0 => {}
            1 => self.print("The paste stops here: 1 line was dropped.\n"),
            _ => self.print(&format!("The paste stops here: {count} lines were dropped.\n")),
        }
    }

    /// Returns whether the prompt is a confirmation, and the next pasted line answers it.
    pub(super) fn paste_confirms(&mut self, prompt: &str, is_answer: &dyn Fn(&str) -> bool) -> bool {
        let answers = |line: &str| is_answer(without_prompt(line, prompt));
        prompt.contains(CONFIRMATION)
            && self.pasted_lines(|lines| lines.next().is_some_and(answers)) == Some(true)
    }

    /// Passes the remaining lines of a paste to `inspect`, once all have arrived. Returns `None` outside a paste.
    fn pasted_lines<T>(&mut self, inspect: impl FnOnce(&mut dyn Iterator<Item = &str>) -> T) -> Option<T> {
        if !self.keyboard.is_pasting() {
            return None;
        }
        // In these modes, Ctrl-C is a key, and ends the wait.
        self.tty.enter(TtyPhase::Prompting);
        Some(inspect(&mut self.keyboard.rest_of_paste().split(['\r', '\n'])))
    }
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

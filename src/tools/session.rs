//! What the runner needs of each tool.

use super::outcome::{CommandResult, Outcome};
use crate::ui::{Console, Input};

/// A session that reads lines at a prompt.
pub trait Session {
    /// Returns the prompt. Only its last line is redrawn during line editing.
    fn prompt(&self) -> String;

    /// Describes who is logged in and which servers are down, without sending a request. A terminal shows the text
    /// beside the prompt. The text may be empty.
    fn state(&mut self) -> String {
        String::new()
    }

    /// Returns the session's input and output.
    fn console(&mut self) -> &mut dyn Console;

    /// Called before each prompt. Clears an earlier interrupt, such as Ctrl-C, so that the next command waits for its
    /// servers again.
    fn begin(&mut self);

    /// Prints the prompt and reads a command line.
    fn read_line(&mut self, prompt: &str) -> Input<String> {
        self.console().line(prompt)
    }

    /// Runs one line.
    fn run_line(&mut self, line: &str) -> Outcome;

    /// Returns the full result of the line that has just run and ended with `outcome`.
    fn take_result(&mut self, outcome: Outcome) -> CommandResult {
        CommandResult { outcome, ..CommandResult::default() }
    }

    /// Called when a line was abandoned with Ctrl-C, or is not valid text. A tool that prints one JSON record for each
    /// line prints a failure here.
    fn skip_line(&mut self) {}

    /// Ends the session.
    fn say_goodbye(&mut self);
}

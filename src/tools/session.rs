//! What the runner needs of each tool.

use super::Restrictions;
use super::outcome::CommandResult;
use crate::ui::{Console, Input};

/// A session that reads lines at a prompt.
pub trait Session {
    /// Returns the session's input and output.
    fn console(&mut self) -> &mut dyn Console;

    /// Prints the prompt and reads a command line. This also clears an earlier interrupt, such as Ctrl-C, so that the
    /// command waits for its servers again.
    fn read_line(&mut self) -> Input<String>;

    /// Runs one line. If the line would take a step that is restricted, it fails instead.
    fn run_line(&mut self, line: &str, restrictions: Restrictions) -> CommandResult;

    /// Called when a line was abandoned with Ctrl-C, or is not valid text. A tool that prints one JSON record for each
    /// line prints a failure here.
    fn skip_line(&mut self) {}

    /// Ends the session.
    fn say_goodbye(&mut self);
}

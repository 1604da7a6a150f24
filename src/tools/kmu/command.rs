//! The command type of `key_mgmt_util`.

use super::{CommandOutput, Session};

/// A command, registered in [`COMMANDS`](super::COMMANDS).
pub(crate) type Command = crate::tools::grammar::Command<dyn Action>;

/// A command with parsed arguments, ready to run.
pub trait Action {
    /// Runs the command, and returns the output that it has not printed yet.
    ///
    /// # Errors
    ///
    /// Fails if the command did not complete.
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput;
}

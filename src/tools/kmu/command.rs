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

/// A command that has no arguments to keep is a plain function.
impl<F: FnOnce(&mut Session<'_>) -> CommandOutput> Action for F {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        self(session)
    }
}

//! The console's command type.

use super::{Session, Stop};

/// A command, registered in [`COMMANDS`](super::COMMANDS).
pub type Command = crate::command::Command<dyn Action>;

/// A command with parsed arguments, ready to run.
pub trait Action {
    /// Runs the command and prints its output.
    ///
    /// # Errors
    ///
    /// Fails if the command did not complete. [`Session::run`] prints the reason.
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop>;
}

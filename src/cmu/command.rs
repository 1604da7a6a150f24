//! The console's command type.

use super::{Session, Stop, SyntaxCheck};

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

    /// Makes the checks of [`run`](Self::run) that need neither an HSM nor a file, and takes the answers to its prompts.
    ///
    /// # Errors
    ///
    /// Fails where `run` would stop on any cluster.
    fn check(&self, _check: &mut SyntaxCheck) -> Result<(), Stop> {
        Ok(())
    }
}

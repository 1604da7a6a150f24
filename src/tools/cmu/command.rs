//! The types through which each command of `cloudhsm_mgmt_util` is declared and run.

use super::{Session, Stop, SyntaxCheck};

/// A command, registered in [`COMMANDS`](super::COMMANDS).
pub(crate) type Command = crate::tools::grammar::Command<dyn Action>;

/// A command with parsed arguments, ready to run.
pub trait Action {
    /// Runs the command and prints its output.
    ///
    /// # Errors
    ///
    /// Fails if the command did not complete. [`Session::run`] prints the reason.
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop>;

    /// Returns whether the command would have nothing to do if no server had its key, as with an unshare.
    fn is_needless_without_key(&self) -> bool {
        false
    }

    /// Checks the command for `--syntax-check`, without running it. This makes the checks of [`run`](Self::run) that
    /// need neither an HSM nor a file, and consumes the lines of the script that answer the command's prompts.
    /// The caller has already checked for server mode, if the command's permission requires that mode.
    ///
    /// # Errors
    ///
    /// Fails if `run` would stop early, whatever the cluster contains.
    fn check(&self, _check: &mut SyntaxCheck) -> Result<(), Stop> {
        Ok(())
    }
}

//! Keeps a piped script from changing the wrong servers after its `server` command has failed.
//!
//! Piped input goes on after a failure. After a failed `server 7`, a `deleteUser` that was meant for one server would
//! thus go to all servers, or to the server that was selected before.

use super::{Session, Stop};

/// Remembers a line that has failed to select a server.
#[derive(Default)]
pub(crate) struct SelectionGuard {
    pub(crate) policy: AfterFailedSelection,
    /// The number of the script's last line that was meant to select a server, unless a server has been selected since,
    /// or `exit` has chosen all servers.
    failed_line: Option<usize>,
}

/// What happens to a change that follows a failed `server` command.
#[derive(Clone, Copy, Default)]
pub(crate) enum AfterFailedSelection {
    /// The change is made.
    #[default]
    Change,
    /// The change is made, with a warning that a lasting cluster would refuse it.
    Warn,
    Refuse,
}

impl Session<'_> {
    /// Call this before a line that is meant to select a server, even if the line is misspelt. The line counts as
    /// failed until [`clear_failed_selection`](Self::clear_failed_selection) is called.
    pub(crate) fn assume_selection_fails(&mut self) {
        self.selection.failed_line = self.console.last_command_line_number();
    }

    /// Records that commands now go where the script wants them.
    pub(super) fn clear_failed_selection(&mut self) {
        self.selection.failed_line = None;
    }

    /// Fails if the running command may not change anything, because a `server` command has failed. Call this after the
    /// command's prompts, so that a script's answers are not read as commands.
    pub(super) fn check_selection(&mut self) -> Result<(), Stop> {
        let Some(line) = self.selection.failed_line else { return Ok(()) };
        let cause = format!("the server command in line {line} has failed");

        match self.selection.policy {
            AfterFailedSelection::Change => Ok(()),
            AfterFailedSelection::Warn => {
                self.console
                    .blame(&format!("warning: {cause}, so a lasting cluster would refuse this command"));
                Ok(())
            }
            AfterFailedSelection::Refuse => {
                self.remark = Some("Changes resume once a server is selected, or after exit".to_owned());
                Err(Stop::failed(format!("{cause}, so nothing was changed")))
            }
        }
    }
}

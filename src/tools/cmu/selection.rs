//! Keeps a piped script from changing the wrong servers after its `server` or `exit` command has failed.
//!
//! Piped input goes on after a failure. After a failed `server 7`, a `deleteUser` that was meant for one server would
//! thus go to all servers, or to the server that was selected before. After a failed `exit`, a `deleteUser` that was
//! meant for all servers would go to only one.

use super::{Session, Stop};

/// Remembers a line that has failed to select the servers that commands go to.
#[derive(Default)]
pub(crate) struct SelectionGuard {
    pub(crate) policy: AfterFailedSelection,
    /// The number of the script's last such line, and the command that it was meant to be. This is `None` again once a
    /// server has been selected, or `exit` has chosen all servers.
    failed_line: Option<(usize, SelectionCommand)>,
}

/// A command that selects the servers that later commands go to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SelectionCommand {
    Server,
    Exit,
}

impl SelectionCommand {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Server => "server",
            Self::Exit => "exit",
        }
    }
}

/// What happens to a change that follows a failed [`SelectionCommand`].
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
    /// Call this before a line that is meant to be this command, even if the line is misspelt. The line counts as
    /// failed until [`clear_failed_selection`](Self::clear_failed_selection) is called.
    pub(crate) fn assume_selection_fails(&mut self, command: SelectionCommand) {
        // In global mode, commands already go where `exit` would send them.
        if command == SelectionCommand::Exit && self.pinned.is_none() {
            return;
        }
        self.selection.failed_line = self.console.last_command_line_number().map(|line| (line, command));
    }

    /// Records that commands now go where the script wants them.
    pub(super) fn clear_failed_selection(&mut self) {
        self.selection.failed_line = None;
    }

    /// Fails if the running command may not change anything, because a [`SelectionCommand`] has failed. Call this after
    /// the command's prompts, so that a script's answers are not read as commands.
    pub(super) fn check_selection(&mut self) -> Result<(), Stop> {
        let Some((line, command)) = self.selection.failed_line else { return Ok(()) };
        let cause = format!("the {} command in line {line} has failed", command.name());

        match self.selection.policy {
            AfterFailedSelection::Change => Ok(()),
            AfterFailedSelection::Warn => {
                self.console.report_failure(&format!(
                    "warning: {cause}, so a lasting cluster would refuse this command"
                ));
                Ok(())
            }
            AfterFailedSelection::Refuse => {
                self.remark = Some("Changes resume once a server is selected, or after exit".to_owned());
                Err(Stop::failed(format!("{cause}, so nothing was changed")))
            }
        }
    }
}

//! What a command is for. Each command of the three tools declares that once, beside its name.

use super::{Bearing, Step};

/// What a command does if it succeeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Intent {
    /// Leaves the users and keys as they are. The command may use a key, or write a file.
    Read,
    Change,
    /// Makes a change by generating a key, which needs no file and no other key.
    Generate,
    /// Deletes a key or a user.
    Delete,
    LogIn,
    LogOut,
    /// Enters server mode.
    SelectServer,
    /// Leaves server mode.
    SelectAll,
    Help,
    /// Ends the session.
    Quit,
}

impl Intent {
    /// Returns what the command does to the HSMs.
    pub(crate) fn step(self) -> Step {
        match self {
            Self::Change | Self::Generate => Step::Change,
            Self::Delete => Step::Delete,
            Self::Read | Self::Help | Self::Quit => Step::Read,
            Self::LogIn | Self::LogOut | Self::SelectServer | Self::SelectAll => Step::Read,
        }
    }

    /// Returns what depends on the command's success. A command that finds a failure harmless, such as that of creating
    /// a user who exists, overrides this in its result.
    pub(crate) fn bearing(self) -> Bearing {
        match self {
            Self::Read | Self::Change | Self::Generate | Self::Help => Bearing::Deletions,
            Self::Quit => Bearing::Changes,
            Self::Delete | Self::LogOut => Bearing::Nothing,
            Self::LogIn => Bearing::Login,
            Self::SelectServer | Self::SelectAll => Bearing::Selection,
        }
    }
}

//! The status of a finished session, and the program's exit code.

use super::Driver;
use crate::tools::outcome::Outcome;
use crate::ui::{self, Console};

/// The status of a finished session. Statuses are ordered by severity, and a session has that of its worst command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SessionStatus {
    /// Every command succeeded on every server.
    AllDone,
    /// A command reached no server.
    Unreached,
    /// A command failed.
    Failed,
    /// A command succeeded on only some servers, or servers differ.
    Partial,
    /// The input could not be read or the output not be written; the remaining commands were not run.
    ConsoleLost,
    /// The signal with this number ended the session; the remaining commands were not run.
    Interrupted(i32),
}

/// Exit codes, which scripts depend on.
pub(crate) mod code {
    /// A command failed.
    pub(crate) const FAILED: u8 = 1;
    /// Wrong usage or configuration.
    pub(crate) const WRONG: u8 = 2;
    /// A server was unreachable at startup, or a command reached no server.
    pub(crate) const UNREACHED: u8 = 3;
    /// A command succeeded on only some servers, or servers differ.
    pub(crate) const PARTIAL: u8 = 4;

    /// Returns the more severe of two sessions' exit codes. From mild to severe, the order is 0, [`UNREACHED`], and
    /// then all other codes by their numbers: 0, 3, 1, 2, 4, 5 and so on.
    #[must_use]
    pub(crate) fn worse(one: u8, other: u8) -> u8 {
        let rank = |code: &u8| (*code != 0, *code != UNREACHED, *code);
        std::cmp::max_by_key(one, other, rank)
    }
}

impl SessionStatus {
    /// Returns the status for one command's outcome, or `None` if the command ends the session.
    pub(super) fn after(outcome: Outcome) -> Option<Self> {
        match outcome {
            Outcome::Done => Some(Self::AllDone),
            Outcome::Unreached => Some(Self::Unreached),
            Outcome::Failed => Some(Self::Failed),
            // `Without` means that unreachable servers were left out, and `Different` that compared servers differ.
            Outcome::Partial | Outcome::Without | Outcome::Different => Some(Self::Partial),
            Outcome::Quit => None,
        }
    }

    /// Returns the status of a whole session whose commands have this status. A signal, or a failure of input or
    /// output, takes precedence.
    pub(crate) fn with_state_of(self, console: &dyn Console) -> Self {
        let status = console.status();
        match status.signal {
            Some(signal) => Self::Interrupted(signal),
            None if status.is_lost => Self::ConsoleLost,
            None => self,
        }
    }

    /// Returns the program's exit code. If input or output has failed, the session could not say so itself, so this
    /// function reports that on standard error.
    #[must_use]
    pub(crate) fn report(self, program: &str, driver: Driver) -> u8 {
        if self == Self::ConsoleLost {
            let cause =
                if ui::has_reported_unusable_file() { "" } else { "standard input or output failed; " };
            ui::report(&format!("{program}: {cause}the remaining commands were not run"));
        }

        match self {
            Self::AllDone => 0,
            // A person has already seen any failed command.
            Self::Unreached | Self::Failed | Self::Partial if driver == Driver::Person => 0,
            Self::Unreached => code::UNREACHED,
            Self::Failed | Self::ConsoleLost => code::FAILED,
            Self::Partial => code::PARTIAL,
            // Shells report a program that a signal ended as 128 plus the signal's number.
            Self::Interrupted(signal) => u8::try_from(signal).map_or(u8::MAX, |signal| signal | 128),
        }
    }
}

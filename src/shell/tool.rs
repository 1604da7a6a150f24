//! The three programs that read commands at a prompt.

use crate::command::{Table, split};
use crate::console::{IsAnswer, Redact};
use crate::{cli, cmu, kmu};

/// A program with a prompt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Tool {
    /// `cloudhsm_mgmt_util`
    Console,
    /// `key_mgmt_util`
    Keys,
    /// `cloudhsm-cli`
    Cli,
}

impl Tool {
    const ALL: [Self; 3] = [Self::Console, Self::Keys, Self::Cli];

    /// The tool that accepts most lines of a script. The console wins a tie.
    #[must_use]
    pub fn of(script: &str) -> Self {
        let accepted = |tool: &Self| script.lines().take(SAMPLE).filter(|line| tool.accepts(line)).count();
        Self::ALL.into_iter().rev().max_by_key(accepted).unwrap_or(Self::Console)
    }

    /// The tool whose program has this name or path.
    #[must_use]
    pub fn named(path: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|tool| path.rsplit('/').next() == Some(tool.name()))
    }

    /// The name of its program.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Console => "cloudhsm_mgmt_util",
            Self::Keys => "key_mgmt_util",
            Self::Cli => "cloudhsm-cli",
        }
    }

    /// Whether the line is one of its commands, with valid arguments.
    #[must_use]
    pub fn accepts(self, line: &str) -> bool {
        match self {
            Self::Console => accepts(cmu::COMMANDS, line),
            Self::Keys => accepts(kmu::COMMANDS, line),
            Self::Cli => cli::read(line).is_ok(),
        }
    }

    /// The full name of the command that a line begins with. `None` for `cloudhsm-cli`, whose names have several words.
    pub(crate) fn command(self, line: &str) -> Option<&'static str> {
        let (word, _) = split(line)?;
        match self {
            Self::Console => cmu::COMMANDS.find(word).ok().map(|command| command.name),
            Self::Keys => kmu::COMMANDS.find(word).ok().map(|command| command.name),
            Self::Cli => None,
        }
    }

    pub(crate) fn redact(self) -> Redact {
        match self {
            Self::Console => |line| cmu::COMMANDS.redact(line),
            Self::Keys => |line| kmu::COMMANDS.redact(line),
            Self::Cli => cli::language().redact,
        }
    }

    /// Returns a line of any tool, valid or not, without its passwords.
    pub(crate) fn masked(line: &str) -> String {
        Self::of(line).redact()(line)
    }

    pub(crate) fn is_answer(self) -> IsAnswer {
        match self {
            Self::Console => cmu::is_answer,
            Self::Keys | Self::Cli => |_| false,
        }
    }
}

/// How many lines decide. A script can have a million, and clap takes a millisecond for each.
const SAMPLE: usize = 100;

fn accepts<A: ?Sized>(table: &Table<A>, line: &str) -> bool {
    let Some((word, arguments)) = split(line) else { return false };
    table.find(word).is_ok_and(|command| table.read(command, arguments).is_ok())
}

//! The ways in which a command can end without completing.

use super::{Code, NodeState, Session};
use crate::tools::advice::without_kind;
use crate::tools::outcome::Outcome;

/// Why a command stopped.
#[derive(Debug)]
pub enum Stop {
    /// The command failed. The text gives the reason, and has not been printed yet.
    Failed(String),
    /// The operation failed on some or all HSMs. `text` is the report, which has not been printed yet. `reason` is one
    /// line for the summary on standard error.
    Reported { reason: String, text: String },
    /// The operator did not answer a prompt.
    NoAnswer,
    /// The session is over.
    Quit,
}

/// A command's result, with the text that remains to be printed.
pub(crate) type CommandOutput = Result<String, Stop>;

impl Stop {
    /// Creates a failure whose reason is given by `text`.
    pub(super) fn failed(text: impl Into<String>) -> Self {
        Self::Failed(text.into())
    }

    /// Creates a failure whose reason is the message of `code`. `text` is the report, which shows that code.
    pub(super) fn returned(code: Code, text: String) -> Self {
        Self::Reported { reason: without_kind(code.meaning()).to_owned(), text }
    }

    /// Creates a failure whose reason is the error of the first of these nodes that has failed.
    pub(super) fn of_nodes(states: &[NodeState], text: String) -> Self {
        match states.iter().find(|(_, code)| *code != Code::SUCCESS) {
            Some((node, code)) => {
                Self::Reported { reason: format!("Node id {node}: {}", without_kind(code.meaning())), text }
            }
            None => Self::Failed(text),
        }
    }

    /// Returns the reason in one line.
    pub(super) fn reason(&self) -> Option<&str> {
        match self {
            Self::Reported { reason, .. } => Some(reason),
            Self::Failed(message) => {
                let line = message.lines().map(str::trim).find(|line| !line.is_empty())?;
                Some(line.trim_prefix("Error: "))
            }
            Self::NoAnswer | Self::Quit => None,
        }
    }

    /// Adds an explanation to a failure, if `cause` has one. The failure's text must stay as AWS's `key_mgmt_util`
    /// prints it. So this function prints the text, then the cause as a hint, and returns a failure with nothing left
    /// to print.
    pub(super) fn with_cause(self, session: &mut Session<'_>, cause: Option<String>) -> Self {
        match (self, cause) {
            (Self::Failed(text) | Self::Reported { text, .. }, Some(cause)) => {
                session.print(&text);
                session.console.hint(&cause);
                Self::Failed(String::new())
            }
            (stop, _) => stop,
        }
    }

    pub(super) fn outcome(&self) -> Outcome {
        match self {
            Self::Failed(_) | Self::Reported { .. } | Self::NoAnswer => Outcome::Failed,
            Self::Quit => Outcome::Quit,
        }
    }

    pub(super) fn into_text(self) -> String {
        match self {
            Self::Failed(text) | Self::Reported { text, .. } => text,
            Self::NoAnswer | Self::Quit => String::new(),
        }
    }
}

/// Finishes a command with this text. The code determines whether it succeeded.
pub(super) fn finish(code: Code, text: String) -> CommandOutput {
    if code == Code::SUCCESS { Ok(text) } else { Err(Stop::returned(code, text)) }
}

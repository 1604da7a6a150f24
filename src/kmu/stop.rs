//! The reasons why a command did not do all it was asked.

use super::{Code, Session, State};
use crate::common::without_kind;
use crate::outcome::Outcome;

/// Why a command stopped.
#[derive(Debug)]
pub enum Stop {
    /// The command failed. The text, which has not been printed yet, says why.
    Failed(String),
    /// The HSMs did not do it all. The text, which has not been printed yet, is their report.
    #[expect(missing_docs, reason = "the names say it")]
    Reported { reason: String, text: String },
    /// The operator did not answer a question.
    NoAnswer,
    /// The session is over.
    Quit,
}

/// The text that a command has left to print: of a success, or in [`Stop::Failed`] of a failure.
pub type Printed = Result<String, Stop>;

impl Stop {
    /// A failure; `text` says why.
    pub(super) fn failed(text: impl Into<String>) -> Self {
        Self::Failed(text.into())
    }

    /// A failure with the result code that `text` shows.
    pub(super) fn returned(code: Code, text: String) -> Self {
        Self::Reported { reason: without_kind(code.meaning()).to_owned(), text }
    }

    /// A failure on some of these nodes.
    pub(super) fn of_nodes(states: &[State], text: String) -> Self {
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
                Some(line.strip_prefix("Error: ").unwrap_or(line))
            }
            Self::NoAnswer | Self::Quit => None,
        }
    }

    /// Prints the text of a failure, and then the cause, which only people need: the HSM's words are the original's.
    pub(super) fn explained(self, session: &mut Session<'_>, cause: Option<String>) -> Self {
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

/// Ends a command with this text; the code decides whether it succeeded.
pub(super) fn ended(code: Code, text: String) -> Printed {
    if code == Code::SUCCESS { Ok(text) } else { Err(Stop::returned(code, text)) }
}

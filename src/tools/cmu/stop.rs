//! The ways in which a command can end without completing.

use std::borrow::Cow;
use std::fmt::Display;

use super::arguments::password::PasswordError;
use crate::tools::grammar::LookupError;
use crate::tools::outcome::Outcome;
use crate::tools::sdk3::OutputFileError;
use client::cluster::PrepareError;
use protocol::Refusal;

/// Why a command stopped. [`Session::run`](super::Session::run) prints what has not been printed yet.
#[derive(Debug)]
pub enum Stop {
    /// The operator answered no at the confirmation prompt. This is not a failure.
    Declined,
    /// A script did not expect the confirmation prompt: its next line is not an answer.
    NotExpected,
    /// The operator pressed Ctrl-C at a prompt.
    Interrupted,
    /// The command failed as a whole.
    Failed(CommandError),
    /// The command failed on some servers, and each failure has already been printed.
    Servers,
    /// Like [`Servers`](Self::Servers), but no server was changed.
    Unchanged,
    /// The command has not found all servers equal. Either some differ, which the tally records, or `syncHSM` could not
    /// compare one of its destinations.
    Different,
    /// The command succeeded on every server, but has missed members of the cluster, which the tally records.
    MissedMembers,
    /// The session is over.
    Quit,
}

/// The reason why a command failed, with an optional hint for the operator.
///
/// `Display` gives the first line of the reason, followed by any hint, as in `REASON. HINT`.
#[derive(Debug, thiserror::Error)]
#[error("{}{}", first_line(.reason), .hint.as_ref().map(|hint| format!(". {hint}")).unwrap_or_default())]
pub struct CommandError {
    reason: String,
    /// Whether the reason is printed after the command's name, as in `createUser failed: REASON`.
    follows_name: bool,
    hint: Option<Cow<'static, str>>,
}

impl Stop {
    /// Creates a failure of the whole command, such as an unreadable file.
    pub(super) fn failed(reason: impl Display) -> Self {
        Self::Failed(CommandError { reason: reason.to_string(), follows_name: true, hint: None })
    }

    /// Like [`failed`](Self::failed), for a message that is printed without the command's name.
    fn with_message(message: impl Display) -> Self {
        Self::Failed(CommandError { reason: message.to_string(), follows_name: false, hint: None })
    }

    /// Creates a failure for input that no HSM accepts, without asking an HSM. The reason is the text of the error that
    /// an HSM would return, and the hint is `rule`, which says what input is valid.
    pub(super) fn refused(refusal: Refusal, rule: impl Into<Cow<'static, str>>) -> Self {
        Self::failed(refusal.text()).with_hint(rule)
    }

    pub(super) fn not_in_server_mode() -> Self {
        Self::failed("not in server mode; use server <server-number> to enter it")
    }

    /// Creates the failure for a new password that was not repeated correctly.
    pub(super) fn unequal_passwords() -> Self {
        Self::with_message("The passwords are not the same.")
    }

    /// Creates the failure for an unanswered confirmation prompt.
    pub(super) fn not_confirmed(reason: &'static str) -> Self {
        Self::with_message(format!("Not confirmed: {reason}"))
    }

    /// Sets the hint that is printed below the reason. Only [`Failed`](Self::Failed) has a reason; other stops are
    /// unchanged.
    pub(super) fn with_hint(mut self, hint: impl Into<Cow<'static, str>>) -> Self {
        if let Self::Failed(error) = &mut self {
            error.hint = Some(hint.into());
        }
        self
    }

    /// Returns the command's outcome, which [`Tally::refine`](super::Tally::refine) refines with the servers' results.
    pub(super) fn outcome(&self) -> Outcome {
        match self {
            Self::Declined => Outcome::Done,
            Self::NotExpected | Self::Interrupted | Self::Failed(_) | Self::Servers | Self::Unchanged => {
                Outcome::Failed
            }
            Self::Different => Outcome::Different,
            Self::MissedMembers => Outcome::Without,
            Self::Quit => Outcome::Quit,
        }
    }

    /// Returns the text that has not been printed yet.
    pub(super) fn text(&self, command: &str) -> String {
        let Self::Failed(CommandError { reason, follows_name, hint }) = self else { return String::new() };
        let mut text =
            if *follows_name { format!("{command} failed: {reason}\n") } else { format!("{reason}\n") };
        if let Some(hint) = hint {
            text.push_str(hint);
            text.push('\n');
        }
        text
    }
}

/// Returns the first line of the reason, which states the problem.
fn first_line(reason: &str) -> &str {
    reason.lines().next().unwrap_or_default()
}

impl From<PasswordError> for Stop {
    fn from(reason: PasswordError) -> Self {
        Self::with_message(format!("No password: {reason}"))
    }
}

impl From<LookupError> for Stop {
    fn from(reason: LookupError) -> Self {
        Self::with_message(reason)
    }
}

impl From<PrepareError> for Stop {
    fn from(reason: PrepareError) -> Self {
        Self::failed(reason)
    }
}

impl From<OutputFileError> for Stop {
    fn from(reason: OutputFileError) -> Self {
        Self::failed(reason)
    }
}

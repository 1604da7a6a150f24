//! Two things that a run of a transcript reports: the lines that had no effect, and the commands that failed.

use std::fmt;

/// A line that had no effect.
pub struct UnplayedLine {
    /// The line number, counted from 1.
    pub number: usize,
    /// The reason why the line had no effect.
    pub reason: UnplayedReason,
    /// The line without its password.
    pub line: String,
}

/// The reason why a line had no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnplayedReason {
    /// The line's prompt did not appear, or no command followed its directive.
    NotPlayed,
    /// The line is a command without its prompt, and so was treated as output.
    NoPrompt,
    /// The line injects a fault, but no request or connection triggered that fault.
    NeverFired,
    /// The line is a `#! next`, which chooses the handles of new keys or the IDs of new users, but one of its numbers
    /// was never used.
    NeverTaken,
}

/// A command that failed.
pub struct Failure {
    /// The line number, counted from 1.
    pub number: usize,
    /// The tool's reason, without passwords.
    pub reason: String,
    /// Whether the transcript expected the failure.
    pub kind: FailureKind,
}

/// How a failure relates to the transcript.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureKind {
    /// The transcript shows the failure, perhaps in other words.
    Expected,
    /// The file shows no output yet, and so expects neither success nor failure.
    FirstRun,
    /// The transcript expected the command to succeed, or to fail on fewer servers.
    Regression,
}

impl UnplayedLine {
    /// Returns the report of a command that was treated as output, because it lacks its prompt.
    pub(super) fn without_prompt(number: usize, line: &str) -> Self {
        Self { number, reason: UnplayedReason::NoPrompt, line: line.trim().to_owned() }
    }
}

impl fmt::Display for UnplayedReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotPlayed => "not played",
            Self::NoPrompt => "not played, as it lacks its prompt",
            Self::NeverFired => "never fired",
            Self::NeverTaken => "never taken",
        })
    }
}

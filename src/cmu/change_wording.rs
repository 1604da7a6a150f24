//! The messages and the prompt that belong to a change.

use super::failure::{FailureContext, default_context};
use super::prompt::{self, RETRY_IGNORE_ABORT};
use client::cluster::Choice;
use protocol::Refusal;

/// The description of a change, for its messages.
pub(super) struct Change {
    pub(super) name: &'static str,
    /// The heading in global mode, to which ` on 3 nodes` is appended. Not all commands have one.
    pub(super) heading: Option<String>,
    /// Formats the line that names the server on which the command failed.
    pub(super) context: FailureContext,
    /// The prompt after a failure.
    pub(super) prompt: &'static prompt::Prompt<Choice>,
    /// The command line that repeats the change on a server that missed it.
    pub(super) repeat_line: String,
    /// The command that shows whether a server has the change.
    pub(super) verify_command: &'static str,
    /// The errors with which a server says that it already has the change, and so needs no repair.
    pub(super) already_done: Option<AlreadyDone>,
    /// Whether the HSMs pass the change on to members that the console does not reach, as they do for keys.
    pub(super) is_replicated: bool,
}

/// The errors that mean a server already has the change.
#[derive(Clone, Copy)]
pub(super) struct AlreadyDone {
    /// A different command made the change, perhaps with another password.
    pub(super) by_other_command: Refusal,
    /// An identical command made the change. In server mode this counts as success, because it resolves a change whose
    /// outcome was unknown. In global mode a repeated command fails, as in AWS's CMU.
    pub(super) by_same_command: Refusal,
}

impl AlreadyDone {
    /// Returns whether the error means that the server already has the change.
    pub(super) fn is(self, refusal: Refusal) -> bool {
        refusal == self.by_other_command || refusal.is_of_repetition()
    }
}

impl Change {
    /// Creates a description with the wording that most commands use.
    pub(super) fn new(name: &'static str, repeat_line: String, verify_command: &'static str) -> Self {
        Self {
            name,
            heading: None,
            context: default_context,
            prompt: &RETRY_IGNORE_ABORT,
            repeat_line,
            verify_command,
            already_done: None,
            is_replicated: false,
        }
    }

    /// Like [`new`](Self::new), for a change to a key.
    pub(super) fn of_key(name: &'static str, repeat_line: String, verify_command: &'static str) -> Self {
        Self { is_replicated: true, ..Self::new(name, repeat_line, verify_command) }
    }
}

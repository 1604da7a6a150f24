//! Describes a command that makes a change on every server: its messages, its prompt after a failure, and how to
//! *repair* a server that has missed the change. The module `change` runs the command.

use super::share::CheckedShare;
use crate::tools::cmu::compare::{Reuse, format_servers};
use crate::tools::cmu::failure::{FailureContext, default_context};
use crate::tools::cmu::prompt::{self, RETRY_IGNORE_ABORT};
use client::cluster::{ChangeOutcome, Choice, ServerError};
use protocol::Refusal;

/// The description of a change, for its messages.
pub(in crate::tools::cmu) struct Change {
    /// The command's name, such as `createUser`.
    pub(in crate::tools::cmu) name: &'static str,
    /// The heading in global mode, to which ` on 3 nodes` is appended. Some commands have no heading.
    pub(in crate::tools::cmu) heading: Option<String>,
    /// Formats the line that names the server on which the command failed.
    pub(in crate::tools::cmu) context: FailureContext,
    /// The prompt after a failure.
    pub(in crate::tools::cmu) prompt: &'static prompt::Prompt<Choice>,
    /// The command line that repeats the change on a server that missed it.
    pub(in crate::tools::cmu) repeat_line: String,
    /// The line to print if the outcome on a server is unknown, such as `Use listUsers to see what is there.` This is
    /// `None` if the logged-in user has no command that would show the change.
    pub(in crate::tools::cmu) verification: Option<String>,
    /// Whether the logged-in user is changing their own password. A repair must then log in with the old password.
    pub(in crate::tools::cmu) is_own_password: bool,
    /// The errors with which a server says that it already has the change, and so needs no repair.
    pub(in crate::tools::cmu) already_done: Option<AlreadyDone>,
    /// The user whom `createUser` creates. Some servers may already have that user, with another password.
    pub(in crate::tools::cmu) new_user: Option<NewUser>,
    /// The clusters in which `createUser` must reach all members or none.
    pub(in crate::tools::cmu) reuses: Vec<Reuse>,
    /// The users of `shareKey`, whose IDs must be checked on each server before it commits.
    pub(in crate::tools::cmu) share: Option<CheckedShare>,
    /// The servers that are known not to need the change, and are not asked.
    pub(in crate::tools::cmu) skipped: Vec<usize>,
}

/// The errors that mean a server already has the change.
#[derive(Clone, Copy)]
pub(in crate::tools::cmu) struct AlreadyDone {
    /// A different command made the change, perhaps with another password.
    pub(in crate::tools::cmu) by_other_command: Refusal,
    /// An identical command made the change. In server mode this counts as success, because that is where the operator
    /// repeats a change whose outcome was unknown. In global mode a repeated command fails, as in AWS's CMU.
    pub(in crate::tools::cmu) by_same_command: Refusal,
}

/// The words for the warning that a new user's password may differ between servers.
pub(in crate::tools::cmu) struct NewUser {
    /// The user, as in `alice(CU)`.
    pub(in crate::tools::cmu) shown: String,
    /// The command line that gives the user one password on all servers.
    pub(in crate::tools::cmu) change_password_line: String,
}

impl Change {
    /// Creates a description with the wording that most commands use. `verify_command` is the command that shows
    /// whether a server has the change.
    pub(in crate::tools::cmu) fn new(
        name: &'static str,
        repeat_line: String,
        verify_command: &'static str,
    ) -> Self {
        Self {
            name,
            heading: None,
            context: default_context,
            prompt: &RETRY_IGNORE_ABORT,
            repeat_line,
            verification: Some(format!("Use {verify_command} to see what is there.\n")),
            is_own_password: false,
            already_done: None,
            new_user: None,
            reuses: Vec::new(),
            share: None,
            skipped: Vec::new(),
        }
    }

    /// Returns the command line that repairs this server.
    pub(super) fn repair_line(&self, number: usize) -> String {
        self.share.as_ref().map_or_else(|| self.repeat_line.clone(), |share| share.repair_line(number))
    }

    /// Returns whether a server that has failed still lacks the change.
    pub(super) fn needs_repair(&self, number: usize, failure: &ServerError) -> bool {
        !self.is_already_done(failure) && !self.share.as_ref().is_some_and(|share| share.is_done_on(number))
    }

    /// Returns whether a server has failed because it has this change already, from whichever command.
    pub(super) fn is_already_done(&self, failure: &ServerError) -> bool {
        let ServerError::Refused(refusal) = failure else { return false };
        self.already_done
            .is_some_and(|already| *refusal == already.by_other_command || refusal.is_of_repetition())
    }

    /// Returns a warning if some servers may have created a user whom other servers already had. No warning is due for
    /// a server that has recognized a repeated command, because that server has compared the passwords.
    pub(super) fn password_warning(&self, outcome: &ChangeOutcome) -> Option<String> {
        let NewUser { shown, change_password_line } = self.new_user.as_ref()?;
        let user_exists = ServerError::Refused(Refusal::UserExists);
        let refusals = outcome.missing.iter().filter(|(_, failure)| *failure == user_exists);
        let mut servers: Vec<usize> = refusals.map(|(number, _)| *number).collect();
        servers.sort_unstable();
        if servers.is_empty() || (outcome.done.is_empty() && outcome.unknown.is_empty()) {
            return None;
        }

        // An expect script would take the word "password" for a prompt.
        Some(format!(
            "{shown} already existed on {}, so the secret may differ between the servers.\n\
             To set the same secret on all servers: {change_password_line}",
            format_servers(&servers)
        ))
    }

    /// Like [`is_already_done`](Self::is_already_done), but only if the same command has made the change.
    pub(super) fn is_done_by_same_command(&self, failure: &ServerError) -> bool {
        self.already_done.is_some_and(|already| *failure == ServerError::Refused(already.by_same_command))
    }
}

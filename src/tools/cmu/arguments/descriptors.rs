//! Tracks how far a session has read the file descriptors from which `-fd` takes its passwords.
//!
//! A descriptor is read by opening `/dev/fd/N`. A pipe then continues where its last reader has stopped. A regular file
//! starts at its beginning, so the session keeps the position itself, and every session starts at the first line.

use std::collections::BTreeMap;

use crate::ui::report;
use files::{AccessError, limit, read_regular_text};

/// The descriptors that `-fd` has named in a session.
#[derive(Default)]
pub(crate) struct PasswordDescriptors {
    by_number: BTreeMap<u32, Progress>,
    /// Whether the current command has tried to read a line from a descriptor.
    pub(crate) was_read_by_command: bool,
    /// Whether a command has failed, and no prompt has followed. At the end of a session, this means that the failure
    /// has stopped the script.
    pub(crate) has_just_failed: bool,
}

/// What a session has read from one descriptor.
#[derive(Default)]
pub(super) struct Progress {
    /// The offset of the next line, in bytes.
    pub(super) offset: u64,
    pub(super) lines_read: usize,
    /// Whether `createUser` or `changePswd` has taken a line.
    pub(super) has_given_new_password: bool,
}

impl PasswordDescriptors {
    pub(super) fn progress(&mut self, number: u32) -> &mut Progress {
        self.by_number.entry(number).or_default()
    }

    /// Call this at the end of a session. If a regular file has supplied a new password and has more lines, those are
    /// probably meant for later sessions, as in a shell loop. This function warns that those sessions start over.
    pub(crate) fn warn_of_unread_lines(&self) {
        for (number, progress) in &self.by_number {
            if !progress.has_given_new_password || !has_text_below(*number, progress.lines_read) {
                continue;
            }

            // `Console::warn` would take the `<` for the start of a placeholder, and remove it at a terminal.
            report(&format!(
                "The file of -fd {number} has unread lines, but every session starts at its first line."
            ));
            // If a failure has stopped the script, the unread lines may be meant for its remaining commands.
            if self.has_just_failed {
                continue;
            }
            // A pipe around the loop would not do. A session that fails at startup reads no line, so the next user
            // would get that session's password.
            report(&format!(
                "In a shell loop, let the shell read the file, with Unix line endings: IFS= read -r NEW <&{number}"
            ));
            report("Then pass the line in a variable: NEW=$NEW cloudhsm_mgmt_util … -env NEW");
        }
    }
}

pub(super) fn descriptor_path(number: u32) -> String {
    format!("/dev/fd/{number}")
}

/// Returns whether a descriptor is a regular file that has more than blank lines below the lines that were read.
fn has_text_below(number: u32, lines_read: usize) -> bool {
    match read_regular_text(descriptor_path(number), limit::SCRIPT) {
        Ok(text) => text.lines().skip(lines_read).any(|line| !line.trim().is_empty()),
        // The lines that were read are valid text, so a line that cannot be decoded is unread.
        Err(error) => matches!(error, AccessError::Line(..)),
    }
}

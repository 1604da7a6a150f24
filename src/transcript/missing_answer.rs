//! The answers that a file must give itself. If one is missing, its prompt is cancelled, and the command fails.
//!
//! `--update` must not save that cancellation. The file would pass from then on, although its command does nothing.

use super::finding::{FindingKind, NO_PASSWORD};
use super::line::{is_confirmation, is_password_prompt};
use crate::shell::Tool;

/// What a command has prompted for, and has got neither from the file nor from an option.
#[derive(Clone, Copy)]
pub(super) enum MissingAnswer {
    Confirmation,
    Password,
}

impl MissingAnswer {
    /// Returns what is missing if nothing answers this prompt. Returns `None` for any other prompt than these two
    /// kinds, such as `Retry/Ignore/Abort?` or `Enter filename:`. Its cancellation counts as an ordinary failure.
    pub(super) fn at(prompt: &str) -> Option<Self> {
        if is_confirmation(prompt) {
            Some(Self::Confirmation)
        } else if is_password_prompt(prompt) {
            Some(Self::Password)
        } else {
            None
        }
    }

    /// Returns why the command of a Markdown page has failed.
    pub(super) fn reason_in_page(self) -> &'static str {
        match self {
            Self::Confirmation => {
                "the confirmation was not answered; this is no test cluster, so that needs --yes"
            }
            Self::Password => NO_PASSWORD,
        }
    }

    /// Returns why a transcript or a script with a command of this tool is not updated.
    pub(super) fn refusal(self, tool: Tool) -> FindingKind {
        FindingKind::WouldInventAnswer(match (self, tool) {
            (Self::Confirmation, _) => {
                "nothing answers this command's confirmation; pass --yes, or in a script, where that would override any n, \
                 put y on the next line"
            }
            (Self::Password, Tool::Console | Tool::Keys) => {
                "this command's password is missing; write it into the command, or use -env NAME in place of -hpswd"
            }
            (Self::Password, Tool::Cli) => {
                "this command's password is missing; add --password to the command, or for a login, set CLOUDHSM_PIN"
            }
        })
    }
}

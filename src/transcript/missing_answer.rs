//! The answers that a file must give itself. If one is missing, its prompt is cancelled, and the command fails.
//!
//! `--update` saves that cancellation only with `--accept-failures`, because the file passes from then on, although its
//! command does nothing.

use super::Kind;
use super::finding::{Finding, FindingKind};
use super::line::{is_confirmation, is_password_prompt};
use crate::tools::Tool;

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

    fn cause(self) -> &'static str {
        match self {
            Self::Confirmation => "nothing answers this command's confirmation",
            Self::Password => "this command's password is missing",
        }
    }
}

/// A cancellation, such as `^C`, that an update would write into a transcript or a script, although nobody has typed it.
pub(crate) struct InventedAnswer {
    /// The line number of the command.
    pub(super) line: usize,
    pub(super) tool: Tool,
    pub(super) missing: MissingAnswer,
}

impl InventedAnswer {
    /// Returns why a file of this kind is not updated.
    pub(crate) fn refusal(&self, file: Kind) -> Finding {
        FindingKind::WouldInventAnswer { cause: self.missing.cause(), remedy: self.remedy(file) }
            .at(self.line)
    }

    /// Returns the note for an update that saves the cancellation. Even a script is a transcript after that update.
    pub(crate) fn note(&self) -> Finding {
        FindingKind::Cancelled { cause: self.missing.cause(), remedy: self.remedy(Kind::Transcript) }
            .at(self.line)
    }

    fn remedy(&self, file: Kind) -> &'static str {
        match (self.missing, self.tool) {
            (MissingAnswer::Confirmation, _) if file == Kind::Script => {
                "put y on the next line, or pass --yes, which also overrides any n"
            }
            (MissingAnswer::Confirmation, _) => {
                "pass --yes, or add the line `Do you want to continue(y/n)?y`"
            }
            (MissingAnswer::Password, Tool::Cmu | Tool::Kmu) => {
                "write the password into the command, or use -env NAME in place of -hpswd"
            }
            (MissingAnswer::Password, Tool::Cli) => {
                "add --password to the command, or for a login, set CLOUDHSM_PIN"
            }
        }
    }
}

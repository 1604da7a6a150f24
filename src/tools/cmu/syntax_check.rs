//! `--syntax-check` for this tool's commands: finds the errors in a script that show without an HSM and without opening
//! a file.

use super::prompt::CONTINUE;
use super::{Caution, Stop, Tally, caution};
use crate::ui::{Script, Verbosity};

/// The state of a syntax check, which [`Action::check`](super::Action::check) gets in place of a session.
pub struct SyntaxCheck {
    pub(crate) script: Script,
    pub(crate) caution: Caution,
    pub(crate) mode: Mode,
    /// Whether the variables of `-env` are checked, too. That suits only a check whose script is about to run.
    pub(crate) reads_variables: bool,
    /// Whether the script is about to run on a development cluster, for which some hints have more to say.
    pub(crate) is_dev: bool,
    /// The path after `-2fa` in the last command, until that command reaches its prompt for the signed file. If the
    /// command fails before that prompt, the script's next line may still be the answer.
    pub(super) unanswered_path: Option<String>,
}

/// The mode that the console would be in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Global,
    Server,
    /// The mode is unknown. In server mode, a `#!` directive may have started a new session, which begins in global
    /// mode. Whether it has done so depends on the cluster.
    Either,
}

impl SyntaxCheck {
    pub(crate) fn new(script: Script) -> Self {
        Self {
            script,
            caution: Caution::Asked,
            mode: Mode::Global,
            reads_variables: false,
            is_dev: false,
            unanswered_path: None,
        }
    }

    /// Consumes the script's answer to a confirmation prompt, unless `--yes` answers it.
    pub(super) fn confirm(&mut self) -> Result<(), Stop> {
        match self.caution {
            Caution::Taken => Ok(()),
            Caution::Asked => caution::proceed_after(CONTINUE.ask(
                Caution::Asked,
                &mut self.script,
                Verbosity::Quiet,
                &mut Tally::default(),
            )),
        }
    }
}

//! `--syntax-check` for this tool's commands: finds the errors in a script that show without an HSM and without opening
//! a file.

use std::io::{Read, Sink};

use super::failure_summary::summarize_failure;
use super::prompt::CONTINUE;
use super::run::usage_cause;
use super::second_factor::path_in;
use super::{COMMANDS, Caution, Outcome, Stop, Tally, caution};
use crate::tools::grammar::split;
use crate::tools::sdk3::secret_word;
use crate::ui::{ConsoleOutput, Script, Verbosity};

/// The state of a syntax check, which [`Action::check`](super::Action::check) gets in place of a session.
pub struct SyntaxCheck {
    pub(crate) script: Script<Box<dyn Read>, Sink>,
    pub(crate) caution: Caution,
    pub(crate) mode: Mode,
    /// Whether the variables of `-env` are checked, too. That suits only a check whose script is about to run.
    pub(crate) reads_variables: bool,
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
    pub(crate) fn new(script: Script<Box<dyn Read>, Sink>) -> Self {
        Self {
            script,
            caution: Caution::Asked,
            mode: Mode::Global,
            reads_variables: false,
            unanswered_path: None,
        }
    }

    /// Checks a command line, consumes the lines that answer its prompts, and reports an error as a real run would.
    pub(crate) fn check_line(&mut self, line: &str) -> Outcome {
        // If a command with `-2fa PATH` has failed before its prompt for the signed file, this line may be the answer
        // `PATH`. Skip it, so that it is not reported as a second error.
        if self.unanswered_path.take().is_some_and(|path| path == line.trim()) {
            return Outcome::Done;
        }

        self.unanswered_path = path_in(line).map(str::to_owned);
        let outcome = self.check_command(line);
        if outcome != Outcome::Failed {
            self.unanswered_path = None;
        }
        outcome
    }

    fn check_command(&mut self, line: &str) -> Outcome {
        let Some((word, arguments)) = split(line) else { return Outcome::Done };
        let (command, arguments) = match COMMANDS.find(word) {
            Ok(command) => COMMANDS.or_help(command, arguments),
            Err(unknown) => {
                self.script.report_failure(&unknown.without_word());
                return Outcome::Failed;
            }
        };

        let action = match COMMANDS.read(command, arguments) {
            Ok(action) => action,
            Err(usage) => {
                self.script.report_failure(&format!(
                    "{} failed: {}",
                    command.name,
                    usage_cause(command, arguments, &usage)
                ));
                if let Some(hint) = command.usage_hint(arguments, &usage, secret_word(&self.script)) {
                    self.script.hint(&hint);
                }
                return Outcome::Failed;
            }
        };

        let Err(stop) = action.check(self) else { return Outcome::Done };
        for message in summarize_failure(command.name, &stop, stop.outcome(), &Tally::default()) {
            self.script.report_failure(&message);
        }
        stop.outcome()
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

    pub(super) fn require_server_mode(&self) -> Result<(), Stop> {
        if self.mode == Mode::Global { Err(Stop::not_in_server_mode()) } else { Ok(()) }
    }
}

//! Checks one line of a script for `--syntax-check`, as `dispatch` runs one line of a session.

use super::failure_summary::summarize_failure;
use super::faulty_line::Explanation;
use super::second_factor::path_in;
use super::{COMMANDS, Mode, Outcome, Stop, SyntaxCheck, Tally};
use crate::tools::grammar::split;
use crate::ui::{ConsoleOutput, report};

impl SyntaxCheck {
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
                return self.reject(Explanation::of_unknown_command(
                    &self.script,
                    &unknown,
                    line,
                    self.is_dev,
                ));
            }
        };

        let action = match COMMANDS.read(command, arguments) {
            Ok(action) => action,
            Err(usage) => {
                return self.reject(Explanation::of_usage(&self.script, command, arguments, &usage));
            }
        };

        let needs_server_mode = command.permission.is_some_and(|it| it.needs_server_mode);
        let checked = match self.mode {
            Mode::Global if needs_server_mode => Err(Stop::not_in_server_mode()),
            Mode::Global | Mode::Server | Mode::Either => action.check(self),
        };
        let Err(stop) = checked else { return Outcome::Done };
        for message in summarize_failure(command.name, &stop, stop.outcome(), &Tally::default()) {
            self.script.report_failure(&message);
        }
        stop.outcome()
    }

    /// Shows an explanation on standard error, because a check has no other output.
    fn reject(&mut self, Explanation { summary, details, hints, .. }: Explanation) -> Outcome {
        self.script.report_failure(&summary);
        report(details.trim_end());
        hints.iter().for_each(|hint| self.script.hint(hint));
        Outcome::Failed
    }
}

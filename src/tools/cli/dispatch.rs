//! Implements [`tools::Session`] for `cloudhsm-cli`: parses each line, runs its command, and prints the response or the
//! error.

use super::grammar::intent_of_invalid;
use super::{
    CliError, Command, Line, LineCommand, LineError, Quoting, Session, command_name_in, leading_dash_tip,
    parse, text, without_quoted_secrets,
};
use crate::tools::outcome::{CommandResult, ErrorKind, Outcome};
use crate::tools::{self, Bearing, Intent, Restrictions, state};
use crate::ui::sanitize::{PASSWORD_PROMPT, escaped, split_trigger_words};
use crate::ui::{Console, Input, InputKind, Reader, redact_every_word};
use client::Coverage;
use client::cluster::Permit;

impl tools::Session for Session<'_> {
    fn console(&mut self) -> &mut dyn Console {
        self.console
    }

    fn read_line(&mut self) -> Input<String> {
        self.interrupt.clear();
        let state = state::summary(self.login_name(), &self.shown_cluster().unavailable_members(), "server");
        let prompt = self.prompt();
        let editing_prompt = self.prompt_with_line_editing();
        self.console.ask(&prompt, InputKind::Command { state: &state, editing_prompt: &editing_prompt })
    }

    fn run_line(&mut self, line: &str, restrictions: Restrictions) -> CommandResult {
        let outcome = self.run_whole_command(line, &restrictions);
        self.result.finish(outcome)
    }

    fn say_goodbye(&mut self) {
        self.disconnect();
    }
}

impl Session<'_> {
    /// Runs the command that begins with this line.
    fn run_whole_command(&mut self, line: &str, restrictions: &Restrictions) -> Outcome {
        let Some(line) = self.read_whole_command(line) else { return Outcome::Failed };
        if line.trim().is_empty() {
            return Outcome::Done;
        }

        match parse(&line) {
            Ok(Line { command: LineCommand::Quit, .. }) => Outcome::Quit,
            Ok(Line { command: LineCommand::Command(command), cluster_id, allow_unreachable }) => {
                let _span = tracing::debug_span!("command", name = %command_name_in(&line)).entered();
                self.result.bearing = command.intent().bearing();
                let permit = match restrictions.permit(command.intent().step()) {
                    Ok(permit) => permit,
                    Err(reason) => {
                        let name = command_name_in(&line);
                        self.result.fail(ErrorKind::Withheld, &format!("{name} failed: {reason}"));
                        return self.fail(CliError::new(reason));
                    }
                };
                // A session that was given its own login variables, such as `CLOUDHSM_PIN`, logs in for each line.
                if !self.variables.is_empty()
                    && let Err(failure) = self.log_in_for(&command, cluster_id.as_deref())
                {
                    self.result.bearing = Bearing::Login;
                    return self.fail(failure);
                }
                // `allow_unreachable` applies to this line only.
                let session_coverage = self.coverage;
                self.coverage =
                    if allow_unreachable.is_some() { Coverage::Reachable } else { session_coverage };
                let outcome = self.run_permitted(permit, cluster_id.as_deref(), *command);
                self.coverage = session_coverage;
                outcome
            }
            Err(error) if error.is_help => {
                self.console.print(&error.text);
                Outcome::Done
            }
            Err(error) => self.report_invalid_line(&line, error),
        }
    }

    /// Returns the command that begins with this line, or `None` if its end does not arrive. A line that ends with a
    /// backslash continues on the next line, unless the line may be a password.
    fn read_whole_command(&mut self, first_line: &str) -> Option<String> {
        let mut line = first_line.to_owned();
        if self.console.status().is_masked {
            return Some(line);
        }

        while let Some(beginning) = line.strip_suffix('\\') {
            match self.console.ask("> ", InputKind::Continuation(beginning)) {
                Input::Given(next) => line = format!("{beginning}{next}"),
                Input::Ended if self.console.status().signal.is_none() && !self.console.status().is_lost => {
                    self.console
                        .warn("The command was not run, because no line follows its final backslash.");
                    return None;
                }
                Input::Ended | Input::Interrupted => return None,
            }
        }

        // As in a shell, a backslash before a blank makes that blank part of a word. The command may be valid, and is
        // still run. But at the end of a line the blank is invisible, and hardly ever intended.
        if line.trim_end().chars().fold(Quoting::default(), Quoting::after).is_escaped {
            self.console.warn("The backslash does not continue the line, because a blank follows it.");
        }
        Some(line)
    }

    /// Prints why a line is not a command.
    fn report_invalid_line(&mut self, line: &str, mut error: LineError) -> Outcome {
        // If the line is a command of the old tools, the error has a tip that says what to do here instead.
        let tip = error.successor.take();
        // The error may quote a word. If the whole line may be a password, use the error for a line of stars instead.
        let is_masked = self.console.status().is_masked;
        if is_masked && let Err(masked) = parse(&redact_every_word(line)) {
            error = masked;
        }

        let reader = self.console.audience().reader;
        // Programs that parse standard output expect only JSON there.
        let prints_error = reader != Reader::Parser;
        if prints_error {
            // The output of a script is often logged, so quoted words that may be a password are left out of it.
            let text =
                if reader == Reader::Log { &without_quoted_secrets(&error.text, line) } else { &error.text };
            self.console.print(&split_triggers_in_tip(reader, text, tip.as_deref()));
        }

        // A line such as `user lst` is an unknown command, although its first word is known.
        let intent = intent_of_invalid(line).filter(|_| error.kind != ErrorKind::UnknownCommand);
        self.result.bearing = intent.map_or_else(|| Bearing::of_stray_line(line), Intent::bearing);
        let summary = error.summary(line);
        self.console.report_failure(&summary.message);
        self.result.error = Some(summary);
        // The tip has not been shown yet if the error was replaced above, or was not printed.
        if let Some(tip) = tip
            && (is_masked || !prints_error)
        {
            self.console.hint(&tip);
        }
        if let Some(tip) = shlex::split(line).and_then(|words| leading_dash_tip(&words)) {
            self.console.hint(tip);
        }
        Outcome::Failed
    }

    /// Prints why a command failed.
    pub fn fail(&mut self, why: CliError) -> Outcome {
        tracing::warn!("command failed: {}", escaped(&why.0));
        self.result.fail(ErrorKind::Execution, &format!("the command failed: {}", escaped(&why.0)));
        self.console.print(&text(&Err(why)));
        Outcome::Failed
    }

    /// Runs the command of the program's arguments, above which nothing can have gone wrong, and prints its response.
    pub fn run_single(&mut self, command: Command) -> Outcome {
        self.run_permitted(command.intent().step().permit(), None, command)
    }

    /// Runs a command on a cluster, and prints its response.
    fn run_permitted(&mut self, permit: Permit, cluster: Option<&str>, command: Command) -> Outcome {
        self.set_permit(permit);
        // A command that names two clusters starts on the first.
        let named_cluster = command.clusters().into_iter().next().flatten();
        let answer = self.choose(named_cluster.as_deref().or(cluster)).and_then(|()| command.run(self));
        self.set_permit(Permit::Read);
        match answer {
            Ok(answer) => self.console.print(&answer),
            Err(why) => return self.fail(why),
        }
        Outcome::Done
    }
}

/// Returns the usage error `text`, with its `tip` changed so that an expect script does not react to the tip.
///
/// An expect script that drives the terminal may take the word `password` for a prompt, and type its password. The tip
/// can contain that word, as in `user change-password`. If such a script may be reading, a backslash splits the word.
fn split_triggers_in_tip(reader: Reader, text: &str, tip: Option<&str>) -> String {
    match tip {
        Some(tip) if reader == Reader::Expect => {
            text.replace(tip, &split_trigger_words(tip, &[PASSWORD_PROMPT]))
        }
        Some(_) | None => text.to_owned(),
    }
}

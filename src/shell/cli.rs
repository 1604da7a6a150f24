//! `cloudhsm-cli` as a shell.

use super::{Shell, state};
use crate::cli::{
    Command, Failure, Line, LineCommand, LineError, Session, command_name_in, parse, text,
    without_quoted_secrets,
};
use crate::console::{Console, Input, redact_every_word};
use crate::outcome::{CommandResult, ErrorKind, Outcome};
use crate::sanitize::{PASSWORD_PROMPT, escaped, split_trigger_words};
use client::Coverage;

impl Shell for Session<'_> {
    fn prompt(&self) -> String {
        Session::prompt(self)
    }

    fn state(&mut self) -> String {
        state::summary(self.login_name(), &self.unavailable(), "server")
    }

    fn console(&mut self) -> &mut dyn Console {
        self.console
    }

    fn begin(&mut self) {
        self.interrupt.clear();
    }

    /// Joins a line that ends with a backslash with the next one.
    fn run_line(&mut self, line: &str) -> Outcome {
        let mut line = line.to_owned();
        while !self.console.masks_line()
            && let Some(begun) = line.strip_suffix('\\')
        {
            let Input::Given(next) = self.console.line("> ") else { return Outcome::Failed };
            line = format!("{begun}{next}");
        }
        if line.trim().is_empty() {
            return Outcome::Done;
        }

        match parse(&line) {
            Ok(Line { command: LineCommand::Quit, .. }) => Outcome::Quit,
            Ok(Line { command: LineCommand::Command(command), cluster_id, allow_unreachable }) => {
                let _span = tracing::debug_span!("command", name = %command_name_in(&line)).entered();
                if !self.variables.is_empty()
                    && let Err(failure) = self.log_in_for(&command, cluster_id.as_deref())
                {
                    return self.fail(failure);
                }
                let usual = self.coverage;
                self.coverage = if allow_unreachable { Coverage::Reachable } else { usual };
                let outcome = self.run_command(cluster_id.as_deref(), *command);
                self.coverage = usual;
                outcome
            }
            Err(error) if error.is_help => {
                self.console.print(&error.text);
                Outcome::Done
            }
            Err(error) => self.report_invalid_line(&line, error),
        }
    }

    fn take_result(&mut self, outcome: Outcome) -> CommandResult {
        self.result.finish(outcome)
    }

    fn say_goodbye(&mut self) {
        self.wait(async |cluster| cluster.close().await);
    }
}

impl Session<'_> {
    /// Prepares the console for a single command.
    pub fn commence(&mut self) {
        self.console.commence();
    }

    /// Prints why a line is not a command.
    fn report_invalid_line(&mut self, line: &str, mut error: LineError) -> Outcome {
        let tip = error.successor.take();
        let is_masked = self.console.masks_line();
        if is_masked && let Err(masked) = parse(&redact_every_word(line)) {
            error = masked;
        }

        // Programs that parse standard output expect only JSON there.
        let is_shown = !self.console.prints_only_answers();
        if is_shown {
            // The output of a script is often logged.
            let is_script = self.console.has_diagnostics()
                && !self.console.has_person()
                && !self.console.expects_the_original();
            let text = if is_script { &without_quoted_secrets(&error.text, line) } else { &error.text };
            self.console.print(&split_triggers_in_tip(self.console, text, tip.as_deref()));
        }

        let summary = error.summary(line);
        self.console.blame(&summary.message);
        self.result.error = Some(summary);
        if let Some(tip) = tip
            && (is_masked || !is_shown)
        {
            self.console.hint(&tip);
        }
        Outcome::Failed
    }

    /// Prints why a command failed.
    pub fn fail(&mut self, why: Failure) -> Outcome {
        tracing::warn!("command failed: {}", escaped(&why.0));
        self.result.fail(ErrorKind::Execution, &format!("the command failed: {}", escaped(&why.0)));
        self.console.print(&text(&Err(why)));
        Outcome::Failed
    }

    /// Runs a command on a cluster, and prints its response.
    pub fn run_command(&mut self, cluster: Option<&str>, command: Command) -> Outcome {
        // A command that names two clusters starts on the first.
        let own = command.clusters().into_iter().next().flatten();
        let answer = self.choose(own.as_deref().or(cluster)).and_then(|()| command.run(self));
        match answer {
            Ok(answer) => self.console.print(&answer),
            Err(why) => return self.fail(why),
        }
        Outcome::Done
    }
}

/// Returns a usage error whose tip does not trigger a script that drives the terminal.
fn split_triggers_in_tip(console: &dyn Console, text: &str, tip: Option<&str>) -> String {
    let tip = tip.filter(|_| console.expects_the_original() && console.has_diagnostics());
    tip.map_or_else(
        || text.to_owned(),
        |tip| text.replace(tip, &split_trigger_words(tip, &[PASSWORD_PROMPT])),
    )
}

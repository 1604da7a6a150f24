//! Runs one command, and reports its failure with advice.

use std::borrow::Cow;

use super::advice::advice;
use super::failure_summary::summarize_failure;
use super::password::PASSWORD;
use super::session::NOTHING_CHANGED;
use super::{COMMANDS, Command, Outcome, Session, Stop};
use crate::command::{PROMPTED, UsageError};
use crate::outcome::ErrorKind;

impl Session<'_> {
    /// Runs a command with its arguments, prints any failure that has not been printed yet, and returns the outcome.
    pub fn run(&mut self, command: &Command, arguments: &str) -> Outcome {
        let name = command.name;
        let arguments = &*self.with_password_prompt(command, arguments);
        let stop = match COMMANDS.read(command, arguments) {
            Ok(action) => action.run(self).err(),
            Err(usage) => {
                self.console.print(&format!("{name} failed: {usage}\nSyntax: {}\n", command.syntax()));
                self.fail(ErrorKind::Usage, &format!("{name} failed: {usage}"));
                return Outcome::Failed;
            }
        };
        let Some(stop) = stop else { return Outcome::Done };
        self.console.print(&stop.text(name));
        let outcome = self.tally.refine(stop.outcome(), &self.scope());
        for line in summarize_failure(name, &stop, outcome, &self.tally) {
            self.fail(ErrorKind::Execution, &line);
        }
        if matches!(stop, Stop::Unchanged) {
            self.console.hint(NOTHING_CHANGED);
        }
        if let Some(advice) = advice(self, command, arguments) {
            self.console.hint(&advice);
        }
        if let Some(remark) = self.remark.take() {
            self.console.hint(&remark);
        }
        outcome
    }

    /// Explains how to leave limited commands mode, if the session has started in it.
    pub fn hint_at_limited_mode(&mut self) {
        if let Some(advice) = super::advice::for_limited_server(self) {
            self.console.hint(&advice);
        }
    }

    /// Appends `-hpswd` to the arguments if only the password is missing and a person is typing.
    fn with_password_prompt<'l>(&self, command: &Command, arguments: &'l str) -> Cow<'l, str> {
        match COMMANDS.read(command, arguments) {
            Err(UsageError::Missing(what)) if what == PASSWORD.what && self.console.has_person() => {
                format!("{arguments} {PROMPTED}").into()
            }
            Ok(_) | Err(_) => arguments.into(),
        }
    }
}

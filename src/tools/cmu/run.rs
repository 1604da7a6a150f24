//! Runs one command of the management console. If the command fails, this module prints the error, and then *advice*
//! on what to do next.
//!
//! A *person* is a human who types at the terminal, as opposed to a script or a program such as expect.

use std::borrow::Cow;

use super::advice::{for_limited_server, missing_type, show_advice};
use super::arguments::password::PASSWORD;
use super::commands::sync_key;
use super::failure_summary::summarize_failure;
use super::faulty_line::Explanation;
use super::session::{NOTHING_CHANGED, RunningCommand};
use super::{COMMANDS, Command, Outcome, Session, Stop};
use crate::tools::Bearing;
use crate::tools::grammar::{PROMPTED, ParsedArgs, UsageError};
use crate::tools::outcome::ErrorKind;
use crate::tools::sdk3::{NameError, Typed};
use protocol::Secret;

impl Session<'_> {
    /// Runs a command with its arguments, prints any failure that has not been printed yet, and returns the outcome.
    pub fn run(&mut self, command: &Command, arguments: &str) -> Outcome {
        // The span omits the arguments, because they may contain a password.
        let _span = tracing::debug_span!("command", name = %command.name).entered();
        tracing::debug!("started");

        // Only consecutive `syncKey` lines reuse the servers' user lists. Any other command may change users, or reveal
        // that another client has changed them.
        if command.name != sync_key::COMMAND.name {
            self.recent_users.forget();
        }
        let arguments = &*self.with_password_prompt(command, arguments);
        // `read` parses the arguments, and returns the command's action, ready to run.
        let action = match COMMANDS.read(command, arguments) {
            Ok(action) => action,
            Err(usage) => {
                return self.reject(Explanation::of_usage(self.console, command, arguments, &usage));
            }
        };
        match self.with_handles(command, arguments) {
            Ok(None) => {}
            Ok(Some(resolved)) => return self.run(command, &resolved),
            Err(unresolved) => {
                if matches!(unresolved, NameError::NoKey(_)) && action.is_needless_without_key() {
                    self.result.bearing = Bearing::Nothing;
                }
                return self.report_stop(command.name, &Stop::failed(unresolved));
            }
        }

        self.running = Some(RunningCommand {
            name: command.name,
            arguments: Secret::new(arguments.to_owned()),
            intent: command.intent_with(arguments),
            is_advised: false,
            unchecked_access: command.permission.map(|permission| permission.access),
        });

        let outcome = match action.run(self) {
            Ok(()) => Outcome::Done,
            Err(stop) => self.report_stop(command.name, &stop),
        };
        self.running = None;
        outcome
    }

    /// Returns the arguments with a handle in place of each label, or `None` if they have no label.
    fn with_handles(&mut self, command: &Command, arguments: &str) -> Result<Option<String>, NameError> {
        let parsed =
            ParsedArgs::read(COMMANDS.layout, command.arguments, arguments).map_err(|it| it.to_string())?;
        let typed = Typed { arguments, parsed };
        if !typed.has_labels() {
            return Ok(None);
        }
        let scope = self.scope();
        self.reconnect(&scope);
        typed.resolve(&mut self.core, &scope, None)
    }

    /// Explains how to leave limited commands mode, if the session has started in it. A server is in that mode while it
    /// is connected, but has not proved that it belongs to the cluster.
    pub fn hint_at_limited_mode(&mut self) {
        if let Some(advice) = for_limited_server(self) {
            self.console.hint(&advice);
        }
    }

    /// If only the password is missing and a person is typing, appends `-hpswd`, which makes the command prompt for it.
    fn with_password_prompt<'l>(&self, command: &Command, arguments: &'l str) -> Cow<'l, str> {
        let may_prompt = self.console.audience().is_person() && missing_type(command, arguments).is_none();
        match COMMANDS.read(command, arguments) {
            Err(UsageError::Missing(what)) if what == PASSWORD.what && may_prompt => {
                format!("{arguments} {PROMPTED}").into()
            }
            Ok(_) | Err(_) => arguments.into(),
        }
    }

    /// Reports why a command has stopped, and returns its outcome. The reason is usually a failure, but may also be
    /// `quit` or a declined confirmation.
    fn report_stop(&mut self, name: &str, stop: &Stop) -> Outcome {
        self.console.print(&stop.text(name));
        // The tally has each server's result, and so can tell a plain failure from a partial success, for example.
        let outcome = self.tally.refine(stop, &self.scope());
        // After Ignore, the operator has chosen to make the change without some servers.
        if outcome == Outcome::Partial && self.tally.was_ignored() {
            self.result.bearing = Bearing::Nothing;
        }
        let kind =
            if matches!(stop, Stop::MissedMembers) { ErrorKind::MissedMembers } else { ErrorKind::Execution };
        for line in summarize_failure(name, stop, outcome, &self.tally) {
            self.fail(kind, &line);
        }

        if matches!(stop, Stop::Unchanged) {
            self.console.hint(NOTHING_CHANGED);
        }
        let has_shown_advice = self.running.as_ref().is_some_and(|running| running.is_advised);
        if !has_shown_advice {
            show_advice(self);
        }
        outcome
    }
}

//! Runs one command line of `key_mgmt_util` (KMU), reports any failure, and logs the command.

use zeroize::Zeroizing;

use super::advice::advice;
use super::commands::help::{list, page};
use super::failure_summary::summarize_failure;
use super::{Action, COMMANDS, Command, Session};
use crate::tools::grammar::{ParsedArgs, UsageError, split};
use crate::tools::outcome::{ErrorKind, Outcome};
use crate::tools::sdk3::{NameError, Typed, UserList};
use crate::tools::{Bearing, Intent, Restrictions};
use crate::ui::{redact_complete_line, redact_every_word};

/// Runs a line. An unknown command prints the list of commands, and invalid arguments print the command's help page.
pub(crate) fn run_line(session: &mut Session<'_>, line: &str, restrictions: &Restrictions) -> Outcome {
    let outcome = run(session, line, restrictions);
    if session.log.is_on()
        && let Some((word, arguments)) = split(line)
        && let Ok(command) = COMMANDS.find(word)
    {
        let line = format!("Command:  {}", redact_complete_line(|line| COMMANDS.redact(line), line));
        // The log also names the users whose IDs are among the arguments. They are looked up on the first node.
        let ids = COMMANDS.user_ids(command, arguments);
        let first_node = 0;
        session.log_command(command.name, &line, outcome, (first_node, &ids));
    }
    outcome
}

fn run(session: &mut Session<'_>, line: &str, restrictions: &Restrictions) -> Outcome {
    let Some((word, arguments)) = split(line) else { return Outcome::Done };
    let command = match COMMANDS.find(word) {
        Ok(command) => command,
        Err(unknown) => {
            session.result.bearing = Bearing::of_stray_line(line);
            // AWS's KMU prints only the list of commands, so a log would not show what went wrong. This tool also
            // quotes the line, and masks every word of it if the whole line may be a password.
            let line = line.trim_ascii();
            let line = if session.console.status().is_masked {
                redact_every_word(line)
            } else {
                COMMANDS.redact(line)
            };
            // A pager would hide the error, and swallow what is pasted next.
            session.console.print(&format!("\n\tError: Unknown command: {line}\n{}", list()));
            session.fail(ErrorKind::UnknownCommand, &unknown.without_word());
            return Outcome::Failed;
        }
    };

    let _span = tracing::debug_span!("command", name = %command.name).entered();
    tracing::debug!("started");
    session.refused = None;
    session.id_from_file = None;
    let action = COMMANDS.read(command, arguments);
    // A request for help arrives as a usage error, but is no failure.
    if matches!(action, Err(UsageError::Asked)) {
        session.print(&page(command));
        return Outcome::Done;
    }

    let intent = command.intent_with(arguments);
    session.result.bearing = intent.bearing();
    match (action, restrictions.permit(intent.step())) {
        (Ok(action), Ok(permit)) => {
            session.cluster.set_permit(permit);
            return run_action(session, command, arguments, action);
        }
        (Ok(_), Err(reason)) => {
            session.print(&format!("\n\tError: {reason}\n"));
            session.fail(ErrorKind::Withheld, &format!("{} failed: {reason}", command.name));
        }
        (Err(usage), _) => report_usage(session, command, arguments, &usage),
    }
    Outcome::Failed
}

fn run_action(
    session: &mut Session<'_>,
    command: &Command,
    arguments: &str,
    action: Box<dyn Action>,
) -> Outcome {
    // A command without a permission, such as `help`, contacts no HSM, and must not wait for a reconnection.
    if command.permission.is_some() {
        session.reconnect();
    }
    let (arguments, action) = match with_numbers(session, command, arguments) {
        Ok(None) => (Zeroizing::new(arguments.to_owned()), action),
        Ok(Some(resolved)) => resolved,
        Err(reason) => {
            session.print(&format!("\n\tError: {reason}\n"));
            session.fail(ErrorKind::Execution, &format!("{} failed: {reason}", command.name));
            return Outcome::Failed;
        }
    };
    let stop = match action.run(session) {
        Ok(text) => {
            session.console.list(&text);
            return Outcome::Done;
        }
        Err(stop) => stop,
    };

    let summary = summarize_failure(command.name, session, &stop);
    let outcome = stop.outcome();
    session.print(&stop.into_text());
    if outcome == Outcome::Failed {
        session.fail(ErrorKind::Execution, &summary);
    }
    if let Some(advice) = advice(session, command, &arguments) {
        session.console.hint(&advice);
    }
    outcome
}

/// A command's arguments, which may have a password, and its action.
type Resolved = (Zeroizing<String>, Box<dyn Action>);

/// Returns the command with numbers in place of the labels of keys and the names of users, or `None` if it has neither.
fn with_numbers(
    session: &mut Session<'_>,
    command: &Command,
    arguments: &str,
) -> Result<Option<Resolved>, NameError> {
    let parsed =
        ParsedArgs::read(COMMANDS.layout, command.arguments, arguments).map_err(|it| it.to_string())?;
    let nodes = session.node_numbers();
    let typed = Typed { arguments, parsed };
    let users = if command.intent == Intent::Read { UserList::Filter } else { UserList::Recipients };
    let Some(resolved) = typed.resolve(&mut session.core, &nodes, Some(users))? else { return Ok(None) };
    let action = COMMANDS.read(command, &resolved).map_err(|usage| usage.to_string())?;
    Ok(Some((resolved.into(), action)))
}

fn report_usage(session: &mut Session<'_>, command: &Command, arguments: &str, usage: &UsageError) {
    session.print(&format!("\n\tError: {usage}\n"));
    session.fail(ErrorKind::Usage, &format!("{} failed: {usage}", command.name));
    session.print(&page(command));
    if let Some(hint) = command.usage_hint(arguments, usage, session.secret_word()) {
        session.console.hint(&hint);
    }
}

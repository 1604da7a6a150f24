//! The failure messages that all commands share.

use std::fmt::Display;

use super::Session;
use client::cluster::Server;

/// A function that takes a command's name and the server on which it failed, and formats the line that names the
/// server. AWS's wording differs from command to command.
pub(super) type FailureContext = fn(&str, &Server) -> String;

/// Returns a line such as `listUsers failed on server 0(10.0.0.1)`.
pub(super) fn default_context(command: &str, server: &Server) -> String {
    format!("{command} failed on {server}")
}

/// Prints why a command failed and, in global mode, on which server.
pub(super) fn print_failure(session: &mut Session<'_>, command: &str, number: usize, failure: &impl Display) {
    let text = failure_lines(command, default_context, session.server_to_name(number), failure);
    session.console.print(&text);
}

/// Formats the reason why a command failed, and the server if one is given.
pub(super) fn failure_lines(
    command: &str,
    context: FailureContext,
    server: Option<&Server>,
    failure: &impl Display,
) -> String {
    let location = server.map(|server| format!("{}\n", context(command, server)));
    format!("{command} failed: {failure}\n{}", location.unwrap_or_default())
}

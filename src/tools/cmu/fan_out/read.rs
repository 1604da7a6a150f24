//! Runs a command that sends one operation to every server and makes no persistent change.
//!
//! No dry run is needed, because a failure on one server does not affect the others. The command takes one round trip,
//! however many servers there are. The servers *in scope* are all servers, or in server mode the selected one.

use super::report::{Report, Responses};
use crate::tools::cmu::{Session, Stop};
use client::cluster::{PreparedRequest, Server};
use protocol::Operation;

/// Sends the operation to every server in scope, and prints each response or failure in server order.
pub(in crate::tools::cmu) fn read_and_print<O: Operation>(
    session: &mut Session<'_>,
    command: &'static str,
    operation: O,
    show: impl Fn(&Server, O::Reply) -> String,
) -> Result<(), Stop> {
    let responses = send_to_all(session, operation)?;
    print_responses(session, command, responses, show)
}

/// Prints each response or failure in server order.
pub(in crate::tools::cmu) fn print_responses<R>(
    session: &mut Session<'_>,
    command: &'static str,
    responses: Responses<R>,
    show: impl Fn(&Server, R) -> String,
) -> Result<(), Stop> {
    let report = Report { name: command, separator: "", file: None };
    report.show(session, responses, |server, reply| Ok(show(server, reply)))
}

/// Sends the operation to all servers in scope, after reconnecting any that have lost their connection.
pub(in crate::tools::cmu) fn send_to_all<O: Operation>(
    session: &mut Session<'_>,
    operation: O,
) -> Result<Responses<O::Reply>, Stop> {
    let request = PreparedRequest::new(operation)?;
    let scope = session.scope();
    session.reconnect(&scope);
    let responses = session.execute(&scope, &request);
    Ok(scope.into_iter().zip(responses).collect())
}

/// Applies `filter` to each successful response, and records the filtered response as the server's result, so that
/// `--output json` shows the same subset as the text.
pub(in crate::tools::cmu) fn filter_responses<O: Operation>(
    session: &mut Session<'_>,
    mut responses: Responses<O::Reply>,
    filter: impl Fn(&mut O::Reply),
) -> Responses<O::Reply> {
    for (number, response) in &mut responses {
        if let Ok(reply) = response {
            filter(reply);
            session.tally.done::<O>(*number, reply);
        }
    }
    responses
}

/// Returns a function that formats the success line, which names the server in global mode.
pub(in crate::tools::cmu) fn success_formatter(
    session: &Session<'_>,
    command: &str,
) -> impl Fn(&Server) -> String + use<> {
    let command = command.to_owned();
    let is_global = session.pinned.is_none();
    move |server| {
        if is_global { format!("{command} success on {server}\n") } else { format!("{command} success\n") }
    }
}

//! Runs a command that sends one operation to every server and makes no persistent change.
//!
//! No dry run is needed, because a failure on one server does not affect the others. The command takes one round trip,
//! however many servers there are.

use super::failure::{failure_lines, usual_context};
use super::{Session, Stop};
use client::cluster::{Answer, Question, Server};
use protocol::Operation;

/// Sends the operation to every server in scope, and prints each response or failure in server order.
pub(super) fn read<O: Operation>(
    session: &mut Session<'_>,
    command: &str,
    operation: O,
    show: impl Fn(&Server, O::Reply) -> String,
) -> Result<(), Stop> {
    let answers = ask_all(session, operation)?;
    list(session, command, answers, show)
}

/// Prints each response or failure in server order.
pub(super) fn list<R>(
    session: &mut Session<'_>,
    command: &str,
    answers: Answers<R>,
    show: impl Fn(&Server, R) -> String,
) -> Result<(), Stop> {
    let (mut result, mut text) = (Ok(()), String::new());
    for (number, answer) in answers {
        match (answer, session.server(number)) {
            (Ok(reply), Some(server)) => text.push_str(&show(server, reply)),
            (Ok(_), None) => {}
            (Err(failure), _) => {
                text.push_str(&failure_lines(command, usual_context, session.place(number), &failure));
                result = Err(Stop::Servers);
            }
        }
    }
    session.console.list(&text);
    result
}

/// The responses of the servers in scope, each with its server's number.
pub(super) type Answers<R> = Vec<(usize, Answer<R>)>;

/// Sends the operation to all servers in scope, after reconnecting any that have lost their connection.
pub(super) fn ask_all<O: Operation>(
    session: &mut Session<'_>,
    operation: O,
) -> Result<Answers<O::Reply>, Stop> {
    let question = Question::new(operation)?;
    let scope = session.scope();
    session.reconnect(&scope);
    let answers = session.perform(&scope, &question);
    Ok(scope.into_iter().zip(answers).collect())
}

/// Filters each response in place, so that `--output json` shows the same subset as the text.
pub(super) fn keep_some<O: Operation>(
    session: &mut Session<'_>,
    mut answers: Answers<O::Reply>,
    keep: impl Fn(&mut O::Reply),
) -> Answers<O::Reply> {
    for (number, answer) in &mut answers {
        if let Ok(reply) = answer {
            keep(reply);
            session.tally.done::<O>(*number, reply);
        }
    }
    answers
}

/// Returns a function that formats the success line, which names the server in global mode.
pub(super) fn success(session: &Session<'_>, command: &str) -> impl Fn(&Server) -> String + use<> {
    let (command, is_global) = (command.to_owned(), session.pinned.is_none());
    move |server| {
        if is_global { format!("{command} success on {server}\n") } else { format!("{command} success\n") }
    }
}

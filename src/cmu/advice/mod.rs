//! Advice after a failure. The original leaves that to its guide.
//!
//! [`refusals`] has each refusal of an HSM with its way out. Some of them depend on what the HSMs hold, and these are
//! asked for it: only questions that change nothing and that the same person could ask by a command. Nobody logs in for
//! it, so it never costs a try.

mod account;
mod approvals;
mod asked;
mod owner;
mod refusals;
mod sharing;

pub(super) use self::owner::of_scope;

use self::asked::Asked;
use self::refusals::{WayOut, way_out};
use super::{Command, Row, Session};
use client::cluster::Failure;
use protocol::Operation;

/// Names the way out of the failure that has just been printed; `None` if the text says it already.
pub(super) fn advice(session: &mut Session<'_>, command: &Command, arguments: &str) -> Option<String> {
    // Whoever interrupts does not want to wait for more.
    if session.interrupt.is_raised() {
        return None;
    }
    let asked = Asked::read(command, arguments);
    let Some((failure, servers)) = first_failure(session) else { return of_scope(session) };
    match failure {
        Failure::Refused(refusal) => after(session, &asked, way_out(refusal), &servers),
        Failure::Limited => owner::needed(session, *servers.first()?),
        // The next command connects again by itself.
        Failure::NotReached(_) | Failure::Interrupted | Failure::NoAnswer(_) => None,
    }
}

/// The first server's failure, and the servers that have the same.
fn first_failure(session: &Session<'_>) -> Option<(Failure, Vec<usize>)> {
    let failure = |number: usize| match session.tally.row(number) {
        Some(Row::Failed(failure)) => Some((number, failure)),
        Some(Row::Done(_) | Row::Known(_) | Row::Excused(_) | Row::NotAttempted | Row::Missing(..))
        | None => None,
    };
    let failures: Vec<_> = session.cluster.everywhere().into_iter().filter_map(failure).collect();
    let (_, first) = failures.first()?;
    let same = failures.iter().filter(|(_, failure)| failure == first).map(|(number, _)| *number).collect();
    Some(((*first).clone(), same))
}

fn after(session: &mut Session<'_>, asked: &Asked<'_>, way_out: WayOut, servers: &[usize]) -> Option<String> {
    match way_out {
        WayOut::Said => None,
        WayOut::Line(line) => Some(line.to_owned()),
        WayOut::Help => sharing::obstacle(session, asked, servers)
            .or_else(|| Some(format!("help {} says what it takes", asked.command.name))),
        WayOut::LogIn => Some(account::log_in(asked)),
        WayOut::LogInAsAnother => Some(account::log_in_as_another(session, asked, *servers.first()?)),
        WayOut::Account => account::after_login(session, asked, servers),
        WayOut::User => Some(account::missing(session, asked, servers)),
        WayOut::Sessions => Some(account::close_sessions(session, asked, *servers.first()?)),
        WayOut::Owner => owner::needed(session, *servers.first()?),
        WayOut::Approvals => approvals::needed(session, asked, *servers.first()?),
    }
}

/// The replies of these servers; those that fail are left out. Nothing of it counts as the command's result.
fn replies<O: Operation>(session: &mut Session<'_>, scope: &[usize], operation: O) -> Vec<O::Reply> {
    let answers = session.watched(async |cluster| cluster.read(scope, operation).await);
    answers.into_iter().flatten().filter_map(Result::ok).collect()
}

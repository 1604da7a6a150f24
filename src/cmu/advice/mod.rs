//! Advice after a failure, which AWS's CMU leaves to its user guide.
//!
//! The advice depends on the error, the servers that returned it, and the mode. [`remedy`](mod@remedy) maps each HSM
//! error to a remedy, and [`Steps`](super::steps::Steps) adds the mode changes that the suggested lines need.
//!
//! Some advice depends on the HSMs' contents. It is gathered with read-only requests that the same user could send with
//! a command. It never involves a login, so it cannot use up a login attempt.

mod account;
mod approvals;
mod asked;
mod copying;
mod login;
mod owner;
mod refusals;
mod sharing;

pub(super) use self::owner::of_scope;

use self::asked::Asked;
use self::refusals::{WayOut, way_out};
use super::{Command, Row, Session};
use client::cluster::Failure;

/// Returns advice for the failure that has just been printed, or `None` if the message needs none.
pub(super) fn advice(session: &mut Session<'_>, command: &Command, arguments: &str) -> Option<String> {
    // After Ctrl-C, the user does not want to wait for more requests.
    if session.interrupt.is_raised() {
        return None;
    }
    let asked = Asked::read(command, arguments);
    let Some((failure, servers)) = first_failure(session) else { return of_scope(session) };
    match failure {
        Failure::Refused(refusal) => for_remedy(session, &asked, way_out(refusal), &servers),
        Failure::Limited => owner::needed(session, *servers.first()?),
        // The next command reconnects by itself.
        Failure::NotReached(_) | Failure::Interrupted | Failure::NoAnswer(_) => None,
    }
}

/// Returns the first HSM error, or else the first failure, with all servers that failed in the same way.
fn first_failure(session: &Session<'_>) -> Option<(Failure, Vec<usize>)> {
    let failure = |number: usize| match session.tally.row(number) {
        Some(Row::Failed(failure)) => Some((number, failure)),
        Some(Row::Done(_) | Row::Known(_) | Row::Excused(_) | Row::NotAttempted | Row::Missing(..))
        | None => None,
    };
    let failures: Vec<_> = session.cluster.everywhere().into_iter().filter_map(failure).collect();
    let (_, first) = failures.iter().min_by_key(|(_, failure)| !matches!(failure, Failure::Refused(_)))?;
    let same = failures.iter().filter(|(_, failure)| failure == first).map(|(number, _)| *number).collect();
    Some(((*first).clone(), same))
}

fn for_remedy(
    session: &mut Session<'_>,
    asked: &Asked<'_>,
    way_out: WayOut,
    servers: &[usize],
) -> Option<String> {
    match way_out {
        WayOut::Said => None,
        WayOut::Line(line) => Some(line.to_owned()),
        WayOut::Help => sharing::obstacle(session, asked, servers)
            .or_else(|| Some(format!("help {} describes its arguments", asked.command.name))),
        WayOut::LogIn => Some(login::log_in(session, asked, servers)),
        WayOut::LogInAsAnother => login::log_in_as_another(session, asked, servers),
        WayOut::Account => login::after_login(session, asked, servers),
        WayOut::User => Some(account::missing(session, asked, servers)),
        WayOut::Sessions => account::close_sessions(session, asked, servers),
        WayOut::Key => Some(copying::missing_key(session, asked, servers)),
        WayOut::UsersOfKey => copying::owner_first(session, asked, *servers.first()?),
        WayOut::OtherKey => Some(copying::handle_taken(session)),
        WayOut::Owner => owner::needed(session, *servers.first()?),
        WayOut::Approvals => approvals::needed(session, asked, *servers.first()?),
    }
}

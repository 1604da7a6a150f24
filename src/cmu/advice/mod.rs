//! Advice after a failure. The original leaves that to its guide.
//!
//! Advice follows from the refusal, the servers that gave it, and the mode. [`refusals`] has each refusal of an HSM with
//! its way out, and [`Steps`](super::steps::Steps) adds the changes of mode that its lines need. Some of them depend on what the HSMs hold, and these are
//! asked for it: only questions that change nothing and that the same person could ask by a command. Nobody logs in for
//! it, so it never costs a try.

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

/// The first refusal, or else the first failure, and the servers that have the same.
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

fn after(session: &mut Session<'_>, asked: &Asked<'_>, way_out: WayOut, servers: &[usize]) -> Option<String> {
    match way_out {
        WayOut::Said => None,
        WayOut::Line(line) => Some(line.to_owned()),
        WayOut::Help => sharing::obstacle(session, asked, servers)
            .or_else(|| Some(format!("help {} says what it takes", asked.command.name))),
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

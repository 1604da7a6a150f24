//! Fetches the fingerprints of each server's users and keys.

use std::collections::BTreeMap;

use super::holdings::{Holdings, Name};
use crate::cmu::{Session, Stop};
use client::cluster::{Failure, Question};
use protocol::Refusal;
use protocol::compare::{KeyPrints, PrintKeys, PrintUsers};
use protocol::user::UserType;

/// The contents of several servers.
pub(in crate::cmu) struct Gathered {
    /// The contents of the servers of one clone family, in server order.
    pub(in crate::cmu) holdings: Vec<Holdings>,
    /// The servers that cannot be compared with them, each with the reason.
    pub(in crate::cmu) missing: Vec<(usize, Failure)>,
    /// The logged-in user, if that is a CU. Only this user's keys are compared.
    pub(in crate::cmu) only: Option<Name>,
}

impl Gathered {
    pub(in crate::cmu) fn of(&self, number: usize) -> Option<&Holdings> {
        self.holdings.iter().find(|holdings| holdings.number == number)
    }
}

/// Fetches the contents of these servers concurrently. Servers outside the clone family of `source`, or by default of
/// the majority, cannot be compared.
pub(in crate::cmu) fn gather(
    session: &mut Session<'_>,
    scope: &[usize],
    source: Option<usize>,
) -> Result<Gathered, Stop> {
    session.reconnect(scope);
    let (mut found, mut missing) = (BTreeMap::new(), Vec::new());
    let answers = session.query(scope, &Question::new(PrintUsers)?);
    for (number, answer) in scope.iter().zip(answers) {
        match answer {
            Ok(users) => drop(found.insert(*number, Holdings::new(*number, users))),
            Err(failure) => missing.push((*number, failure)),
        }
    }
    let family = family(&found, source);
    let unrelated: Vec<_> =
        found.values().filter(|one| Some(one.family) != family).map(|one| one.number).collect();
    for number in unrelated {
        found.remove(&number);
        let failure = Failure::Refused(Refusal::MaskedObjectForeign);
        session.tally.failed(number, &failure);
        missing.push((number, failure));
    }
    missing.extend(add_keys(session, &mut found)?);
    missing.sort_by_key(|(number, _)| *number);
    let only = found.values().find(|one| !one.shows_users()).and_then(|one| login(session, one.number));
    if let Some(owner) = &only {
        found.values_mut().for_each(|one| one.keep_keys_of(owner));
    }
    Ok(Gathered { holdings: found.into_values().collect(), missing, only })
}

fn login(session: &Session<'_>, number: usize) -> Option<Name> {
    let who = session.server(number)?.login()?;
    (who.user_type == UserType::Cu).then(|| Name::new(who.user_type, &who.name))
}

/// Returns the source's clone family, or else the one that most servers belong to.
fn family(found: &BTreeMap<usize, Holdings>, source: Option<usize>) -> Option<[u8; 16]> {
    if let Some(source) = source.and_then(|source| found.get(&source)) {
        return Some(source.family);
    }
    let count = |family: [u8; 16]| found.values().filter(|one| one.family == family).count();
    // `max_by_key` returns the last maximum, so reversing breaks a tie in favour of the first server.
    found.values().rev().map(|one| one.family).max_by_key(|family| count(*family))
}

/// Fetches the keys page by page. Servers that fail are removed from `found` and returned.
fn add_keys(
    session: &mut Session<'_>,
    found: &mut BTreeMap<usize, Holdings>,
) -> Result<Vec<(usize, Failure)>, Stop> {
    let scope: Vec<_> = found.keys().copied().collect();
    let after = |page: &KeyPrints| {
        let last = page.keys.last().filter(|_| !page.is_last)?;
        Some(PrintKeys { after: Some(last.handle) })
    };
    let mut failed = Vec::new();
    let answers = session.query_pages(&scope, PrintKeys { after: None }, after)?;
    for (number, answer) in scope.into_iter().zip(answers) {
        match (found.get_mut(&number), answer) {
            (Some(one), Ok(pages)) => {
                for page in pages {
                    one.unordered.extend(page.unordered);
                    one.keys.0.push(page.keys);
                }
            }
            (_, Err(failure)) => {
                found.remove(&number);
                failed.push((number, failure));
            }
            (None, Ok(_)) => {}
        }
    }
    Ok(failed)
}

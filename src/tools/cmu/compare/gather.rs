//! Fetches the fingerprints of each server's users and keys.
//!
//! A fingerprint is a keyed hash, by which values can be compared without being revealed. Its key is shared within a
//! *clone family*: a cluster and the clusters that were created from its backups. So only the servers of one family can
//! be compared.

use std::collections::BTreeMap;

use super::evidence::fetch_evidence;
use super::inventory::{Inventory, Name};
use crate::tools::cmu::advice::steps::current_user;
use crate::tools::cmu::{Session, Stop};
use client::cluster::{PreparedRequest, ServerError, ServerResult};
use protocol::Refusal;
use protocol::compare::{KeyFingerprints, PrintKeys, PrintUsers};
use protocol::direction::Evidence;
use protocol::user::UserType;

/// The contents of several servers.
pub(in crate::tools::cmu) struct Inventories {
    /// The contents of the servers of one clone family, in server order.
    pub(in crate::tools::cmu) compared: Vec<Inventory>,
    /// The contents of the other members of the source's cluster, if the comparison has another cluster, too. They only
    /// show whether the source is behind.
    pub(super) fellows: Vec<Inventory>,
    /// The servers that were not compared, each with the reason.
    pub(in crate::tools::cmu) missing: Vec<(usize, NotCompared)>,
    /// The logged-in user, if that is a CU. Only this user's keys are compared.
    pub(in crate::tools::cmu) crypto_user: Option<Name>,
    /// What the members of the servers' clusters remember of the users and keys that differ.
    pub(in crate::tools::cmu) evidence: Evidence,
}

/// The reason why a server was not compared.
#[derive(Debug, thiserror::Error)]
pub(in crate::tools::cmu) enum NotCompared {
    /// The server has failed, or belongs to another clone family.
    #[error(transparent)]
    Failed(#[from] ServerError),
    /// The keys of `owner` are compared, but the server shows only the keys of `login`, who is another CU.
    #[error(
        "{login} is logged in there, but {owner} on server {owners_server}; log in as the same CU on both, or as a CO"
    )]
    OtherCryptoUser { login: Name, owner: Name, owners_server: usize },
}

impl Inventories {
    /// Returns the contents of a server, or `None` if it was not compared.
    pub(in crate::tools::cmu) fn of(&self, number: usize) -> Option<&Inventory> {
        self.compared.iter().find(|inventory| inventory.number == number)
    }
}

/// Fetches the contents of the servers in `scope` concurrently. Only the clone family of `source` is compared. Without
/// a source, that is the family with the most servers.
pub(in crate::tools::cmu) fn fetch_inventories(
    session: &mut Session<'_>,
    scope: &[usize],
    source: Option<usize>,
) -> Result<Inventories, Stop> {
    session.reconnect(scope);
    let mut found = BTreeMap::new();
    let mut missing = Vec::new();
    let responses = session.query(scope, &PreparedRequest::new(PrintUsers)?);
    for (number, response) in scope.iter().zip(responses) {
        match response {
            Ok(users) => drop(found.insert(*number, Inventory::new(*number, users))),
            Err(failure) => missing.push((*number, failure)),
        }
    }

    let family = family_to_compare(&found, source);
    let unrelated: Vec<_> = found
        .values()
        .filter(|inventory| Some(inventory.family) != family)
        .map(|inventory| inventory.number)
        .collect();
    for number in unrelated {
        found.remove(&number);
        // This is the error with which the server would refuse a copy from the compared family.
        let failure = ServerError::Refused(Refusal::MaskedObjectForeign);
        session.tally.failed(number, &failure);
        missing.push((number, failure));
    }

    missing.extend(add_keys(session, &mut found)?);

    let mut inventories = Inventories {
        compared: found.into_values().collect(),
        missing: missing.into_iter().map(|(number, failure)| (number, failure.into())).collect(),
        fellows: Vec::new(),
        crypto_user: None,
        evidence: Evidence::default(),
    };
    limit_to_one_crypto_user(session, &mut inventories, source);
    inventories.fellows = fetch_fellows(session, scope, source, inventories.crypto_user.as_ref())?;
    let (evidence, failures) = fetch_evidence(session, &inventories.compared, &inventories.fellows)?;
    inventories.evidence = evidence;
    for (number, failure) in failures {
        session.tally.failed(number, &failure);
        inventories.compared.retain(|inventory| inventory.number != number);
        inventories.missing.push((number, failure.into()));
    }
    inventories.missing.sort_by_key(|(number, _)| *number);
    Ok(inventories)
}

/// Fetches the contents of the members of the source's cluster that are outside `scope`, if `scope` has a server of
/// another cluster. The command does not address these members, so their failures and injected faults do not count.
fn fetch_fellows(
    session: &mut Session<'_>,
    scope: &[usize],
    source: Option<usize>,
    crypto_user: Option<&Name>,
) -> Result<Vec<Inventory>, Stop> {
    let has_source = |members: &Vec<usize>| source.is_some_and(|source| members.contains(&source));
    let mut members = session.clusters().into_iter().find(has_source).unwrap_or_default();
    if scope.iter().all(|number| members.contains(number)) {
        return Ok(Vec::new());
    }
    members.retain(|number| !scope.contains(number) && current_user(session, *number).is_some());

    let (members, users): (Vec<_>, Vec<_>) =
        session.replies_without_fault_count(&members, PrintUsers).into_iter().unzip();
    let first = PrintKeys { after: None };
    let keys =
        session.without_fault_count(async |cluster| cluster.read_pages(&members, first, next_page).await)?;
    let inventory = |((number, users), pages): ((_, _), ServerResult<_>)| {
        let mut inventory = Inventory::new(number, users);
        inventory.add_keys(pages.ok()?);
        if let Some(owner) = crypto_user {
            inventory.keep_keys_of(owner);
        }
        Some(inventory)
    };
    Ok(members.into_iter().zip(users).zip(keys).filter_map(inventory).collect())
}

/// A CU sees only their own keys. If a CU is logged in on any server, the comparison is limited to that CU's keys on
/// all servers, even on those where a CO is logged in. Among several CUs, the source's CU is chosen, or else the first.
/// A server on which another CU is logged in would seem to lack all those keys, so that server is not compared.
fn limit_to_one_crypto_user(session: &mut Session<'_>, inventories: &mut Inventories, source: Option<usize>) {
    let logins: Vec<(usize, Name)> = inventories
        .compared
        .iter()
        .filter(|inventory| !inventory.shows_users())
        .filter_map(|inventory| Some((inventory.number, logged_in_crypto_user(session, inventory.number)?)))
        .collect();
    let on_source = logins.iter().find(|(number, _)| Some(*number) == source);
    let Some((owners_server, owner)) = on_source.or(logins.first()).cloned() else { return };

    for (number, login) in logins.into_iter().filter(|(_, login)| *login != owner) {
        let reason = NotCompared::OtherCryptoUser { login, owner: owner.clone(), owners_server };
        session.tally.left_out(number, &reason.to_string());
        inventories.compared.retain(|inventory| inventory.number != number);
        inventories.missing.push((number, reason));
    }

    for inventory in &mut inventories.compared {
        inventory.keep_keys_of(&owner);
    }
    inventories.crypto_user = Some(owner);
}

/// Returns the user who is logged in on a server, if that is a CU.
pub(in crate::tools::cmu) fn logged_in_crypto_user(session: &Session<'_>, number: usize) -> Option<Name> {
    let who = session.server(number)?.login()?;
    (who.user_type == UserType::Cu).then(|| Name::new(who.user_type, &who.name))
}

/// Returns the source's clone family, or else the one that most servers belong to.
fn family_to_compare(found: &BTreeMap<usize, Inventory>, source: Option<usize>) -> Option<[u8; 16]> {
    if let Some(source) = source.and_then(|source| found.get(&source)) {
        return Some(source.family);
    }
    let count = |family: [u8; 16]| found.values().filter(|inventory| inventory.family == family).count();
    // `max_by_key` returns the last maximum, so reversing breaks a tie in favour of the first server.
    found.values().rev().map(|inventory| inventory.family).max_by_key(|family| count(*family))
}

/// Fetches the keys page by page. Servers that fail are removed from `found` and returned.
fn add_keys(
    session: &mut Session<'_>,
    found: &mut BTreeMap<usize, Inventory>,
) -> Result<Vec<(usize, ServerError)>, Stop> {
    let scope: Vec<_> = found.keys().copied().collect();
    let mut failed = Vec::new();
    let responses = session.query_pages(&scope, PrintKeys { after: None }, next_page)?;
    for (number, response) in scope.into_iter().zip(responses) {
        match (found.get_mut(&number), response) {
            (Some(inventory), Ok(pages)) => inventory.add_keys(pages),
            (_, Err(failure)) => {
                found.remove(&number);
                failed.push((number, failure));
            }
            (None, Ok(_)) => {}
        }
    }
    Ok(failed)
}

fn next_page(page: &KeyFingerprints) -> Option<PrintKeys> {
    let last = page.keys.last().filter(|_| !page.is_last)?;
    Some(PrintKeys { after: Some(last.handle) })
}

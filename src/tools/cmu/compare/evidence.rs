//! Asks the servers for the past of the users and keys that differ, which tells who is behind.
//!
//! Every member of a compared server's cluster is asked, even if the command does not address it. It may be the only
//! one that knows of a deletion.

use std::collections::BTreeSet;

use super::differing_keys::visit_differing_keys;
use super::inventory::{Inventory, Name};
use crate::tools::cmu::advice::steps::current_user;
use crate::tools::cmu::{Session, Stop};
use client::cluster::ServerError;
use protocol::direction::{Evidence, MAX_RECALLED, Past, RecallPast};

/// Returns the evidence about the `compared` servers, and the failures of those among them that have not responded.
/// `fellows` are the other members of the source's cluster.
///
/// The requests do not count toward an injected fault, because they are sent only if something differs.
pub(super) fn fetch_evidence(
    session: &mut Session<'_>,
    compared: &[Inventory],
    fellows: &[Inventory],
) -> Result<(Evidence, Vec<(usize, ServerError)>), Stop> {
    let is_compared = |number: &usize| compared.iter().any(|inventory| inventory.number == *number);
    let is_fellow = |number: &usize| fellows.iter().any(|inventory| inventory.number == *number);
    // If the compared servers are equal, the only question is whether the source is behind its own cluster.
    let asks_all = fellows.is_empty() || !recall_requests(&Vec::from_iter(compared)).is_empty();
    let mut evidence = Evidence::default();
    let mut failures = Vec::new();
    let mut witnesses = Vec::new();
    for (cluster, members) in session.clusters().into_iter().enumerate() {
        if members.iter().any(is_compared) && (asks_all || members.iter().any(is_fellow)) {
            let can_ask = |number: &usize| is_compared(number) || current_user(session, *number).is_some();
            witnesses.extend(members.into_iter().filter(can_ask).map(|number| (number, cluster)));
        }
    }

    let next = |past: &Past| {
        (!past.remaining.is_empty()).then(|| RecallPast { users: Vec::new(), keys: past.remaining.clone() })
    };
    for request in recall_requests(&Vec::from_iter(compared.iter().chain(fellows))) {
        let scope: Vec<_> = witnesses.iter().map(|(number, _)| *number).collect();
        let responses =
            session.without_fault_count(async |cluster| cluster.read_pages(&scope, request, next).await)?;
        for ((number, cluster), response) in std::mem::take(&mut witnesses).into_iter().zip(responses) {
            match response {
                Ok(pages) => {
                    pages.into_iter().for_each(|past| evidence.add(number, cluster, past));
                    witnesses.push((number, cluster));
                }
                Err(failure) if is_compared(&number) => failures.push((number, failure)),
                Err(_) => {}
            }
        }
    }
    Ok((evidence, failures))
}

/// Returns the requests for the keys that differ, and for all users, since any user may have a share of those keys.
/// There is no request if nothing differs.
#[must_use]
pub fn recall_requests(all: &[&Inventory]) -> Vec<RecallPast> {
    let mut keys = BTreeSet::new();
    visit_differing_keys(all, |_, versions| {
        keys.extend(versions.iter().flatten().map(|key| key.reference()));
    });
    let has_same_users = |[one, next]: &[&Inventory; 2]| {
        let details = |inventory: &'_ Inventory| {
            Vec::from_iter(inventory.users.values().map(|user| user.details.clone()))
        };
        one.users.keys().eq(next.users.keys()) && details(one) == details(next)
    };
    let has_same_certificates = |[one, next]: &[&Inventory; 2]| one.certificates == next.certificates;
    if keys.is_empty() && all.array_windows().all(|pair| has_same_users(pair) && has_same_certificates(pair))
    {
        return Vec::new();
    }

    let names: BTreeSet<&Name> = all.iter().flat_map(|inventory| inventory.users.keys()).collect();
    let mut users = names.into_iter().map(Name::account).peekable();
    let mut keys = keys.into_iter().peekable();
    let mut requests = Vec::new();
    while users.peek().is_some() || keys.peek().is_some() {
        let users = users.by_ref().take(MAX_RECALLED).collect();
        requests.push(RecallPast { users, keys: keys.by_ref().take(MAX_RECALLED).collect() });
    }
    requests
}

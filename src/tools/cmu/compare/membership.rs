//! Gathers the facts for a plan that the comparison of the servers has not given: the console's logins, and the members
//! of the destinations' clusters.

use super::gather::Inventories;
use super::inventory::{Inventory, Name};
use super::plan::{Facts, ListedMember, Membership, UnlistedMember, Wanted};
use super::recent_users::LOOK_UP_TIMEOUT;
use crate::tools::cmu::Session;
use client::cluster::{Peers, Server, authenticated_lives, peers};
use protocol::compare::PrintUsers;
use protocol::direction::{Evidence, Route};

/// Returns all that is needed to plan the copies from `source` to every other compared server.
pub(in crate::tools::cmu) fn gather_facts<'a>(
    session: &mut Session<'_>,
    Inventories { compared, evidence, .. }: &'a Inventories,
    source: &'a Inventory,
    wanted: &Wanted,
) -> Facts<'a> {
    let login_of = |server: &Server| {
        Some((server.number(), server.login().map(|it| Name::new(it.user_type, &it.name))?))
    };
    let mut facts = Facts {
        source,
        compared,
        destinations: compared.iter().map(|it| it.number).filter(|number| *number != source.number).collect(),
        evidence,
        logins: session.cluster.servers().iter().filter_map(login_of).collect(),
        memberships: Default::default(),
    };
    for (destination, successors) in facts.questions(wanted) {
        let route = Route { source: source.number, destination };
        facts.memberships.insert(destination, fetch_membership(session, evidence, route, &successors));
    }
    facts
}

/// Returns the members of the destination's cluster, with the users of those that may have a deleted namesake of one of
/// the source's `successors`.
pub(super) fn fetch_membership(
    session: &mut Session<'_>,
    evidence: &Evidence,
    Route { source, destination }: Route,
    successors: &[Name],
) -> Membership {
    let Peers { listed, unlisted } = members_of(session, evidence, destination);
    let mut membership = Membership::default();
    for number in listed {
        let has_predecessor =
            |name: &Name| evidence.has_predecessor(&name.account(), Route { source, destination: number });
        let is_connected = session.server(number).is_some_and(Server::is_connected);
        let mut users = None;
        if evidence.has_asked(number) && successors.iter().any(has_predecessor) {
            users =
                session.reply_without_fault_count(number, PrintUsers).map(|it| Inventory::new(number, it));
        }
        membership.listed.push(ListedMember { number, is_connected, users });
    }

    let lists = if successors.is_empty() {
        vec![None; unlisted.len()]
    } else {
        session.watched(async |_| authenticated_lives(&unlisted, LOOK_UP_TIMEOUT).await)
    };
    for (dial, lives) in unlisted.into_iter().zip(lists) {
        membership.unlisted.push(UnlistedMember { hostname: dial.hostname, port: dial.port, lives });
    }
    membership
}

/// Returns the members of a server's cluster, including that server.
pub(super) fn members_of(session: &mut Session<'_>, evidence: &Evidence, number: usize) -> Peers {
    let config = session.cluster.addresses();
    let mut members = session.without_fault_count(async |cluster| peers(cluster, &config, number).await);
    // Two clusters behind tunnels can list the same addresses.
    members.listed.retain(|it| !evidence.has_asked(*it) || evidence.are_fellows(*it, number));
    members.listed.push(number);
    members.listed.sort_unstable();
    members
}

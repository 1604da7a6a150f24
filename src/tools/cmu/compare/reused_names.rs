//! Keeps a deleted user from getting the keys of her *successor*, who is a new user of the same name.
//!
//! Keys name their users. So if an HSM has missed the deletion of bob, the old password there opens every key of the
//! new bob that reaches this HSM, by a copy or by replication. Two rules prevent that: a deleted user's name is reused
//! on all members of a cluster or on none, and a successor's keys enter no cluster in which her predecessor remains.

use std::collections::BTreeMap;

use super::inventory::{Inventory, Name};
use super::recent_users::{reused_names_on, users_of_key};
use crate::tools::advice::has_same_credentials;
use crate::tools::cmu::advice::steps::current_user;
use crate::tools::cmu::{Session, Stop};
use client::cluster::{Peers, peers};
use protocol::compare::PrintUsers;
use protocol::direction::{Evidence, RecallPast, Route};
use protocol::key::KeyHandle;

/// A cluster in which `createUser` would be the first to reuse the name of a deleted user.
pub(in crate::tools::cmu) struct Reuse {
    name: Name,
    /// The members that the configuration lists.
    members: Vec<usize>,
    has_unlisted_members: bool,
}

impl Reuse {
    /// Returns the clusters in which a new user must be created on all members or on none.
    pub(in crate::tools::cmu) fn find(session: &mut Session<'_>, name: &Name) -> Vec<Self> {
        if !session.is_lasting || session.pinned.is_some() {
            return Vec::new();
        }
        let evidence = recall_users(session, &session.scope(), std::slice::from_ref(name));
        let clusters = session.clusters().into_iter();
        let witnesses = clusters.filter_map(|members| members.into_iter().find(|it| evidence.has_asked(*it)));
        let reuse = |witness| {
            let Peers { listed, unlisted } = members_of(session, &evidence, witness);
            Self { name: name.clone(), members: listed, has_unlisted_members: !unlisted.is_empty() }
        };
        witnesses.filter(|witness| evidence.is_first_reuse(&name.account(), *witness)).map(reuse).collect()
    }

    /// Fails if the servers that have `accepted` the new user are only a part of the cluster. A member that still has
    /// the deleted user is not among them, because it has refused the name.
    pub(in crate::tools::cmu) fn check(&self, accepted: &[usize]) -> Result<(), Stop> {
        let Self { name, members, has_unlisted_members } = self;
        if !members.iter().any(|member| accepted.contains(member)) {
            return Ok(());
        }
        let way_on = match members.iter().find(|member| !accepted.contains(member)) {
            Some(member) => format!(
                "Server {member} must take part. If it still has the deleted user, complete the deletion: server \
                 {member}, then deleteUser {} {}, then exit",
                name.user_type,
                name.word()
            ),
            None if *has_unlisted_members => {
                "The configuration lacks a member; start the console with --all-members.".to_owned()
            }
            None => return Ok(()),
        };
        let reason =
            format!("{name} was deleted, so that name is reused on all members of a cluster or on none");
        let hint =
            format!("No user was created. {way_on}\nTo bring the same user back instead, use server mode.");
        Err(Stop::failed(reason).with_hint(hint))
    }
}

/// Fails if `syncKey` would hand the key to a deleted user.
pub(in crate::tools::cmu) fn check_users_of_key(
    session: &mut Session<'_>,
    route: Route,
    handle: KeyHandle,
) -> Result<(), Stop> {
    let Some((source, mut names)) = reused_names_on(session, route.source) else { return Ok(()) };
    if names.is_empty() {
        return Ok(());
    }
    // If the source does not show the key, the extraction fails too, and gives the reason.
    let users = users_of_key(session, route.source, handle);
    names.retain(|name| users.contains(name));
    // The same goes for a destination that is down, or on which nobody is logged in.
    if names.is_empty() || current_user(session, route.destination).is_none() {
        return Ok(());
    }

    let evidence = recall_users(session, &[route.source, route.destination], &names);
    let obstacles = find_obstacles(session, &evidence, (&source, route.destination), &names, |_, _| false);
    obstacles
        .into_values()
        .next()
        .map_or(Ok(()), |reason| Err(Stop::failed(format!("Key {handle}: {reason}"))))
}

/// Returns the `successors` on the source whose keys must not enter the cluster of `destination`, each with the
/// reason. `is_planned` tells whether a user will be copied to a server before the keys are.
pub(super) fn find_obstacles(
    session: &mut Session<'_>,
    evidence: &Evidence,
    (source, destination): (&Inventory, usize),
    successors: &[Name],
    is_planned: impl Fn(usize, &Name) -> bool,
) -> BTreeMap<Name, String> {
    let mut obstacles = BTreeMap::new();
    if successors.is_empty() {
        return obstacles;
    }
    for member in members_of(session, evidence, destination).listed {
        let route = Route { source: source.number, destination: member };
        let mut users = None;
        for name in successors.iter().filter(|name| !is_planned(member, name)) {
            let reason = if !evidence.has_asked(member) {
                format!(
                    "server {member} may still have a deleted user {name}, but is down or has no login; repeat the \
                     copy when it answers"
                )
            } else if evidence.has_predecessor(&name.account(), route) {
                let users = users.get_or_insert_with(|| {
                    session.reply_without_fault_count(member, PrintUsers).map(|it| Inventory::new(member, it))
                });
                // Only a CO sees credentials. If they are equal, the deleted user can log in as her successor anyway.
                let copy = format!("syncUser {name} {member}");
                let way_on = match source.details(name).zip(users.as_ref().and_then(|it| it.details(name))) {
                    Some((original, present)) if has_same_credentials(original, present) => continue,
                    Some(_) => format!("first copy the new one: {copy}"),
                    None => format!("let a CO copy the key, or first the new user: {copy}"),
                };
                format!("server {member} still has a deleted user {name}, who would get the key; {way_on}")
            } else {
                continue;
            };
            obstacles.entry(name.clone()).or_insert(reason);
        }
    }
    obstacles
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

/// Returns what the members of the clusters of `servers` remember of these users, as far as they respond.
fn recall_users(session: &mut Session<'_>, servers: &[usize], names: &[Name]) -> Evidence {
    let request = RecallPast { users: names.iter().map(Name::account).collect(), keys: Vec::new() };
    let mut evidence = Evidence::default();
    for (cluster, mut members) in session.clusters().into_iter().enumerate() {
        if members.iter().any(|member| servers.contains(member)) {
            members.retain(|member| current_user(session, *member).is_some());
            for (number, past) in session.replies_without_fault_count(&members, request.clone()) {
                evidence.add(number, cluster, past);
            }
        }
    }
    evidence
}

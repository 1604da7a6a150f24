//! Keeps a deleted user from getting the keys of her *successor*, who is a new user of the same name.
//!
//! Keys name their users. So if an HSM has missed the deletion of bob, the old password there opens every key of the
//! new bob that reaches this HSM, by a copy or by replication. Two rules prevent that: a deleted user's name is reused
//! on all members of a cluster or on none, and a successor's keys enter no cluster in which her predecessor remains.

use super::inventory::Name;
use super::membership::{fetch_membership, members_of};
use super::plan::{Predecessor, find_predecessors};
use super::recent_users::{inspect_key, successors_on, users_of_each};
use crate::tools::advice::{has_newer_credentials, has_same_credentials, key_attribute_changes};
use crate::tools::cmu::advice::steps::{Steps, current_user};
use crate::tools::cmu::{Session, Stop};
use client::cluster::Peers;
use protocol::direction::{Evidence, RecallPast, Route};
use protocol::key::{KeyHandle, ListKeys};
use protocol::right::Right;
use protocol::user::UserType;

/// A cluster in which `createUser` would be the first to reuse the name of a deleted user.
pub(in crate::tools::cmu) struct Reuse {
    name: Name,
    /// The members that the configuration lists.
    pub(in crate::tools::cmu) members: Vec<usize>,
    has_unlisted_members: bool,
}

impl Reuse {
    /// Returns the clusters in which a new user must be created on all members or on none.
    pub(in crate::tools::cmu) fn find(session: &mut Session<'_>, name: &Name) -> Vec<Self> {
        if !session.outlives_run || session.pinned.is_some() {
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
        let hint = format!("No user was created. To bring the same user back, use server mode. {way_on}");
        Err(Stop::failed(reason).with_hint(hint))
    }
}

/// Fails if `deleteUser` in server mode would complete a deletion too late: another member already has a successor with
/// keys. The deletion of a CU ends the shares of her name on all members, and so would end the successor's.
pub(in crate::tools::cmu) fn check_late_deletion(session: &mut Session<'_>, name: &Name) -> Result<(), Stop> {
    let Some(selected) = session.pinned.filter(|_| session.outlives_run && name.user_type == UserType::Cu)
    else {
        return Ok(());
    };
    let evidence = recall_users(session, &[selected], std::slice::from_ref(name));
    let members =
        Vec::from_iter(session.cluster.server_numbers().into_iter().filter(|it| evidence.has_asked(*it)));
    let mut inventories = users_of_each(session, &members);
    let Some(own) = inventories.remove(&selected).and_then(|it| it.details(name).cloned()) else {
        return Ok(());
    };
    for (member, inventory) in inventories {
        let Some(other) = inventory.details(name) else { continue };
        // A clone that has got the successor by `syncUser` knows of no deletion. It only has a later user of that name.
        let is_certain =
            evidence.has_predecessor(&name.account(), Route { source: member, destination: selected });
        let is_successor =
            other.life.identity.stamp > own.life.stamp && (is_certain || !has_same_credentials(other, &own));
        let request = ListKeys { user: inventory.users.get(name).map(|user| user.id), hash: false };
        if is_successor
            && session.reply_without_fault_count(member, request).is_some_and(|it| !it.keys.is_empty())
        {
            // `syncHSM` replaces no newer credentials within a cluster.
            let line = match has_newer_credentials(&own, other) {
                true => format!("syncUser {name} {selected}"),
                false => format!("syncHSM {selected} users"),
            };
            let steps = Steps::new(session).reaching(&[member], line).text();
            let deletion = format!("deleteUser {} {}", name.user_type, name.word());
            let hint = match is_certain {
                true => format!("Replace the deleted user instead: {steps}"),
                false => format!(
                    "If both are one user, delete her outside server mode, with {deletion}. If this server's user was \
                     deleted elsewhere, replace her instead: {steps}"
                ),
            };
            let reason =
                format!("server {member} has a later user {name}, whose keys and shares go by the same name");
            return Err(Stop::failed(reason).with_hint(hint));
        }
    }
    Ok(())
}

/// What `syncKey` must not copy, because a deleted user would get it.
pub(in crate::tools::cmu) struct Withheld {
    pub(in crate::tools::cmu) reason: Predecessor,
    /// If the copy has other changes for a key that the destination has, the shares without which it can be made.
    pub(in crate::tools::cmu) shares: Option<Vec<Right>>,
}

/// Returns what must wait, if the copy of a key would give a successor a key or a share too early.
pub(in crate::tools::cmu) fn obstacle_to_key(
    session: &mut Session<'_>,
    route: Route,
    handle: KeyHandle,
) -> Option<Withheld> {
    // If the source does not show its users or the key, or the destination has no login, the copy fails by itself.
    let (source, mut names) = successors_on(session, route.source, |session, names| {
        let evidence = recall_users(session, &[route.source], names);
        names.iter().filter(|name| evidence.is_successor(&name.account(), route.source)).cloned().collect()
    })?;
    if names.is_empty() || current_user(session, route.destination).is_none() {
        return None;
    }
    let original = inspect_key(session, route.source, handle)?;
    names.retain(|name| original.owner == *name || original.sharees.contains(name));
    if names.is_empty() {
        return None;
    }
    let present = inspect_key(session, route.destination, handle).filter(|it| it.owner == original.owner);
    names.retain(|name| present.as_ref().is_none_or(|it| it.owner != *name && !it.sharees.contains(name)));
    if names.is_empty() {
        return None;
    }

    let evidence = recall_users(session, &[route.source, route.destination], &names);
    let membership = fetch_membership(session, &evidence, route, &names);
    let predecessors = find_predecessors(&evidence, &source, &membership, &names, |_, _| false);
    let has_other_changes = present.is_some_and(|present| {
        present.sharees.iter().any(|name| !original.sharees.contains(name))
            || !key_attribute_changes(&present.version, &original.version).is_empty()
    });
    let shares = has_other_changes.then(|| predecessors.keys().map(Name::share).collect());
    Some(Withheld { reason: predecessors.into_values().next()?, shares })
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

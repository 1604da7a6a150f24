//! Keeps the keys of a *successor*, who is a new user with a deleted user's name, out of a cluster in which that deleted
//! user remains.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Conflict, Draft, Facts, Inventory, Items, ListedMember, Membership, Name, Predecessor, Presence,
    SkipReason, UnlistedMember,
};
use crate::tools::advice::has_same_credentials;
use protocol::direction::{Evidence, Route};
use protocol::key::KeyHandle;

/// A draft has looked only at its own destination. But keys replicate, so the other members of that cluster count too.
pub(super) fn withhold_keys(facts: &Facts<'_>, drafts: &mut [Draft]) {
    let reused = reused_names(facts);
    if reused.is_empty() {
        return;
    }
    let mut copied_users = BTreeSet::new();
    for draft in drafts.iter() {
        copied_users.extend(draft.users.iter().map(|user| (draft.destination(), user.name.clone())));
    }
    let is_copied = |member, name: &Name| copied_users.contains(&(member, name.clone()));

    for draft in drafts {
        let Some(membership) = facts.memberships.get(&draft.destination()) else { continue };
        let successors = with_planned_keys(facts.source, &reused, draft);
        let predecessors =
            find_predecessors(facts.evidence, facts.source, membership, &successors, is_copied);

        let mut withheld = BTreeMap::<&Predecessor, Vec<KeyHandle>>::new();
        draft.keys.retain(|key| {
            let predecessor = users_of(facts.source, key.handle).find_map(|name| predecessors.get(name));
            let Some(predecessor) = predecessor else { return true };
            withheld.entry(predecessor).or_default().push(key.handle);
            false
        });
        for (predecessor, handles) in withheld {
            draft
                .skip(Items::Keys(handles), SkipReason::Conflict(Conflict::Predecessor(predecessor.clone())));
        }
        draft.remainder.namesakes.extend(predecessors.into_keys());
    }
}

/// Returns the source's users who are successors.
pub(super) fn reused_names<'a>(facts: &Facts<'a>) -> BTreeSet<&'a Name> {
    let is_successor = |name: &&Name| facts.evidence.is_successor(&name.account(), facts.source.number);
    facts.source.users.keys().filter(is_successor).collect()
}

/// Returns those of the `successors` who own or share a key that the draft copies.
pub(super) fn with_planned_keys(
    source: &Inventory,
    successors: &BTreeSet<&Name>,
    draft: &Draft,
) -> Vec<Name> {
    let users = draft.keys.iter().flat_map(|key| users_of(source, key.handle));
    BTreeSet::from_iter(users.filter(|name| successors.contains(name))).into_iter().cloned().collect()
}

/// Returns the `successors` on the source whose keys must not enter a cluster, each with the first member that stands in
/// the way. `is_copied` tells whether a user will be copied to a server before the keys are.
pub(in crate::tools::cmu::compare) fn find_predecessors(
    evidence: &Evidence,
    source: &Inventory,
    Membership { listed, unlisted }: &Membership,
    successors: &[Name],
    is_copied: impl Fn(usize, &Name) -> bool,
) -> BTreeMap<Name, Predecessor> {
    let on_listed = |name: &Name| {
        listed.iter().filter(|member| !is_copied(member.number, name)).find_map(|member| {
            let presence = presence_on(evidence, source, member, name)?;
            Some(Predecessor::Listed { member: member.number, presence, name: name.clone() })
        })
    };
    // Anybody may list an HSM's users, but only a login shows which of two namesakes it has.
    let on_unlisted = |name: &Name| {
        let may_have_name =
            |member: &&UnlistedMember| member.users.as_ref().is_none_or(|it| it.contains(name));
        let UnlistedMember { hostname, port, .. } = unlisted.iter().find(may_have_name)?;
        Some(Predecessor::Unlisted { hostname: hostname.clone(), port: *port, name: name.clone() })
    };
    let with_predecessor = |name: &Name| Some((name.clone(), on_listed(name).or_else(|| on_unlisted(name))?));
    successors.iter().filter_map(with_predecessor).collect()
}

/// Returns what is known of the predecessor of the source's user `name`, or `None` if the member may get her keys.
fn presence_on(
    evidence: &Evidence,
    source: &Inventory,
    member: &ListedMember,
    name: &Name,
) -> Option<Presence> {
    if !evidence.has_asked(member.number) {
        return Some(if member.is_connected { Presence::NoLogin } else { Presence::NoResponse });
    }
    if !evidence.has_predecessor(&name.account(), Route { source: source.number, destination: member.number })
    {
        return None;
    }
    // Only a CO sees credentials. If they are equal, the deleted user can log in as her successor anyway.
    match source.details(name).zip(member.users.as_ref().and_then(|users| users.details(name))) {
        Some((original, present)) if has_same_credentials(original, present) => None,
        Some(_) => Some(Presence::OtherCredentials),
        None => Some(Presence::HiddenCredentials),
    }
}

/// Returns the owner of one of the source's keys, and then the users with whom it is shared.
fn users_of(source: &Inventory, handle: KeyHandle) -> impl Iterator<Item = &Name> {
    source
        .keys
        .get(handle)
        .into_iter()
        .flat_map(|key| source.owner(key).into_iter().chain(source.shared_with(key)))
}

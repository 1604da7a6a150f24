//! Keeps the keys of a *successor*, who is a new user with a deleted user's name, out of a cluster in which that deleted
//! user remains. Only what gives her a key or a share waits. A copy still ends what the source has ended.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use super::{
    Conflict, Draft, Facts, Inventory, Items, ListedMember, Membership, Name, PlannedKey, Predecessor,
    Presence, SkipReason, UnlistedMember,
};
use crate::tools::advice::has_same_credentials;
use protocol::direction::{Evidence, Life, Route};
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
        let successors = among_recipients(&reused, draft);
        let predecessors =
            find_predecessors(facts.evidence, facts.source, membership, &successors, is_copied);

        let mut withheld = BTreeMap::<&Predecessor, Vec<KeyHandle>>::new();
        for key in take(&mut draft.keys) {
            let Some(predecessor) = key.recipients().find_map(|name| predecessors.get(name)) else {
                draft.keys.push(key);
                continue;
            };
            withheld.entry(predecessor).or_default().push(key.handle);
            let is_barred = |name: &Name| predecessors.contains_key(name);
            draft.keys.extend(key.without(is_barred, facts.source, draft.destination(), facts.evidence));
        }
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

/// Returns those of the `successors` who get a key or a share by the draft.
pub(super) fn among_recipients(successors: &BTreeSet<&Name>, draft: &Draft) -> Vec<Name> {
    let users = draft.keys.iter().flat_map(PlannedKey::recipients);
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
    let on_unlisted = |name: &Name| {
        let account = name.account();
        let is_predecessor = |life: &Life| evidence.is_predecessor(&account, source.number, *life);
        let may_have_her = |member: &&UnlistedMember| {
            member.lives.as_ref().is_none_or(|lives| lives.get(&account).is_some_and(is_predecessor))
        };
        let UnlistedMember { hostname, port, .. } = unlisted.iter().find(may_have_her)?;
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

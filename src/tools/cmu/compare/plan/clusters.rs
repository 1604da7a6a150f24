//! Takes out of the drafts for another cluster the deletions that would harm that cluster as a whole.

use std::collections::{BTreeMap, BTreeSet};

use super::{Draft, Facts, Holdout, Items, Membership, Name, Obstacle, SkipReason};
use protocol::key::KeyHandle;

/// Postpones the deletion of an owner's keys while one of her new keys cannot be copied to that cluster. The new key may
/// be the replacement of a deleted one, and the cluster must not be left with neither.
pub(super) fn await_new_keys(facts: &Facts<'_>, drafts: &mut [Draft]) {
    let Facts { source, evidence, .. } = facts;
    let mut waiting = BTreeSet::new();
    for draft in drafts.iter() {
        let Some(to) = facts.contents_of(draft.destination()) else { continue };
        let conflicts =
            draft.remainder.skipped.iter().filter(|it| matches!(it.reason, SkipReason::Conflict(_)));
        let new_keys =
            conflicts.flat_map(|it| it.items.keys()).filter(|handle| to.keys.get(**handle).is_none());
        let owner_of = |handle: &KeyHandle| source.owner(source.keys.get(*handle)?);
        waiting.extend(new_keys.filter_map(owner_of).map(|owner| (to.number, owner)));
    }

    for draft in drafts.iter_mut().filter(|draft| !evidence.are_fellows(source.number, draft.destination())) {
        let Some(to) = facts.contents_of(draft.destination()) else { continue };
        // Deletions replicate, so a copy that another member lacks counts too.
        let is_waiting = |owner: &Name| {
            waiting.iter().any(|(member, name)| *name == owner && evidence.are_fellows(*member, to.number))
        };
        let postponed = draft.deleted_keys.extract_if(.., |deletion| {
            to.keys.get(deletion.key.handle).and_then(|key| to.owner(key)).is_some_and(is_waiting)
        });
        let handles = Vec::from_iter(postponed.map(|deletion| deletion.key.handle));
        if !handles.is_empty() {
            draft.skip(Items::Keys(handles), SkipReason::NotDeleted(Obstacle::AwaitsNewKeys));
        }
    }
}

/// Takes a user's deletion out of the drafts for another cluster unless it reaches all members of that cluster. Users do
/// not replicate, so the cluster's members would otherwise differ. In the source's own cluster they differ already.
pub(super) fn keep_whole(facts: &Facts<'_>, drafts: &mut [Draft]) {
    let mut deletions = BTreeSet::new();
    for draft in drafts.iter() {
        deletions.extend(draft.deleted_users.iter().map(|user| (draft.destination(), user.name.clone())));
    }

    for draft in drafts.iter_mut().filter(|draft| facts.deletes_users_elsewhere(draft)) {
        let Some(membership) = facts.memberships.get(&draft.destination()) else { continue };
        let mut kept = BTreeMap::<Obstacle, Vec<Name>>::new();
        draft.deleted_users.retain(|user| {
            let Some(obstacle) = obstacle_in(facts, membership, &deletions, &user.name) else { return true };
            kept.entry(obstacle).or_default().push(user.name.clone());
            false
        });
        for (obstacle, names) in kept {
            draft.skip(Items::Users(names), SkipReason::NotDeleted(obstacle));
        }
    }
}

/// Returns the first member of a cluster that would keep a user. `deletions` has the drafted deletions of users, each
/// with its server.
fn obstacle_in(
    facts: &Facts<'_>,
    Membership { listed, unlisted }: &Membership,
    deletions: &BTreeSet<(usize, Name)>,
    name: &Name,
) -> Option<Obstacle> {
    if !unlisted.is_empty() {
        return Some(Obstacle::UnlistedMember);
    }
    listed.iter().map(|member| member.number).find_map(|member| {
        let holdout = if !facts.evidence.has_asked(member) {
            Holdout::NotAsked
        } else if facts.evidence.life(&name.account(), member).is_none()
            || deletions.contains(&(member, name.clone()))
        {
            return None;
        } else if facts.contents_of(member).is_some() {
            Holdout::KeepsUser
        } else {
            Holdout::NotAddressed
        };
        Some(Obstacle::Member(member, holdout))
    })
}

//! Plans what becomes of the users and keys that the destination has, and the source lacks.
//!
//! What the source's cluster has deleted can be deleted on the destination too. What it never had, or has only lost,
//! stays.

use std::collections::{BTreeMap, BTreeSet};

use super::{CopyPlan, Deleting, Inventories, Items, Name, Planner, SkipReason, Skipped};
use crate::tools::cmu::Session;
use crate::tools::cmu::compare::reused_names::members_of;
use client::cluster::Peers;
use protocol::compare::KeyFingerprint;
use protocol::direction::Objection;
use protocol::key::{KeyHandle, MAX_KEYS};
use protocol::masked::OnConflict;
use protocol::mirror::RepeatUserDeletion;

/// The decision about one object: its deletion, `None` if the source has not deleted it, or why it cannot be deleted.
type Decision<T> = Result<Option<T>, String>;

impl Planner<'_> {
    /// Returns the keys that the plan deletes, or would delete if it were to.
    pub(super) fn plan_key_deletions(&mut self) -> BTreeSet<KeyHandle> {
        let Self { source, destination, wanted, .. } = *self;
        let mut obsolete = BTreeSet::new();
        let mut originals = source.keys.iter().peekable();
        for key in destination.keys.iter() {
            while originals.next_if(|original| original.handle < key.handle).is_some() {}
            let original = originals.next_if(|original| original.handle == key.handle);
            if original.is_some_and(|original| original.value == key.value)
                || !destination.owner(key).is_some_and(|owner| wanted.selection.has_keys_of(owner))
            {
                continue;
            }

            let decision = self.key_deletion(key);
            obsolete.extend(matches!(decision, Ok(Some(_))).then_some(key.handle));
            match self.settle(decision, "") {
                Ok(prover) => self.plan.deleted_keys.push((key.reference(), prover)),
                // If the source has another key under this handle, the plan for that key names the collision.
                Err(SkipReason::OnlyOnDestination) if original.is_some() => {}
                Err(reason) => self.skip_key(key.handle, reason),
            }
        }
        obsolete
    }

    /// Chooses the deletions that the planned copies need: those that free a handle or make room, and those of the keys
    /// that a successor would inherit from her namesake.
    pub(super) fn choose_first_deletions(&mut self) {
        let Self { source, destination, plan, .. } = self;
        let successors = BTreeSet::from_iter(plan.successors.keys().filter_map(|id| source.name(*id)));
        let is_in_the_way = |handle: &KeyHandle| {
            let users = |key| destination.owner(key).into_iter().chain(destination.shared_with(key));
            source.keys.get(*handle).is_some()
                || destination.keys.get(*handle).into_iter().flat_map(users).any(|it| successors.contains(it))
        };
        let (first, others): (Vec<_>, Vec<_>) =
            plan.deleted_keys.iter().map(|(key, _)| key.handle).partition(is_in_the_way);

        let added =
            plan.keys.iter().filter(|(_, on_conflict, _)| *on_conflict == OnConflict::Compare).count();
        let excess = destination.keys.len().saturating_add(added).saturating_sub(MAX_KEYS + first.len());
        plan.deleted_first = first.into_iter().chain(others.into_iter().take(excess)).collect();
    }

    /// `obsolete_keys` are deleted before the users.
    pub(super) fn plan_user_deletions(&mut self, obsolete_keys: &BTreeSet<KeyHandle>) {
        let Self { source, destination, .. } = *self;
        let surplus: Vec<_> =
            destination.users.keys().filter(|name| !source.users.contains_key(name)).collect();
        if surplus.is_empty() {
            return;
        }
        let remaining = destination.keys.iter().filter(|key| !obsolete_keys.contains(&key.handle));
        let owners: BTreeSet<_> = remaining.filter_map(|key| destination.owner(key)).collect();
        for name in surplus {
            match self.settle(self.user_deletion(name, &owners), CAN_LOG_IN) {
                Ok(deletion) => drop(self.plan.deleted_users.insert(name.clone(), deletion)),
                Err(reason) => self.skip_user(name, reason),
            }
        }
    }

    /// Returns the server that can prove the deletion of a key.
    fn key_deletion(&self, key: &KeyFingerprint) -> Decision<usize> {
        const REMEDY: &str = "its owner can delete it with deleteKey";
        let restored = |Objection { witness, .. }| {
            format!("deleted on server {witness}, but perhaps restored since: {REMEDY}")
        };
        let Some(prover) = self.evidence.key_deletion(key.reference(), self.route).map_err(restored)? else {
            return Ok(None);
        };
        if self.needs_approvals() {
            return Err(format!("the destination has a quorum for user management: {REMEDY}"));
        }
        if !self.evidence.is_destroyable(key.reference(), self.route.destination) {
            return Err(
                "not destroyable on the destination: its owner can change that with setAttribute".to_owned()
            );
        }
        Ok(Some(prover))
    }

    /// `owners` are the users who own keys that stay on the destination.
    fn user_deletion(&self, name: &Name, owners: &BTreeSet<&Name>) -> Decision<RepeatUserDeletion> {
        let doubt = |Objection { witness, .. }| {
            format!("server {witness} has deleted a user of that name, perhaps another one: use deleteUser")
        };
        let Some(deletion) = self.evidence.user_deletion(&name.account(), self.route).map_err(doubt)? else {
            return Ok(None);
        };
        let obstacle = if self.needs_approvals() {
            "the destination has a quorum for user management: use deleteUser, with approvals"
        } else if owners.contains(name) {
            "the user owns keys that stay on the destination: compareHSM with the source's number shows how to remove them"
        } else if self.login == Some(name) {
            "this console is logged in to the destination as this user: log in as another CO"
        } else {
            return Ok(Some(deletion));
        };
        Err(obstacle.to_owned())
    }

    pub(super) fn needs_approvals(&self) -> bool {
        self.destination.shows_users() && self.evidence.has_user_quorum(self.route.destination)
    }

    /// Returns the deletion if the plan is to make it, and otherwise the reason for skipping the object. `consequence`
    /// ends the text of an obstacle.
    fn settle<T>(&self, decision: Decision<T>, consequence: &str) -> Result<T, SkipReason> {
        match (decision, self.wanted.deleting) {
            (Ok(Some(deletion)), Deleting::AsSource) => Ok(deletion),
            (Ok(Some(_)), Deleting::Nothing) => Err(SkipReason::DeletedOnSource),
            (Err(obstacle), Deleting::AsSource) => Err(SkipReason::NotDeleted(obstacle + consequence)),
            (Ok(None), _) | (Err(_), Deleting::Nothing) => Err(SkipReason::OnlyOnDestination),
        }
    }
}

/// The end of the reason why a user is not deleted.
pub(in crate::tools::cmu) const CAN_LOG_IN: &str = "; such a user can still log in";

/// Postpones the deletion of an owner's keys while one of her new keys cannot be copied to that cluster. The new key may
/// be the replacement of a deleted one, and the cluster must not be left with neither.
pub(super) fn await_new_keys(inventories: &Inventories, source: usize, plans: &mut [CopyPlan]) {
    let Some(from) = inventories.of(source) else { return };
    let mut waiting = BTreeSet::new();
    for plan in plans.iter() {
        let conflicts = plan.skipped.iter().filter(|it| matches!(it.reason, SkipReason::Conflict(_)));
        let is_new = |handle: &&KeyHandle| {
            inventories.of(plan.destination).is_some_and(|to| to.keys.get(**handle).is_none())
        };
        let new_keys = conflicts.flat_map(|it| it.items.keys()).filter(is_new);
        waiting.extend(
            new_keys.filter_map(|handle| Some((plan.destination, from.owner(from.keys.get(*handle)?)?))),
        );
    }

    for plan in plans.iter_mut().filter(|plan| !inventories.evidence.are_fellows(source, plan.destination)) {
        let Some(to) = inventories.of(plan.destination) else { continue };
        // Deletions replicate, so a copy that another member lacks counts too.
        let is_waiting = |owner: &Name| {
            waiting
                .iter()
                .any(|(member, name)| *name == owner && inventories.evidence.are_fellows(*member, to.number))
        };
        let postponed = plan.deleted_keys.extract_if(.., |(key, _)| {
            !plan.deleted_first.contains(&key.handle)
                && to.keys.get(key.handle).and_then(|key| to.owner(key)).is_some_and(is_waiting)
        });
        let handles = Vec::from_iter(postponed.map(|(key, _)| key.handle));
        if !handles.is_empty() {
            let reason =
                SkipReason::NotDeleted("the deletion waits until the owner's new keys are copied".to_owned());
            plan.skipped.push(Skipped { items: Items::Keys(handles), reason });
        }
    }
}

/// Takes a user's deletion out of the plans for another cluster unless it reaches all members of that cluster. Users do
/// not replicate, so the cluster's members would otherwise differ. In the source's own cluster they differ already.
pub(super) fn keep_clusters_whole(
    session: &mut Session<'_>,
    inventories: &Inventories,
    source: usize,
    plans: &mut [CopyPlan],
) {
    let evidence = &inventories.evidence;
    let deleting: BTreeMap<usize, BTreeSet<Name>> =
        plans.iter().map(|plan| (plan.destination, plan.deleted_users.keys().cloned().collect())).collect();
    for plan in plans {
        if plan.deleted_users.is_empty() || evidence.are_fellows(source, plan.destination) {
            continue;
        }
        let Peers { listed, unlisted } = members_of(session, evidence, plan.destination);
        let obstacle = |name: &Name| {
            if !unlisted.is_empty() {
                return Some(
                    "the configuration lacks a member of its cluster: start the console with --all-members"
                        .to_owned(),
                );
            }
            listed.iter().copied().find_map(|member| match deleting.get(&member) {
                _ if !evidence.has_asked(member) => {
                    Some(format!("server {member} of its cluster could not be asked"))
                }
                _ if evidence.life(&name.account(), member).is_none() => None,
                Some(deleted) if deleted.contains(name) => None,
                _ if inventories.of(member).is_some() => {
                    Some(format!("server {member} of its cluster keeps the user"))
                }
                _ => {
                    Some(format!("server {member} of its cluster has the user too: use syncHSM all -delete"))
                }
            })
        };
        let mut kept = BTreeMap::<String, Vec<Name>>::new();
        for name in plan.deleted_users.keys() {
            if let Some(obstacle) = obstacle(name) {
                kept.entry(obstacle).or_default().push(name.clone());
            }
        }
        for (obstacle, names) in kept {
            plan.deleted_users.retain(|name, _| !names.contains(name));
            plan.skipped.push(Skipped {
                items: Items::Users(names),
                reason: SkipReason::NotDeleted(obstacle + CAN_LOG_IN),
            });
        }
    }
}

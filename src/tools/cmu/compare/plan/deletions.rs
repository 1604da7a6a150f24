//! Plans what becomes of the users and keys that the destination has, and the source lacks.
//!
//! What the source's cluster has deleted can be deleted on the destination too. What it never had, or has only lost,
//! stays.

use std::collections::BTreeSet;
use std::mem::take;

use super::{Deleting, KeyDeletion, Name, Obstacle, Planner, SkipReason, UserDeletion};
use protocol::compare::KeyFingerprint;
use protocol::direction::Objection;
use protocol::key::{KeyHandle, MAX_KEYS};
use protocol::masked::OnConflict;
use protocol::mirror::RepeatUserDeletion;
use protocol::search::KeyRef;

/// The decision about one object: its deletion, `None` if the source has not deleted it, or why it cannot be deleted.
type Decision<T> = Result<Option<T>, Obstacle>;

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
            match self.settle(decision) {
                Ok(prover) => self.draft.deleted_keys.push(KeyDeletion { key: key.reference(), prover }),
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
        let Self { source, destination, draft, .. } = self;
        let successors = draft.users.iter().filter(|user| user.is_successor);
        let successors = BTreeSet::from_iter(successors.map(|user| &user.name));
        let is_in_the_way = |KeyDeletion { key: KeyRef { handle, .. }, .. }: &KeyDeletion| {
            let users = |key| destination.owner(key).into_iter().chain(destination.shared_with(key));
            source.keys.get(*handle).is_some()
                || destination.keys.get(*handle).into_iter().flat_map(users).any(|it| successors.contains(it))
        };
        let (mut first, mut others): (Vec<_>, Vec<_>) =
            take(&mut draft.deleted_keys).into_iter().partition(is_in_the_way);

        let added = draft.keys.iter().filter(|key| key.on_conflict == OnConflict::Compare).count();
        let excess = destination.keys.len().saturating_add(added).saturating_sub(MAX_KEYS + first.len());
        first.extend(others.drain(..excess.min(others.len())));
        first.sort_unstable();
        draft.keys_in_the_way = first;
        draft.deleted_keys = others;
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
            match self.settle(self.user_deletion(name, &owners)) {
                Ok(request) => self.draft.deleted_users.push(UserDeletion { name: name.clone(), request }),
                Err(reason) => self.skip_user(name, reason),
            }
        }
    }

    /// Returns the server that can prove the deletion of a key.
    fn key_deletion(&self, key: &KeyFingerprint) -> Decision<usize> {
        let restored = |Objection { witness, .. }| Obstacle::KeyPerhapsRestored(witness);
        let Some(prover) = self.evidence.key_deletion(key.reference(), self.route).map_err(restored)? else {
            return Ok(None);
        };
        if self.needs_approvals() {
            return Err(Obstacle::QuorumForKey);
        }
        if !self.evidence.is_destroyable(key.reference(), self.route.destination) {
            return Err(Obstacle::NotDestroyable);
        }
        Ok(Some(prover))
    }

    /// `owners` are the users who own keys that stay on the destination.
    fn user_deletion(&self, name: &Name, owners: &BTreeSet<&Name>) -> Decision<RepeatUserDeletion> {
        let doubt = |Objection { witness, .. }| Obstacle::PerhapsNamesake(witness);
        let Some(deletion) = self.evidence.user_deletion(&name.account(), self.route).map_err(doubt)? else {
            return Ok(None);
        };
        if self.needs_approvals() {
            Err(Obstacle::QuorumForUser)
        } else if owners.contains(name) {
            Err(Obstacle::OwnsKeys)
        } else if self.login == Some(name) {
            Err(Obstacle::OwnLogin)
        } else {
            Ok(Some(deletion))
        }
    }

    pub(super) fn needs_approvals(&self) -> bool {
        self.destination.shows_users() && self.evidence.has_user_quorum(self.route.destination)
    }

    /// Returns the deletion if the plan is to make it, and otherwise the reason for skipping the object.
    fn settle<T>(&self, decision: Decision<T>) -> Result<T, SkipReason> {
        match (decision, self.wanted.deleting) {
            (Ok(Some(deletion)), Deleting::AsSource) => Ok(deletion),
            (Ok(Some(_)), Deleting::Nothing) => Err(SkipReason::DeletedOnSource),
            (Err(obstacle), Deleting::AsSource) => Err(SkipReason::NotDeleted(obstacle)),
            (Ok(None), _) | (Err(_), Deleting::Nothing) => Err(SkipReason::OnlyOnDestination),
        }
    }
}

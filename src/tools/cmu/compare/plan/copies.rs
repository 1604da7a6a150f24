//! Plans the copies of the source's users and keys.

use std::collections::{BTreeMap, BTreeSet};

use super::{HeldBack, Name, Planner, SkipReason};
use crate::tools::advice::{has_newer_credentials, has_same_credentials, stays_locked};
use protocol::compare::{KeyFingerprint, UserDetails};
use protocol::direction::{Kept, Objection, Planned};
use protocol::key::{KeyHandle, MAX_KEYS};
use protocol::masked::OnConflict;
use protocol::right::Right;
use protocol::user::{MAX_USERS, UserType};

/// The decision about one object: its copy, `None` if it needs no copy, or the reason why it must not be copied.
type Decision = Result<Option<(OnConflict, Planned)>, SkipReason>;

impl Planner<'_> {
    pub(super) fn plan_users(&mut self) {
        let mut user_count = self.destination.user_count();
        for (name, user) in &self.source.users {
            let Some(details) = &user.details else { continue };
            match self.user_action(name, details) {
                // With a quorum for user management, even this copy would need approvals.
                Ok(None) if self.evidence.has_user_quorum(self.route.destination) => {}
                Ok(None) => {
                    let terms = self.evidence.plan_life(&name.account(), self.route);
                    self.plan.equal_users.extend(terms.map(|terms| (user.id, terms)));
                }
                Ok(Some((OnConflict::Compare, _))) if user_count >= MAX_USERS => {
                    self.skip_user(name, conflict("the server has no capacity for more users"));
                }
                Ok(Some((on_conflict, terms))) => {
                    user_count = user_count.saturating_add(usize::from(on_conflict == OnConflict::Compare));
                    self.plan.users.push((user.id, name.clone(), on_conflict));
                    self.plan.user_terms.insert(user.id, terms);
                    if self.evidence.has_namesakes(&name.account(), self.route) {
                        self.plan.successors.insert(user.id, Vec::new());
                    }
                }
                Err(reason) => self.skip_user(name, reason),
            }
        }
    }

    fn user_action(&self, name: &Name, details: &UserDetails) -> Decision {
        let present = self.destination.details(name);
        if present.is_some_and(|present| stays_locked(details, present)) {
            return Err(conflict("locked on the destination: unlock with changePswd"));
        }
        if present.is_some_and(|present| has_same_credentials(details, present)) {
            return Ok(None);
        }

        let account = name.account();
        let terms = self.evidence.plan_user(&account, self.route, self.wanted.restoring);
        let is_outdated = present.is_some_and(|present| has_newer_credentials(present, details));
        let outdated = || {
            conflict(if self.evidence.are_fellows(self.route.source, self.route.destination) {
                "the destination has newer credentials, which the source has missed"
            } else {
                "the destination has newer credentials, which only syncUser replaces"
            })
        };
        let terms = terms.map_err(|objection| match self.held_back(None, objection) {
            // Even `-restore` would not copy this user.
            SkipReason::HeldBack(HeldBack { is_source_behind: false, .. }) if is_outdated => outdated(),
            reason => reason,
        })?;
        let is_successor =
            present.is_some() && self.evidence.has_namesakes(&account, self.route) && !terms.restores;
        // The source has missed a change, perhaps of a password that has leaked. But what a deleted user does in another
        // cluster must not keep out her successor.
        if is_outdated
            && (!is_successor || self.evidence.are_fellows(self.route.source, self.route.destination))
        {
            return Err(outdated());
        }
        if is_successor && self.uses_surplus_key(name) {
            return Err(conflict(
                "a deleted namesake has keys on the destination that the source lacks, and can still log in there; \
                 syncUser hands over those that she owns, and ends her shares of the others",
            ));
        }
        if self.is_registered_key_taken(name, details) {
            return Err(conflict("another user on the destination has the same registered key"));
        }
        match present {
            // An HSM refuses to replace a user who is logged in.
            Some(_) if self.login == Some(name) => Err(conflict(
                "this console is logged in to the destination as this user: log in as another CO",
            )),
            Some(_) => Ok(Some((OnConflict::Replace, terms))),
            None => Ok(Some((OnConflict::Compare, terms))),
        }
    }

    /// Returns whether a user of the destination owns or shares a key that the source lacks, and that the plan leaves.
    fn uses_surplus_key(&self, name: &Name) -> bool {
        let Self { source, destination, .. } = self;
        let deleted = &self.plan.deleted_keys;
        let is_surplus = |key: &&KeyFingerprint| {
            source.keys.get(key.handle).is_none_or(|original| original.value != key.value)
                && deleted.binary_search_by_key(&key.handle, |(deleted, _)| deleted.handle).is_err()
        };
        let mut surplus = destination.keys.iter().filter(is_surplus);
        surplus
            .any(|key| destination.owner(key) == Some(name) || destination.shared_with(key).contains(&name))
    }

    /// Returns the names that will mean another person on the destination than on the source.
    fn namesakes(&self) -> BTreeSet<Name> {
        let is_equal = |name: &Name| {
            let both = self.source.details(name).zip(self.destination.details(name));
            both.is_some_and(|(original, present)| has_same_credentials(original, present))
        };
        let is_copied = |name: &Name| self.plan.users.iter().any(|(_, copied, _)| copied == name);
        let names = self.source.users.keys();
        let namesakes = names.filter(|name| self.evidence.has_namesakes(&name.account(), self.route));
        namesakes.filter(|name| !is_equal(name) && !is_copied(name)).cloned().collect()
    }

    /// Returns whether the destination would refuse a user because another user there has registered the same public
    /// key, for approvals or as a second factor. One person may have a CO's account and a CU's account with the same
    /// key, so CUs are compared only with CUs, and all other users with each other.
    fn is_registered_key_taken(&self, name: &Name, details: &UserDetails) -> bool {
        if details.quorum_key.is_none() {
            return false;
        }
        let is_cu = |name: &Name| name.user_type == UserType::Cu;
        self.destination.users.iter().any(|(other_name, other)| {
            let has_same_key =
                other.details.as_ref().is_some_and(|other| other.quorum_key == details.quorum_key);
            has_same_key && other_name != name && is_cu(other_name) == is_cu(name)
        })
    }

    pub(super) fn plan_keys(&mut self) {
        let source = self.source;
        let mut present: BTreeMap<KeyHandle, &KeyFingerprint> =
            self.destination.keys.iter().map(|key| (key.handle, key)).collect();
        for (key, _) in &self.plan.deleted_keys {
            present.remove(&key.handle);
        }
        let copied_users = self.plan.users.iter().map(|(_, name, _)| name);
        let available_users: BTreeSet<Name> =
            self.destination.users.keys().chain(copied_users).cloned().collect();
        let mut key_count = present.len();
        self.plan.namesakes = self.namesakes();

        let selection = &self.wanted.selection;
        for key in
            source.keys.iter().filter(|key| source.owner(key).is_some_and(|it| selection.has_keys_of(it)))
        {
            match self.key_action(key, present.get(&key.handle).copied(), &available_users) {
                Ok(None) => {}
                Ok(Some((OnConflict::Compare, _))) if key_count >= MAX_KEYS => {
                    self.skip_key(key.handle, conflict("the server has no capacity for more keys"));
                }
                Ok(Some((on_conflict, terms))) => {
                    key_count = key_count.saturating_add(usize::from(on_conflict == OnConflict::Compare));
                    self.plan.keys.push((key.handle, on_conflict, key.size));
                    self.plan.key_terms.insert(key.handle, terms);
                    self.note_successors_of(key);
                }
                Err(reason) => self.skip_key(key.handle, reason),
            }
        }
    }

    fn note_successors_of(&mut self, key: &KeyFingerprint) {
        let source = self.source;
        for (id, keys) in &mut self.plan.successors {
            let is_successor = |name: &Name| source.name(*id) == Some(name);
            if source.owner(key).into_iter().chain(source.shared_with(key)).any(is_successor) {
                keys.push(key.handle);
            }
        }
    }

    /// Decides about a key, and notes what its copy must not give or take. `available_users` are the users that the
    /// destination will have after the plan's users have been copied.
    fn key_action(
        &mut self,
        key: &KeyFingerprint,
        present: Option<&KeyFingerprint>,
        available_users: &BTreeSet<Name>,
    ) -> Decision {
        let source = self.source;
        let owner = source.owner(key);
        if let Some(present) = present
            && !self.needs_replacing(key, present)?
        {
            if key.withdrawals != present.withdrawals
                && let Some(terms) = self.evidence.plan_history(key.reference(), self.route)
            {
                self.plan.equal_keys.insert(key.handle, (terms, key.size));
            }
            return Ok(None);
        }

        let plan = self.evidence.plan_key(key.reference(), self.route, self.wanted.restoring);
        let plan = plan.map_err(|objection| self.held_back(None, objection))?;
        let is_given = |name: &&Name| !plan.planned.left_out.contains(&Right::Share(name.account().name));
        let users = owner.into_iter().chain(source.shared_with(key).into_iter().filter(is_given));
        if let Some(name) = users.clone().find(|name| self.plan.namesakes.contains(name)) {
            return Err(conflict(format!("its user {name} is another user of that name on the destination")));
        }
        let absent: BTreeSet<String> =
            users.filter(|name| !available_users.contains(name)).map(ToString::to_string).collect();
        if !absent.is_empty() {
            let absent = absent.into_iter().collect::<Vec<_>>().join(", ");
            return Err(conflict(format!("its users are missing on the destination: {absent}")));
        }

        if owner.into_iter().chain(source.shared_with(key)).any(|it| !self.destination.users.contains_key(it))
        {
            self.plan.without_users.insert(key.handle);
        }
        for (right, objection) in plan.held_back {
            self.skip_key(key.handle, self.held_back(Some(right), objection));
        }
        for kept in plan.kept {
            if let Kept::Right(Right::Share(name)) = &kept {
                let sharee = Name::new(UserType::Cu, name);
                self.plan.kept_sharees.extend((!source.users.contains_key(&sharee)).then_some(sharee));
            }
            self.skip_key(key.handle, SkipReason::Kept(kept.clone()));
            self.plan.kept.entry(key.handle).or_default().push(kept);
        }
        let on_conflict = if present.is_some() { OnConflict::Replace } else { OnConflict::Compare };
        Ok((!plan.is_needless).then_some((on_conflict, plan.planned)))
    }

    /// Returns whether the destination's key differs from the source's. Fails if no copy can replace it.
    fn needs_replacing(&self, key: &KeyFingerprint, present: &KeyFingerprint) -> Result<bool, SkipReason> {
        let Self { source, destination, .. } = self;
        if present.value != key.value {
            return Err(conflict("another key has this handle on the destination: repair it manually"));
        }
        // A key with an M value above 1 is changed only with a quorum's approval, and the HSM counts those changes.
        // It refuses a copy with a lower count, because that copy would undo an approved change.
        if present.m_value > 1 && key.approved_changes() < present.approved_changes() {
            return Err(conflict("the destination's copy has an approved change that the source lacks"));
        }
        Ok((present.attributes, present.m_value, present.approved)
            != (key.attributes, key.m_value, key.approved)
            || destination.owner(present) != source.owner(key)
            || destination.shared_with(present) != source.shared_with(key))
    }

    fn held_back(&self, right: Option<Right>, objection: Objection) -> SkipReason {
        let is_source_behind = self.evidence.are_fellows(self.route.source, objection.witness);
        SkipReason::HeldBack(HeldBack { right, objection, is_source_behind })
    }
}

fn conflict(reason: impl Into<String>) -> SkipReason {
    SkipReason::Conflict(reason.into())
}

//! Plans the copies of the source's users and keys.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use super::{Conflict, HeldBack, Inventory, Name, PlannedKey, PlannedUser, Planner, SkipReason};
use crate::tools::advice::{has_newer_credentials, has_same_credentials, stays_locked};
use protocol::compare::{KeyFingerprint, UserDetails};
use protocol::direction::{HeldRight, Kept, KeyPlan, Objection, Planned};
use protocol::key::{KeyHandle, MAX_KEYS};
use protocol::masked::OnConflict;
use protocol::right::Right;
use protocol::user::{MAX_USERS, UserType};

/// The decision about one object: its copy, `None` if it needs no copy, or the reason why it must not be copied.
type Decision<T> = Result<Option<T>, SkipReason>;

impl<'a> Planner<'a> {
    pub(super) fn plan_users(&mut self) {
        let mut user_count = self.destination.user_count();
        let users_of_surplus = OnceCell::new();
        for (name, user) in &self.source.users {
            let Some(details) = &user.details else { continue };
            let copy = |on_conflict, terms| PlannedUser {
                id: user.id,
                name: name.clone(),
                on_conflict,
                terms,
                is_successor: false,
            };
            match self.user_action(name, details, &users_of_surplus) {
                // With a quorum for user management, even this copy would need approvals.
                Ok(None) if self.evidence.has_user_quorum(self.route.destination) => {}
                Ok(None) => {
                    let terms = self.evidence.plan_life(&name.account(), self.route);
                    self.draft.equal_users.extend(terms.map(|terms| copy(OnConflict::Compare, terms)));
                }
                Ok(Some((OnConflict::Compare, _))) if user_count >= MAX_USERS => {
                    self.skip_user(name, SkipReason::Conflict(Conflict::NoCapacityForUsers));
                }
                Ok(Some((on_conflict, terms))) => {
                    user_count = user_count.saturating_add(usize::from(on_conflict == OnConflict::Compare));
                    let is_successor = self.evidence.has_namesakes(&name.account(), self.route);
                    self.draft.users.push(PlannedUser { is_successor, ..copy(on_conflict, terms) });
                }
                Err(reason) => self.skip_user(name, reason),
            }
        }
    }

    /// `users_of_surplus` caches [`users_of_surplus_keys`](Self::users_of_surplus_keys), which most plans do not need.
    fn user_action(
        &self,
        name: &Name,
        details: &UserDetails,
        users_of_surplus: &OnceCell<BTreeSet<&'a Name>>,
    ) -> Decision<(OnConflict, Planned)> {
        let present = self.destination.details(name);
        if present.is_some_and(|present| stays_locked(details, present)) {
            return Err(SkipReason::Conflict(Conflict::Locked));
        }
        if present.is_some_and(|present| has_same_credentials(details, present)) {
            return Ok(None);
        }

        let account = name.account();
        let terms = self.evidence.plan_user(&account, self.route, self.wanted.restoring);
        let is_outdated = present.is_some_and(|present| has_newer_credentials(present, details));
        let outdated = || {
            SkipReason::Conflict(if self.evidence.are_fellows(self.route.source, self.route.destination) {
                Conflict::MissedCredentials
            } else {
                Conflict::NewerCredentials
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
        if is_successor && users_of_surplus.get_or_init(|| self.users_of_surplus_keys()).contains(name) {
            return Err(SkipReason::Conflict(Conflict::NamesakeHasKeys));
        }
        if self.is_registered_key_taken(name, details) {
            return Err(SkipReason::Conflict(Conflict::RegisteredKeyTaken));
        }
        match present {
            // An HSM refuses to replace a user who is logged in.
            Some(_) if self.login == Some(name) => Err(SkipReason::Conflict(Conflict::OwnLogin)),
            Some(_) => Ok(Some((OnConflict::Replace, terms))),
            None => Ok(Some((OnConflict::Compare, terms))),
        }
    }

    /// Returns the users of the destination who own or share a key that the source lacks, and that the plan leaves.
    fn users_of_surplus_keys(&self) -> BTreeSet<&'a Name> {
        let Self { source, destination, .. } = *self;
        let deleted = &self.draft.deleted_keys;
        let is_surplus = |key: &&KeyFingerprint| {
            source.keys.get(key.handle).is_none_or(|original| original.value != key.value)
                && deleted.binary_search_by_key(&key.handle, |deletion| deletion.key.handle).is_err()
        };
        let surplus = destination.keys.iter().filter(is_surplus);
        surplus
            .flat_map(|key| destination.owner(key).into_iter().chain(destination.shared_with(key)))
            .collect()
    }

    /// Returns the names that will mean another person on the destination than on the source.
    fn namesakes(&self) -> BTreeSet<Name> {
        let is_equal = |name: &Name| {
            let both = self.source.details(name).zip(self.destination.details(name));
            both.is_some_and(|(original, present)| has_same_credentials(original, present))
        };
        let is_copied = |name: &Name| self.draft.users.iter().any(|user| user.name == *name);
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
        for deletion in &self.draft.deleted_keys {
            present.remove(&deletion.key.handle);
        }
        let copied_users = self.draft.users.iter().map(|user| &user.name);
        let available_users: BTreeSet<Name> =
            self.destination.users.keys().chain(copied_users).cloned().collect();
        let mut key_count = present.len();
        self.draft.remainder.namesakes = self.namesakes();

        let selection = &self.wanted.selection;
        for key in
            source.keys.iter().filter(|key| source.owner(key).is_some_and(|it| selection.has_keys_of(it)))
        {
            self.note_use_by_namesake(key, present.get(&key.handle).copied());
            match self.key_action(key, present.get(&key.handle).copied(), &available_users) {
                Ok(None) => {}
                Ok(Some(PlannedKey { on_conflict: OnConflict::Compare, .. })) if key_count >= MAX_KEYS => {
                    self.skip_key(key.handle, SkipReason::Conflict(Conflict::NoCapacityForKeys));
                }
                Ok(Some(copy)) => {
                    key_count =
                        key_count.saturating_add(usize::from(copy.on_conflict == OnConflict::Compare));
                    self.draft.keys.push(copy);
                }
                Err(reason) => self.skip_key(key.handle, reason),
            }
        }
    }

    /// A key's owner or sharee may have the same name on both servers, but be another person on the destination. The two
    /// keys may then look equal, so this notes the difference.
    fn note_use_by_namesake(&mut self, key: &KeyFingerprint, present: Option<&KeyFingerprint>) {
        let Self { source, destination, .. } = *self;
        let Some(present) = present.filter(|present| present.value == key.value) else { return };
        let has_key = |inventory: &Inventory, key: &KeyFingerprint, name: &Name| {
            let user = inventory.users.get(name);
            user.is_some_and(|user| user.id == key.owner || key.shared_with.contains(&user.id))
        };
        let mut namesakes = self.draft.remainder.namesakes.iter();
        if let Some(name) =
            namesakes.find(|name| has_key(source, key, name) && has_key(destination, present, name))
        {
            self.skip_key(key.handle, SkipReason::UsedByNamesake(name.clone()));
        }
    }

    /// Decides about a key, and notes what its copy must not give or take. `available_users` are the users that the
    /// destination will have after the plan's users have been copied.
    fn key_action(
        &mut self,
        key: &KeyFingerprint,
        present: Option<&KeyFingerprint>,
        available_users: &BTreeSet<Name>,
    ) -> Decision<PlannedKey> {
        if let Some(present) = present
            && !self.needs_replacing(key, present)?
        {
            if key.withdrawals != present.withdrawals
                && let Some(terms) = self.evidence.plan_history(key.reference(), self.route)
            {
                let copy = self.copy_of(key, Some(present), terms, Vec::new());
                self.draft.equal_keys.push(PlannedKey { on_conflict: OnConflict::Compare, ..copy });
            }
            return Ok(None);
        }

        let plan = self.evidence.plan_key(key.reference(), self.route, self.wanted.restoring);
        let KeyPlan { planned, held_back, kept } =
            plan.map_err(|objection| self.held_back(None, objection))?;
        let copy = self.copy_of(key, present, planned, kept);

        let namesakes = &self.draft.remainder.namesakes;
        let is_barred = |name: &Name| namesakes.contains(name) || !available_users.contains(name);
        let barred = BTreeSet::from_iter(copy.recipients().filter(|name| is_barred(name)).cloned());
        if !barred.is_empty() {
            let conflict = match copy.recipients().find(|name| namesakes.contains(name)) {
                Some(name) => Conflict::UserIsNamesake(name.clone()),
                None => Conflict::UsersMissing(barred.iter().cloned().collect()),
            };
            self.skip_key(key.handle, SkipReason::Conflict(conflict));
            if copy.terms_without(|name| barred.contains(name)).is_none() {
                return Ok(None);
            }
        }

        self.note_remainder(key, held_back, &copy.kept);
        Ok(copy.without(|name| barred.contains(name), self.source, self.route.destination, self.evidence))
    }

    /// Returns the copy of a key. `present` is the destination's version.
    fn copy_of(
        &self,
        key: &KeyFingerprint,
        present: Option<&KeyFingerprint>,
        terms: Planned,
        kept: Vec<Kept>,
    ) -> PlannedKey {
        let Self { source, destination, .. } = self;
        let new_owner =
            source.owner(key).filter(|owner| present.and_then(|it| destination.owner(it)) != Some(owner));
        let present_sharees = present.map_or_default(|present| destination.shared_with(present));
        let is_new =
            |name: &&Name| !present_sharees.contains(name) && !terms.left_out.contains(&name.share());
        PlannedKey {
            handle: key.handle,
            on_conflict: if present.is_some() { OnConflict::Replace } else { OnConflict::Compare },
            size: key.size,
            new_owner: new_owner.cloned(),
            new_sharees: source.shared_with(key).into_iter().filter(is_new).cloned().collect(),
            terms,
            kept,
        }
    }

    /// Notes what a key's copy does not give or take, and whether `syncKey` could.
    fn note_remainder(&mut self, key: &KeyFingerprint, held_back: Vec<HeldRight>, kept: &[Kept]) {
        let Self { source, destination, .. } = *self;
        if source
            .owner(key)
            .into_iter()
            .chain(source.shared_with(key))
            .any(|it| !destination.users.contains_key(it))
        {
            self.draft.remainder.without_users.insert(key.handle);
        }
        for (right, objection) in held_back {
            self.skip_key(key.handle, self.held_back(Some(right), objection));
        }
        for kept in kept {
            if let Kept::Right(Right::Share(name)) = kept {
                let sharee = Name::new(UserType::Cu, name);
                self.draft
                    .remainder
                    .kept_sharees
                    .extend((!source.users.contains_key(&sharee)).then_some(sharee));
            }
            self.skip_key(key.handle, SkipReason::Kept(kept.clone()));
        }
    }

    /// Returns whether the destination's key differs from the source's. Fails if no copy can replace it.
    fn needs_replacing(&self, key: &KeyFingerprint, present: &KeyFingerprint) -> Result<bool, SkipReason> {
        let Self { source, destination, .. } = self;
        if present.value != key.value {
            return Err(SkipReason::Conflict(Conflict::HandleTaken));
        }
        // A key with an M value above 1 is changed only with a quorum's approval, and the HSM counts those changes.
        // It refuses a copy with a lower count, because that copy would undo an approved change.
        if present.m_value > 1 && key.approved_changes() < present.approved_changes() {
            return Err(SkipReason::Conflict(Conflict::ApprovedChange));
        }
        Ok((present.attributes, present.m_value, present.approved)
            != (key.attributes, key.m_value, key.approved)
            || destination.owner(present) != source.owner(key)
            || destination.shared_with(present) != source.shared_with(key)
            || (key.withdrawals != present.withdrawals
                && self.evidence.has_ended_right(key.reference(), self.route)))
    }

    fn held_back(&self, right: Option<Right>, objection: Objection) -> SkipReason {
        let is_source_behind = self.evidence.are_fellows(self.route.source, objection.witness);
        SkipReason::HeldBack(HeldBack { right, objection, is_source_behind })
    }
}

//! The part of a plan that concerns one destination, for reports and advice.

use std::collections::BTreeSet;

use super::{
    Batch, CertificateChange, HeldBack, Items, Name, PlannedKey, PlannedUser, SkipReason, Skipped, Step,
};
use protocol::key::KeyHandle;

/// What a plan leaves on one destination.
#[derive(Default)]
pub(in crate::tools::cmu) struct Remainder {
    pub(super) destination: usize,
    pub(super) skipped: Vec<Skipped>,
    /// The names that one side has for a deleted user, and the other side for a namesake, even after the copies.
    pub(in crate::tools::cmu) namesakes: BTreeSet<Name>,
    /// The users whose shares the destination's keys keep, and whom the source lacks.
    pub(in crate::tools::cmu) kept_sharees: BTreeSet<Name>,
    /// The keys that `syncKey` cannot copy yet, because the destination lacks one of their users.
    pub(in crate::tools::cmu) without_users: BTreeSet<KeyHandle>,
}

/// A view of a [`Plan`](super::Plan) that shows one destination.
#[derive(Clone, Copy)]
pub(in crate::tools::cmu) struct DestinationPlan<'a> {
    pub(in crate::tools::cmu) destination: usize,
    pub(in crate::tools::cmu) skipped: &'a [Skipped],
    pub(in crate::tools::cmu) remainder: &'a Remainder,
    steps: &'a [Step],
}

impl<'a> DestinationPlan<'a> {
    pub(super) fn new(steps: &'a [Step], remainder: &'a Remainder) -> Self {
        Self { destination: remainder.destination, skipped: &remainder.skipped, remainder, steps }
    }

    /// Returns the users to copy.
    pub(in crate::tools::cmu) fn users(self) -> impl Iterator<Item = &'a PlannedUser> + Clone {
        self.objects(|step| if let Step::CopyUsers(batch) = step { Some(batch) } else { None })
    }

    /// Returns the keys to copy.
    pub(in crate::tools::cmu) fn keys(self) -> impl Iterator<Item = &'a PlannedKey> + Clone {
        self.objects(|step| if let Step::CopyKeys(batch) = step { Some(batch) } else { None })
    }

    /// Returns the certificates to copy or to remove.
    pub(in crate::tools::cmu) fn certificates(self) -> impl Iterator<Item = &'a CertificateChange> + Clone {
        self.objects(|step| if let Step::ChangeCertificates(batch) = step { Some(batch) } else { None })
    }

    pub(in crate::tools::cmu) fn deleted_keys(self) -> BTreeSet<KeyHandle> {
        let deletions =
            self.objects(|step| if let Step::DeleteKeys(batch) = step { Some(batch) } else { None });
        deletions.map(|deletion| deletion.key.handle).collect()
    }

    pub(in crate::tools::cmu) fn deleted_users(self) -> impl Iterator<Item = &'a Name> + Clone {
        let deletions =
            self.objects(|step| if let Step::DeleteUsers(batch) = step { Some(batch) } else { None });
        deletions.map(|deletion| &deletion.name)
    }

    /// Returns this destination's objects in the steps for which `batch_of` returns a batch.
    fn objects<T: 'a>(self, batch_of: fn(&Step) -> Option<&Batch<T>>) -> impl Iterator<Item = &'a T> + Clone {
        self.steps.iter().filter_map(batch_of).filter_map(move |batch| batch.get(&self.destination)).flatten()
    }

    /// Returns whether the plan changes nothing that a client of the destination can see.
    pub(in crate::tools::cmu) fn is_empty(&self) -> bool {
        !self.has_copies() && !self.has_deletions() && self.certificates().next().is_none()
    }

    /// Returns whether the plan copies a user or a key.
    pub(in crate::tools::cmu) fn has_copies(&self) -> bool {
        self.users().next().is_some() || self.keys().next().is_some()
    }

    /// Returns whether the plan deletes a user or a key.
    pub(in crate::tools::cmu) fn has_deletions(&self) -> bool {
        self.deleted_users().next().is_some() || !self.deleted_keys().is_empty()
    }

    /// Returns the keys, the users and the certificates to delete, without an empty list.
    pub(in crate::tools::cmu) fn deletions(&self) -> impl Iterator<Item = Items> {
        let keys = Items::Keys(Vec::from_iter(self.deleted_keys()));
        let users = Items::Users(self.deleted_users().cloned().collect());
        let removals = self.certificates().filter(|change| change.is_removal());
        let certificates = Items::Certificates(removals.map(|change| change.label.clone()).collect());
        [keys, users, certificates].into_iter().filter(|items| items.len() > 0)
    }

    /// Returns what `syncHSM -delete` would delete.
    pub(in crate::tools::cmu) fn deleted_on_source(&self) -> impl Iterator<Item = &Items> + Clone {
        self.skipped.iter().filter(|it| it.reason == SkipReason::DeletedOnSource).map(|it| &it.items)
    }

    /// Returns what the plan does not copy because of a deletion or a withdrawal.
    pub(in crate::tools::cmu) fn held_back(&self) -> impl Iterator<Item = (&Items, &HeldBack)> {
        self.skipped.iter().filter_map(|Skipped { items, reason }| {
            if let SkipReason::HeldBack(held_back) = reason { Some((items, held_back)) } else { None }
        })
    }

    pub(in crate::tools::cmu) fn holds_back_user(&self, name: &Name) -> bool {
        self.held_back().any(|(items, _)| items.users().contains(name))
    }

    /// Returns the keys that keep a right, a label or an ID although the source's key differs.
    pub(in crate::tools::cmu) fn kept_keys(&self) -> BTreeSet<KeyHandle> {
        let kept = self.skipped.iter().filter(|skipped| matches!(skipped.reason, SkipReason::Kept(_)));
        kept.flat_map(|skipped| skipped.items.keys()).copied().collect()
    }

    pub(in crate::tools::cmu) fn skips_user(&self, name: &Name) -> bool {
        self.skipped.iter().any(|skipped| skipped.items.users().contains(name))
    }

    /// Returns whether the destination already matches the source, as far as the plan is meant to go.
    pub(in crate::tools::cmu) fn is_fulfilled(&self) -> bool {
        self.difference_count() == 0
    }

    /// Returns the number of objects in which the destination does not match the source.
    pub(in crate::tools::cmu) fn difference_count(&self) -> usize {
        let skipped = || self.skipped.iter().filter(|it| it.reason.is_difference()).map(|it| &it.items);
        let users = self.users().map(|user| &user.name).chain(self.deleted_users());
        let users: BTreeSet<_> = users.chain(skipped().flat_map(Items::users)).collect();
        let mut keys = self.deleted_keys();
        keys.extend(self.keys().map(|key| key.handle).chain(skipped().flat_map(Items::keys).copied()));
        [users.len(), keys.len(), self.differing_certificates()].into_iter().sum()
    }

    pub(in crate::tools::cmu) fn differing_certificates(&self) -> usize {
        let skipped = self.skipped.iter().filter(|it| it.reason.is_difference());
        self.certificates().count().saturating_add(skipped.flat_map(|it| it.items.certificates()).count())
    }
}

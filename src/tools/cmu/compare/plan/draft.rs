//! The first stage of a plan: what would make one destination match the source, if it had no fellow members.

use std::collections::BTreeMap;

use super::{
    CertificateChange, Inventory, Items, KeyDeletion, Name, PlannedKey, PlannedUser, Remainder, SkipReason,
    Skipped, UserDeletion, Wanted,
};
use protocol::direction::{Evidence, Route};
use protocol::key::KeyHandle;

/// The objects of one destination for each [step](super::steps::in_order), and what is left.
#[derive(Default)]
pub(super) struct Draft {
    /// The deleted keys that must go before the copies.
    pub(super) keys_in_the_way: Vec<KeyDeletion>,
    pub(super) users: Vec<PlannedUser>,
    pub(super) keys: Vec<PlannedKey>,
    pub(super) certificates: Vec<CertificateChange>,
    /// The other deleted keys.
    pub(super) deleted_keys: Vec<KeyDeletion>,
    pub(super) deleted_users: Vec<UserDeletion>,
    pub(super) equal_users: Vec<PlannedUser>,
    pub(super) equal_keys: Vec<PlannedKey>,
    pub(super) remainder: Remainder,
}

/// A draft in the making. Skipped objects are grouped by their reason.
pub(super) struct Planner<'a> {
    pub(super) source: &'a Inventory,
    pub(super) destination: &'a Inventory,
    pub(super) route: Route,
    pub(super) evidence: &'a Evidence,
    pub(super) wanted: &'a Wanted,
    pub(super) login: Option<&'a Name>,
    pub(super) draft: Draft,
    skipped_users: BTreeMap<SkipReason, Vec<Name>>,
    skipped_keys: BTreeMap<SkipReason, Vec<KeyHandle>>,
}

impl Draft {
    /// Drafts what makes the destination match the source. `login` is this console's user on the destination.
    pub(super) fn new(
        [source, destination]: [&Inventory; 2],
        evidence: &Evidence,
        wanted: &Wanted,
        login: Option<&Name>,
    ) -> Self {
        let remainder = Remainder { destination: destination.number, ..Remainder::default() };
        let mut planner = Planner {
            source,
            destination,
            route: Route { source: source.number, destination: destination.number },
            evidence,
            wanted,
            login,
            draft: Self { remainder, ..Self::default() },
            skipped_users: BTreeMap::new(),
            skipped_keys: BTreeMap::new(),
        };
        let has_users = source.shows_users() && destination.shows_users() && wanted.selection.has_users();

        // The copies may need the places of deleted keys, and a user can go only after her keys.
        let obsolete_keys = planner.plan_key_deletions();
        if has_users {
            planner.plan_users();
        }
        planner.plan_keys();
        planner.choose_first_deletions();
        if has_users {
            planner.plan_user_deletions(&obsolete_keys);
        }
        if wanted.selection.has_certificates() && source.shows_users() {
            planner.plan_certificates();
        }
        planner.finish()
    }

    pub(super) fn destination(&self) -> usize {
        self.remainder.destination
    }

    pub(super) fn skip(&mut self, items: Items, reason: SkipReason) {
        self.remainder.skipped.push(Skipped { items, reason });
    }
}

impl Planner<'_> {
    pub(super) fn skip_user(&mut self, name: &Name, reason: SkipReason) {
        self.skipped_users.entry(reason).or_default().push(name.clone());
    }

    pub(super) fn skip_key(&mut self, handle: KeyHandle, reason: SkipReason) {
        self.skipped_keys.entry(reason).or_default().push(handle);
    }

    fn finish(mut self) -> Draft {
        let users = self
            .skipped_users
            .into_iter()
            .map(|(reason, names)| Skipped { items: Items::Users(names), reason });
        let keys = self
            .skipped_keys
            .into_iter()
            .map(|(reason, handles)| Skipped { items: Items::Keys(handles), reason });
        self.draft.remainder.skipped.splice(..0, users.chain(keys));
        self.draft
    }
}

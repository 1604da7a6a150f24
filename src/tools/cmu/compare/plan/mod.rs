//! Plans the copies and deletions that make one server match another, and lists what needs manual repair.
//!
//! `syncHSM` carries out such a plan, and `compareHSM` prints it as command lines. A plan only goes forwards: it gives
//! back nothing that was deleted or withdrawn, and takes away only what the source's cluster has deleted or withdrawn.
//! [`protocol::direction`] decides which is which. `copies` and `deletions` add what else can stand in the way.

mod certificates;
mod copies;
mod deletions;
mod items;
mod missed;
mod successors;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::{Value, json};

use super::gather::Inventories;
use super::inventory::{Inventory, Name};
use crate::tools::cmu::Session;
use protocol::direction::{Evidence, Fate, Kept, Objection, Planned, Restoring, Route};
use protocol::key::KeyHandle;
use protocol::masked::OnConflict;
use protocol::mirror::RepeatUserDeletion;
use protocol::right::Right;
use protocol::search::KeyRef;
use protocol::user::UserId;

pub(in crate::tools::cmu) use certificates::CertificateChange;
pub(in crate::tools::cmu) use deletions::CAN_LOG_IN;
pub(in crate::tools::cmu) use items::Items;
pub(in crate::tools::cmu) use missed::{Missed, missed_by_source};

/// What the operator wants a plan to do.
#[derive(Clone, Debug)]
pub(in crate::tools::cmu) struct Wanted {
    pub(in crate::tools::cmu) selection: Selection,
    pub(in crate::tools::cmu) restoring: Restoring,
    pub(in crate::tools::cmu) deleting: Deleting,
}

/// Whether a plan deletes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) enum Deleting {
    Nothing,
    /// The destination loses what the source's cluster has deleted.
    AsSource,
}

/// The part of a server's contents to copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) enum Selection {
    Everything,
    Users,
    Keys,
    /// The keys of one user.
    KeysOf(Name),
}

/// The copies and deletions that make one server match the source.
#[derive(Default)]
pub(in crate::tools::cmu) struct CopyPlan {
    pub(in crate::tools::cmu) destination: usize,
    /// The users to copy, each with the ID on the source. For users and keys alike, [`OnConflict::Replace`] means that
    /// the destination has another version, and [`OnConflict::Compare`] that the destination lacks the object.
    pub(in crate::tools::cmu) users: Vec<(UserId, Name, OnConflict)>,
    /// The keys to copy in handle order, each with an upper bound on its size in bytes.
    pub(in crate::tools::cmu) keys: Vec<(KeyHandle, OnConflict, u32)>,
    /// What the copy of each user, and of each key, may give back.
    pub(in crate::tools::cmu) user_terms: BTreeMap<UserId, Planned>,
    pub(in crate::tools::cmu) key_terms: BTreeMap<KeyHandle, Planned>,
    /// What each key keeps although the source's key differs.
    pub(in crate::tools::cmu) kept: BTreeMap<KeyHandle, Vec<Kept>>,
    /// The users of the kept shares whom the source lacks.
    pub(in crate::tools::cmu) kept_sharees: BTreeSet<Name>,
    /// The keys that `syncKey` cannot copy yet, because the destination lacks one of their users.
    pub(in crate::tools::cmu) without_users: BTreeSet<KeyHandle>,
    /// The users whom the destination has too, and whose copy only passes on their life. They are no difference.
    pub(in crate::tools::cmu) equal_users: BTreeMap<UserId, Planned>,
    /// Likewise, the equal keys whose copy only passes on a withdrawal, which a clone of the destination may need.
    /// Each has its terms and its size.
    pub(in crate::tools::cmu) equal_keys: BTreeMap<KeyHandle, (Planned, u32)>,
    /// The changes of certificates, in the order in which to make them.
    pub(in crate::tools::cmu) certificates: Vec<CertificateChange>,
    /// The names that one side has for a deleted user, and the other side for a namesake, even after the copies.
    pub(in crate::tools::cmu) namesakes: BTreeSet<Name>,
    /// The planned users who replace a deleted namesake, each with the planned keys that she owns or shares.
    pub(in crate::tools::cmu) successors: BTreeMap<UserId, Vec<KeyHandle>>,
    /// The keys to delete in handle order, each with the server that can prove its deletion.
    pub(in crate::tools::cmu) deleted_keys: Vec<(KeyRef, usize)>,
    /// The deleted keys that must go before the copies. The others go afterwards, so that a source that fails halfway
    /// does not leave the destination with neither a rotated key nor its replacement.
    pub(in crate::tools::cmu) deleted_first: BTreeSet<KeyHandle>,
    pub(in crate::tools::cmu) deleted_users: BTreeMap<Name, RepeatUserDeletion>,
    pub(in crate::tools::cmu) skipped: Vec<Skipped>,
}

/// Objects that the plan does not touch, and the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) struct Skipped {
    pub(in crate::tools::cmu) items: Items,
    pub(in crate::tools::cmu) reason: SkipReason,
}

/// The reason why a plan skips an object.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) enum SkipReason {
    /// Only the destination has the object.
    OnlyOnDestination,
    /// The source's cluster has deleted the object, but the plan is not to delete anything.
    DeletedOnSource,
    /// The copy would undo a deletion or a withdrawal.
    HeldBack(HeldBack),
    /// The copy would undo a grant, or a new label or ID, of which the source has not heard.
    Kept(Kept),
    /// The object cannot be copied safely, so the servers remain different.
    Conflict(String),
    /// The plan is to delete what the source's cluster has deleted, but cannot delete this object.
    NotDeleted(String),
}

/// A deletion or withdrawal that keeps a plan from copying an object, or one right of a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::tools::cmu) struct HeldBack {
    pub(in crate::tools::cmu) right: Option<Right>,
    pub(in crate::tools::cmu) objection: Objection,
    /// Whether the objection comes from the source's own cluster, so that it is the source that is behind.
    pub(in crate::tools::cmu) is_source_behind: bool,
}

impl SkipReason {
    /// Returns whether the destination still differs from the source in what the plan is meant to change.
    pub(in crate::tools::cmu) fn is_difference(&self) -> bool {
        match self {
            Self::OnlyOnDestination | Self::DeletedOnSource => false,
            Self::HeldBack(_) | Self::Kept(_) | Self::Conflict(_) | Self::NotDeleted(_) => true,
        }
    }
}

impl fmt::Display for SkipReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OnlyOnDestination => f.write_str("only on the destination, and not deleted"),
            Self::DeletedOnSource => {
                f.write_str("deleted on the source; syncHSM -delete repeats that deletion")
            }
            Self::HeldBack(held_back) => held_back.fmt(f),
            Self::Kept(Kept::Right(right)) => {
                write!(f, "{right} stays, because the source has not withdrawn it since its grant")
            }
            Self::Kept(Kept::Label) => f.write_str("the label stays, because it is newer than the source's"),
            Self::Kept(Kept::Id) => f.write_str("the ID stays, because it is newer than the source's"),
            Self::Conflict(reason) | Self::NotDeleted(reason) => f.write_str(reason),
        }
    }
}

impl fmt::Display for HeldBack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Objection { fate, witness } = self.objection;
        let is_certain = fate == Fate::Deleted;
        let doubt = if is_certain { "" } else { "perhaps " };
        match &self.right {
            None => write!(f, "{doubt}deleted on server {witness}")?,
            Some(right) => write!(f, "{right} was {doubt}withdrawn on server {witness}")?,
        }
        f.write_str(if self.is_source_behind && is_certain {
            ", which the source has missed"
        } else if self.right.is_some() {
            "; syncKey gives it back"
        } else {
            "; only syncHSM -restore gives it back"
        })
    }
}

/// Returns a plan for each compared server other than the source.
pub(in crate::tools::cmu) fn plan_all(
    session: &mut Session<'_>,
    inventories: &Inventories,
    source: &Inventory,
    wanted: &Wanted,
) -> Vec<CopyPlan> {
    let destinations = inventories.compared.iter().filter(|inventory| inventory.number != source.number);
    let plan = |destination: &Inventory| {
        let login = session.server(destination.number).and_then(|server| server.login());
        let login = login.map(|who| Name::new(who.user_type, &who.name));
        plan([source, destination], &inventories.evidence, wanted, login.as_ref())
    };
    let mut plans: Vec<_> = destinations.map(plan).collect();
    fit_to_clusters(session, inventories, source.number, &mut plans);
    plans
}

/// Takes out of each plan what is only safe together with another member's plan. Call this again after dropping a plan.
pub(in crate::tools::cmu) fn fit_to_clusters(
    session: &mut Session<'_>,
    inventories: &Inventories,
    source: usize,
    plans: &mut [CopyPlan],
) {
    successors::withhold_keys_of_successors(session, inventories, source, plans);
    deletions::await_new_keys(inventories, source, plans);
    deletions::keep_clusters_whole(session, inventories, source, plans);
}

/// Plans what makes the destination match the source. `login` is this console's user on the destination.
fn plan(
    [source, destination]: [&Inventory; 2],
    evidence: &Evidence,
    wanted: &Wanted,
    login: Option<&Name>,
) -> CopyPlan {
    let mut planner = Planner {
        source,
        destination,
        route: Route { source: source.number, destination: destination.number },
        evidence,
        wanted,
        login,
        plan: CopyPlan { destination: destination.number, ..CopyPlan::default() },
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

/// A plan in the making. Skipped objects are grouped by their reason.
struct Planner<'a> {
    source: &'a Inventory,
    destination: &'a Inventory,
    route: Route,
    evidence: &'a Evidence,
    wanted: &'a Wanted,
    login: Option<&'a Name>,
    plan: CopyPlan,
    skipped_users: BTreeMap<SkipReason, Vec<Name>>,
    skipped_keys: BTreeMap<SkipReason, Vec<KeyHandle>>,
}

impl Selection {
    fn has_users(&self) -> bool {
        matches!(self, Self::Everything | Self::Users)
    }

    fn has_certificates(&self) -> bool {
        matches!(self, Self::Everything | Self::Keys)
    }

    fn has_keys_of(&self, owner: &Name) -> bool {
        match self {
            Self::Everything | Self::Keys => true,
            Self::KeysOf(selected) => selected == owner,
            Self::Users => false,
        }
    }
}

impl Planner<'_> {
    fn skip_user(&mut self, name: &Name, reason: SkipReason) {
        self.skipped_users.entry(reason).or_default().push(name.clone());
    }

    fn skip_key(&mut self, handle: KeyHandle, reason: SkipReason) {
        self.skipped_keys.entry(reason).or_default().push(handle);
    }

    fn finish(mut self) -> CopyPlan {
        let users = self
            .skipped_users
            .into_iter()
            .map(|(reason, names)| Skipped { items: Items::Users(names), reason });
        let keys = self
            .skipped_keys
            .into_iter()
            .map(|(reason, handles)| Skipped { items: Items::Keys(handles), reason });
        self.plan.skipped.splice(..0, users.chain(keys));
        self.plan
    }
}

impl CopyPlan {
    pub(in crate::tools::cmu) fn is_empty(&self) -> bool {
        !self.has_copies() && !self.has_deletions() && self.certificates.is_empty()
    }

    pub(in crate::tools::cmu) fn has_copies(&self) -> bool {
        !self.users.is_empty() || !self.keys.is_empty()
    }

    pub(in crate::tools::cmu) fn has_deletions(&self) -> bool {
        !self.deleted_users.is_empty() || !self.deleted_keys.is_empty()
    }

    /// Returns the keys, the users and the certificates to delete, without an empty list.
    pub(in crate::tools::cmu) fn deletions(&self) -> impl Iterator<Item = Items> {
        let keys = Items::Keys(self.deleted_keys.iter().map(|(key, _)| key.handle).collect());
        let users = Items::Users(self.deleted_users.keys().cloned().collect());
        let removals = self.certificates.iter().filter(|change| change.is_removal());
        let certificates = Items::Certificates(removals.map(|change| change.label.clone()).collect());
        [keys, users, certificates].into_iter().filter(|items| items.len() > 0)
    }

    pub(in crate::tools::cmu) fn copied_certificates(&self) -> Items {
        let copies = self.certificates.iter().filter(|change| !change.is_removal());
        Items::Certificates(copies.map(|change| change.label.clone()).collect())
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

    /// Returns what `syncHSM -delete` would delete.
    pub(in crate::tools::cmu) fn deleted_on_source(&self) -> impl Iterator<Item = &Items> + Clone {
        self.skipped
            .iter()
            .filter(|skipped| skipped.reason == SkipReason::DeletedOnSource)
            .map(|skipped| &skipped.items)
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
        let users = self.users.iter().map(|(_, name, _)| name).chain(self.deleted_users.keys());
        let users: BTreeSet<_> = users.chain(skipped().flat_map(Items::users)).collect();
        let keys = self
            .keys
            .iter()
            .map(|(handle, ..)| handle)
            .chain(self.deleted_keys.iter().map(|(key, _)| &key.handle));
        let keys: BTreeSet<_> = keys.chain(skipped().flat_map(Items::keys)).collect();
        [users.len(), keys.len(), self.certificates.len(), skipped().flat_map(Items::certificates).count()]
            .into_iter()
            .sum()
    }

    /// Returns the command lines of the copies, with users before the keys that depend on them. Some copies
    /// have no line; see [`needs_sync_hsm`](Self::needs_sync_hsm).
    pub(in crate::tools::cmu) fn lines(&self) -> Vec<String> {
        let destination = self.destination;
        let users = self.users.iter().map(|(id, ..)| format!("syncUser {id} {destination}"));
        let whole = self.keys.iter().filter(|(handle, ..)| !self.is_partial(*handle));
        users.chain(whole.map(|(handle, ..)| format!("syncKey {handle} {destination}"))).collect()
    }

    /// Returns whether the plan has a copy that only `syncHSM` makes: that of a certificate, or one that must not make its
    /// key equal to the source's.
    pub(in crate::tools::cmu) fn needs_sync_hsm(&self) -> bool {
        !self.certificates.is_empty() || self.keys.iter().any(|(handle, ..)| self.is_partial(*handle))
    }

    fn is_partial(&self, handle: KeyHandle) -> bool {
        !self.left_out(handle).is_empty() || self.kept.contains_key(&handle)
    }

    /// Returns the source's rights that the copy of a key does not give.
    pub(in crate::tools::cmu) fn left_out(&self, handle: KeyHandle) -> &[Right] {
        self.key_terms.get(&handle).map_or(&[], |terms| &terms.left_out)
    }

    /// Returns the plan as a JSON row.
    pub(in crate::tools::cmu) fn row(&self) -> Value {
        let skipped: Vec<Value> = self.skipped.iter().flat_map(Skipped::rows).collect();
        let mut lines = self.lines();
        lines.extend(self.needs_sync_hsm().then(|| format!("syncHSM {} keys", self.destination)));
        json!({ "server": self.destination, "lines": lines, "left": skipped })
    }
}

impl Skipped {
    /// Returns one JSON row for each object.
    pub(in crate::tools::cmu) fn rows(&self) -> Vec<Value> {
        let reason = self.reason.to_string();
        match &self.items {
            Items::Users(names) => names.iter().map(|name| name.row(&reason)).collect(),
            Items::Keys(handles) => {
                handles.iter().map(|handle| json!({ "key_handle": handle.0, "text": reason })).collect()
            }
            Items::Certificates(labels) => {
                labels.iter().map(|label| json!({ "certificate": label, "text": reason })).collect()
            }
        }
    }
}

#[cfg(test)]
mod tests;

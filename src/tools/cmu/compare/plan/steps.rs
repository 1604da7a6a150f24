//! The steps of a plan, and their order.

use std::collections::BTreeMap;
use std::mem::take;

use super::{Draft, Inventory, Name};
use protocol::direction::{Evidence, Kept, Planned, Route};
use protocol::key::KeyHandle;
use protocol::masked::OnConflict;
use protocol::mirror::RepeatUserDeletion;
use protocol::search::KeyRef;
use protocol::stored_certificate::{CertificateId, CertificateVersion};
use protocol::user::UserId;

/// The objects of one step, by destination. Keys are in handle order.
pub(in crate::tools::cmu) type Batch<T> = BTreeMap<usize, Vec<T>>;

/// What happens on all destinations before the next step begins on any.
#[expect(missing_docs, reason = "the names say it")]
pub enum Step {
    DeleteKeys(Batch<KeyDeletion>),
    CopyUsers(Batch<PlannedUser>),
    CopyKeys(Batch<PlannedKey>),
    ChangeCertificates(Batch<CertificateChange>),
    DeleteUsers(Batch<UserDeletion>),
    /// Copies users whom the destination has too, only to pass on their life. They are no difference.
    PassOnUsers(Batch<PlannedUser>),
    /// Copies equal keys, only to pass on a withdrawal, which a clone of the destination may need.
    PassOnKeys(Batch<PlannedKey>),
}

/// The copy of a user.
pub struct PlannedUser {
    /// The user's ID on the source.
    pub id: UserId,
    /// The user's type and name.
    pub name: Name,
    /// [`OnConflict::Replace`] if the destination has another version, and otherwise [`OnConflict::Compare`].
    pub on_conflict: OnConflict,
    /// What the copy may give back.
    pub terms: Planned,
    /// Whether the user replaces a deleted namesake, who must not get the keys that are meant for her.
    pub is_successor: bool,
}

/// The copy of a key.
pub struct PlannedKey {
    /// The key's handle on both servers.
    pub handle: KeyHandle,
    /// [`OnConflict::Replace`] if the destination has another version, and otherwise [`OnConflict::Compare`].
    pub on_conflict: OnConflict,
    /// An upper bound on the key's size in bytes.
    pub size: u32,
    /// What the copy may give back, and which rights it leaves out.
    pub terms: Planned,
    /// What the destination's key keeps although the source's key differs.
    pub kept: Vec<Kept>,
    /// The owner, unless the destination has the key with that owner already.
    pub new_owner: Option<Name>,
    /// The users who get a share by this copy.
    pub new_sharees: Vec<Name>,
}

/// The deletion of a key.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyDeletion {
    /// The destination's key.
    pub key: KeyRef,
    /// The server that can prove that the source's cluster has deleted the key.
    pub prover: usize,
}

/// The deletion of a user.
pub struct UserDeletion {
    pub name: Name,
    pub request: RepeatUserDeletion,
}

/// A certificate to copy to the destination, or to remove there.
pub struct CertificateChange {
    pub id: CertificateId,
    /// The source's version.
    pub version: CertificateVersion,
    pub label: String,
    /// Whether the destination has a version of this certificate.
    pub is_present: bool,
}

/// Takes the copies and deletions out of the drafts, and puts them in order.
pub(super) fn in_order(drafts: &mut [Draft]) -> Vec<Step> {
    vec![
        Step::DeleteKeys(batch(drafts, |draft| &mut draft.keys_in_the_way)),
        // An HSM refuses a key whose users it lacks.
        Step::CopyUsers(batch(drafts, |draft| &mut draft.users)),
        Step::CopyKeys(batch(drafts, |draft| &mut draft.keys)),
        Step::ChangeCertificates(batch(drafts, |draft| &mut draft.certificates)),
        // If the source fails halfway, a destination must not be left with neither a rotated key nor its replacement.
        Step::DeleteKeys(batch(drafts, |draft| &mut draft.deleted_keys)),
        // A user can go only after her keys, and the copies may give a key's quorum the users who replace her.
        Step::DeleteUsers(batch(drafts, |draft| &mut draft.deleted_users)),
        // The copies must first have ended the shares that a successor is not to inherit.
        Step::PassOnUsers(batch(drafts, |draft| &mut draft.equal_users)),
        Step::PassOnKeys(batch(drafts, |draft| &mut draft.equal_keys)),
    ]
}

/// Takes one list out of each draft. A destination whose list is empty has no entry.
fn batch<T>(drafts: &mut [Draft], list: fn(&mut Draft) -> &mut Vec<T>) -> Batch<T> {
    let lists = drafts.iter_mut().map(|draft| (draft.destination(), take(list(draft))));
    lists.filter(|(_, objects)| !objects.is_empty()).collect()
}

impl PlannedKey {
    /// Returns the users who get the key by this copy.
    pub(in crate::tools::cmu) fn recipients(&self) -> impl Iterator<Item = &Name> + Clone {
        self.new_owner.iter().chain(&self.new_sharees)
    }

    /// Returns the terms of a copy that gives nothing to the users for whom `is_barred` holds, but still ends what the
    /// source has ended. Returns `None` if the whole key must wait, because it is new, or one of them would own it.
    pub(in crate::tools::cmu) fn terms_without(&self, is_barred: impl Fn(&Name) -> bool) -> Option<Planned> {
        let barred = Vec::from_iter(self.new_sharees.iter().filter(|name| is_barred(name)));
        let is_new = self.on_conflict == OnConflict::Compare;
        if self.new_owner.as_ref().is_some_and(&is_barred) || (is_new && !barred.is_empty()) {
            return None;
        }
        let mut terms = self.terms.clone();
        for share in barred.into_iter().map(Name::share) {
            terms.overridden.remove(&share);
            terms.left_out.push(share);
        }
        Some(terms)
    }

    /// Restricts the copy to its [`terms_without`](Self::terms_without) some users. Returns `None` if no copy remains
    /// that would change anything.
    pub(super) fn without(
        mut self,
        is_barred: impl Fn(&Name) -> bool,
        source: &Inventory,
        destination: usize,
        evidence: &Evidence,
    ) -> Option<Self> {
        self.terms = self.terms_without(&is_barred)?;
        self.new_sharees.retain(|name| !is_barred(name));
        let key = source.keys.get(self.handle)?.reference();
        let route = Route { source: source.number, destination };
        (!evidence.is_needless(key, route, &self.terms, &self.kept)).then_some(self)
    }

    /// Returns whether the copy must not make the destination's key equal to the source's.
    pub(in crate::tools::cmu) fn is_partial(&self) -> bool {
        !self.terms.left_out.is_empty() || !self.kept.is_empty()
    }
}

impl CertificateChange {
    pub(in crate::tools::cmu) fn is_removal(&self) -> bool {
        self.version == CertificateVersion::Removed
    }
}

//! All records of an HSM, and how the HSM's keys show them.
//!
//! A tombstone is *settled* once every member has it. Members no longer compare it then, and only the last
//! [`MAX_TOMBSTONES`](super::MAX_TOMBSTONES) are kept. An unsettled tombstone is never dropped, because an absent
//! member needs it.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::{Arc, OnceLock};

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::recent::{Recent, under};
use super::record::{DeletedUsers, Record};
use super::shared_names::SharedNames;
use crate::hash::sha256_of;
use crate::{Hsm, Key};
use protocol::dots::{Dot, Dots};
use protocol::key::KeyHandle;
use protocol::right::Right;
use protocol::search::KeyRef;
use protocol::user::{UserId, UserType};

/// The records of an HSM. The maps share their contents with their clones, so cloning is cheap.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Records {
    /// The identity and the record of each token key.
    existing: OrdMap<KeyHandle, ([u8; 16], Arc<Record>)>,
    unsettled: OrdMap<KeyRef, Tombstone>,
    settled: Recent<Tombstone>,
    /// This never shrinks, because a member may return from an old copy of its directory at any time.
    pub(super) deleted_users: DeletedUsers,
    shared_names: SharedNames,
}

/// An encoded record. Tombstones are many and rarely read, and take a tenth of the memory in this form.
#[derive(Clone, Default, Eq, Serialize, Deserialize)]
#[serde(transparent)]
struct Tombstone {
    encoded: Arc<[u8]>,
    /// Whether the key may have lost a right, once somebody has asked.
    #[serde(skip)]
    has_lost_rights: OnceLock<bool>,
}

impl PartialEq for Tombstone {
    fn eq(&self, other: &Self) -> bool {
        self.encoded == other.encoded
    }
}

impl Tombstone {
    fn has_lost_rights(&self) -> bool {
        let has_lost = |record: Record| record.withdrawals().next().is_some() || !record.migrated.is_empty();
        *self.has_lost_rights.get_or_init(|| postcard::from_bytes(&self.encoded).is_ok_and(has_lost))
    }
}

impl Records {
    /// Returns the record of the token key under a handle.
    pub(crate) fn of(&self, handle: KeyHandle) -> Option<&Record> {
        self.existing.get(&handle).map(|(_, record)| record.as_ref())
    }

    pub(super) fn hash_without_tombstones(&self) -> Option<[u8; 32]> {
        sha256_of(&(&self.existing, &self.deleted_users))
    }

    /// Rebuilds the index, which a snapshot lacks.
    pub(crate) fn indexed(mut self) -> Self {
        for (handle, (_, record)) in &self.existing {
            self.shared_names.add(*handle, record);
        }
        self
    }

    /// Returns the records of the deleted users alone.
    pub(super) fn without_keys(&self) -> Self {
        Self { deleted_users: self.deleted_users.clone(), ..Self::default() }
    }

    /// Returns the token key under a handle, with its identity.
    pub(crate) fn key_under(&self, handle: KeyHandle) -> Option<KeyRef> {
        self.existing.get(&handle).map(|(identity, _)| KeyRef { handle, identity: *identity })
    }

    pub(crate) fn has_key(&self, key: KeyRef) -> bool {
        self.key_under(key.handle) == Some(key)
    }

    /// Returns the record of a key, which may be a tombstone.
    pub(crate) fn get(&self, key: KeyRef) -> Option<Cow<'_, Record>> {
        if self.has_key(key) {
            return self.of(key.handle).map(Cow::Borrowed);
        }
        let settled = || self.settled.get(key).map(|(_, tombstone)| tombstone);
        let mut record: Record =
            postcard::from_bytes(&self.unsettled.get(&key).or_else(settled)?.encoded).ok()?;
        record.join_deleted(&self.deleted_users);
        Some(Cow::Owned(record))
    }

    /// Returns the record that a key would have after a change.
    pub(crate) fn joined(&self, key: KeyRef, change: &Record) -> Record {
        let mut record = self.get(key).unwrap_or_default().into_owned();
        record.join(change);
        record.join_deleted(&self.deleted_users);
        record
    }

    pub(crate) fn existing(&self) -> impl Iterator<Item = (KeyRef, &Record)> {
        self.existing_after(Bound::Unbounded)
    }

    /// Returns the token keys from a handle on, in the order of their handles.
    pub(crate) fn existing_after(&self, after: Bound<KeyHandle>) -> impl Iterator<Item = (KeyRef, &Record)> {
        let entries = self.existing.range((after, Bound::Unbounded));
        entries
            .map(|(handle, (identity, record))| (KeyRef { handle: *handle, identity: *identity }, &**record))
    }

    pub(super) fn unsettled(&self) -> impl Iterator<Item = KeyRef> {
        self.unsettled.keys().copied()
    }

    /// Returns the keys that members compare, and for which two HSMs may have different records.
    pub(super) fn differing(&self, other: &Self) -> Vec<KeyRef> {
        // Members usually agree, and comparing them in order is much faster than looking up each key.
        if self.existing == other.existing && self.unsettled == other.unsettled {
            return Vec::new();
        }
        let compared = |records: &Self| {
            Vec::from_iter(records.existing().map(|(key, _)| key).chain(records.unsettled()))
        };
        [self, other].into_iter().flat_map(compared).filter(|key| self.get(*key) != other.get(*key)).collect()
    }

    pub(crate) fn deleted_keys(&self) -> impl Iterator<Item = KeyRef> {
        self.unsettled().chain(self.settled.iter().map(|(_, key, _)| key))
    }

    /// Returns the deleted keys that may have lost a right before their deletion. Most keys have not.
    pub(crate) fn deleted_with_lost_rights(&self) -> impl Iterator<Item = KeyRef> {
        let unsettled = self.unsettled.iter().map(|(key, tombstone)| (*key, tombstone));
        let all = unsettled.chain(self.settled.iter().map(|(_, key, tombstone)| (key, tombstone)));
        all.filter(|(_, tombstone)| tombstone.has_lost_rights()).map(|(key, _)| key)
    }

    /// Returns the deleted keys that had a handle.
    pub(crate) fn deleted_under(&self, handle: KeyHandle) -> impl Iterator<Item = KeyRef> {
        self.unsettled.range(under(handle)).map(|(key, _)| *key).chain(self.settled.keys_under(handle))
    }

    /// Returns the dots that decide about a right of the key with this record.
    pub(crate) fn dots(&self, record: &Record, right: &Right) -> Dots {
        record.dots(right).or_else(|| self.deleted_users.get(right.user()?)).cloned().unwrap_or_default()
    }

    /// Returns the existing keys whose records know of a share with this user, held or not.
    pub(super) fn knowing(&self, name: &str) -> impl Iterator<Item = (KeyRef, &Record)> {
        self.shared_names.handles(name).filter_map(|handle| Some((self.key_under(handle)?, self.of(handle)?)))
    }

    /// Returns the dots with which the deletions of the CUs of this name have ended their shares.
    pub(crate) fn ended_shares(&self, name: &str) -> Option<&Dots> {
        self.deleted_users.get(name)
    }

    /// Returns whether any key would still be shared with the CU of this name after a withdrawal with these dots.
    pub(crate) fn has_share_after(&self, name: &str, withdrawal: &Dots) -> bool {
        self.shares(name).into_iter().any(|(_, dots)| !dots.joined(withdrawal).is_open())
    }

    /// Returns each key that is shared with the CU of this name, with the dots of that share.
    pub(crate) fn shares(&self, name: &str) -> Vec<(KeyRef, Dots)> {
        let share = Right::Share(name.to_owned());
        let holding = self.knowing(name).filter(|(_, record)| record.holds(&share));
        holding.map(|(key, record)| (key, self.dots(record, &share))).collect()
    }

    /// Returns the change that inserts a key with exactly these rights. `brought` has the insertion's dots, and the
    /// dots that a copy carries.
    ///
    /// The change succeeds everything that this HSM knows of the rights that the key has. A right that the key lacks
    /// gets a dot only if it would still be held. So the change undoes no grant that it has not heard of, and a later
    /// grant at the copy's source can close the source's own withdrawal.
    pub(crate) fn insertion(
        &self,
        (reference, key): (KeyRef, &Key),
        rights: &BTreeSet<Right>,
        brought: &Record,
        fresh: Dot,
    ) -> Record {
        let is_known = self.get(reference).is_some();
        let record = self.joined(reference, brought);
        let grants = rights.iter().map(|right| (right.clone(), self.dots(&record, right).closed()));
        let surplus = record.known_rights().filter(|right| record.holds(right) && !rights.contains(right));
        let withdrawals = surplus.map(|right| (right.clone(), Dots::of_copy(fresh)));
        let text = |new: &String, (_, old): &(u64, String)| {
            if is_known && new == old { Default::default() } else { (fresh.stamp, new.clone()) }
        };
        let mut insertion = Record {
            label: text(&key.attributes.label, &record.label),
            id: text(&key.attributes.id, &record.id),
            one_way: Record::of_one_way(key).one_way,
            ..Record::of_rights(grants.chain(withdrawals))
        };
        insertion.join(brought);
        insertion
    }

    /// Replaces the record of a key. A tombstone is unsettled afterwards.
    pub(crate) fn set(&mut self, key: KeyRef, record: Record) {
        if self.has_key(key) && self.of(key.handle) == Some(&record) {
            return;
        }
        self.forget(key);
        if !record.exists() {
            // Encoding these types cannot fail.
            let encoded = postcard::to_vec(&record).unwrap_or_default().into();
            self.unsettled.insert(key, Tombstone { encoded, has_lost_rights: OnceLock::new() });
            return;
        }
        self.shared_names.add(key.handle, &record);
        self.existing.insert(key.handle, (key.identity, Arc::new(record)));
    }

    pub(crate) fn forget(&mut self, key: KeyRef) {
        if self.has_key(key) {
            if let Some((_, record)) = self.existing.remove(&key.handle) {
                self.shared_names.remove(key.handle, &record);
            }
        } else if self.unsettled.remove(&key).is_none() {
            self.settled.remove(key);
        }
    }

    pub(crate) fn settle(&mut self, key: KeyRef) {
        if let Some(tombstone) = self.unsettled.remove(&key) {
            self.settled.push(key, tombstone);
        }
    }

    /// Joins the deletion of a user into the HSM's list and into the records. Returns the handles of the keys whose
    /// records knew of that user.
    pub(super) fn join_deleted_user(&mut self, name: &str, dots: &Dots) -> Vec<KeyHandle> {
        self.deleted_users.entry(name.to_owned()).or_default().join(dots);
        let handles: Vec<_> = self.knowing(name).map(|(key, _)| key.handle).collect();
        for handle in &handles {
            if let Some((_, record)) = self.existing.get_mut(handle) {
                self.shared_names.remove(*handle, record);
                Arc::make_mut(record).join_deleted(&self.deleted_users);
                self.shared_names.add(*handle, record);
            }
        }
        handles
    }

    /// Returns the records for a clone of the cluster. All its members start with the same tombstones, which tell them
    /// what an old masked object of a deleted key has lost.
    pub(crate) fn all_settled(&self) -> Self {
        let mut records = self.clone();
        self.unsettled().for_each(|key| records.settle(key));
        records
    }

    /// Returns whether the records that members compare share their memory, as they do after `clone` until either is
    /// modified.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.existing.ptr_eq(&other.existing)
            && self.unsettled.ptr_eq(&other.unsettled)
            && self.deleted_users.ptr_eq(&other.deleted_users)
    }
}

impl Hsm {
    /// Joins a change into a key's record, and changes or deletes the key accordingly.
    pub(crate) fn join_record(&mut self, key: KeyRef, change: &Record) {
        let record = self.records.joined(key, change);
        if record.exists() {
            let shared_with = record.shares().into_iter().filter_map(|name| self.crypto_user(name)).collect();
            // A key that is not stored yet gets its fields when it is.
            if self.keys.token(key.handle).is_ok() {
                self.keys.change_trust(key.handle, |key| {
                    record.show_in(key);
                    key.shared_with = shared_with;
                });
            }
        } else if self.records.has_key(key) {
            self.delete_key(key.handle);
        }
        self.records.set(key, record);
    }

    /// Gives a token key that was just stored its record.
    ///
    /// A copy and a replicated key have their record already. Any other key gets the same record on every HSM that
    /// creates it, without a dot of that HSM.
    pub(crate) fn record_creation(&mut self, handle: KeyHandle, key: &Key) {
        let reference = self.reference(handle, key);
        if self.records.has_key(reference) {
            return self.join_record(reference, &Record::of_one_way(key));
        }
        // A tombstone exists only if an application has imported the same value again, and got the same handle.
        let stamp = self.records.get(reference).map_or(0, |record| record.latest_stamp().saturating_add(1));
        let dot = Dot { stamp, actor: 0 };
        let rights = self.rights_of(key);
        let mut brought = Record::of_copies(Dots::open(dot));
        if let Some(earlier) = self.records.get(reference) {
            let surplus =
                earlier.known_rights().filter(|right| earlier.holds(right) && !rights.contains(right));
            let withdrawal =
                |right: &Right| (right.clone(), self.records.dots(&earlier, right).succeeded_by(dot));
            brought.join(&Record::of_rights(surplus.map(withdrawal)));
        }
        let creation = self.records.insertion((reference, key), &rights, &brought, dot);
        self.join_record(reference, &creation);
    }

    /// Raises one-way fields of a key. They need no dots, so the record of a token key simply follows the key.
    pub(crate) fn restrict_key(&mut self, handle: KeyHandle, restrict: impl FnOnce(&mut Key)) {
        self.keys.change(handle, restrict);
        if let (Some(reference), Ok(key)) = (self.records.key_under(handle), self.keys.token(handle)) {
            self.join_record(reference, &Record::of_one_way(key));
        }
    }

    /// Ends the shares of a user whom this HSM or another member has deleted.
    pub(crate) fn end_shares(&mut self, name: &str, dots: &Dots) {
        let handles = self.records.join_deleted_user(name, dots);
        if let Some(id) = self.crypto_user(name) {
            self.show_shares(&handles, id, name);
        }
    }

    /// Gives a new CU the shares that have waited for a user of that name.
    pub(crate) fn give_shares(&mut self, id: UserId, name: &str) {
        let handles: Vec<_> = self.records.knowing(name).map(|(key, _)| key.handle).collect();
        self.show_shares(&handles, id, name);
    }

    /// Returns the rights that a key shows.
    pub(crate) fn rights_of(&self, key: &Key) -> BTreeSet<Right> {
        key.attributes.rights().chain(key.shared_with.iter().filter_map(|id| self.share_of(*id))).collect()
    }

    /// Makes a key show exactly these rights, except for the shares of users whom this HSM lacks.
    pub(crate) fn show_rights(&self, key: &mut Key, rights: &BTreeSet<Right>) {
        key.attributes.set_rights(|right| rights.contains(right));
        key.shared_with = rights.iter().filter_map(|right| self.crypto_user(right.user()?)).collect();
    }

    /// Returns the number of a key's shares whose users this HSM lacks.
    pub(crate) fn missing_users(&self, handle: KeyHandle, key: &Key) -> usize {
        self.records
            .of(handle)
            .map_or(0, |record| record.shares().len().saturating_sub(key.shared_with.len()))
    }

    pub(crate) fn crypto_user(&self, name: &str) -> Option<UserId> {
        self.find_user(UserType::Cu, name).ok().map(|(id, _)| id)
    }

    pub(crate) fn share_of(&self, user: UserId) -> Option<Right> {
        self.users.get(&user).map(|user| Right::Share(user.name.folded()))
    }

    /// Makes these keys show whether they are shared with one user.
    fn show_shares(&mut self, handles: &[KeyHandle], id: UserId, name: &str) {
        let share = Right::Share(name.to_owned());
        for handle in handles {
            let is_held = self.records.of(*handle).is_some_and(|record| record.holds(&share));
            self.keys.set_share(*handle, id, is_held);
        }
    }
}

//! A key's history, and the encoding of its entries.
//!
//! A history has three kinds of entry: an earlier [`Version`], a [`Record`] of an operation, and a [`Timestamp`]. The
//! stored and sent format has only a list of versions. So a record or a timestamp is encoded as a version that no key
//! can have, which HSMs of earlier releases keep and pass on without understanding it. Only this file uses that list.

use std::mem;

use serde::{Deserialize, Serialize};

use super::version::{KeyState, Version};
use crate::hash::sha256_of;
use protocol::message::OperationId;

/// The number of versions that a key remembers. If another HSM's version is so old that the history has dropped it, the
/// two HSMs' versions cannot be ordered.
const MAX_VERSIONS: usize = 256;

/// The number of records that a key remembers for each kind of [`Effect`].
const MAX_RECORDS: usize = 64;

/// The earlier versions of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The number of changes so far.
    pub changes: u32,
    /// The first version and the most recent ones, oldest first. An entry may be no real version, but the encoded time
    /// of a deletion or restoration, or the record of an operation.
    pub versions: Vec<Version>,
    /// The client's operation that made the last change, if that operation changed no other key and deleted no user.
    pub operation: Option<OperationId>,
}

/// The record that an operation was applied to a key.
#[derive(Clone, Copy)]
pub(super) struct Record {
    pub(super) operation: OperationHash,
    /// The change count of the key's version after the operation.
    pub(super) changes: u32,
    pub(super) effect: Effect,
}

/// A hash of an operation's ID and of the fingerprint of a key's value. Two different keys with the same handle thus
/// have no operation in common, even if one command has reached both.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OperationHash([u8; 6]);

/// What an operation has done to a key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    /// The operation has made the [`Step`] with this hash.
    Made([u8; 4], Access),
    /// The operation has changed nothing, as when a key is shared with the same user again. The record has the first
    /// bytes of the key's state, and counts only while the key has that state.
    ///
    /// When this HSM changes the key, the record gets the new state, and so still counts. When replication replaces the
    /// key, the record keeps the old state, because the new key comes from an HSM that may have missed the operation.
    Unchanged([u8; 4]),
}

/// The step from a version of a key to the next. If an operation has changed nothing, both versions are the same.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) from: Version,
    pub(super) to: Version,
}

/// Whether a step has withdrawn one of the key's shares, or its trust.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    Kept,
    Revoked,
}

/// When a key was deleted or restored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Timestamp {
    /// The time, in microseconds since the Unix epoch.
    pub(super) at: u64,
    pub(super) fate: Fate,
}

/// What happened to a key. If two timestamps have the same time, the deletion wins, because it is the last variant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fate {
    Restored,
    Deleted,
}

impl History {
    /// Returns the earlier versions of the key.
    pub(super) fn earlier_versions(&self) -> impl DoubleEndedIterator<Item = Version> {
        let is_version =
            |entry: &&Version| Record::decode(entry).is_none() && Timestamp::decode(entry).is_none();
        self.versions.iter().filter(is_version).copied()
    }

    pub(super) fn records(&self) -> impl Iterator<Item = Record> {
        self.versions.iter().filter_map(Record::decode)
    }

    /// Returns the timestamps. A history that was [joined](Self::joined) has those of both histories.
    pub(super) fn timestamps(&self) -> impl Iterator<Item = Timestamp> {
        self.versions.iter().filter_map(Timestamp::decode)
    }

    /// Returns whether one of the earlier versions [counts as](Version::counts_as) `version`.
    pub(super) fn has_had(&self, version: Version) -> bool {
        self.earlier_versions().any(|earlier| earlier.counts_as(version))
    }

    pub(super) fn add_version(&mut self, version: Version) {
        self.add(version);
    }

    /// Records that an operation has made a step, or has left the key unchanged.
    pub(super) fn record_operation(&mut self, operation: OperationHash, step: Step, access: Access) {
        let effect = if step.from == step.to {
            Effect::unchanged(step.to.state)
        } else {
            Effect::Made(step.hash(), access)
        };
        self.add(Record { operation, changes: step.to.changes, effect }.encode());
    }

    /// An [`Effect::Unchanged`] counts only while the key has the recorded state. So when this HSM makes a step, the
    /// records that have the state before the step get the state after it.
    pub(super) fn carry_records_over(&mut self, step: Step) {
        for entry in &mut self.versions {
            if let Some(record) = Record::decode(entry)
                && record.effect == Effect::unchanged(step.from.state)
            {
                *entry = Record { effect: Effect::unchanged(step.to.state), ..record }.encode();
            }
        }
    }

    /// Replaces all timestamps by this one.
    pub(super) fn set_timestamp(&mut self, timestamp: Timestamp) {
        self.versions.retain(|entry| Timestamp::decode(entry).is_none());
        self.add(timestamp.encode());
    }

    /// Returns a history with the entries of both histories, and with the `changes` and `operation` of this one. The
    /// entries are added in sorted order, so that the limits drop the oldest, and both HSMs get the same list.
    pub(super) fn joined(&self, other: &Self) -> Self {
        let mut past = Self { changes: self.changes, operation: self.operation, versions: Vec::new() };
        let mut entries: Vec<_> = self.versions.iter().chain(&other.versions).copied().collect();
        entries.sort();
        entries.into_iter().for_each(|entry| past.add(entry));
        past
    }

    /// Appends an entry, or moves it to the end if the history has it already.
    fn add(&mut self, entry: Version) {
        self.versions.retain(|known| *known != entry);
        self.versions.push(entry);
        match Record::decode(&entry) {
            Some(record) => self.limit_records(record.effect),
            None => self.limit_versions(),
        }
    }

    /// Drops the oldest record with this kind of effect, if that kind has too many records.
    ///
    /// Each `deleteUser` adds a record to every key that has ever changed, mostly an [`Effect::Unchanged`]. The kinds
    /// are limited separately, so that those records do not push out the records of changes.
    fn limit_records(&mut self, effect: Effect) {
        let is_same_kind = |entry: &Version| {
            Record::decode(entry)
                .is_some_and(|record| mem::discriminant(&record.effect) == mem::discriminant(&effect))
        };
        if self.versions.iter().filter(|entry| is_same_kind(entry)).count() > MAX_RECORDS
            && let Some(oldest) = self.versions.iter().position(is_same_kind)
        {
            self.versions.remove(oldest);
        }
    }

    /// Drops the second oldest version if there is one too many. The oldest stays, because it identifies the key that a
    /// deletion belongs to.
    ///
    /// A timestamp counts as a version here. So it can be dropped, or can stay in place of the oldest version. Earlier
    /// releases count it, too, and all releases must drop the same entry.
    ///
    /// A restored key that has lost its timestamp here can be deleted again. Always keeping the newest timestamp is no
    /// remedy, because the deletion's version is dropped instead. While the key waits for a user on an HSM that still
    /// offers the deletion, the key's HSM would then answer every such offer with a new version, without end.
    fn limit_versions(&mut self) {
        if self.versions.len() <= MAX_VERSIONS {
            return;
        }
        let mut versions =
            self.versions.iter().enumerate().filter(|(_, entry)| Record::decode(entry).is_none());
        if versions.clone().count() > MAX_VERSIONS
            && let Some((second_oldest, _)) = versions.nth(1)
        {
            self.versions.remove(second_oldest);
        }
    }
}

impl OperationHash {
    pub(super) fn new(id: OperationId, fingerprint: [u8; 32]) -> Self {
        Self(short_hash(&(id, fingerprint)))
    }
}

impl Effect {
    pub(super) fn unchanged(KeyState([a, b, c, d, ..]): KeyState) -> Self {
        Self::Unchanged([a, b, c, d])
    }
}

impl Step {
    pub(super) fn hash(self) -> [u8; 4] {
        short_hash(&(self.from, self.to))
    }
}

impl Record {
    /// Encodes the record as an entry of a history. The entry's state has a tag of six bytes, which a hash is most
    /// unlikely to begin with, then the four bytes of the effect, and then the operation.
    ///
    /// An HSM of an earlier release takes the entry for a version, and compares the entry's change count with that of a
    /// deletion. So the entry has the key's real change count, whereas the entry of a timestamp has `u32::MAX`.
    fn encode(self) -> Version {
        let (tag, detail) = match self.effect {
            Effect::Made(step, Access::Kept) => (MADE, step),
            Effect::Made(step, Access::Revoked) => (REVOKED, step),
            Effect::Unchanged(state) => (UNCHANGED, state),
        };
        let mut state = [0; 16];
        state[..6].copy_from_slice(&tag);
        state[6..10].copy_from_slice(&detail);
        state[10..].copy_from_slice(&self.operation.0);
        Version { changes: self.changes, state: KeyState(state) }
    }

    /// Returns `None` if the entry is of another kind.
    fn decode(entry: &Version) -> Option<Self> {
        let (tag, rest) = entry.state.0.split_first_chunk()?;
        let effect = match *tag {
            MADE => Effect::Made(*rest.first_chunk()?, Access::Kept),
            REVOKED => Effect::Made(*rest.first_chunk()?, Access::Revoked),
            UNCHANGED => Effect::Unchanged(*rest.first_chunk()?),
            _ => return None,
        };
        Some(Self { operation: OperationHash(*rest.last_chunk()?), changes: entry.changes, effect })
    }
}

// The tags of the records. With their high values, a record sorts after the versions that have its change count.
const MADE: [u8; 6] = [0xff, 0xff, 0xff, 0xff, 0xff, 1];
const UNCHANGED: [u8; 6] = [0xff, 0xff, 0xff, 0xff, 0xff, 2];
const REVOKED: [u8; 6] = [0xff, 0xff, 0xff, 0xff, 0xff, 3];

impl Timestamp {
    /// Encodes the timestamp as an entry of a history. The entry's change count is `u32::MAX`. Its state has the fate
    /// in the first byte, and the time in the last eight bytes.
    fn encode(self) -> Version {
        let mut state = u128::from(self.at).to_be_bytes();
        state[0] = match self.fate {
            Fate::Restored => RESTORED,
            Fate::Deleted => DELETED,
        };
        Version { changes: u32::MAX, state: KeyState(state) }
    }

    /// Returns `None` if the entry is of another kind.
    fn decode(entry: &Version) -> Option<Self> {
        let fate = match (entry.changes, entry.state.0) {
            (u32::MAX, [RESTORED, ..]) => Fate::Restored,
            (u32::MAX, [DELETED, ..]) => Fate::Deleted,
            _ => return None,
        };
        Some(Self { at: u64::from_be_bytes(*entry.state.0.last_chunk()?), fate })
    }
}

// The values of the first byte of an encoded timestamp.
const RESTORED: u8 = 1;
const DELETED: u8 = 2;

/// Returns the first bytes of a value's hash. Encoding the values of this module cannot fail.
fn short_hash<const N: usize>(value: &impl Serialize) -> [u8; N] {
    sha256_of(value).and_then(|hash| hash.first_chunk().copied()).unwrap_or([0; N])
}

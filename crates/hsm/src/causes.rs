//! Records in a key's history which operations were applied to the key, so that `merge` can tell one command on two
//! HSMs from two concurrent changes.
//!
//! Suppose that only one HSM has shared a key, and a client then sets the key's label on all HSMs. Neither HSM's
//! version is now in the other's history. But the HSM without the share has done nothing that the other has not done
//! too. Its version is *covered* by the other's, and is no reason to withdraw the share.
//!
//! Like a timestamp, each record is an entry of [`History::versions`], which HSMs of earlier releases pass on without
//! understanding it. A change without a record has an unknown cause, and is never covered.

use std::collections::BTreeSet;
use std::mem;

use super::hash::sha256_of;
use super::{CopiedKey, History, Key, KeyState, OfferedKey, Version};
use protocol::message::OperationId;

/// The number of records of each [`Effect`] that a key's history keeps, in addition to its versions.
const MAX_RECORDS: usize = 64;

/// A hash of an operation's ID and of the fingerprint of a key's value. Two different keys with the same handle thus
/// have no operation in common, even if one command has reached both.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OperationHash([u8; 6]);

/// The step from a version of a key to the next. If an operation has changed nothing, both versions are the same.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) from: Version,
    pub(super) to: Version,
}

/// The record that an operation was applied to a key.
#[derive(Clone, Copy)]
struct Record {
    operation: OperationHash,
    /// The change count of the key's version after the operation.
    changes: u32,
    effect: Effect,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    /// The operation has made the [`Step`] with this hash.
    Made([u8; 4], Access),
    /// The operation has changed nothing, as when a key is shared with the same user again. The record has the first
    /// bytes of the key's state, and counts only while the key has that state.
    ///
    /// When this HSM changes the key, the record gets the new state, and so still counts. When replication replaces the
    /// key, the record keeps the old state, because the new key comes from an HSM that may have missed the operation.
    Unchanged([u8; 4]),
}

/// Whether a step has withdrawn one of the key's shares, or its trust.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    Kept,
    Revoked,
}

impl Access {
    pub(super) fn between(before: &Key, after: &Key) -> Self {
        let keeps_trust = after.attributes.trusted || !before.attributes.trusted;
        if keeps_trust && after.shared_with.is_superset(&before.shared_with) {
            Self::Kept
        } else {
            Self::Revoked
        }
    }
}

/// An operation that has made a version.
struct Cause {
    operation: OperationHash,
    from: Version,
    access: Access,
}

impl OperationHash {
    pub(super) fn new(id: OperationId, fingerprint: [u8; 32]) -> Self {
        Self(short_hash(&(id, fingerprint)))
    }
}

impl OfferedKey<CopiedKey> {
    /// Returns the operations that have made this key's changes since the last version that `other` has had too, if
    /// `other` has applied all of those operations. Returns `None` otherwise, or if the cause of a change is unknown.
    pub(super) fn operations_covered_by(&self, other: &Self) -> Option<BTreeSet<OperationHash>> {
        if self.has_revocation_hidden_from(other) {
            return None;
        }

        let mut operations = BTreeSet::new();
        let mut to_explain = BTreeSet::from([self.version]);
        while let Some(version) = to_explain.pop_last() {
            if other.has_had(version) {
                continue;
            }
            let causes = self.past.causes_of(version);
            if causes.is_empty() {
                return None;
            }
            for cause in causes {
                operations.insert(cause.operation);
                to_explain.insert(cause.from);
            }
        }
        operations.iter().all(|operation| other.has_applied(*operation)).then_some(operations)
    }

    /// Returns whether `other` has missed a revocation of this key, and has a later merge that may hide this fact.
    ///
    /// Suppose that HSM A grants and revokes a share, while HSM B sets two labels. After a third label on all HSMs, A
    /// and B have the same version. HSM C has the grant and all three labels, so it covers B's version, and the merge
    /// adds that version to C's history. C now seems to be newer than A, too. But C has never applied the revocation,
    /// and must not win over A.
    pub(super) fn has_revocation_hidden_from(&self, other: &Self) -> bool {
        let is_missed_revocation =
            |cause: &Cause| cause.access == Access::Revoked && !other.has_applied(cause.operation);
        let is_missed = |version: &Version| {
            self.past.causes_of(*version).iter().any(is_missed_revocation) && !other.has_had(*version)
        };
        // Only a merge makes a new version without changing the state.
        let is_covering_merge = |version: Version| {
            other.past.causes_of(version).iter().any(|cause| cause.from.state == version.state)
        };
        let Some(missed) = self.all_versions().filter(is_missed).min() else { return false };
        other.all_versions().filter(|version| version.changes > missed.changes).any(is_covering_merge)
    }

    /// Returns whether `version` is this key's current version, or an earlier version.
    ///
    /// A copy from `syncKey` or a backup counts its changes from 0 again, so if `version` has 0 changes, only the
    /// states are compared. Otherwise the change counts must match, too, because a revocation can return a key to an
    /// earlier state, and is a change all the same.
    fn has_had(&self, version: Version) -> bool {
        self.all_versions()
            .any(|known| known == version || (version.changes == 0 && known.state == version.state))
    }

    fn all_versions(&self) -> impl Iterator<Item = Version> {
        self.past.versions.iter().filter(|entry| !is_operation_record(entry)).chain([&self.version]).copied()
    }

    fn has_applied(&self, operation: OperationHash) -> bool {
        self.past.records().filter(|record| record.operation == operation).any(|record| match record.effect {
            Effect::Made(..) => true,
            Effect::Unchanged(_) => record.effect == Effect::unchanged(self.version.state),
        })
    }
}

impl History {
    /// Records that an operation has made a step, or has left the key unchanged.
    pub(super) fn record_operation(&mut self, operation: OperationHash, step: Step, access: Access) {
        let effect = if step.from == step.to {
            Effect::unchanged(step.to.state)
        } else {
            Effect::Made(step.hash(), access)
        };
        self.add(Record { operation, changes: step.to.changes, effect }.entry());
    }

    /// An [`Effect::Unchanged`] counts only while the key has the recorded state. So when this HSM makes a step, the
    /// records that have the state before the step get the state after it.
    pub(super) fn carry_records_over(&mut self, step: Step) {
        for entry in &mut self.versions {
            if let Some(record) = Record::of(entry)
                && record.effect == Effect::unchanged(step.from.state)
            {
                *entry = Record { effect: Effect::unchanged(step.to.state), ..record }.entry();
            }
        }
    }

    /// Drops the oldest record with the same kind of effect as `newest`, if that kind has too many records.
    ///
    /// Each `deleteUser` adds a record to every key that has ever changed, mostly an [`Effect::Unchanged`]. The kinds
    /// are limited separately, so that those records do not push out the records of changes.
    pub(super) fn limit_records(&mut self, newest: Version) {
        let kind = |entry: &Version| Record::of(entry).map(|record| mem::discriminant(&record.effect));
        let is_same_kind = |entry: &Version| kind(entry) == kind(&newest);
        if self.versions.iter().filter(|entry| is_same_kind(entry)).count() > MAX_RECORDS
            && let Some(oldest) = self.versions.iter().position(is_same_kind)
        {
            self.versions.remove(oldest);
        }
    }

    /// Returns the known causes of a version. There can be several, for example if two HSMs have reached the same
    /// version in different ways.
    fn causes_of(&self, version: Version) -> Vec<Cause> {
        let cause = |record: Record| {
            let Effect::Made(step_hash, access) = record.effect else { return None };
            // A record has only the hash of its step, so try each earlier version as the start of that step.
            let mut earlier =
                self.versions.iter().rev().copied().filter(|from| from.changes < version.changes);
            let from = earlier.find(|from| Step { from: *from, to: version }.hash() == step_hash)?;
            Some(Cause { operation: record.operation, from, access })
        };
        self.records().filter(|record| record.changes == version.changes).filter_map(cause).collect()
    }

    fn records(&self) -> impl Iterator<Item = Record> {
        self.versions.iter().filter_map(Record::of)
    }
}

/// Returns whether an entry of a history is the record of an operation, and not a version of the key.
pub(super) fn is_operation_record(entry: &Version) -> bool {
    Record::of(entry).is_some()
}

impl Step {
    fn hash(self) -> [u8; 4] {
        short_hash(&(self.from, self.to))
    }
}

impl Effect {
    fn unchanged(KeyState([a, b, c, d, ..]): KeyState) -> Self {
        Self::Unchanged([a, b, c, d])
    }
}

impl Record {
    /// Encodes the record as an entry of a history. The entry's state has a tag of six bytes, which a hash is most
    /// unlikely to begin with, then the four bytes of the effect, and then the operation.
    ///
    /// An HSM of an earlier release takes the entry for a version, and compares the entry's change count with that of a
    /// deletion. So the entry has the key's real change count, whereas the entry of a timestamp has `u32::MAX`.
    fn entry(self) -> Version {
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

    /// Decodes an [`entry`](Self::entry). Returns `None` for any other entry.
    fn of(entry: &Version) -> Option<Self> {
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

/// Returns the first bytes of a value's hash. Encoding the values of this module cannot fail.
fn short_hash<const N: usize>(value: &impl serde::Serialize) -> [u8; N] {
    sha256_of(value).and_then(|hash| hash.first_chunk().copied()).unwrap_or([0; N])
}

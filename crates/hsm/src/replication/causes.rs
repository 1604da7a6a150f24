//! Finds the operations that have caused a key's versions, so that `merge` can tell one command on two HSMs from two
//! concurrent changes.
//!
//! Suppose that only one HSM has shared a key, and a client then sets the key's label on all HSMs. Neither HSM's
//! version is now in the other's history. But the HSM without the share has done nothing that the other has not done
//! too. Its version is *covered* by the other's, and is no reason to withdraw the share.
//!
//! The causes come from the [`Record`]s in the key's history. A change without a record has an unknown cause, and is
//! never covered.

use std::collections::BTreeSet;

use super::history::{Access, Effect, History, OperationHash, Record, Step};
use super::offer::OfferedKey;
use super::version::Version;
use crate::CopiedKey;

/// An operation that has made a version.
struct Cause {
    operation: OperationHash,
    from: Version,
    access: Access,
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

    /// Returns whether `other` has missed a revocation in this key's history, and has a later merge that may hide that.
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

    /// Returns whether this key's current version or an earlier version [counts as](Version::counts_as) `version`.
    fn has_had(&self, version: Version) -> bool {
        self.version.counts_as(version) || self.past.has_had(version)
    }

    /// Returns whether this key's history has a record of the operation that still counts.
    fn has_applied(&self, operation: OperationHash) -> bool {
        self.past.records().filter(|record| record.operation == operation).any(|record| match record.effect {
            Effect::Made(..) => true,
            Effect::Unchanged(_) => record.effect == Effect::unchanged(self.version.state),
        })
    }
}

impl History {
    /// Returns the known causes of a version. There can be several, for example if two HSMs have reached the same
    /// version in different ways.
    fn causes_of(&self, version: Version) -> Vec<Cause> {
        let cause = |record: Record| {
            let Effect::Made(step_hash, access) = record.effect else { return None };
            // A record has only the hash of its step, so try each earlier version as the start of that step.
            let mut earlier = self.earlier_versions().rev().filter(|from| from.changes < version.changes);
            let from = earlier.find(|from| Step { from: *from, to: version }.hash() == step_hash)?;
            Some(Cause { operation: record.operation, from, access })
        };
        self.records().filter(|record| record.changes == version.changes).filter_map(cause).collect()
    }
}

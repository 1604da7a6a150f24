//! Tells which of two HSMs that differ is behind, so that a repair only goes forwards. What the source has ended,
//! ends. What it has never had, stays. Nothing older replaces something newer.
//!
//! A user or a key that one HSM has and another lacks was either missed by the latter, or deleted there. The same goes
//! for a right of a key. Three facts tell the two apart:
//!
//! * A user has a [`Life`]. A deletion *covers* the same identity with an earlier stamp.
//! * A deleted key leaves a tombstone. That covers the key, unless the key has a later restoration that the tombstone
//!   has not seen.
//! * A withdrawal of a right leaves a [dot](super::dots), and copies carry the dots of their source.
//!
//! [`RecallPast`] asks an HSM for these facts. [`Evidence`] has the answers of all HSMs, and is the only place that
//! decides. It considers every member of the two clusters concerned, so that one member's ignorance revives nothing.
//! Where the direction is unknown, it allows neither the copy nor the deletion.

mod keys;
mod past;
mod users;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::dots::Dots;
use super::right::Right;

pub use keys::{HeldRight, Kept, KeyPlan};
pub use past::{Account, KeyPast, Life, ListLives, Lives, MAX_RECALLED, Past, RecallPast, UserPast};

/// What several HSMs remember, by their numbers. The caller chooses the numbers.
#[derive(Default)]
pub struct Evidence(BTreeMap<usize, Witness>);

/// One HSM's part of the [`Evidence`].
struct Witness {
    /// A number that is equal for the members of one cluster.
    cluster: usize,
    past: Past,
}

/// What a deletion means for a user or key that an HSM still has. The variants are in the order of their weight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    /// No deletion is known, or the user or key is newer than every deletion.
    Alive,
    /// There was a deletion, but it may be of a namesake, or a restoration may have followed it.
    Unknown,
    /// A deletion covers the user or key.
    Deleted,
}

/// A reason not to copy or not to delete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Objection {
    /// Either [`Fate::Deleted`], which for a right means withdrawn, or [`Fate::Unknown`].
    pub fate: Fate,
    /// The HSM that knows of the deletion or withdrawal.
    pub witness: usize,
}

/// The HSM that a repair reads, and the HSM that it changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it")]
pub struct Route {
    pub source: usize,
    pub destination: usize,
}

/// Whether a copy may give back what was deleted or withdrawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restoring {
    /// The copy only goes forwards.
    Nothing,
    /// The operator wants everything that the source has.
    Everything,
}

/// The terms of a copy that the [`Evidence`] allows. The destination gives back nothing beyond these terms, even if it
/// has deleted or withdrawn more since.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Planned {
    /// The stamp of the latest deletion of the user or key that the plan has taken into account, if there is any.
    pub last_deletion: Option<u64>,
    /// Whether the copy undoes that deletion on purpose. Otherwise the user or key is newer than the deletion.
    pub restores: bool,
    /// For a user who replaces a deleted namesake, that namesake's deletion. The destination remembers it, for the sake
    /// of its own clones.
    pub predecessor: Option<Life>,
    /// The rights that the copy must not give.
    pub left_out: Vec<Right>,
    /// The withdrawals that do not hold their rights back, as closed dots.
    pub overridden: BTreeMap<Right, Dots>,
    /// For a key whose copy only goes forwards. Otherwise the key loses every right that the copy lacks, and gets the
    /// copy's label and ID.
    pub forwards: Option<Forwards>,
}

/// What the copy of a key may take away. The destination keeps its other rights, and a label or ID with a later stamp.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forwards {
    /// The rights that the source's cluster has ended, and that the destination's cluster has not granted since.
    pub ended: Vec<Right>,
    /// The stamps of the source's label and ID, which the copy keeps.
    pub stamps: [u64; 2],
}

impl Planned {
    /// Returns the number of bytes that the terms take in a request.
    #[must_use]
    pub fn size(&self) -> usize {
        postcard::serialized_size(self).unwrap_or_default()
    }
}

impl Evidence {
    /// Adds a reply of the HSM `number`, which is a member of `cluster`.
    pub fn add(&mut self, number: usize, cluster: usize, mut past: Past) {
        // Most HSMs remember the same of a key, and thousands of keys may differ. So equal pasts are kept only once.
        for (key, of_key) in &mut past.keys {
            let mut known = self.0.values().filter_map(|witness| witness.past.keys.get(key));
            if let Some(equal) = known.find(|known| *known == of_key) {
                of_key.clone_from(equal);
            }
        }
        let known = &mut self.0.entry(number).or_insert(Witness { cluster, past: Past::default() }).past;
        known.users.extend(past.users);
        known.keys.extend(past.keys);
        known.has_user_quorum = past.has_user_quorum;
    }

    /// Returns whether two HSMs are members of one cluster.
    #[must_use]
    pub fn are_fellows(&self, one: usize, other: usize) -> bool {
        self.0.get(&one).zip(self.0.get(&other)).is_some_and(|(one, other)| one.cluster == other.cluster)
    }

    /// Returns whether an HSM has responded.
    #[must_use]
    pub fn has_asked(&self, number: usize) -> bool {
        self.0.contains_key(&number)
    }

    /// Returns whether an HSM needs approvals for user management.
    #[must_use]
    pub fn has_user_quorum(&self, number: usize) -> bool {
        self.0.get(&number).is_some_and(|witness| witness.past.has_user_quorum)
    }

    /// Returns the members of the clusters of these HSMs.
    fn members<const COUNT: usize>(
        &self,
        of: [usize; COUNT],
    ) -> impl Iterator<Item = (usize, &Past)> + Clone {
        let clusters = of.map(|number| self.0.get(&number).map(|witness| witness.cluster));
        let members = self.0.iter().filter(move |(_, witness)| clusters.contains(&Some(witness.cluster)));
        members.map(|(number, witness)| (*number, &witness.past))
    }

    /// Returns the weightiest objection of these witnesses. Among equal ones, that of the source's cluster comes first,
    /// because it is the source that is behind then. The next choice is that of the HSM `preferred`.
    fn weightiest(
        &self,
        route: Route,
        preferred: usize,
        fates: impl Iterator<Item = (usize, Fate)>,
    ) -> Option<Objection> {
        let objections = fates.filter(|(_, fate)| *fate != Fate::Alive);
        let weight = |(witness, fate): &(usize, Fate)| {
            (*fate, self.are_fellows(route.source, *witness), *witness == preferred)
        };
        objections.max_by_key(weight).map(|(witness, fate)| Objection { fate, witness })
    }
}

//! The rights that a key had when its HSMs were upgraded to release 2.0.0.
//!
//! Earlier releases had no dots. They kept a list of each key's earlier versions, and only that list tells a member
//! that was merely behind from one that had diverged. The former catches up exactly, and the latter keep the rights
//! that both have.

use serde::{Deserialize, Serialize};

use super::right::Right;

/// One version of a key, as releases before 2.0.0 named it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Version {
    /// The number of changes before this version.
    pub changes: u32,
    /// A hash of the key with its attributes, owner, sharing and quorum.
    pub state: [u8; 16],
}

/// What the members knew of a key at their upgrade. This is empty for a key that was created since.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Migrated {
    /// The version that each member had, with its rights. Both lists are sorted.
    versions: Vec<(Version, Vec<Right>)>,
    /// The versions that came before those, sorted.
    earlier: Vec<Version>,
}

impl Migrated {
    /// Returns what one member knew: its version of the key, that version's rights, and the versions before it.
    pub fn new(version: Version, mut rights: Vec<Right>, earlier: impl Iterator<Item = Version>) -> Self {
        rights.sort();
        let mut migrated = Self { versions: vec![(version, rights)], earlier: Vec::new() };
        migrated.add_earlier(earlier.filter(|earlier| earlier.changes < version.changes));
        migrated
    }

    /// Returns whether the key was created after the upgrade.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.versions.is_empty()
    }

    /// Adds what another member knew.
    pub fn join(&mut self, other: &Self) {
        for (version, rights) in &other.versions {
            match self.versions.iter_mut().find(|(own, _)| own == version) {
                // The lists differ only if one member has removed the share of a deleted user.
                Some((_, own)) => own.retain(|right| rights.contains(right)),
                None => self.versions.push((*version, rights.clone())),
            }
        }
        self.versions.sort();
        self.add_earlier(other.earlier.iter().copied());
    }

    /// Returns whether all of the newest versions have a right, or `None` if the key was not migrated.
    #[must_use]
    pub fn holds(&self, right: &Right) -> Option<bool> {
        let newest = self.versions.iter().filter(|(version, _)| !self.is_succeeded(*version));
        newest.map(|(_, rights)| rights.contains(right)).min()
    }

    /// Returns the rights that any version has, with repetitions.
    pub fn rights(&self) -> impl Iterator<Item = &Right> {
        self.versions.iter().flat_map(|(_, rights)| rights)
    }

    /// Removes these rights from every version.
    pub fn remove_rights(&mut self, is_removed: impl Fn(&Right) -> bool) {
        self.versions.iter_mut().for_each(|(_, rights)| rights.retain(|right| !is_removed(right)));
    }

    /// Returns whether some member's key had come from this version.
    ///
    /// A copy from `syncKey` or a backup counted its changes from 0 again, so for 0 changes only the states are
    /// compared. Otherwise the counts must match, too, because a revocation can return a key to an earlier state.
    fn is_succeeded(&self, version: Version) -> bool {
        let counts_as_version = |earlier: &Version| {
            *earlier == version || (version.changes == 0 && earlier.state == version.state)
        };
        self.versions.len() > 1 && self.earlier.iter().any(counts_as_version)
    }

    fn add_earlier(&mut self, versions: impl Iterator<Item = Version>) {
        self.earlier.extend(versions);
        self.earlier.sort_unstable();
        self.earlier.dedup();
    }
}

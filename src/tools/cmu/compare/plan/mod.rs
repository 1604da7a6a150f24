//! Plans the copies and deletions that make some servers match another, and lists what needs manual repair.
//!
//! [`plan`] is a pure function of [`Facts`] that were gathered beforehand. `syncHSM` previews and carries out its
//! result, `compareHSM` prints it as command lines, and the tests play it in random histories.
//!
//! A plan only goes forwards: it gives back nothing that was deleted or withdrawn, and takes away only what the source's
//! cluster has deleted or withdrawn. [`protocol::direction`] decides which is which. A plan is made in three stages:
//!
//! 1. Each destination gets a `draft`, as if it were alone. `copies`, `deletions` and `certificates` fill it.
//! 2. Keys replicate, and users do not. So `successors` and `clusters` take out of each draft what is safe only together
//!    with another member's.
//! 3. [`steps`] puts what remains in order.

mod certificates;
mod clusters;
mod copies;
mod deletions;
mod destination;
mod draft;
mod facts;
mod items;
mod missed;
mod reasons;
mod steps;
mod successors;

use std::collections::BTreeSet;

use super::inventory::{Inventory, Name};
use destination::Remainder;
use draft::{Draft, Planner};
use protocol::direction::Restoring;
use protocol::user::UserId;

pub(in crate::tools::cmu) use destination::DestinationPlan;
pub use facts::{Facts, ListedMember, Membership, UnlistedMember};
pub(in crate::tools::cmu) use items::Items;
pub(in crate::tools::cmu) use missed::{Missed, members_ahead, missed_by_source};
pub(in crate::tools::cmu) use reasons::{
    Conflict, HeldBack, Holdout, Obstacle, Predecessor, Presence, Rival, SkipReason, Skipped,
};
pub(in crate::tools::cmu) use steps::{Batch, KeyDeletion, PlannedKey, PlannedUser, UserDeletion};
pub use steps::{CertificateChange, Step};
pub(super) use successors::find_predecessors;

/// What the operator wants a plan to do.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "the types say it")]
pub struct Wanted {
    pub selection: Selection,
    pub restoring: Restoring,
    pub deleting: Deleting,
}

/// Whether a plan deletes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deleting {
    /// The destination loses no user, key or certificate.
    Nothing,
    /// The destination loses what the source's cluster has deleted.
    AsSource,
}

/// The part of a server's contents to copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Selection {
    /// The users, the keys and the certificates.
    Everything,
    /// Only the users.
    Users,
    /// The keys and the certificates.
    Keys,
    /// The keys of one user.
    KeysOf(Name),
}

/// What makes some servers match the source, and what they will still differ in.
#[derive(Default)]
pub struct Plan {
    /// The steps for all destinations, in the order in which to take them.
    pub steps: Vec<Step>,
    /// What the steps leave on each destination, in server order.
    remainders: Vec<Remainder>,
}

/// Plans what makes the destinations match the source.
#[must_use]
pub fn plan(facts: &Facts<'_>, wanted: &Wanted) -> Plan {
    let mut drafts = facts.drafts(wanted);
    successors::withhold_keys(facts, &mut drafts);
    clusters::await_new_keys(facts, &mut drafts);
    clusters::keep_whole(facts, &mut drafts);

    let steps = steps::in_order(&mut drafts);
    Plan { steps, remainders: drafts.into_iter().map(|draft| draft.remainder).collect() }
}

impl Plan {
    /// Returns the part of the plan for each destination, in server order.
    pub(in crate::tools::cmu) fn destinations(&self) -> Vec<DestinationPlan<'_>> {
        self.remainders.iter().map(|remainder| DestinationPlan::new(&self.steps, remainder)).collect()
    }

    /// Takes out the copies of users whom the source has lost since the comparison. Each user is given by a destination
    /// and her ID on the source.
    pub(in crate::tools::cmu) fn leave_out_users(&mut self, gone: &BTreeSet<(usize, UserId)>) {
        for step in &mut self.steps {
            let Step::CopyUsers(batch) = step else { continue };
            for (destination, users) in batch {
                users.retain(|user| !gone.contains(&(*destination, user.id)));
            }
        }
    }
}

impl Selection {
    pub(in crate::tools::cmu) fn has_users(&self) -> bool {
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

#[cfg(test)]
mod tests;

//! Copies users and keys between servers.
//!
//! [`sync_run`] is the course of a `syncHSM`. `execution` takes the steps of its plan, with the help of `deleting` and
//! `certificates`, and this file has their results.
//! [`route`] copies one object, for `syncKey` and `syncUser`.

mod certificates;
mod deleting;
pub(super) mod dry_run;
mod execution;
mod progress;
pub(super) mod route;
pub(super) mod summary;
pub(super) mod sync_run;

use super::compare::{DestinationPlan, Name, PlannedUser};
use client::cluster::ServerError;
use client::copying::{CopyError, Destination};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::masked::OnConflict;
use protocol::user::UserId;

use certificates::CertificateResults;
use deleting::Deletions;
pub(super) use execution::execute_plan;
pub(super) use progress::TransferProgress;

/// The result of the copies to one server.
#[derive(Default)]
pub(super) struct TransferResult {
    pub(super) destination: usize,
    /// The number of users and keys that were to be copied.
    planned: usize,
    pub(super) copied: ObjectCounts,
    /// Whether any copied key has replaced another version of itself.
    pub(super) has_replaced_keys: bool,
    /// The number of objects that were already there and identical.
    pub(super) equal: usize,
    /// The total size of the masked objects that were sent.
    pub(super) bytes: u64,
    /// The users whose copy failed, each with the reason.
    pub(super) failed_users: Vec<(Name, String)>,
    /// The users who could not be replaced because they are logged in on this server.
    logged_in: Vec<Name>,
    /// The keys whose copy failed, each with the reason.
    pub(super) failed_keys: Vec<(KeyHandle, String)>,
    /// Whether a copy has failed because a key's quorum cannot do without a user.
    pub(super) would_end_quorum: bool,
    /// The failure that ended copying to this server, if any.
    pub(super) lost: Option<ServerError>,
    /// The result of the deletions, if the plan has any.
    deletions: Option<Deletions>,
    certificates: CertificateResults,
}

/// The numbers of users and of keys.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct ObjectCounts {
    pub(super) users: usize,
    pub(super) keys: usize,
}

impl TransferResult {
    /// Creates the result of a plan from which nothing has been copied yet.
    fn new(plan: &DestinationPlan<'_>) -> Self {
        Self {
            destination: plan.destination,
            planned: plan.users().count().saturating_add(plan.keys().count()),
            deletions: plan.has_deletions().then(Deletions::default),
            ..Self::default()
        }
    }

    /// Adds the copies of these planned users.
    fn add_users(&mut self, planned: &[PlannedUser], users: &Destination<UserId>) {
        self.add_totals(users);
        self.copied.users += users.copied.len();
        for (id, error) in &users.failed {
            let Some(user) = planned.iter().find(|user| user.id == *id) else { continue };
            self.failed_users.push((user.name.clone(), describe_copy_error(error)));
            if matches!(error, CopyError::Failed(ServerError::Refused(Refusal::UserIsLoggedIn))) {
                self.logged_in.push(user.name.clone());
            }
        }
    }

    fn add_keys(&mut self, keys: &Destination<KeyHandle>) {
        self.add_totals(keys);
        self.copied.keys += keys.copied.len();
        self.failed_keys
            .extend(keys.failed.iter().map(|(handle, error)| (*handle, describe_copy_error(error))));
        if keys.copied.iter().any(|handle| keys.wanted.get(handle) == Some(&OnConflict::Replace)) {
            self.has_replaced_keys = true;
        }
    }

    /// Adds what is counted alike for users and for keys.
    fn add_totals<Id>(&mut self, copies: &Destination<Id>) {
        self.equal += copies.equal.len();
        self.bytes = self.bytes.saturating_add(copies.bytes);
        self.lost = self.lost.take().or_else(|| copies.lost.clone());
        let ends_quorum = |error: &CopyError| {
            matches!(error, CopyError::Failed(ServerError::Refused(Refusal::KeyQuorumNeedsUser)))
        };
        if copies.failed.iter().any(|(_, error)| ends_quorum(error)) {
            self.would_end_quorum = true;
        }
    }

    /// Returns the users whom a login has kept from being replaced or deleted.
    pub(super) fn logged_in_users(&self) -> impl Iterator<Item = &Name> {
        self.logged_in.iter().chain(self.deletions.iter().flat_map(|deletions| &deletions.logged_in))
    }

    /// Returns the number of planned copies that were never attempted, or whose outcome is unknown.
    pub(super) fn unfinished(&self) -> usize {
        let settled = [
            self.copied.users,
            self.copied.keys,
            self.equal,
            self.failed_users.len(),
            self.failed_keys.len(),
        ];
        self.planned.saturating_sub(settled.into_iter().sum())
    }
}

fn describe_copy_error(reason: &CopyError) -> String {
    match reason {
        CopyError::Differs => {
            "it was created on the destination after the servers were compared; run syncHSM again".to_owned()
        }
        CopyError::LeftOut(_) | CopyError::Failed(_) => reason.to_string(),
    }
}

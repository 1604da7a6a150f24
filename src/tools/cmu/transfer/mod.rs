//! Copies users and keys between servers.
//!
//! This file makes the copies for `syncHSM`, which has a [`CopyPlan`] for each destination: users first, then their
//! keys. `deleting` makes the plan's deletions, and `certificates` its changes of certificates. [`route`] copies one
//! object, for `syncKey` and `syncUser`.

mod certificates;
mod deleting;
pub(super) mod dry_run;
mod progress;
pub(super) mod route;
pub(super) mod summary;

use std::collections::{BTreeMap, BTreeSet};

use super::compare::{CopyPlan, Name};
use client::cluster::{Cluster, PrepareError, ServerError};
use client::copying::{AfterFailure, Control, CopyError, Destination, Keys, User, batches, copy};
use client::interrupt::Interrupt;
use protocol::Refusal;
use protocol::direction::Planned;
use protocol::key::KeyHandle;
use protocol::masked::OnConflict;
use protocol::user::UserId;

use certificates::{CertificateResults, change_certificates};
use deleting::{Deleter, Deletions, Phase};
pub(super) use progress::TransferProgress;

/// The result of the copies to one server.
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
    pub(super) fn new(plan: &CopyPlan) -> Self {
        Self::from_results(plan, user_copies(plan), key_copies(plan))
    }

    fn from_results(plan: &CopyPlan, users: Destination<UserId>, keys: Destination<KeyHandle>) -> Self {
        let name =
            |id: UserId| plan.users.iter().find(|(other, ..)| *other == id).map(|(_, name, _)| name.clone());
        let mut errors =
            users.failed.iter().map(|(_, error)| error).chain(keys.failed.iter().map(|(_, error)| error));
        let would_end_quorum = errors.any(|error| {
            matches!(error, CopyError::Failed(ServerError::Refused(Refusal::KeyQuorumNeedsUser)))
        });
        let failed_users = users.failed.into_iter();
        Self {
            destination: plan.destination,
            planned: plan.users.len().saturating_add(plan.keys.len()),
            copied: ObjectCounts { users: users.copied.len(), keys: keys.copied.len() },
            has_replaced_keys: keys
                .copied
                .iter()
                .any(|handle| keys.wanted.get(handle) == Some(&OnConflict::Replace)),
            equal: users.equal.len().saturating_add(keys.equal.len()),
            bytes: users.bytes.saturating_add(keys.bytes),
            failed_users: failed_users
                .filter_map(|(id, reason)| Some((name(id)?, describe_copy_error(&reason))))
                .collect(),
            failed_keys: keys
                .failed
                .into_iter()
                .map(|(handle, reason)| (handle, describe_copy_error(&reason)))
                .collect(),
            would_end_quorum,
            lost: users.lost.or(keys.lost),
            deletions: None,
            certificates: CertificateResults::default(),
        }
    }

    /// Returns the users whom a login has kept from being deleted.
    pub(super) fn logged_in_leavers(&self) -> &[Name] {
        self.deletions.as_ref().map_or(&[], |deletions| &deletions.logged_in)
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

/// Executes the plans. Returns the result of each plan, and the source's failure if that ended the copying early.
/// `clusters` has the numbers of the servers, grouped by cluster.
pub(super) async fn execute_plans(
    cluster: &mut Cluster,
    source: usize,
    plans: &[CopyPlan],
    clusters: &[Vec<usize>],
    progress: &TransferProgress,
    interrupt: &Interrupt,
) -> Result<(Vec<TransferResult>, Option<ServerError>), PrepareError> {
    let control =
        Control { after_failure: AfterFailure::GoOn, interrupt, progress: &|count| progress.add(count) };
    let mut deleter = Deleter::new(plans, &control);
    deleter.delete_keys(cluster, Phase::BeforeCopies).await?;

    let mut users: Vec<_> = plans.iter().map(user_copies).collect();
    for (plan, users) in plans.iter().zip(&mut users) {
        // A key that is left may be a deleted user's, whose successor would inherit it.
        if deleter.has_left_keys(plan) {
            plan.successors
                .keys()
                .for_each(|id| users.leave_out(*id, "a deleted namesake may still have keys"));
        }
    }
    let mut source_failure = copy_users(cluster, source, &mut users, &control).await?;

    // A destination that was lost while the users were copied gets no keys.
    let mut keys: Vec<_> = plans.iter().map(key_copies).collect();
    for (keys, users) in keys.iter_mut().zip(&users) {
        keys.lost.clone_from(&users.lost);
    }
    for (plan, users) in plans.iter().zip(&users) {
        let members = clusters.iter().find(|members| members.contains(&plan.destination));
        let is_fellow = |number| number == plan.destination || members.is_some_and(|it| it.contains(&number));
        for keys in keys.iter_mut().filter(|keys| is_fellow(keys.number)) {
            hold_back_keys_of_successors(plan, users, keys);
        }
    }
    if source_failure.is_none() && !keys.iter().all(|copies| copies.lost.is_some()) {
        let sizes = plans
            .iter()
            .flat_map(|plan| plan.keys.iter().map(|(key, _, size)| (*key, *size, plan.key_terms.get(key))));
        source_failure =
            copy::<Keys>(cluster, source, &mut keys, batches(key_sizes(sizes)), &control).await?;
    }

    let mut results = Vec::from_iter(
        plans
            .iter()
            .zip(users)
            .zip(keys)
            .map(|((plan, users), keys)| TransferResult::from_results(plan, users, keys)),
    );
    // Without the source, a destination may lack the key that replaces a deleted one.
    if source_failure.is_none() {
        for (plan, result) in plans.iter().zip(&mut results).filter(|(_, result)| result.lost.is_none()) {
            result.certificates = change_certificates(cluster, source, plan, &control).await?;
        }
        deleter.delete_keys(cluster, Phase::AfterCopies).await?;
        // Users go last, because the copies may give a key's quorum the users who replace them.
        deleter.delete_users(cluster, clusters).await?;
    }
    for result in &mut results {
        result.deletions = deleter.results.remove(&result.destination);
    }
    Ok((results, source_failure))
}

/// Leaves out the keys of each successor who has not reached the plan's destination, because they would go to her
/// deleted namesake there. Call this for each member of that cluster, since keys replicate.
fn hold_back_keys_of_successors(
    plan: &CopyPlan,
    users: &Destination<UserId>,
    keys: &mut Destination<KeyHandle>,
) {
    let missing =
        plan.successors.iter().filter(|(id, _)| !users.copied.contains(id) && !users.equal.contains(id));
    for handle in missing.flat_map(|(_, handles)| handles) {
        keys.leave_out(*handle, "one of its users is another user of that name in the destination's cluster");
    }
}

/// Copies the plans' [equal users](CopyPlan::equal_users) and [equal keys](CopyPlan::equal_keys). A failure is not
/// reported, because the servers do not differ in these objects, and the next run tries again.
pub(super) async fn copy_equal_objects(
    cluster: &mut Cluster,
    source: usize,
    plans: &[CopyPlan],
    interrupt: &Interrupt,
) -> Result<(), PrepareError> {
    fn comparing<Id: Ord + Copy>(number: usize, planned: BTreeMap<Id, Planned>) -> Destination<Id> {
        let wanted = planned.keys().map(|id| (*id, OnConflict::Compare)).collect();
        Destination { planned, ..Destination::new(number, wanted) }
    }
    let control = Control { after_failure: AfterFailure::GoOn, interrupt, progress: &|_| {} };
    let mut users =
        Vec::from_iter(plans.iter().map(|plan| comparing(plan.destination, plan.equal_users.clone())));
    copy_users(cluster, source, &mut users, &control).await?;

    let terms =
        |plan: &CopyPlan| plan.equal_keys.iter().map(|(key, (terms, _))| (*key, terms.clone())).collect();
    let mut keys = Vec::from_iter(plans.iter().map(|plan| comparing(plan.destination, terms(plan))));
    let sizes =
        plans.iter().flat_map(|plan| &plan.equal_keys).map(|(key, (terms, size))| (*key, *size, Some(terms)));
    copy::<Keys>(cluster, source, &mut keys, batches(key_sizes(sizes)), &control).await.map(drop)
}

/// Returns the source's failure, if that has ended the copying.
async fn copy_users(
    cluster: &mut Cluster,
    source: usize,
    users: &mut [Destination<UserId>],
    control: &Control<'_>,
) -> Result<Option<ServerError>, PrepareError> {
    let ids: BTreeSet<UserId> = users.iter().flat_map(|copies| copies.wanted.keys().copied()).collect();
    // A request can copy only one user, so each user is a batch of their own.
    copy::<User>(cluster, source, users, ids.into_iter().map(|id| vec![id]).collect(), control).await
}

/// Returns the most bytes that each key takes in a request. `keys` has each key's size and its terms, for each plan.
fn key_sizes<'a>(
    keys: impl Iterator<Item = (KeyHandle, u32, Option<&'a Planned>)>,
) -> BTreeMap<KeyHandle, u32> {
    let mut sizes = BTreeMap::new();
    for (handle, size, terms) in keys {
        let size = size.saturating_add(u32::try_from(terms.map_or(0, Planned::size)).unwrap_or(u32::MAX));
        sizes.entry(handle).and_modify(|known: &mut u32| *known = size.max(*known)).or_insert(size);
    }
    sizes
}

fn user_copies(plan: &CopyPlan) -> Destination<UserId> {
    let wanted = plan.users.iter().map(|(id, _, on_conflict)| (*id, *on_conflict));
    Destination { planned: plan.user_terms.clone(), ..Destination::new(plan.destination, wanted.collect()) }
}

fn key_copies(plan: &CopyPlan) -> Destination<KeyHandle> {
    let wanted = plan.keys.iter().map(|(handle, on_conflict, _)| (*handle, *on_conflict));
    Destination { planned: plan.key_terms.clone(), ..Destination::new(plan.destination, wanted.collect()) }
}

fn describe_copy_error(reason: &CopyError) -> String {
    match reason {
        CopyError::Differs => {
            "it was created on the destination after the servers were compared; run syncHSM again".to_owned()
        }
        CopyError::LeftOut(_) | CopyError::Failed(_) => reason.to_string(),
    }
}

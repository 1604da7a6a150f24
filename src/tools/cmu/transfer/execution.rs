//! Takes the steps of a [`Plan`] in their order. The plan has made all decisions, apart from what a failure of one step
//! means for the later ones.

use std::collections::{BTreeMap, BTreeSet};

use super::certificates::change_certificates;
use super::deleting::Deleter;
use super::{TransferProgress, TransferResult};
use crate::tools::cmu::compare::{Batch, CertificateChange, Name, Plan, PlannedKey, PlannedUser, Step};
use client::cluster::{Cluster, PrepareError, ServerError};
use client::copying::{AfterFailure, Control, Destination, Keys, User, batches, copy};
use client::interrupt::Interrupt;
use protocol::direction::Route;
use protocol::key::KeyHandle;
use protocol::user::UserId;

/// Executes a plan. Returns the result of each destination, and the source's failure if that ended the copying early.
/// `clusters` has the numbers of the servers, grouped by cluster.
pub(in crate::tools::cmu) async fn execute_plan(
    cluster: &mut Cluster,
    source: usize,
    plan: &Plan,
    clusters: &[Vec<usize>],
    progress: &TransferProgress,
    interrupt: &Interrupt,
) -> Result<(Vec<TransferResult>, Option<ServerError>), PrepareError> {
    let control =
        Control { after_failure: AfterFailure::GoOn, interrupt, progress: &|count| progress.add(count) };
    let mut execution = Execution {
        source,
        clusters,
        control: &control,
        deleter: Deleter::new(&control),
        results: plan.destinations().iter().map(|it| (it.destination, TransferResult::new(it))).collect(),
        absent_successors: Vec::new(),
        source_failure: None,
    };
    for step in &plan.steps {
        // Ctrl-C must not cut off a request in flight, or the outcome of that change would be unknown. So the cluster
        // gets an interrupt that is never raised, and only `control` has the real one. What is passed on has no outcome
        // to report.
        let is_passed_on = matches!(step, Step::PassOnUsers(_) | Step::PassOnKeys(_));
        let previous =
            cluster.set_interrupt(if is_passed_on { interrupt.clone() } else { Interrupt::default() });
        let taken = execution.take(cluster, step).await;
        cluster.set_interrupt(previous);
        taken?;
    }

    let Execution { mut results, deleter, source_failure, .. } = execution;
    for (destination, deletions) in deleter.results {
        results.entry(destination).or_default().deletions = Some(deletions);
    }
    Ok((results.into_values().collect(), source_failure))
}

/// A plan in progress.
struct Execution<'a> {
    source: usize,
    clusters: &'a [Vec<usize>],
    control: &'a Control<'a>,
    deleter: Deleter<'a>,
    results: BTreeMap<usize, TransferResult>,
    /// Each successor who has not reached a destination, after that destination.
    absent_successors: Vec<(usize, &'a Name)>,
    source_failure: Option<ServerError>,
}

impl<'a> Execution<'a> {
    async fn take(&mut self, cluster: &mut Cluster, step: &'a Step) -> Result<(), PrepareError> {
        // A failure to pass something on is not reported, because the servers do not differ in it, and the next run
        // tries again. Such copies are no progress either, and an injected fault does not count them.
        let quiet = Control { progress: &|_| {}, ..*self.control };
        let source = self.source;
        match step {
            Step::CopyUsers(batch) => self.copy_users(cluster, batch).await,
            Step::CopyKeys(batch) => self.copy_keys(cluster, batch).await,
            // Without the source, a destination may lack the key that replaces a deleted one.
            Step::ChangeCertificates(_) | Step::DeleteKeys(_) | Step::DeleteUsers(_)
                if self.source_failure.is_some() =>
            {
                Ok(())
            }
            Step::ChangeCertificates(batch) => self.change_certificates(cluster, batch).await,
            Step::DeleteKeys(batch) => self.deleter.delete_keys(cluster, batch).await,
            Step::DeleteUsers(batch) => self.deleter.delete_users(cluster, batch, self.clusters).await,
            Step::PassOnUsers(batch) => {
                let mut users = user_copies(batch);
                cluster
                    .uncounted(async |cluster| send_users(cluster, source, &mut users, &quiet).await)
                    .await
                    .map(drop)
            }
            Step::PassOnKeys(batch) => {
                let mut keys = key_copies(batch);
                let send = async |cluster: &mut Cluster| {
                    copy::<Keys>(cluster, source, &mut keys, key_batches(batch), &quiet).await
                };
                cluster.uncounted(send).await.map(drop)
            }
        }
    }

    async fn copy_users(
        &mut self,
        cluster: &mut Cluster,
        batch: &'a Batch<PlannedUser>,
    ) -> Result<(), PrepareError> {
        let mut copies = user_copies(batch);
        for (users, planned) in copies.iter_mut().zip(batch.values()) {
            // A key that is left may be a deleted user's, whose successor would inherit it.
            if self.deleter.has_left_keys(users.number) {
                for successor in planned.iter().filter(|user| user.is_successor) {
                    users.leave_out(successor.id, "a deleted namesake may still have keys");
                }
            }
        }
        self.source_failure = send_users(cluster, self.source, &mut copies, self.control).await?;

        for (users, planned) in copies.iter().zip(batch.values()) {
            self.results.entry(users.number).or_default().add_users(planned, users);
            let has_arrived = |id: &UserId| users.copied.contains(id) || users.equal.contains(id);
            let absent = planned.iter().filter(|user| user.is_successor && !has_arrived(&user.id));
            self.absent_successors.extend(absent.map(|user| (users.number, &user.name)));
        }
        Ok(())
    }

    async fn copy_keys(
        &mut self,
        cluster: &mut Cluster,
        batch: &Batch<PlannedKey>,
    ) -> Result<(), PrepareError> {
        let mut copies = key_copies(batch);
        for (keys, planned) in copies.iter_mut().zip(batch.values()) {
            // A destination that was lost while the users were copied gets no keys.
            keys.lost = self.results.get(&keys.number).and_then(|result| result.lost.clone());

            // Keys replicate, so a successor's keys would reach her deleted namesake from any member of that cluster.
            let absent =
                self.absent_successors.iter().filter(|(member, _)| self.are_fellows(*member, keys.number));
            let absent = BTreeSet::from_iter(absent.map(|(_, name)| *name));
            for key in planned.iter().filter(|key| key.recipients().any(|name| absent.contains(name))) {
                match key.terms_without(|name| absent.contains(name)) {
                    Some(terms) => drop(keys.planned.insert(key.handle, terms)),
                    None => keys.leave_out(
                        key.handle,
                        "one of its users is another user of that name in the destination's cluster",
                    ),
                }
            }
        }

        if self.source_failure.is_none() && !self.results.values().all(|result| result.lost.is_some()) {
            self.source_failure =
                copy::<Keys>(cluster, self.source, &mut copies, key_batches(batch), self.control).await?;
        }
        for keys in &copies {
            self.results.entry(keys.number).or_default().add_keys(keys);
        }
        Ok(())
    }

    async fn change_certificates(
        &mut self,
        cluster: &mut Cluster,
        batch: &Batch<CertificateChange>,
    ) -> Result<(), PrepareError> {
        for (destination, changes) in batch {
            let result = self.results.entry(*destination).or_default();
            if result.lost.is_none() {
                let route = Route { source: self.source, destination: *destination };
                result.certificates = change_certificates(cluster, route, changes, self.control).await?;
            }
        }
        Ok(())
    }

    /// Returns whether two servers are the same, or members of one cluster.
    fn are_fellows(&self, one: usize, other: usize) -> bool {
        one == other || self.clusters.iter().any(|members| members.contains(&one) && members.contains(&other))
    }
}

/// Returns the source's failure, if that has ended the copying.
async fn send_users(
    cluster: &mut Cluster,
    source: usize,
    users: &mut [Destination<UserId>],
    control: &Control<'_>,
) -> Result<Option<ServerError>, PrepareError> {
    let ids: BTreeSet<UserId> = users.iter().flat_map(|copies| copies.wanted.keys().copied()).collect();
    // A request can copy only one user, so each user is a batch of their own.
    copy::<User>(cluster, source, users, ids.into_iter().map(|id| vec![id]).collect(), control).await
}

/// Returns the users that each destination of a batch is to get, in the batch's order.
fn user_copies(batch: &Batch<PlannedUser>) -> Vec<Destination<UserId>> {
    let copies = |(number, users): (&usize, &Vec<PlannedUser>)| Destination {
        planned: users.iter().map(|user| (user.id, user.terms.clone())).collect(),
        ..Destination::new(*number, users.iter().map(|user| (user.id, user.on_conflict)).collect())
    };
    batch.iter().map(copies).collect()
}

fn key_copies(batch: &Batch<PlannedKey>) -> Vec<Destination<KeyHandle>> {
    let copies = |(number, keys): (&usize, &Vec<PlannedKey>)| Destination {
        planned: keys.iter().map(|key| (key.handle, key.terms.clone())).collect(),
        ..Destination::new(*number, keys.iter().map(|key| (key.handle, key.on_conflict)).collect())
    };
    batch.iter().map(copies).collect()
}

/// Divides the keys into requests, by the most bytes that each key and its terms take for any destination.
fn key_batches(batch: &Batch<PlannedKey>) -> Vec<Vec<KeyHandle>> {
    let mut sizes = BTreeMap::new();
    for key in batch.values().flatten() {
        let size = key.size.saturating_add(u32::try_from(key.terms.size()).unwrap_or(u32::MAX));
        sizes.entry(key.handle).and_modify(|known: &mut u32| *known = size.max(*known)).or_insert(size);
    }
    batches(sizes)
}

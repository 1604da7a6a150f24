//! Makes the deletions of `syncHSM -delete`: keys in batches, on the proof of the source's cluster, and then users.

use std::collections::{BTreeMap, BTreeSet};

use super::ObjectCounts;
use crate::tools::cmu::compare::{CAN_LOG_IN, CopyPlan, Name};
use client::cluster::{Choice, Cluster, PrepareError, PreparedRequest, Server, ServerError};
use client::copying::Control;
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::masked::{MAX_BATCH, MaskedObject};
use protocol::mirror::{DeletionProof, ProveDeletions, RepeatKeyDeletions};
use protocol::search::KeyRef;

/// The result of the deletions on one server.
#[derive(Default)]
pub(super) struct Deletions {
    pub(super) deleted: ObjectCounts,
    pub(super) failed_users: Vec<(Name, String)>,
    pub(super) failed_keys: Vec<(KeyHandle, String)>,
    /// The users who could not be deleted because they are logged in on this server.
    pub(super) logged_in: Vec<Name>,
}

/// When a key is deleted; see [`CopyPlan::deleted_first`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    BeforeCopies,
    AfterCopies,
}

/// The deletions of some plans, in progress.
pub(super) struct Deleter<'a> {
    plans: &'a [CopyPlan],
    control: &'a Control<'a>,
    /// The result of each plan that has deletions, by its destination.
    pub(super) results: BTreeMap<usize, Deletions>,
}

impl Phase {
    fn includes(self, plan: &CopyPlan, key: &KeyRef) -> bool {
        plan.deleted_first.contains(&key.handle) == (self == Self::BeforeCopies)
    }
}

impl<'a> Deleter<'a> {
    pub(super) fn new(plans: &'a [CopyPlan], control: &'a Control<'a>) -> Self {
        let deleting = plans.iter().filter(|plan| plan.has_deletions());
        Self {
            plans,
            control,
            results: deleting.map(|plan| (plan.destination, Deletions::default())).collect(),
        }
    }

    pub(super) async fn delete_keys(
        &mut self,
        cluster: &mut Cluster,
        phase: Phase,
    ) -> Result<(), PrepareError> {
        let mut by_prover = BTreeMap::<usize, BTreeSet<KeyRef>>::new();
        for (key, prover) in self
            .plans
            .iter()
            .flat_map(|plan| plan.deleted_keys.iter().filter(|(key, _)| phase.includes(plan, key)))
        {
            by_prover.entry(*prover).or_default().insert(*key);
        }
        for (prover, keys) in by_prover {
            let mut remaining = Vec::from_iter(keys);
            while !remaining.is_empty() && !self.control.interrupt.is_raised() {
                let keys = remaining.iter().take(MAX_BATCH).copied().collect();
                match cluster.read(&[prover], ProveDeletions { keys }).await?.pop() {
                    Some(Ok(DeletionProof { object, count })) => {
                        let proven: Vec<_> = remaining.drain(..count.clamp(1, remaining.len())).collect();
                        self.delete_proven(cluster, &object, self.wanted(&proven, prover, phase)).await?;
                    }
                    Some(Err(error)) => {
                        let reason = format!("server {prover} has not proved the deletion: {error}");
                        for (number, keys) in self.wanted(&std::mem::take(&mut remaining), prover, phase) {
                            keys.iter().for_each(|key| self.fail_key(number, key, reason.clone()));
                        }
                    }
                    None => break,
                }
            }
        }
        Ok(())
    }

    /// Returns whether any key that a plan deletes before its copies is still there.
    pub(super) fn has_left_keys(&self, plan: &CopyPlan) -> bool {
        self.results
            .get(&plan.destination)
            .is_some_and(|result| result.deleted.keys < plan.deleted_first.len())
    }

    /// Deletes each user on all planned members of a cluster, or on none.
    pub(super) async fn delete_users(
        &mut self,
        cluster: &mut Cluster,
        clusters: &[Vec<usize>],
    ) -> Result<(), PrepareError> {
        for members in clusters {
            let plans: Vec<_> =
                self.plans.iter().filter(|plan| members.contains(&plan.destination)).collect();
            let names: BTreeSet<_> = plans.iter().flat_map(|plan| plan.deleted_users.keys()).collect();
            for name in names {
                if !self.control.interrupt.is_raised() {
                    self.delete_user(cluster, name, &plans).await?;
                }
            }
        }
        Ok(())
    }

    /// Returns those of `keys` that each destination is to delete on the proof of `prover`.
    fn wanted(&self, keys: &[KeyRef], prover: usize, phase: Phase) -> Vec<(usize, Vec<KeyRef>)> {
        let of_plan = |plan: &CopyPlan| {
            let is_planned = |key: &&KeyRef| {
                phase.includes(plan, key) && plan.deleted_keys.binary_search(&(**key, prover)).is_ok()
            };
            (plan.destination, Vec::from_iter(keys.iter().filter(is_planned).copied()))
        };
        self.plans.iter().map(of_plan).filter(|(_, keys)| !keys.is_empty()).collect()
    }

    async fn delete_proven(
        &mut self,
        cluster: &mut Cluster,
        proof: &MaskedObject,
        wanted: Vec<(usize, Vec<KeyRef>)>,
    ) -> Result<(), PrepareError> {
        let mut requests = Vec::new();
        for (number, keys) in &wanted {
            requests.push((
                *number,
                PreparedRequest::new(RepeatKeyDeletions { proof: proof.clone(), keys: keys.clone() })?,
            ));
        }
        let completed = cluster.start(&requests).await;
        for ((number, keys), response) in wanted.into_iter().zip(cluster.finish(completed)) {
            let rows: Vec<Result<(), ServerError>> = match response {
                Ok(rows) => rows.into_iter().map(|row| row.map_err(ServerError::Refused)).collect(),
                Err(error) => vec![Err(error); keys.len()],
            };
            for (key, row) in keys.iter().zip(rows) {
                match row {
                    Ok(()) => self.result(number).deleted.keys += 1,
                    Err(error) => self.fail_key(number, key, error.to_string()),
                }
            }
            (self.control.progress)(keys.len());
        }
        Ok(())
    }

    async fn delete_user(
        &mut self,
        cluster: &mut Cluster,
        name: &Name,
        plans: &[&CopyPlan],
    ) -> Result<(), PrepareError> {
        let holders =
            || plans.iter().filter_map(|plan| Some((plan.destination, plan.deleted_users.get(name)?)));
        let Some((_, first)) = holders().next() else { return Ok(()) };
        // The members may know the user by different identities.
        let mut request = PreparedRequest::new(first.clone())?;
        for (number, deletion) in holders().filter(|(_, deletion)| *deletion != first) {
            request = request.with_variant(number, deletion.clone())?;
        }

        let scope: Vec<_> = holders().map(|(number, _)| number).collect();
        let mut errors = BTreeMap::new();
        let mut supervisor = |server: &Server, error: &ServerError| {
            if *error == ServerError::Refused(Refusal::NoSuchUser) {
                return Choice::LeaveOut;
            }
            errors.insert(server.number(), error.clone());
            Choice::Veto
        };
        let outcome = cluster.change(&scope, &request, &mut supervisor).await;
        for number in &scope {
            let of_other =
                errors.keys().next().map(|other| format!("the deletion has failed on server {other}"));
            if errors.get(number) == Some(&ServerError::Refused(Refusal::UserIsLoggedIn)) {
                self.result(*number).logged_in.push(name.clone());
            }
            match errors
                .get(number)
                .map(ToString::to_string)
                .or(of_other)
                .filter(|_| !outcome.done.contains(number))
            {
                Some(reason) => self.result(*number).failed_users.push((name.clone(), reason + CAN_LOG_IN)),
                None => self.result(*number).deleted.users += 1,
            }
        }
        (self.control.progress)(scope.len());
        Ok(())
    }

    fn fail_key(&mut self, number: usize, key: &KeyRef, reason: String) {
        self.result(number).failed_keys.push((key.handle, reason));
    }

    fn result(&mut self, number: usize) -> &mut Deletions {
        self.results.entry(number).or_default()
    }
}

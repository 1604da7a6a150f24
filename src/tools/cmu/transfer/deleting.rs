//! Makes the deletions of `syncHSM -delete`: keys in batches, on the proof of the source's cluster, and then users.

use std::collections::{BTreeMap, BTreeSet};

use super::ObjectCounts;
use crate::tools::cmu::advice::plan::CAN_LOG_IN;
use crate::tools::cmu::compare::{Batch, KeyDeletion, Name, UserDeletion};
use client::cluster::{Choice, Cluster, PrepareError, PreparedRequest, Server, ServerError};
use client::copying::Control;
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::masked::{MAX_BATCH, MaskedObject};
use protocol::mirror::{DeletionProof, ProveDeletions, RepeatKeyDeletions, RepeatUserDeletion};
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

/// The deletions of a plan, in progress.
pub(super) struct Deleter<'a> {
    control: &'a Control<'a>,
    /// The result of each destination on which a deletion has been tried.
    pub(super) results: BTreeMap<usize, Deletions>,
    /// The number of keys that each destination should have lost by now.
    due_keys: BTreeMap<usize, usize>,
}

impl<'a> Deleter<'a> {
    pub(super) fn new(control: &'a Control<'a>) -> Self {
        Self { control, results: BTreeMap::new(), due_keys: BTreeMap::new() }
    }

    pub(super) async fn delete_keys(
        &mut self,
        cluster: &mut Cluster,
        batch: &Batch<KeyDeletion>,
    ) -> Result<(), PrepareError> {
        let mut by_prover = BTreeMap::<usize, BTreeSet<KeyRef>>::new();
        for (destination, deletions) in batch {
            *self.due_keys.entry(*destination).or_default() += deletions.len();
            for KeyDeletion { key, prover } in deletions {
                by_prover.entry(*prover).or_default().insert(*key);
            }
        }
        for (prover, keys) in by_prover {
            let mut remaining = Vec::from_iter(keys);
            while !remaining.is_empty() && !self.control.interrupt.is_raised() {
                let keys = remaining.iter().take(MAX_BATCH).copied().collect();
                match cluster.read(&[prover], ProveDeletions { keys }).await?.pop() {
                    Some(Ok(DeletionProof { object, count })) => {
                        let proven: Vec<_> = remaining.drain(..count.clamp(1, remaining.len())).collect();
                        self.delete_proven(cluster, &object, wanted(batch, &proven, prover)).await?;
                    }
                    Some(Err(error)) => {
                        let reason = format!("server {prover} has not proved the deletion: {error}");
                        for (number, keys) in wanted(batch, &std::mem::take(&mut remaining), prover) {
                            keys.iter().for_each(|key| self.fail_key(number, key, reason.clone()));
                        }
                    }
                    None => break,
                }
            }
        }
        Ok(())
    }

    /// Returns whether a destination still has a key that the steps so far were to delete.
    pub(super) fn has_left_keys(&self, destination: usize) -> bool {
        let deleted = self.results.get(&destination).map_or(0, |result| result.deleted.keys);
        self.due_keys.get(&destination).is_some_and(|due| deleted < *due)
    }

    /// Deletes each user on all planned members of a cluster, or on none.
    pub(super) async fn delete_users(
        &mut self,
        cluster: &mut Cluster,
        batch: &Batch<UserDeletion>,
        clusters: &[Vec<usize>],
    ) -> Result<(), PrepareError> {
        for members in clusters {
            let mut by_name = BTreeMap::<&Name, Vec<_>>::new();
            for (destination, deletions) in batch.iter().filter(|(number, _)| members.contains(number)) {
                for UserDeletion { name, request } in deletions {
                    by_name.entry(name).or_default().push((*destination, request));
                }
            }
            for (name, holders) in by_name {
                if !self.control.interrupt.is_raised() {
                    self.delete_user(cluster, name, &holders).await?;
                }
            }
        }
        Ok(())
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

    /// `holders` has the request for each member that is to lose the user.
    async fn delete_user(
        &mut self,
        cluster: &mut Cluster,
        name: &Name,
        holders: &[(usize, &RepeatUserDeletion)],
    ) -> Result<(), PrepareError> {
        let holders = || holders.iter().copied();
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

/// Returns those of `keys` that each destination is to delete on the proof of `prover`.
fn wanted(batch: &Batch<KeyDeletion>, keys: &[KeyRef], prover: usize) -> Vec<(usize, Vec<KeyRef>)> {
    let of_destination = |(destination, deletions): (&usize, &Vec<KeyDeletion>)| {
        let is_planned = |key: &KeyRef| deletions.binary_search(&KeyDeletion { key: *key, prover }).is_ok();
        (*destination, Vec::from_iter(keys.iter().copied().filter(is_planned)))
    };
    batch.iter().map(of_destination).filter(|(_, keys)| !keys.is_empty()).collect()
}

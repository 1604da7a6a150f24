//! Copies users and keys from one HSM, the source, to other HSMs, the destinations. While one batch is inserted into
//! the destinations, the next batch is extracted from the source.
//!
//! A user or key travels as a *masked object*: it is encrypted, together with its attributes, its owner and the users
//! that it is shared with. Only HSMs of the same *clone family* can decrypt it, which is a cluster and the clusters
//! that were made from its backups. So only a destination, not the client, can tell whether a copy differs from the
//! object that is there already.

mod kinds;

use std::cell::RefCell;
use std::collections::BTreeMap;

use futures_util::future::join;
use tokio::sync::mpsc;

use crate::cluster::{Cluster, PrepareError, PreparedRequest, ServerError, ServerResult};
use crate::interrupt::Interrupt;
use protocol::direction::Planned;
use protocol::key::KeyHandle;
use protocol::masked::{InsertOutcome, KeyCopy, MAX_BATCH, MAX_BATCH_BYTES, MaskedObject, OnConflict, Rows};

pub use kinds::{Copyable, Key, Keys, User};

/// An HSM that gets copies, and the result so far.
pub struct Destination<Id> {
    /// The HSM's server number in the [`Cluster`].
    pub number: usize,
    /// The objects to copy, each with the rule for an object that exists there already.
    pub wanted: BTreeMap<Id, OnConflict>,
    /// The terms of those copies that may give back only what a plan allows.
    pub planned: BTreeMap<Id, Planned>,
    /// The objects that were created or replaced.
    pub copied: Vec<Id>,
    /// The objects that were already there and identical.
    pub equal: Vec<Id>,
    /// The objects that were not copied, with the reasons.
    pub failed: Vec<(Id, CopyError)>,
    /// The objects that were sent and may have been copied, because the response was lost.
    pub in_doubt: Vec<Id>,
    /// The error that ended the copying to this HSM.
    pub lost: Option<ServerError>,
    /// The number of bytes that were sent.
    pub bytes: u64,
}

/// An object was not copied to an HSM.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CopyError {
    /// The HSM holds a different object under this user name or key handle, and has kept that object.
    #[error("something else is there under this name")]
    Differs,
    /// The caller has withdrawn the object for this reason.
    #[error("{0}")]
    LeftOut(&'static str),
    /// The source or the destination refused the object, or was not reached.
    #[error(transparent)]
    Failed(#[from] ServerError),
}

/// The policy for an HSM that did not accept an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterFailure {
    /// Copy the remaining objects.
    GoOn,
    /// Copy nothing more to that HSM, because the objects are useful only together, like the keys of a pair.
    GiveUp,
}

/// The failure policy, the interrupt and the progress callback of a copy.
pub struct Control<'a> {
    /// The policy for an HSM that did not accept an object.
    pub after_failure: AfterFailure,
    /// The interrupt ends the copying after the batches in progress.
    pub interrupt: &'a Interrupt,
    /// The callback is called after each response of a destination, with the number of objects in that request.
    pub progress: &'a dyn Fn(usize),
}

impl<Id: Copy + Ord> Destination<Id> {
    /// Returns a destination that has received nothing yet.
    #[must_use]
    pub fn new(number: usize, wanted: BTreeMap<Id, OnConflict>) -> Self {
        let copied = Vec::new();
        let equal = Vec::new();
        let failed = Vec::new();
        let in_doubt = Vec::new();
        Self {
            number,
            wanted,
            planned: BTreeMap::new(),
            copied,
            equal,
            failed,
            in_doubt,
            lost: None,
            bytes: 0,
        }
    }

    /// Makes an object fail without sending it.
    pub fn leave_out(&mut self, id: Id, reason: &'static str) {
        if self.wanted.remove(&id).is_some() {
            self.failed.push((id, CopyError::LeftOut(reason)));
        }
    }

    fn accepts_more(&self, after_failure: AfterFailure) -> bool {
        self.lost.is_none() && (after_failure == AfterFailure::GoOn || self.failed.is_empty())
    }

    /// Records the result of the request that inserted the objects `ids`.
    fn record_result(&mut self, ids: &[Id], result: ServerResult<Rows<InsertOutcome<Id>>>) {
        let rows = match result {
            Ok(rows) => rows,
            Err(error) => {
                if matches!(error, ServerError::NoAnswer(_)) {
                    self.in_doubt.extend(ids);
                }
                self.lost = Some(error);
                return;
            }
        };
        for (id, row) in ids.iter().zip(rows) {
            match row {
                Ok(InsertOutcome::Created(_) | InsertOutcome::Replaced(_)) => self.copied.push(*id),
                Ok(InsertOutcome::Equal(_)) => self.equal.push(*id),
                Ok(InsertOutcome::Differs(..)) => self.failed.push((*id, CopyError::Differs)),
                Err(refusal) => self.failed.push((*id, CopyError::Failed(ServerError::Refused(refusal)))),
            }
        }
    }
}

/// Copies objects from one HSM to others, batch by batch. Returns the source's error if it stopped responding.
///
/// # Errors
///
/// Fails if a request cannot be prepared, for example because it is too long. A destination's errors are recorded in
/// its [`Destination`] instead.
pub async fn copy<K: Copyable>(
    cluster: &mut Cluster,
    source: usize,
    destinations: &mut [Destination<K::Id>],
    batches: Vec<Vec<K::Id>>,
    control: &Control<'_>,
) -> Result<Option<ServerError>, PrepareError> {
    // Extraction and insertion run concurrently, so each borrows the cluster only to start or finish a call.
    let cluster = RefCell::new(cluster);
    let (sender, receiver) = mpsc::channel(MAX_WAITING_BATCHES);
    let extracting = extract::<K>(&cluster, source, control.interrupt, batches, sender);
    let inserting = insert::<K>(&cluster, destinations, control, receiver);
    let (source_result, inserted) = join(extracting, inserting).await;
    inserted?;
    source_result
}

/// The number of extracted batches that may wait for the destinations.
const MAX_WAITING_BATCHES: usize = 1;

/// The IDs of a batch, and the source's result for each.
type Extracted<K> = (Vec<<K as Copyable>::Id>, Rows<MaskedObject>);

/// Extracts batch after batch and passes each to `insert`, until all are extracted or the copying ends early. Returns
/// the source's error if it stopped responding.
async fn extract<K: Copyable>(
    cluster: &RefCell<&mut Cluster>,
    source: usize,
    interrupt: &Interrupt,
    batches: Vec<Vec<K::Id>>,
    extracted: mpsc::Sender<Extracted<K>>,
) -> Result<Option<ServerError>, PrepareError> {
    for ids in batches {
        if interrupt.is_raised() {
            break;
        }
        let request = PreparedRequest::new(K::extract(&ids))?;
        let call = cluster.borrow_mut().start(&[(source, request)]);
        let completed = call.await;
        let Some(result) = cluster.borrow_mut().finish(completed).pop() else { break };
        match K::extracted(result, ids.len()) {
            // The receiver is gone if all destinations have failed.
            Ok(rows) => match extracted.send((ids, rows)).await {
                Ok(()) => {}
                Err(_) => break,
            },
            Err(error) => return Ok(Some(error)),
        }
    }
    Ok(None)
}

/// Inserts the extracted batches. After an interrupt, or when all destinations are lost, this function returns early.
/// That closes the channel, and so ends the extraction too.
async fn insert<K: Copyable>(
    cluster: &RefCell<&mut Cluster>,
    destinations: &mut [Destination<K::Id>],
    control: &Control<'_>,
    mut extracted: mpsc::Receiver<Extracted<K>>,
) -> Result<(), PrepareError> {
    while let Some(batch) = extracted.recv().await {
        if control.interrupt.is_raised() {
            break;
        }
        let (recipients, requests) = insert_requests::<K>(destinations, control.after_failure, &batch)?;
        let calls = cluster.borrow_mut().start(&requests);
        let completed = calls.await;
        let results = cluster.borrow_mut().finish(completed);
        for ((index, ids), result) in recipients.into_iter().zip(results) {
            let result = K::inserted(result, ids.len());
            let has_responded = result.is_ok();
            if let Some(destination) = destinations.get_mut(index) {
                destination.record_result(&ids, result);
            }
            if has_responded {
                (control.progress)(ids.len());
            }
        }
        if !destinations.is_empty() && destinations.iter().all(|destination| destination.lost.is_some()) {
            break;
        }
    }
    Ok(())
}

/// Two lists in the same order, with an entry for each destination that gets objects of a batch. The first list has the
/// destination's index and the IDs of those objects. The second has its server number and the request.
type Inserts<K> =
    (Vec<(usize, Vec<<K as Copyable>::Id>)>, Vec<(usize, PreparedRequest<<K as Copyable>::Insert>)>);

/// Prepares a request for each destination that wants objects of this batch. An object that the source has refused to
/// extract is recorded as failed for each destination that wants it.
fn insert_requests<K: Copyable>(
    destinations: &mut [Destination<K::Id>],
    after_failure: AfterFailure,
    (ids, rows): &Extracted<K>,
) -> Result<Inserts<K>, PrepareError> {
    let mut recipients = Vec::new();
    let mut requests = Vec::new();

    for (index, destination) in destinations.iter_mut().enumerate() {
        if !destination.accepts_more(after_failure) {
            continue;
        }

        let mut sent = Vec::new();
        let mut copies = Vec::new();
        for (id, row) in ids.iter().zip(rows) {
            let Some(existing) = destination.wanted.get(id).copied() else { continue };
            match row {
                Ok(object) => {
                    let size = u64::try_from(object.0.len()).unwrap_or(0);
                    destination.bytes = destination.bytes.saturating_add(size);
                    sent.push(*id);
                    let planned = destination.planned.get(id).cloned();
                    copies.push(KeyCopy { object: object.clone(), existing, planned });
                }
                Err(refusal) => {
                    destination.failed.push((*id, CopyError::Failed(ServerError::Refused(*refusal))));
                }
            }
        }

        if let Some(insert) = K::insert(copies) {
            requests.push((destination.number, PreparedRequest::new(insert)?));
            recipients.push((index, sent));
        }
    }

    Ok((recipients, requests))
}

/// Groups keys of these sizes into the largest batches that fit in a request.
#[must_use]
pub fn batches(sizes: BTreeMap<KeyHandle, u32>) -> Vec<Vec<KeyHandle>> {
    let mut batches = Vec::new();
    let mut batch = Vec::new();
    let mut bytes = 0_usize;
    for (handle, size) in sizes {
        let size = usize::try_from(size).unwrap_or(usize::MAX);
        let is_full = bytes.saturating_add(size) > MAX_BATCH_BYTES || batch.len() >= MAX_BATCH;
        if is_full && !batch.is_empty() {
            batches.push(std::mem::take(&mut batch));
            bytes = 0;
        }
        batch.push(handle);
        bytes = bytes.saturating_add(size);
    }
    if !batch.is_empty() {
        batches.push(batch);
    }
    batches
}

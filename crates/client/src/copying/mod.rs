//! Copying masked objects from one HSM to others: while a batch is inserted, the next one is extracted.
//!
//! An object leaves its HSM encrypted for the clone family, with its attributes, owner and sharers. So only an HSM can tell
//! whether a copy differs from what it holds.

mod kinds;

use std::cell::RefCell;
use std::collections::BTreeMap;

use futures_util::future::join;
use tokio::sync::mpsc;

use crate::cluster::{Cluster, PrepareError, PreparedRequest, ServerError, ServerResult};
use crate::interrupt::Interrupt;
use protocol::key::KeyHandle;
use protocol::masked::{InsertOutcome, KeyCopy, MAX_BATCH, MAX_BATCH_BYTES, MaskedObject, OnConflict, Rows};

pub use kinds::{Copyable, Key, Keys, User};

pub use crate::deprecated::copying::*;

/// An HSM that gets copies, and the result so far.
pub struct Destination<Id> {
    /// The HSM's number.
    pub number: usize,
    /// The objects to copy, each with the rule for an object that exists there already.
    pub wanted: BTreeMap<Id, OnConflict>,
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
    /// The HSM holds a different object under this name, and has kept it.
    #[error("something else is there under this name")]
    Differs,
    /// The source or the destination refused it, or was not reached.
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
    /// The callback gets the number of copies whose outcome has become known.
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
        Self { number, wanted, copied, equal, failed, in_doubt, lost: None, bytes: 0 }
    }

    fn accepts_more(&self, after_failure: AfterFailure) -> bool {
        self.lost.is_none() && (after_failure == AfterFailure::GoOn || self.failed.is_empty())
    }

    fn settle(&mut self, ids: &[Id], result: ServerResult<Rows<InsertOutcome<Id>>>) {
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
/// Fails if a request cannot be sent to any HSM.
pub async fn copy<K: Copyable>(
    cluster: &mut Cluster,
    source: usize,
    destinations: &mut [Destination<K::Id>],
    batches: Vec<Vec<K::Id>>,
    control: &Control<'_>,
) -> Result<Option<ServerError>, PrepareError> {
    // Extraction and insertion run concurrently, so each borrows the cluster only to start or finish a call.
    let cluster = RefCell::new(cluster);
    let (extracted, ready) = mpsc::channel(AHEAD);
    let extracting = extract::<K>(&cluster, source, control.interrupt, batches, extracted);
    let inserting = insert::<K>(&cluster, destinations, control, ready);
    let (lost, inserted) = join(extracting, inserting).await;
    inserted?;
    lost
}

/// The number of extracted batches that may wait for the destinations.
const AHEAD: usize = 1;

/// The IDs of a batch, and the source's result for each.
type Extracted<K> = (Vec<<K as Copyable>::Id>, Rows<MaskedObject>);

/// Extracts batch after batch, until the copying is interrupted.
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

/// Inserts the extracted batches. An interrupt or the failure of all destinations ends it early, which closes the
/// channel and so ends the extraction too.
async fn insert<K: Copyable>(
    cluster: &RefCell<&mut Cluster>,
    destinations: &mut [Destination<K::Id>],
    control: &Control<'_>,
    mut ready: mpsc::Receiver<Extracted<K>>,
) -> Result<(), PrepareError> {
    while let Some(batch) = ready.recv().await {
        if control.interrupt.is_raised() {
            break;
        }
        let (taken, requests) = requests::<K>(destinations, control.after_failure, &batch)?;
        let calls = cluster.borrow_mut().start(&requests);
        let completed = calls.await;
        let results = cluster.borrow_mut().finish(completed);
        for ((at, ids), result) in taken.into_iter().zip(results) {
            let result = K::inserted(result, ids.len());
            let is_settled = result.is_ok();
            if let Some(destination) = destinations.get_mut(at) {
                destination.settle(&ids, result);
            }
            if is_settled {
                (control.progress)(ids.len());
            }
        }
        if !destinations.is_empty() && destinations.iter().all(|destination| destination.lost.is_some()) {
            break;
        }
    }
    Ok(())
}

/// The index of each destination that gets objects of a batch, with those objects, and the requests that insert them.
type Inserts<K> =
    (Vec<(usize, Vec<<K as Copyable>::Id>)>, Vec<(usize, PreparedRequest<<K as Copyable>::Insert>)>);

fn requests<K: Copyable>(
    destinations: &mut [Destination<K::Id>],
    after_failure: AfterFailure,
    (ids, rows): &Extracted<K>,
) -> Result<Inserts<K>, PrepareError> {
    let mut taken = Vec::new();
    let mut requests = Vec::new();

    for (at, destination) in destinations.iter_mut().enumerate() {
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
                    copies.push(KeyCopy { object: object.clone(), existing });
                }
                Err(refusal) => {
                    destination.failed.push((*id, CopyError::Failed(ServerError::Refused(*refusal))));
                }
            }
        }

        if let Some(insert) = K::insert(copies) {
            requests.push((destination.number, PreparedRequest::new(insert)?));
            taken.push((at, sent));
        }
    }

    Ok((taken, requests))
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

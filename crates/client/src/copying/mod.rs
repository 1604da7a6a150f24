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

/// An HSM that gets copies, and the result so far.
pub struct Destination<Id> {
    /// The HSM's number.
    pub number: usize,
    /// The objects to copy. Each says whether it may replace another that is there.
    pub wanted: BTreeMap<Id, OnConflict>,
    /// New there, or made like the copy.
    pub copied: Vec<Id>,
    /// There already, the same in everything.
    pub equal: Vec<Id>,
    /// Not copied, and why.
    pub failed: Vec<(Id, NotCopied)>,
    /// Sent, and perhaps copied: the answer was lost.
    pub in_doubt: Vec<Id>,
    /// Why it gets no more.
    pub lost: Option<ServerError>,
    /// The size of what was sent.
    pub bytes: u64,
}

/// Why an HSM has no copy of an object.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotCopied {
    /// It holds something else under this name, which was left as it is.
    #[error("something else is there under this name")]
    Differs,
    /// The source or the destination refused it, or was not reached.
    #[error(transparent)]
    Failed(ServerError),
}

/// The choice for an HSM that did not take an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterFailure {
    /// Copy the others.
    GoOn,
    /// Copy nothing more there: the objects are of use only together, as the halves of a pair.
    GiveUp,
}

/// How copying goes on, and how it ends early.
pub struct Control<'a> {
    /// The choice for an HSM that did not take an object.
    pub after_failure: AfterFailure,
    /// Ends the copying after the batches that are under way.
    pub interrupt: &'a Interrupt,
    /// Called with the number of copies that were settled.
    pub progress: &'a dyn Fn(usize),
}

impl<Id: Copy + Ord> Destination<Id> {
    /// An HSM that has got nothing yet.
    #[must_use]
    pub fn new(number: usize, wanted: BTreeMap<Id, OnConflict>) -> Self {
        let (copied, equal, failed, in_doubt) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        Self { number, wanted, copied, equal, failed, in_doubt, lost: None, bytes: 0 }
    }

    fn takes_more(&self, after_failure: AfterFailure) -> bool {
        self.lost.is_none() && (after_failure == AfterFailure::GoOn || self.failed.is_empty())
    }

    fn settle(&mut self, ids: &[Id], answer: ServerResult<Rows<InsertOutcome<Id>>>) {
        let rows = match answer {
            Ok(rows) => rows,
            Err(failure) => {
                if matches!(failure, ServerError::NoAnswer(_)) {
                    self.in_doubt.extend(ids);
                }
                self.lost = Some(failure);
                return;
            }
        };
        for (id, row) in ids.iter().zip(rows) {
            match row {
                Ok(InsertOutcome::Created(_) | InsertOutcome::Replaced(_)) => self.copied.push(*id),
                Ok(InsertOutcome::Equal(_)) => self.equal.push(*id),
                Ok(InsertOutcome::Differs(..)) => self.failed.push((*id, NotCopied::Differs)),
                Err(refusal) => self.failed.push((*id, NotCopied::Failed(ServerError::Refused(refusal)))),
            }
        }
    }
}

/// Copies objects from one HSM to others, batch by batch. Returns why the source gave no more, if it was lost.
///
/// # Errors
///
/// If a question cannot be sent to any HSM.
pub async fn copy<K: Copyable>(
    cluster: &mut Cluster,
    source: usize,
    destinations: &mut [Destination<K::Id>],
    batches: Vec<Vec<K::Id>>,
    control: &Control<'_>,
) -> Result<Option<ServerError>, PrepareError> {
    // Borrowed only where a call begins or ends: both ends work at the same time.
    let cluster = RefCell::new(cluster);
    let (extracted, ready) = mpsc::channel(AHEAD);
    let extracting = extract::<K>(&cluster, source, control.interrupt, batches, extracted);
    let inserting = insert::<K>(&cluster, destinations, control, ready);
    let (lost, inserted) = join(extracting, inserting).await;
    inserted?;
    lost
}

/// How many batches wait, extracted, for the destinations.
const AHEAD: usize = 1;

/// A batch, and what the source gave of it.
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
        let question = PreparedRequest::new(K::extract(&ids))?;
        let call = cluster.borrow_mut().start(&[(source, question)]);
        let called = call.await;
        let Some(answer) = cluster.borrow_mut().finish(called).pop() else { break };
        match K::extracted(answer, ids.len()) {
            // Nobody takes it if all destinations are lost.
            Ok(rows) => match extracted.send((ids, rows)).await {
                Ok(()) => {}
                Err(_) => break,
            },
            Err(failure) => return Ok(Some(failure)),
        }
    }
    Ok(None)
}

/// Inserts what is extracted, to the end. An interrupt ends it earlier, and so does the loss of all destinations; then
/// the extracting ends, too, as nobody takes more.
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
        let (taken, questions) = questions::<K>(destinations, control.after_failure, &batch)?;
        let calls = cluster.borrow_mut().start(&questions);
        let called = calls.await;
        let answers = cluster.borrow_mut().finish(called);
        for ((at, ids), answer) in taken.into_iter().zip(answers) {
            let answer = K::inserted(answer, ids.len());
            let is_settled = answer.is_ok();
            if let Some(destination) = destinations.get_mut(at) {
                destination.settle(&ids, answer);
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

/// The places of the destinations that take any objects of a batch, each with the objects, and the questions that insert
/// them there.
type Inserts<K> =
    (Vec<(usize, Vec<<K as Copyable>::Id>)>, Vec<(usize, PreparedRequest<<K as Copyable>::Insert>)>);

fn questions<K: Copyable>(
    destinations: &mut [Destination<K::Id>],
    after_failure: AfterFailure,
    (ids, rows): &Extracted<K>,
) -> Result<Inserts<K>, PrepareError> {
    let (mut taken, mut questions) = (Vec::new(), Vec::new());
    for (at, destination) in destinations.iter_mut().enumerate() {
        if !destination.takes_more(after_failure) {
            continue;
        }
        let (mut sent, mut copies) = (Vec::new(), Vec::new());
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
                    destination.failed.push((*id, NotCopied::Failed(ServerError::Refused(*refusal))));
                }
            }
        }
        if let Some(insert) = K::insert(copies) {
            questions.push((destination.number, PreparedRequest::new(insert)?));
            taken.push((at, sent));
        }
    }
    Ok((taken, questions))
}

/// As many keys at a time as a call holds, by their sizes.
#[must_use]
pub fn batches(sizes: BTreeMap<KeyHandle, u32>) -> Vec<Vec<KeyHandle>> {
    let (mut batches, mut batch, mut bytes) = (Vec::new(), Vec::new(), 0_usize);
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

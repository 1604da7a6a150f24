//! Keys that every HSM of a cluster has: making, finding and deleting them.
//!
//! One HSM makes a key and assigns a handle, which no other HSM can assign because it contains the node id. Then the key
//! leaves that HSM as a masked object, encrypted for the clone family, and all other HSMs insert it at once, under the same
//! handle. Copies go only this way, so what the other HSMs hold cannot change the key on the HSM that made it.
//!
//! An HSM that is not reached, or that does not have the key's owner, does not get the key. The key is kept if at least the
//! [`Minimum`] of HSMs holds it; [`Copies`] says which do not. Otherwise it is deleted from all HSMs that inserted it. Only
//! what was made here is deleted: an HSM where another key has the handle keeps that key.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio::time::timeout;

use crate::ask::{Answers, NotDone, Unchanged, ask, ask_one, ask_single, change};
use crate::cluster::{Cluster, PrepareError, ServerError, ServerResult};
use crate::copying::{AfterFailure, Control, Destination, Key, NotCopied, copy};
use protocol::fence::{FenceKey, Fenced};
use protocol::key::{DeleteKey, DescribeKey, FindKeys, KeyDescription, KeyHandle, Lifetime};
use protocol::masked::OnConflict;
use protocol::search::{KeyRef, SearchKeys};
use protocol::{Operation, Refusal};

/// How far a new key goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// It stays on the HSM that makes it: a session key.
    OneHsm,
    /// To every HSM, and to at least some of them.
    AllHsms(Minimum),
}

/// How many HSMs have to have a new key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Minimum {
    /// If fewer have it, it is deleted again.
    pub hsms: usize,
    /// For how long copying is tried again until then; without it, once.
    pub timeout: Option<Duration>,
}

/// A key on an HSM, by the HSM's number.
pub type OnHsm = (usize, KeyHandle);

/// Where keys are after they were copied.
#[derive(Debug)]
pub struct Copies {
    by_hsm: BTreeMap<usize, Result<(), NotCopied>>,
    /// The copies that were made, or may have been.
    made: Vec<OnHsm>,
}

/// New keys that are kept: one, or the halves of a pair.
#[derive(Debug)]
pub struct Created {
    /// In the order of the reply.
    pub handles: Vec<KeyHandle>,
    /// The HSMs that have them.
    pub copies: Copies,
}

/// Why there is no new key.
#[derive(Debug, thiserror::Error)]
pub enum NotCreated {
    /// No HSM made one.
    #[error(transparent)]
    NotMade(NotDone),
    /// Too few HSMs got it, so it was deleted again.
    #[error("only {} HSMs had the key, so it was deleted again", .copies.holders().len())]
    TooFew {
        /// The HSMs that had it.
        copies: Copies,
        /// How deleting it went on each of them.
        deleted: Answers<()>,
        /// Copies that may be left.
        left: Vec<OnHsm>,
    },
}

/// A report while keys are made.
pub enum Progress<'a> {
    /// Too few HSMs have the keys; copying is tried again.
    Retrying {
        /// Since the first attempt.
        elapsed: Duration,
        /// The new keys.
        handles: &'a [KeyHandle],
        /// The HSMs that have them.
        copies: &'a Copies,
    },
    /// Too few HSMs have the keys; they are deleted now.
    TakingBack(&'a Copies),
}

impl Copies {
    fn only(maker: usize, handles: &[KeyHandle]) -> Self {
        let made = handles.iter().map(|handle| (maker, *handle)).collect();
        Self { by_hsm: BTreeMap::from([(maker, Ok(()))]), made }
    }

    /// For each HSM whether it has the keys, in the order of their numbers.
    pub fn iter(&self) -> impl Iterator<Item = (usize, &Result<(), NotCopied>)> {
        self.by_hsm.iter().map(|(number, copied)| (*number, copied))
    }

    /// The HSMs that have the keys.
    #[must_use]
    pub fn holders(&self) -> Vec<usize> {
        self.iter().filter(|(_, copied)| copied.is_ok()).map(|(number, _)| number).collect()
    }

    fn is_refused(&self, refusal: Refusal) -> bool {
        self.by_hsm.values().any(|copied| is_refusal(copied, refusal))
    }

    fn reach(&self, minimum: Minimum) -> bool {
        self.holders().len() >= minimum.hsms
    }
}

/// Makes a key or a pair with this operation, on the first of these HSMs that can be reached, and copies it to the others.
/// `handles` reads the new handles in the reply.
///
/// # Errors
///
/// If there is no new key in the end.
pub async fn create<O: Operation>(
    cluster: &mut Cluster,
    makers: &[usize],
    operation: O,
    handles: fn(&O::Reply) -> Vec<KeyHandle>,
    reach: Reach,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<Created, NotCreated> {
    let (maker, reply) = ask_one(cluster, makers, operation).await.map_err(NotCreated::NotMade)?;
    spread(cluster, maker, handles(&reply), reach, progress).await
}

/// The second half of [`create`]: copies new keys from the HSM that has made them to the others.
///
/// # Errors
///
/// If too few HSMs get them; then they are deleted again.
pub async fn spread(
    cluster: &mut Cluster,
    maker: usize,
    handles: Vec<KeyHandle>,
    reach: Reach,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<Created, NotCreated> {
    let copies = match reach {
        Reach::OneHsm => Copies::only(maker, &handles),
        Reach::AllHsms(minimum) => {
            let copies = copy_until(cluster, maker, &handles, minimum, progress).await;
            if !copies.reach(minimum) || copies.is_refused(Refusal::KeySuperseded) {
                progress(Progress::TakingBack(&copies));
                return Err(take_back(cluster, copies).await);
            }
            copies
        }
    };
    Ok(Created { handles, copies })
}

/// Copies keys from the HSM that has them to all others, under the same handles.
pub async fn copy_to_others(cluster: &mut Cluster, from: usize, handles: &[KeyHandle]) -> Copies {
    let mut copies = Copies::only(from, handles);
    fill(cluster, &mut copies, from, handles).await;
    copies
}

/// As [`copy_to_others`], and with a timeout again and again until enough HSMs have the keys or the time is over.
async fn copy_until(
    cluster: &mut Cluster,
    from: usize,
    handles: &[KeyHandle],
    minimum: Minimum,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Copies {
    let Some(limit) = minimum.timeout else { return copy_to_others(cluster, from, handles).await };
    let (start, interrupt) = (Instant::now(), cluster.interrupt().clone());
    let left = || limit.checked_sub(start.elapsed()).filter(|left| !left.is_zero());
    // An HSM that does not answer must not hold the caller up for longer than it wants to wait.
    let usual = cluster.set_call_timeout(limit);
    let mut copies = copy_to_others(cluster, from, handles).await;
    while !copies.reach(minimum)
        && !interrupt.is_raised()
        && let Some(left) = left()
    {
        progress(Progress::Retrying { elapsed: start.elapsed(), handles, copies: &copies });
        // Over when the time is over or when the interrupt comes: either way there is nothing more to wait for.
        let _ = timeout(left.min(PAUSE), interrupt.raised()).await;
        if interrupt.is_raised() {
            // Whatever is asked now ends at once, with its connection, and that is still needed to delete the key.
            break;
        }
        cluster.set_call_timeout(left);
        fill(cluster, &mut copies, from, handles).await;
    }
    cluster.set_call_timeout(usual);
    copies
}

/// Between two attempts.
const PAUSE: Duration = Duration::from_secs(1);

/// Copies the keys to the HSMs that lack them. Both halves of a pair have to arrive.
async fn fill(cluster: &mut Cluster, copies: &mut Copies, from: usize, handles: &[KeyHandle]) {
    let holders = copies.holders();
    let others: Vec<_> =
        cluster.server_numbers().into_iter().filter(|number| !holders.contains(number)).collect();
    fill_as(cluster, copies, (from, &others), handles, OnConflict::Commit).await;
    let older = copies.iter().filter(|(_, copied)| is_refusal(copied, Refusal::OlderRelease));
    let older: Vec<_> = older.map(|(number, _)| number).collect();
    if !older.is_empty() {
        fill_as(cluster, copies, (from, &older), handles, OnConflict::Compare).await;
    }
}

fn is_refusal(copied: &Result<(), NotCopied>, refusal: Refusal) -> bool {
    matches!(copied, Err(NotCopied::Failed(ServerError::Refused(given))) if *given == refusal)
}

async fn fill_as(
    cluster: &mut Cluster,
    copies: &mut Copies,
    (from, to): (usize, &[usize]),
    handles: &[KeyHandle],
    existing: OnConflict,
) {
    let wanted: BTreeMap<_, _> = handles.iter().map(|handle| (*handle, existing)).collect();
    let mut others: Vec<_> = to.iter().map(|number| Destination::new(*number, wanted.clone())).collect();
    let batches = handles.iter().map(|handle| vec![*handle]).collect();
    let interrupt = cluster.interrupt().clone();
    let control = Control { after_failure: AfterFailure::GiveUp, interrupt: &interrupt, progress: &|_| () };
    let lost = match copy::<Key>(cluster, from, &mut others, batches, &control).await {
        Ok(lost) => lost,
        Err(error) => Some(ServerError::Refused(error.refusal())),
    };
    for other in others {
        // An equal key was there before, and is not ours to delete.
        copies.made.extend(other.copied.iter().chain(&other.in_doubt).map(|handle| (other.number, *handle)));
        let is_whole = other.copied.len().saturating_add(other.equal.len()) == handles.len();
        let copied = match (other.failed.into_iter().next(), other.lost) {
            (Some((_, reason)), _) => Err(reason),
            (None, Some(failure)) => Err(NotCopied::Failed(failure)),
            (None, None) if is_whole => Ok(()),
            // The source did not hand out all keys.
            (None, None) => Err(NotCopied::Failed(lost.clone().unwrap_or(ServerError::Interrupted))),
        };
        copies.by_hsm.insert(other.number, copied);
    }
}

/// Deletes the copies that were made.
async fn take_back(cluster: &mut Cluster, copies: Copies) -> NotCreated {
    // An interrupt may have ended the copying. It must not end the deleting, too: copies would stay behind on some HSMs.
    cluster.interrupt().clear();
    let (mut deleted, mut left) = (BTreeMap::new(), Vec::new());
    for (number, handle) in &copies.made {
        let answers = ask(cluster, &[*number], DeleteKey { handle: *handle }).await.unwrap_or_default();
        for (number, answer) in answers {
            let worst = deleted.entry(number).or_insert(Ok(()));
            // The handle is invalid where a copy was only feared to have been made.
            if answer.is_err() && answer != Err(ServerError::Refused(Refusal::InvalidHandle)) {
                *worst = answer;
                left.push((number, *handle));
            }
        }
    }
    NotCreated::TooFew { copies, deleted: deleted.into_iter().collect(), left }
}

/// The keys that any HSM has found, in order: a session key is on one HSM only, and so is a key that could not be copied.
#[must_use]
pub fn found_anywhere(answers: &Answers<Vec<KeyHandle>>) -> Vec<KeyHandle> {
    let found = answers.iter().filter_map(|(_, answer)| answer.as_ref().ok());
    let mut all: Vec<KeyHandle> = found.flatten().copied().collect();
    all.sort();
    all.dedup();
    all
}

/// Why a key was deleted nowhere.
#[derive(Debug)]
pub enum NotDeleted {
    /// No HSM was asked.
    Unaskable(PrepareError),
    /// No HSM has it.
    NotFound(Answers<()>),
    /// An HSM that has it refused.
    Refused(Answers<()>),
}

/// Deletes a key from every HSM that has it.
///
/// # Errors
///
/// If nothing was deleted.
pub async fn delete(cluster: &mut Cluster, handle: KeyHandle) -> Result<Answers<()>, NotDeleted> {
    // First find out where the key is: an HSM without it would refuse, and a refusal stops the deletion everywhere.
    let found = ask(cluster, &cluster.server_numbers(), DescribeKey { handle }).await;
    let found = found.map_err(NotDeleted::Unaskable)?;
    if !found.iter().any(|(_, answer)| is_of_holder(answer)) {
        let without_replies = found.into_iter().map(|(number, answer)| (number, answer.map(|_| ())));
        return Err(NotDeleted::NotFound(without_replies.collect()));
    }
    let scope = scope_of_deletion(&found);
    let lacking: Vec<_> =
        cluster.server_numbers().into_iter().filter(|number| !scope.contains(number)).collect();
    let key = if lacking.is_empty() { None } else { identify_token_key(cluster, &found, handle).await };
    let mut answers =
        change(cluster, &scope, DeleteKey { handle }).await.map_err(|unchanged| match unchanged {
            Unchanged::Unaskable(error) => NotDeleted::Unaskable(error),
            Unchanged::Refused(answers) => NotDeleted::Refused(answers),
        })?;
    let Some(key) = key else { return Ok(answers) };
    // The key's creation may still be on its way to the others.
    for (number, fenced) in ask(cluster, &lacking, FenceKey { key }).await.map_err(NotDeleted::Unaskable)? {
        match fenced {
            Ok(Fenced { has_key: true }) => {
                answers.push((number, ask_single(cluster, number, DeleteKey { handle }).await))
            }
            Ok(Fenced { has_key: false }) | Err(ServerError::Refused(Refusal::OlderRelease)) => {}
            Err(failure) => answers.push((number, Err(failure))),
        }
    }
    Ok(answers)
}

/// Returns the identity of a token key, unless only HSMs of earlier releases have it.
async fn identify_token_key(
    cluster: &mut Cluster,
    found: &Answers<KeyDescription>,
    handle: KeyHandle,
) -> Option<KeyRef> {
    let is_token_key = |key: &KeyDescription| key.lifetime == Lifetime::Token;
    for (number, _) in found.iter().filter(|(_, answer)| answer.as_ref().is_ok_and(is_token_key)) {
        if let Ok(keys) = ask_single(cluster, *number, SearchKeys::Usable(FindKeys::default())).await {
            return keys.into_iter().find(|key| key.handle == handle);
        }
    }
    None
}

/// Whether this is the answer of an HSM that has the key.
fn is_of_holder<R>(answer: &ServerResult<R>) -> bool {
    matches!(answer, Ok(_) | Err(ServerError::Refused(Refusal::KeyAccessDenied)))
}

/// A token key may be on every HSM that does not deny having it, even if it did not answer. A session key is only where it
/// was found.
fn scope_of_deletion(found: &Answers<KeyDescription>) -> Vec<usize> {
    let has_session_key = |answer: &ServerResult<KeyDescription>| {
        answer.as_ref().is_ok_and(|key| key.lifetime == Lifetime::Session)
    };
    let is_session_key = found.iter().any(|(_, answer)| has_session_key(answer));
    let may_have_it = |answer: &ServerResult<KeyDescription>| match is_session_key {
        true => has_session_key(answer),
        false => !matches!(answer, Err(ServerError::Refused(Refusal::InvalidHandle))),
    };
    found.iter().filter(|(_, answer)| may_have_it(answer)).map(|(number, _)| *number).collect()
}

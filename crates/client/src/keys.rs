//! Creates, finds and deletes keys, with a result for each HSM.
//!
//! One HSM creates a key and assigns a handle, which is unique in the cluster because it contains that HSM's node ID.
//! The key then leaves that HSM as a *masked object*, which only the cluster and its clones can decrypt. All other HSMs
//! insert it concurrently under the same handle. Copies go only in this direction, so the other HSMs cannot change the
//! key on its creator.
//!
//! An HSM does not get the key if it is unreachable, or lacks the user who owns the key. If at least the [`Minimum`] of
//! HSMs holds the key, the key is kept, and [`Copies`] says which HSMs lack it. Otherwise the key is rolled back, which
//! deletes it from all HSMs that got it. An HSM that has another key under the same handle keeps that key.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio::time::timeout;

use crate::cluster::{Cluster, PrepareError, ServerError, ServerResult};
use crate::commit::{Commit, Verdict};
use crate::copying::{AfterFailure, Control, CopyError, Destination, Key, copy};
use crate::dispatch::{
    ChangeError, DispatchError, ServerResults, change, send_to_each, send_to_first, send_to_one,
};
use protocol::fence::{FenceKey, Fenced};
use protocol::key::{DeleteKey, DescribeKey, FindKeys, KeyDescription, KeyHandle, Lifetime};
use protocol::masked::OnConflict;
use protocol::search::{KeyRef, SearchKeys};
use protocol::{Operation, Refusal};

/// The HSMs that get a new key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// A session key stays on the HSM that creates it.
    OneHsm,
    /// A token key is copied to every HSM, and must reach a minimum of them.
    AllHsms(Minimum),
}

/// The number of HSMs that must have a new key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Minimum {
    /// With fewer copies, the key is deleted again.
    pub hsms: usize,
    /// How long copying is retried to reach that number. `None` means one attempt.
    pub timeout: Option<Duration>,
}

/// A server number and the handle of a key on that HSM.
pub type OnHsm = (usize, KeyHandle);

/// The result of copying keys, for each HSM.
#[derive(Debug)]
pub struct Copies {
    commit: Commit<CopyError>,
    /// The keys that a rollback must delete: the creator's, and the copies that were made or may have been.
    made: Vec<OnHsm>,
}

/// A new key or key pair that was kept.
#[derive(Debug)]
pub struct Created {
    /// The handles, in the order of the HSM's response.
    pub handles: Vec<KeyHandle>,
    /// The HSMs that have them.
    pub copies: Copies,
}

/// No key was created.
#[derive(Debug, thiserror::Error)]
pub enum CreateError {
    /// No HSM executed the request.
    #[error(transparent)]
    NotMade(DispatchError),
    /// Too few HSMs got the key, so it was deleted again.
    #[error("only {} HSMs had the key, so it was deleted again", .copies.holders().len())]
    TooFew {
        /// The HSMs that had it.
        copies: Copies,
        /// The result of the deletion on each HSM that had the key, or may have had it.
        deleted: ServerResults<()>,
        /// The copies whose deletion failed, and which may therefore still exist.
        left: Vec<OnHsm>,
    },
}

/// A progress report during key creation.
pub enum Progress<'a> {
    /// Too few HSMs have the keys, so copying is retried.
    Retrying {
        /// The time since the first attempt.
        elapsed: Duration,
        /// The new keys.
        handles: &'a [KeyHandle],
        /// The HSMs that have them.
        copies: &'a Copies,
    },
    /// Too few HSMs have the keys, so they are rolled back now.
    #[doc(alias = "RollingBack")]
    TakingBack(&'a Copies),
}

impl Copies {
    /// Returns the state before any copying, in which only the creator has the keys.
    fn on_creator_only(creator: usize, handles: &[KeyHandle]) -> Self {
        let made = handles.iter().map(|handle| (creator, *handle)).collect();
        Self { commit: Commit::new(&[creator]), made }
    }

    /// Iterates over the result of each HSM, in the order of the server numbers.
    pub fn iter(&self) -> impl Iterator<Item = (usize, &Result<(), CopyError>)> {
        self.commit.results()
    }

    /// Returns the HSMs that have the keys.
    #[must_use]
    pub fn holders(&self) -> Vec<usize> {
        self.commit.holders()
    }
}

/// Creates a key or a pair on the first of these HSMs that can be reached, and copies it to the others. `handles`
/// extracts the new handles from the response.
///
/// # Errors
///
/// Fails if no new key remains.
pub async fn create<O: Operation>(
    cluster: &mut Cluster,
    candidates: &[usize],
    operation: O,
    handles: fn(&O::Reply) -> Vec<KeyHandle>,
    placement: Placement,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<Created, CreateError> {
    let (creator, reply) =
        send_to_first(cluster, candidates, operation).await.map_err(CreateError::NotMade)?;
    distribute(cluster, creator, handles(&reply), placement, progress).await
}

/// Copies new keys from their creator to the other HSMs. This is the second step of [`create`].
///
/// # Errors
///
/// Fails if too few HSMs get the keys. They are then deleted again.
pub async fn distribute(
    cluster: &mut Cluster,
    creator: usize,
    handles: Vec<KeyHandle>,
    placement: Placement,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<Created, CreateError> {
    let copies = match placement {
        Placement::OneHsm => Copies::on_creator_only(creator, &handles),
        Placement::AllHsms(minimum) => {
            let copies = copy_until(cluster, creator, &handles, minimum, progress).await;
            if copies.commit.verdict(minimum.hsms) != Verdict::Keep {
                progress(Progress::TakingBack(&copies));
                return Err(roll_back(cluster, copies).await);
            }
            copies
        }
    };
    Ok(Created { handles, copies })
}

/// Copies keys from the HSM that has them to all others, under the same handles.
pub async fn copy_to_others(cluster: &mut Cluster, from: usize, handles: &[KeyHandle]) -> Copies {
    let mut copies = Copies::on_creator_only(from, handles);
    copy_to_lacking(cluster, &mut copies, from, handles).await;
    copies
}

/// Repeats [`copy_to_others`] until enough HSMs have the keys, or the minimum's timeout expires.
async fn copy_until(
    cluster: &mut Cluster,
    from: usize,
    handles: &[KeyHandle],
    minimum: Minimum,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Copies {
    let Some(limit) = minimum.timeout else { return copy_to_others(cluster, from, handles).await };
    let start = Instant::now();
    let interrupt = cluster.interrupt().clone();
    let time_left = || limit.checked_sub(start.elapsed()).filter(|left| !left.is_zero());
    // An HSM that does not respond must not delay the caller beyond `limit`, so `limit` also bounds each request.
    let previous_timeout = cluster.set_call_timeout(limit);
    let mut copies = copy_to_others(cluster, from, handles).await;
    while copies.commit.verdict(minimum.hsms) == Verdict::TooFewCopies
        && !interrupt.is_raised()
        && let Some(left) = time_left()
    {
        progress(Progress::Retrying { elapsed: start.elapsed(), handles, copies: &copies });
        // The timeout and the interrupt both just end the pause.
        let _ = timeout(left.min(PAUSE), interrupt.raised()).await;
        if interrupt.is_raised() {
            // A request would be cancelled at once and close its connection, which the rollback still needs.
            break;
        }
        cluster.set_call_timeout(left);
        copy_to_lacking(cluster, &mut copies, from, handles).await;
    }
    cluster.set_call_timeout(previous_timeout);
    copies
}

/// The pause between two attempts to copy new keys.
const PAUSE: Duration = Duration::from_secs(1);

/// Copies the keys to the HSMs that lack them. Both keys of a pair must arrive. Records in `copies` each HSM's result,
/// and what a rollback would have to delete.
async fn copy_to_lacking(cluster: &mut Cluster, copies: &mut Copies, from: usize, handles: &[KeyHandle]) {
    let lacking = copies.commit.lacking(&cluster.server_numbers());
    let wanted: BTreeMap<_, _> = handles.iter().map(|handle| (*handle, OnConflict::Commit)).collect();
    let mut destinations: Vec<_> =
        lacking.iter().map(|number| Destination::new(*number, wanted.clone())).collect();
    let batches = handles.iter().map(|handle| vec![*handle]).collect();
    let interrupt = cluster.interrupt().clone();
    let control = Control { after_failure: AfterFailure::GiveUp, interrupt: &interrupt, progress: &|_| () };

    let source_error = match copy::<Key>(cluster, from, &mut destinations, batches, &control).await {
        Ok(source_error) => source_error,
        Err(error) => Some(ServerError::Refused(error.refusal())),
    };

    for destination in destinations {
        // The keys in `destination.equal` are left out here: they were there before, so a rollback must not delete
        // them.
        let made = destination.copied.iter().chain(&destination.in_doubt);
        copies.made.extend(made.map(|handle| (destination.number, *handle)));

        let is_complete = destination.copied.len().saturating_add(destination.equal.len()) == handles.len();
        let copied = match (destination.failed.into_iter().next(), destination.lost) {
            (Some((_, reason)), _) => Err(reason),
            (None, Some(error)) => Err(CopyError::Failed(error)),
            (None, None) if is_complete => Ok(()),
            // The source did not return all keys.
            (None, None) => Err(CopyError::Failed(source_error.clone().unwrap_or(ServerError::Interrupted))),
        };
        copies.commit.record([(destination.number, copied)]);
    }
}

/// Deletes the copies that were made.
async fn roll_back(cluster: &mut Cluster, copies: Copies) -> CreateError {
    // An interrupt may have ended the copying. It must not end the rollback too, or copies would stay on some HSMs.
    cluster.interrupt().clear();
    let mut deleted = BTreeMap::new();
    let mut left = Vec::new();
    for (number, handle) in &copies.made {
        let results =
            send_to_each(cluster, &[*number], DeleteKey { handle: *handle }).await.unwrap_or_default();
        for (number, result) in results {
            let result_of_hsm = deleted.entry(number).or_insert(Ok(()));
            // `made` includes copies that may not have arrived. For those, an invalid handle is no failure.
            if result.is_err() && result != Err(ServerError::Refused(Refusal::InvalidHandle)) {
                *result_of_hsm = result;
                left.push((number, *handle));
            }
        }
    }
    CreateError::TooFew { copies, deleted: deleted.into_iter().collect(), left }
}

/// Returns the sorted handles that any HSM has found. The HSMs' lists can differ, because a session key is on one HSM
/// only, and so is a key that could not be copied.
#[must_use]
pub fn found_anywhere(results: &ServerResults<Vec<KeyHandle>>) -> Vec<KeyHandle> {
    let found = results.iter().filter_map(|(_, result)| result.as_ref().ok());
    let mut all: Vec<KeyHandle> = found.flatten().copied().collect();
    all.sort();
    all.dedup();
    all
}

/// A key was deleted on no HSM.
#[derive(Debug)]
pub enum DeleteError {
    /// The request could not be prepared, so it was not sent.
    #[doc(alias = "NotSent")]
    Unaskable(PrepareError),
    /// No HSM has the key.
    NotFound(ServerResults<()>),
    /// An HSM that has the key refused.
    Refused(ServerResults<()>),
}

/// Deletes a key from every HSM that has it.
///
/// # Errors
///
/// Fails if nothing was deleted.
pub async fn delete(cluster: &mut Cluster, handle: KeyHandle) -> Result<ServerResults<()>, DeleteError> {
    // The key is located first, because an HSM without it would refuse, and a refusal stops the deletion everywhere.
    let found = send_to_each(cluster, &cluster.server_numbers(), DescribeKey { handle }).await;
    let found = found.map_err(DeleteError::Unaskable)?;
    if !found.iter().any(|(_, result)| is_from_holder(result)) {
        let without_replies = found.into_iter().map(|(number, result)| (number, result.map(|_| ())));
        return Err(DeleteError::NotFound(without_replies.collect()));
    }

    let scope = scope_of_deletion(&found);
    let lacking: Vec<_> =
        cluster.server_numbers().into_iter().filter(|number| !scope.contains(number)).collect();
    let key_to_fence =
        if lacking.is_empty() { None } else { identify_token_key(cluster, &found, handle).await };

    let mut results =
        change(cluster, &scope, DeleteKey { handle }).await.map_err(|unchanged| match unchanged {
            ChangeError::Unaskable(error) => DeleteError::Unaskable(error),
            ChangeError::Refused(results) => DeleteError::Refused(results),
        })?;

    let Some(key) = key_to_fence else { return Ok(results) };
    // Another client may have just created the key, and its copies may still be on their way to the HSMs that lacked
    // it. `FenceKey` makes those HSMs reject such a copy. Where a copy has arrived meanwhile, it is deleted too.
    for (number, fenced) in
        send_to_each(cluster, &lacking, FenceKey { key }).await.map_err(DeleteError::Unaskable)?
    {
        match fenced {
            Ok(Fenced { has_key: true }) => {
                results.push((number, send_to_one(cluster, number, DeleteKey { handle }).await));
            }
            Ok(Fenced { has_key: false }) => {}
            Err(error) => results.push((number, Err(error))),
        }
    }
    Ok(results)
}

/// Returns the handle together with the identity of the key that it refers to, which `FenceKey` needs. Returns `None`
/// for a session key, or if no HSM reports the identity.
async fn identify_token_key(
    cluster: &mut Cluster,
    found: &ServerResults<KeyDescription>,
    handle: KeyHandle,
) -> Option<KeyRef> {
    let is_token_key = |key: &KeyDescription| key.lifetime == Lifetime::Token;
    for (number, _) in found.iter().filter(|(_, result)| result.as_ref().is_ok_and(is_token_key)) {
        if let Ok(keys) = send_to_one(cluster, *number, SearchKeys::Usable(FindKeys::default())).await {
            return keys.into_iter().find(|key| key.handle == handle);
        }
    }
    None
}

/// Returns whether a response to `DescribeKey` shows that the HSM has the key, even if the user may not access it.
fn is_from_holder<R>(result: &ServerResult<R>) -> bool {
    matches!(result, Ok(_) | Err(ServerError::Refused(Refusal::KeyAccessDenied)))
}

/// Returns the HSMs that may have the key. A token key may be on every HSM that has not called its handle invalid, even
/// on an HSM that did not respond. A session key is only where it was found.
fn scope_of_deletion(found: &ServerResults<KeyDescription>) -> Vec<usize> {
    let has_session_key = |result: &ServerResult<KeyDescription>| {
        result.as_ref().is_ok_and(|key| key.lifetime == Lifetime::Session)
    };
    let is_session_key = found.iter().any(|(_, result)| has_session_key(result));
    let may_have_it = |result: &ServerResult<KeyDescription>| match is_session_key {
        true => has_session_key(result),
        false => !matches!(result, Err(ServerError::Refused(Refusal::InvalidHandle))),
    };
    found.iter().filter(|(_, result)| may_have_it(result)).map(|(number, _)| *number).collect()
}

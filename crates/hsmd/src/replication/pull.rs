//! The client side of an exchange: this HSM compares its keys with those of another member, and takes the newer keys.
//!
//! Each side has a [`View`], a hash tree of its keys. The exchange compares the root digests, then the digests of the
//! buckets, and then the versions of the keys in the buckets that differ. A deletion is *settled* once every member has
//! seen it.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::sync::oneshot;
use tokio::task;
use tokio::time::sleep;

use super::PeerGroup;
use super::Replica;
use super::blocked::{BlockedKeys, Obstacle};
use super::membership::EXPORTER;
use super::message::{PeerRejectedError, PeerRequest, PeerResponse, ProofResponse};
use super::view::{BUCKETS, Digest, View};
use crate::engine::reservations::ChangeWatch;
use hsm::{CopiedKey, CopiedObject, Hsm, OfferedKey, Version, VersionOrder};
use protocol::Refusal;
use protocol::device::Member;
use protocol::key::KeyHandle;
use protocol::message::Resource;
use wire::frame::{self, MessageError};
use wire::link::{Address, CallError, Link, OpenError};

/// The number of keys in one message and one commit; small enough not to delay clients.
pub(super) const BATCH: usize = 64;

/// The pause between batches, which limits an HSM to about a thousand keys a second.
const PAUSE: Duration = Duration::from_millis(50);

/// An error that ends an exchange early. The keys taken before it stay.
#[derive(Debug, thiserror::Error)]
pub(super) enum ExchangeError {
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Garbage(#[from] MessageError),
    #[error("its certificate is not for this cluster's key")]
    OtherKey,
    #[error("it is not the member of this cluster that hsmd.json names")]
    OtherMember,
    #[error(transparent)]
    PeerRejectedError(#[from] PeerRejectedError),
    #[error("this HSM cannot store keys now: {}", .0.text())]
    Refused(Refusal),
    #[error("this HSM is stopping")]
    Stopping,
}

impl ExchangeError {
    /// Returns whether the member could not be reached, as while it is starting.
    pub(super) fn is_unreachable(&self) -> bool {
        match self {
            Self::Open(error) => {
                matches!(error, OpenError::Connect(_) | OpenError::TimedOut(_) | OpenError::Closed)
            }
            Self::Call(_) => true,
            Self::Garbage(_)
            | Self::OtherKey
            | Self::OtherMember
            | Self::PeerRejectedError(_)
            | Self::Refused(_)
            | Self::Stopping => false,
        }
    }
}

/// The result of an exchange.
#[derive(Default)]
pub(super) struct ExchangeOutcome {
    /// The number of keys that were created, changed or deleted on this HSM.
    pub(super) taken: usize,
    /// The newer keys that this HSM has not taken, each with the reason, if it is known.
    pub(super) behind: BTreeMap<KeyHandle, Option<Refusal>>,
    /// The handles under which the two HSMs have different keys, which cannot be merged.
    pub(super) unordered: BTreeSet<KeyHandle>,
}

impl ExchangeOutcome {
    fn add_blocked(&mut self, blocked: &BlockedKeys) {
        for (handle, obstacle) in blocked.obstacles() {
            match obstacle {
                Obstacle::Refused(refusal) => {
                    self.behind.insert(handle, Some(refusal));
                }
                Obstacle::Unordered => {
                    self.unordered.insert(handle);
                }
            }
        }
    }
}

/// An exchange in progress.
struct Exchange<'a> {
    group: &'a PeerGroup,
    replica: &'a Replica,
    /// The connection. A request takes it, and puts it back only on success.
    link: Option<Link>,
    /// The node ID of the other member.
    peer: u32,
    /// Whether something was left for later, because a client was changing it on either side. Then the next exchange
    /// must not be skipped, even if both views stay the same.
    has_deferred: bool,
}

/// Brings the keys up to date with those of another member; `None` if nothing has changed since the last exchange.
pub(super) async fn exchange(
    group: &PeerGroup,
    replica: &Replica,
    member: &Member,
) -> Result<Option<ExchangeOutcome>, ExchangeError> {
    let address = Address::Named(member.hostname.clone(), member.port);
    let tls = Arc::clone(&group.membership.tls);
    let link = Link::open_as_member(&address, tls, &replica.limits).await?;
    let mut exchange =
        Exchange { group, replica, link: Some(link), peer: member.node_id, has_deferred: false };
    exchange.restore_deletions().await?;
    let view = group.view(&replica.engine).await.ok_or(ExchangeError::Stopping)?;
    let their_root = exchange.authenticate(&view).await?;
    let outcome = exchange.compare(&view, their_root).await;
    if let Some(link) = exchange.link {
        link.close(&replica.limits).await;
    }
    outcome
}

impl Exchange<'_> {
    /// If a member has joined, restores the settled deletions that this HSM had dropped, so that they replicate to the
    /// new member.
    async fn restore_deletions(&self) -> Result<(), ExchangeError> {
        loop {
            let recalled = self.group.peers().recalled.first(BATCH);
            let count = recalled.len();
            if count == 0 {
                return Ok(());
            }
            let change = move |hsm: &Hsm, now| {
                // If a deleted key exists again, someone has restored it on purpose, so do not delete it again.
                let deleted = recalled.into_iter().filter(|offered| hsm.version(offered.handle).is_none());
                Ok(hsm.replicate_keys(deleted.collect(), now).events)
            };
            self.replica.engine.transact(change).await.map_err(ExchangeError::Refused)?;
            self.group.peers().recalled.drop_first(count);
            sleep(PAUSE).await;
        }
    }

    /// Authenticates both sides, and returns the other member's root digest.
    async fn authenticate(&mut self, view: &View) -> Result<Digest, ExchangeError> {
        let membership = &self.group.membership;
        let link = self.link.as_mut().ok_or(CallError::Closed)?;
        if !link.certificate().is_some_and(|presented| membership.has_key(&presented)) {
            return Err(ExchangeError::OtherKey);
        }
        let proof = link.exported(EXPORTER).and_then(|exporter| membership.proof(view.root, &exporter));
        let response: ProofResponse = self.send(&proof.ok_or(MessageError)?).await?;
        let info = response?;
        if info.node_id != self.peer || !membership.is_member(&info) {
            return Err(ExchangeError::OtherMember);
        }
        Ok(info.root)
    }

    /// Pulls whatever is newer on the other member, whose root digest is `their_root`. Returns `None` if neither side
    /// has changed since an exchange that took nothing.
    async fn compare(
        &mut self,
        view: &View,
        their_root: Digest,
    ) -> Result<Option<ExchangeOutcome>, ExchangeError> {
        if their_root == view.root {
            self.group.peers().deletions.all_seen_by(self.peer, view.all());
            self.group.peers().peer(self.peer).blocked = BlockedKeys::default();
            self.forget_settled().await;
            return Ok(Some(ExchangeOutcome::default()));
        }
        self.recheck_blocked_keys().await?;
        if self.group.peers().is_compared(self.peer, view, their_root) {
            return Ok(None);
        }
        let wanted = self.outdated_keys(view).await?;
        let outcome = self.pull_keys(&wanted).await?;
        if outcome.taken == 0 && !self.has_deferred {
            self.group.peers().peer(self.peer).compared = Some((view.number, their_root));
        }
        self.forget_settled().await;
        Ok(Some(outcome))
    }

    /// Forgets the blocked keys whose obstacles are gone, so that this exchange fetches those keys again.
    async fn recheck_blocked_keys(&self) -> Result<(), ExchangeError> {
        let before = mem::take(&mut self.group.peers().peer(self.peer).blocked);
        if before.is_empty() {
            return Ok(());
        }

        // A session key can be the obstacle, and the view is not renewed when a session key ends. So use a snapshot.
        let hsm = self.replica.engine.snapshot().await.ok_or(ExchangeError::Stopping)?;
        let rechecked = task::spawn_blocking(move || {
            let blocked = before.still_blocked_in(&hsm);
            let has_changed = blocked.obstacles().ne(before.obstacles());
            (blocked, has_changed)
        });
        let (blocked, has_changed) = rechecked.await.map_err(|_| ExchangeError::Stopping)?;

        let mut peers = self.group.peers();
        let peer = peers.peer(self.peer);
        peer.blocked = blocked;
        if has_changed {
            peer.compared = None;
        }
        Ok(())
    }

    /// Returns the keys that the other member has in a version that this HSM never had. Along the way, this pulls newer
    /// certificates, and tells the member which deletions this HSM has.
    async fn outdated_keys(&mut self, view: &View) -> Result<BTreeMap<KeyHandle, Version>, ExchangeError> {
        let PeerResponse::Buckets(theirs) = self.send(&PeerRequest::Buckets).await? else {
            return Err(MessageError.into());
        };
        // A member that stores certificates lists one more bucket for them, after the buckets of keys.
        if theirs.len() > BUCKETS as usize && theirs.last() != view.buckets.last() {
            self.pull_certificates(view).await?;
        }
        let mut wanted = BTreeMap::new();
        for (number, (own, theirs)) in (0..BUCKETS).zip(view.buckets.iter().zip(theirs)) {
            if *own == theirs {
                continue;
            }
            let deletions = self.group.peers().deletions.of(view.bucket(number));
            let response = self.send(&PeerRequest::Bucket(number, deletions)).await?;
            let PeerResponse::Bucket(versions, deletions) = response else { return Err(MessageError.into()) };
            let peers = &mut *self.group.peers();
            peers.deletions.learn(&deletions, self.peer, |handle| view.hsm.version(handle));
            let is_new = |(handle, version): &(KeyHandle, _)| {
                view.hsm.order(*handle, *version, None) != VersionOrder::Known
                    && !peers.deletions.is_forgotten(*handle, *version)
            };
            wanted.extend(versions.into_iter().filter(is_new));
        }
        Ok(wanted)
    }

    /// Pulls the newer certificates, except those that clients of this HSM are changing meanwhile.
    async fn pull_certificates(&mut self, view: &View) -> Result<(), ExchangeError> {
        let watch = self.replica.engine.reservations.watch();
        // The other member leaves out the certificates that its clients are changing, and does not say so. Assume that
        // it has left some out.
        self.has_deferred = true;
        let PeerResponse::Certificates(theirs) = self.send(&PeerRequest::Certificates).await? else {
            return Err(MessageError.into());
        };
        let own = view.hsm.certificate_versions();
        for (id, _) in theirs.into_iter().filter(|(id, version)| Some(version) > own.get(id)) {
            let PeerResponse::Certificate(offered) = self.send(&PeerRequest::Certificate(id)).await? else {
                return Err(MessageError.into());
            };
            let watch = Arc::clone(&watch);
            let change = move |hsm: &Hsm, now| {
                let is_outdated = watch.has_seen(Resource::Certificate(id));
                Ok(if is_outdated { Vec::new() } else { hsm.replicate_certificate(offered, now) })
            };
            self.replica.engine.transact(change).await.map_err(ExchangeError::Refused)?;
        }
        Ok(())
    }

    /// Fetches and merges the wanted keys, except those that are blocked in the wanted version.
    async fn pull_keys(
        &mut self,
        wanted: &BTreeMap<KeyHandle, Version>,
    ) -> Result<ExchangeOutcome, ExchangeError> {
        let mut outcome = ExchangeOutcome::default();
        let to_fetch: Vec<_> = {
            let mut peers = self.group.peers();
            let blocked = &mut peers.peer(self.peer).blocked;
            blocked.retain_wanted(wanted);
            outcome.add_blocked(blocked);
            wanted.keys().copied().filter(|handle| !blocked.contains(*handle)).collect()
        };
        outcome.behind.extend(to_fetch.iter().map(|handle| (*handle, None)));

        for batch in to_fetch.chunks(BATCH) {
            // Publish the keys that are still to be taken, so that monitoring shows the progress.
            self.group.peers().peer(self.peer).set_behind(&outcome.behind);
            let watch = self.replica.engine.reservations.watch();
            let PeerResponse::Keys(offered) = self.send(&PeerRequest::Keys(batch.to_vec())).await? else {
                return Err(MessageError.into());
            };
            let BatchOutcome { decided, taken, blocked } = self.merge_batch(offered, watch).await?;
            self.has_deferred |= decided < batch.len();
            outcome.behind.retain(|handle, _| !batch.contains(handle));
            self.group.peers().count_replicated(taken);
            outcome.taken = outcome.taken.saturating_add(taken);
            outcome.add_blocked(&blocked);
            self.group.peers().peer(self.peer).blocked.extend(blocked);
            sleep(PAUSE).await;
        }
        Ok(outcome)
    }

    /// Merges a batch, except for the keys that clients have been changing since the batch was requested. `watch` has
    /// collected those keys. The offered keys are *masked*, that is, encrypted for the transfer.
    async fn merge_batch(
        &self,
        offered: Vec<OfferedKey<Vec<u8>>>,
        watch: Arc<ChangeWatch>,
    ) -> Result<BatchOutcome, ExchangeError> {
        let unmasked = self.replica.worker.with_vault(move |vault| {
            let unmask = |object: Vec<u8>| match vault.unmask(&object)? {
                CopiedObject::Key(key) => Ok(key),
                CopiedObject::User(_) => Err(Refusal::MaskedObjectInvalid),
            };
            let has_matching_handle = |offered: &OfferedKey<CopiedKey>| {
                offered.key.as_ref().is_none_or(|key| key.handle == offered.handle)
            };
            let unmasked = offered.into_iter().map(|offered| offered.map(unmask));
            // An offer whose key has another handle is skipped. An error passes the filter, and fails the whole batch.
            unmasked
                .filter(|offered| offered.as_ref().map_or(true, has_matching_handle))
                .collect::<Result<Vec<_>, _>>()
        });
        let mut offered = unmasked.await.ok_or(ExchangeError::Stopping)?.map_err(ExchangeError::Refused)?;

        let (sender, receiver) = oneshot::channel();
        let change = move |hsm: &Hsm, now| {
            // The engine runs this closure exclusively, so no commit can come between the check and the events. An
            // offer without a key is a deletion. It is taken regardless, because a deletion wins over any change.
            offered.retain(|offered| offered.key.is_none() || !watch.has_seen(Resource::Key(offered.handle)));
            let decided = offered.len();
            let outcome = hsm.replicate_keys(offered.clone(), now);
            let blocked = BlockedKeys::among(offered, &outcome);
            // Sending fails only if the exchange has been cancelled.
            let _ = sender.send(BatchOutcome { decided, taken: outcome.taken.len(), blocked });
            Ok(outcome.events)
        };

        self.replica.engine.transact(change).await.map_err(ExchangeError::Refused)?;
        receiver.await.map_err(|_| ExchangeError::Stopping)
    }

    /// Drops the deletions that every member has seen. This happens only at the end of an exchange. Before that, a copy
    /// of a deleted key may still be on its way, sent before the member saw the deletion, and without the record of the
    /// deletion that copy would bring the key back.
    async fn forget_settled(&self) {
        let settled = self.group.peers().deletions.to_forget();
        if settled.is_empty() {
            return;
        }
        let Some(view) = self.group.view(&self.replica.engine).await else { return };
        let handles: Vec<_> = settled.iter().map(|(handle, _)| *handle).collect();
        let remembered = view.hsm.offer(&handles);
        let changed = self.replica.engine.transact(move |hsm, _| Ok(hsm.forgotten(&settled))).await;
        if changed.is_ok() {
            self.group.peers().deletions.forget(remembered);
        }
    }

    async fn send<T: DeserializeOwned>(
        &mut self,
        request: &impl serde::Serialize,
    ) -> Result<T, ExchangeError> {
        let link = self.link.take().ok_or(CallError::Closed)?;
        let (link, response) = link.request(frame::encode(request)?, &self.replica.limits).await?;
        self.link = Some(link);
        Ok(response)
    }
}

/// The result of one batch.
struct BatchOutcome {
    /// The number of keys that this HSM has decided on. The other keys of the batch are left for a later exchange.
    decided: usize,
    taken: usize,
    /// The keys that cannot be taken yet, for example because a user is missing.
    blocked: BlockedKeys,
}

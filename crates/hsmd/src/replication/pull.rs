//! The client side of an exchange: this HSM compares its keys with those of another member, and takes the newer keys.
//!
//! Each side has a [`View`], a hash tree of its records. The exchange compares the root digests, then the digests of
//! the buckets, and then the hashes of the records in the buckets that differ. It fetches the records that differ, and
//! the values of those keys that this HSM lacks and can store.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::sync::oneshot;
use tokio::time::sleep;

use super::PeerGroup;
use super::Replica;
use super::membership::EXPORTER;
use super::message::{PeerRejectedError, PeerRequest, PeerResponse, ProofResponse};
use super::view::{Digest, ListedKey, View, differing};
use hsm::{CopiedObject, Hsm, ReplicationOutcome};
use protocol::Refusal;
use protocol::device::Member;
use protocol::key::KeyHandle;
use protocol::message::Resource;
use protocol::search::KeyRef;
use wire::frame::{self, MessageError};
use wire::link::{Address, CallError, Link, OpenError};

/// The number of keys in one message and one commit; small enough not to delay clients.
pub(super) const BATCH: usize = 64;

/// The pause after a batch that has changed a key, which limits an HSM to about a thousand keys a second.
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
    outcome: ExchangeOutcome,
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
    let mut exchange = Exchange {
        group,
        replica,
        link: Some(link),
        peer: member.node_id,
        has_deferred: false,
        outcome: ExchangeOutcome::default(),
    };
    let view = group.view(&replica.engine).await.ok_or(ExchangeError::Stopping)?;
    let their_root = exchange.authenticate(&view).await?;
    let outcome = exchange.compare(&view, their_root).await;
    if let Some(link) = exchange.link {
        link.close(&replica.limits).await;
    }
    outcome
}

impl Exchange<'_> {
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
    /// has changed since the last exchange.
    async fn compare(
        &mut self,
        view: &View,
        their_root: Digest,
    ) -> Result<Option<ExchangeOutcome>, ExchangeError> {
        if their_root == view.root {
            self.group.peers().peer(self.peer).tombstones = view.tombstones().collect();
            self.settle(view).await;
            return Ok(Some(ExchangeOutcome::default()));
        }
        // The obstacle of a waiting key may be a session key, whose end changes no view.
        let has_waiting_keys = !self.group.peers().peer(self.peer).behind.is_empty();
        if !has_waiting_keys && self.group.peers().is_compared(self.peer, view, their_root) {
            self.settle(view).await;
            return Ok(None);
        }

        let PeerResponse::Digests(theirs) = self.send(&PeerRequest::Digests).await? else {
            return Err(MessageError.into());
        };
        if theirs.certificates != view.digests.certificates {
            self.pull_certificates(view).await?;
        }
        // The deleted users come first, because the other member's records no longer mention their shares.
        for bucket in differing(&view.digests.deleted_users, &theirs.deleted_users) {
            let PeerResponse::DeletedUsers(offered) = self.send(&PeerRequest::DeletedUsers(bucket)).await?
            else {
                return Err(MessageError.into());
            };
            self.join(move |hsm, now| hsm.replicate_deleted_users(offered, now)).await?;
        }
        let wanted = self.differing_keys(view, &theirs.keys).await?;
        self.pull_keys(&wanted).await?;

        if !self.has_deferred {
            self.group.peers().peer(self.peer).compared = Some((view.number, their_root));
        }
        self.settle(view).await;
        Ok(Some(mem::take(&mut self.outcome)))
    }

    /// Returns the keys for which the other member has another record, tombstones first. Along the way, this notes
    /// which of this HSM's tombstones the member has.
    async fn differing_keys(
        &mut self,
        view: &View,
        digests: &[Digest],
    ) -> Result<Vec<KeyRef>, ExchangeError> {
        let mut wanted = BTreeSet::new();
        let mut shared_tombstones: BTreeSet<_> = view.tombstones().collect();
        for bucket in differing(&view.digests.keys, digests) {
            let own = view.buckets.get(bucket).map_or(&[][..], Vec::as_slice);
            let request = PeerRequest::Bucket(bucket, own.iter().map(|listed| listed.key).collect());
            let PeerResponse::Bucket(theirs) = self.send(&request).await? else {
                return Err(MessageError.into());
            };
            let mut theirs = BTreeSet::from_iter(theirs);
            for listed in own {
                if !theirs.remove(listed) {
                    shared_tombstones.remove(listed);
                }
            }
            // What remains may still be a tombstone that this HSM has settled.
            wanted.extend(
                theirs.into_iter().filter(|listed| ListedKey::of(&view.hsm, listed.key) != Some(*listed)),
            );
        }
        self.group.peers().peer(self.peer).tombstones = shared_tombstones;
        Ok(wanted.into_iter().map(|listed| listed.key).collect())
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

    /// Joins the records of the wanted keys, and fetches the values that this HSM then needs.
    async fn pull_keys(&mut self, wanted: &[KeyRef]) -> Result<(), ExchangeError> {
        self.outcome.behind.extend(wanted.iter().map(|key| (key.handle, None)));
        for batch in wanted.chunks(BATCH) {
            // Publish the keys that are still to be taken, so that monitoring shows the progress.
            self.group.peers().peer(self.peer).set_behind(&self.outcome.behind);
            for key in batch {
                self.outcome.behind.remove(&key.handle);
            }
            let taken_before = self.outcome.taken;
            let to_fetch = self.pull_batch(PeerRequest::Records, batch.to_vec()).await?;
            if !to_fetch.is_empty() {
                self.pull_batch(PeerRequest::Keys, to_fetch).await?;
            }
            if self.outcome.taken > taken_before {
                sleep(PAUSE).await;
            }
        }
        Ok(())
    }

    /// Requests and joins a batch, and returns the keys whose values are needed. It leaves out the keys that clients
    /// have been changing since the request.
    async fn pull_batch(
        &mut self,
        request: fn(Vec<KeyRef>) -> PeerRequest,
        keys: Vec<KeyRef>,
    ) -> Result<Vec<KeyRef>, ExchangeError> {
        let watch = self.replica.engine.reservations.watch();
        let count = keys.len();
        let PeerResponse::Offers(offered) = self.send(&request(keys)).await? else {
            return Err(MessageError.into());
        };
        let handles: Vec<_> = offered.iter().map(|offered| offered.reference.handle).collect();
        let unmasked = self.replica.worker.with_vault(move |vault| {
            let unmask = |object: Vec<u8>| match vault.unmask(&object)? {
                CopiedObject::Key(key) => Ok(key),
                CopiedObject::User(_) | CopiedObject::Deletions(_) => Err(Refusal::MaskedObjectInvalid),
            };
            offered.into_iter().map(|offered| offered.map(unmask)).collect::<Result<Vec<_>, _>>()
        });
        let mut offered = unmasked.await.ok_or(ExchangeError::Stopping)?.map_err(ExchangeError::Refused)?;

        let is_changing = move |handle: KeyHandle| watch.has_seen(Resource::Key(handle));
        let is_left_out = is_changing.clone();
        // The engine runs this closure exclusively, so no commit can come between the check and the events.
        let to_fetch = self.join(move |hsm, now| {
            offered.retain(|offered| !offered.record.exists() || !is_left_out(offered.reference.handle));
            hsm.replicate_keys(offered, now)
        });
        let to_fetch = to_fetch.await?;
        self.has_deferred |= handles.len() < count || handles.into_iter().any(is_changing);
        Ok(to_fetch)
    }

    /// Commits the events of a decision of the HSM, notes its outcome, and returns the keys whose values are needed.
    async fn join(
        &mut self,
        decide: impl FnOnce(&Hsm, u64) -> ReplicationOutcome + Send + 'static,
    ) -> Result<Vec<KeyRef>, ExchangeError> {
        let (sender, receiver) = oneshot::channel();
        let change = move |hsm: &Hsm, now| {
            let mut outcome = decide(hsm, now);
            let events = mem::take(&mut outcome.events);
            // Sending fails only if the exchange has been cancelled.
            let _ = sender.send(outcome);
            Ok(events)
        };
        self.replica.engine.transact(change).await.map_err(ExchangeError::Refused)?;
        let ReplicationOutcome { taken, to_fetch, waiting, colliding, .. } =
            receiver.await.map_err(|_| ExchangeError::Stopping)?;
        self.group.peers().count_replicated(taken.len());
        self.outcome.taken = self.outcome.taken.saturating_add(taken.len());
        self.outcome.behind.extend(waiting.into_iter().map(|(handle, refusal)| (handle, Some(refusal))));
        self.outcome.unordered.extend(colliding);
        Ok(to_fetch)
    }

    /// Settles the tombstones that every member has, so that comparisons do not grow with every key ever deleted.
    async fn settle(&self, view: &View) {
        let seen = self.group.peers().seen_by_all(view);
        if !seen.is_empty() {
            // After a failure, the next exchange tries again.
            let _ = self.replica.engine.transact(move |hsm, _| Ok(hsm.settled(&seen))).await;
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

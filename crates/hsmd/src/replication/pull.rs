//! The calling end of an exchange: it asks another member what that has, and takes what is newer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use tokio::sync::oneshot;
use tokio::time::sleep;

use super::PeerGroup;
use super::Replica;
use super::membership::EXPORTER;
use super::message::{Ask, Met, PEER, Told, TurnedAway};
use super::view::{BUCKETS, Digest, View};
use crate::engine::reservations::Watch;
use hsm::{Copied, CopiedKey, Followed, Hsm, Offered, Order};
use protocol::Refusal;
use protocol::device::Member;
use protocol::key::KeyHandle;
use protocol::message::Resource;
use wire::frame::{self, Garbage};
use wire::link::{Address, CallError, Link, OpenError};

/// Keys in one message and in one commit: so few that no client notices.
pub(super) const BATCH: usize = 64;

/// From one batch to the next: with it, an HSM takes at most about a thousand keys a second.
const PAUSE: Duration = Duration::from_millis(50);

/// Why an exchange ended early. What was taken before stays.
#[derive(Debug, thiserror::Error)]
pub(super) enum ExchangeError {
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Call(#[from] CallError),
    #[error(transparent)]
    Garbage(#[from] Garbage),
    #[error("it has another key than this cluster")]
    OtherKey,
    #[error("it is not the member of this cluster that hsmd.json names")]
    OtherMember,
    #[error(transparent)]
    TurnedAway(#[from] TurnedAway),
    #[error("this HSM cannot take keys now: {}", .0.text())]
    Refused(Refusal),
    #[error("this HSM is stopping")]
    Stopping,
}

impl ExchangeError {
    /// Whether the member is not there, as while it is being started.
    pub(super) fn is_silence(&self) -> bool {
        match self {
            Self::Open(error) => {
                matches!(error, OpenError::Connect(_) | OpenError::TimedOut(_) | OpenError::Closed)
            }
            Self::Call(_) => true,
            Self::Garbage(_)
            | Self::OtherKey
            | Self::OtherMember
            | Self::TurnedAway(_)
            | Self::Refused(_)
            | Self::Stopping => false,
        }
    }
}

/// The result of an exchange.
#[derive(Default)]
pub(super) struct Exchanged {
    pub(super) taken: usize,
    pub(super) behind: BTreeMap<KeyHandle, Option<Refusal>>,
    pub(super) unordered: BTreeSet<KeyHandle>,
}

/// One exchange.
struct Exchange<'a> {
    following: &'a PeerGroup,
    replica: &'a Replica,
    link: Option<Link>,
    peer: u32,
    /// Whether something was left for later, because a client was changing it on either side.
    has_deferred: bool,
}

/// Brings the keys up to date with those of another member; `None` if nothing is new since the last time.
pub(super) async fn exchange(
    following: &PeerGroup,
    replica: &Replica,
    member: &Member,
) -> Result<Option<Exchanged>, ExchangeError> {
    let address = Address::Named(member.hostname.clone(), member.port);
    let tls = Arc::clone(&following.membership.tls);
    let link = Link::open_as(PEER, &address, tls, &replica.limits).await?;
    let mut exchange =
        Exchange { following, replica, link: Some(link), peer: member.node_id, has_deferred: false };
    exchange.recall().await?;
    let view = following.view(&replica.engine).await.ok_or(ExchangeError::Stopping)?;
    let root = exchange.meet(&view).await?;
    let exchanged = exchange.compare(&view, root).await;
    if let Some(link) = exchange.link {
        link.close(&replica.limits).await;
    }
    exchanged
}

impl Exchange<'_> {
    /// Remembers the deletions again that every member had seen, now that others have joined.
    async fn recall(&self) -> Result<(), ExchangeError> {
        loop {
            let recalled = self.following.board().recalled.first(BATCH);
            let count = recalled.len();
            if count == 0 {
                return Ok(());
            }
            let change = move |hsm: &Hsm, now| {
                // A key that is there again was brought back by somebody.
                let gone = recalled.into_iter().filter(|offered| hsm.version(offered.handle).is_none());
                Ok(hsm.follow(gone.collect(), now).events)
            };
            self.replica.engine.by_owner(change).await.map_err(ExchangeError::Refused)?;
            self.following.board().recalled.drop_first(count);
            sleep(PAUSE).await;
        }
    }

    /// Both prove who they are.
    async fn meet(&mut self, view: &View) -> Result<Digest, ExchangeError> {
        let membership = &self.following.membership;
        let link = self.link.as_mut().ok_or(CallError::Closed)?;
        if !link.certificate().is_some_and(|presented| membership.has_key(&presented)) {
            return Err(ExchangeError::OtherKey);
        }
        let proof = link.exported(EXPORTER).and_then(|exporter| membership.proof(view.root, &exporter));
        let met: Met = self.ask(&proof.ok_or(Garbage)?).await?;
        let who = met?;
        if who.node_id != self.peer || !membership.is_member(&who) {
            return Err(ExchangeError::OtherMember);
        }
        Ok(who.root)
    }

    async fn compare(&mut self, view: &View, root: Digest) -> Result<Option<Exchanged>, ExchangeError> {
        if root == view.root {
            self.following.board().deletions.all_seen_by(self.peer, view.all());
            self.forget().await;
            return Ok(Some(Exchanged::default()));
        }
        if self.following.board().is_compared(self.peer, view, root) {
            return Ok(None);
        }
        let wanted = self.wanted(view).await?;
        let exchanged = self.take(wanted).await?;
        if exchanged.taken == 0 && !self.has_deferred {
            self.following.board().peer(self.peer).compared = Some((view.number, root));
        }
        self.forget().await;
        Ok(Some(exchanged))
    }

    /// The keys that the other has in a version that this HSM never had.
    async fn wanted(&mut self, view: &View) -> Result<Vec<KeyHandle>, ExchangeError> {
        let Told::Buckets(theirs) = self.ask(&Ask::Buckets).await? else { return Err(Garbage.into()) };
        if theirs.len() > BUCKETS as usize && theirs.last() != view.buckets.last() {
            self.take_certificates(view).await?;
        }
        let mut wanted = Vec::new();
        for (number, (own, theirs)) in (0..BUCKETS).zip(view.buckets.iter().zip(theirs)) {
            if *own == theirs {
                continue;
            }
            let deletions = self.following.board().deletions.of(view.bucket(number));
            let told = self.ask(&Ask::Bucket(number, deletions)).await?;
            let Told::Bucket(versions, deletions) = told else { return Err(Garbage.into()) };
            let board = &mut *self.following.board();
            board.deletions.learn(&deletions, self.peer, |handle| view.hsm.version(handle));
            let is_new = |(handle, version): &(KeyHandle, _)| {
                view.hsm.order(*handle, *version, None) != Order::Known
                    && !board.deletions.is_forgotten(*handle, *version)
            };
            wanted.extend(versions.into_iter().filter(is_new).map(|(handle, _)| handle));
        }
        Ok(wanted)
    }

    async fn take_certificates(&mut self, view: &View) -> Result<(), ExchangeError> {
        let watch = self.replica.engine.reservations.watch();
        // The other member does not say which certificates it has left out.
        self.has_deferred = true;
        let Told::Certificates(theirs) = self.ask(&Ask::Certificates).await? else {
            return Err(Garbage.into());
        };
        let own = view.hsm.certificate_versions();
        for (id, _) in theirs.into_iter().filter(|(id, version)| Some(version) > own.get(id)) {
            let Told::Certificate(offered) = self.ask(&Ask::Certificate(id)).await? else {
                return Err(Garbage.into());
            };
            let watch = Arc::clone(&watch);
            let change = move |hsm: &Hsm, now| {
                let is_outdated = watch.has_seen(Resource::Certificate(id));
                Ok(if is_outdated { Vec::new() } else { hsm.follow_certificate(offered, now) })
            };
            self.replica.engine.by_owner(change).await.map_err(ExchangeError::Refused)?;
        }
        Ok(())
    }

    async fn take(&mut self, wanted: Vec<KeyHandle>) -> Result<Exchanged, ExchangeError> {
        let mut exchanged = Exchanged::default();
        exchanged.behind.extend(wanted.iter().map(|handle| (*handle, None)));
        for batch in wanted.chunks(BATCH) {
            // Monitoring sees how far it is.
            self.following.board().peer(self.peer).progress(&exchanged.behind);
            let watch = self.replica.engine.reservations.watch();
            let Told::Keys(offered) = self.ask(&Ask::Keys(batch.to_vec())).await? else {
                return Err(Garbage.into());
            };
            let Taken { decided, taken, waiting, unordered } = self.follow(offered, watch).await?;
            self.has_deferred |= decided < batch.len();
            exchanged.behind.retain(|handle, _| !batch.contains(handle));
            self.following.board().count_followed(taken);
            exchanged.taken = exchanged.taken.saturating_add(taken);
            exchanged.behind.extend(waiting.into_iter().map(|(handle, refusal)| (handle, Some(refusal))));
            exchanged.unordered.extend(unordered);
            sleep(PAUSE).await;
        }
        Ok(exchanged)
    }

    /// Decides about a batch, except for keys that clients have been changing since it was requested.
    async fn follow(
        &self,
        offered: Vec<Offered<Vec<u8>>>,
        watch: Arc<Watch>,
    ) -> Result<Taken, ExchangeError> {
        let unmasked = self.replica.worker.with_vault(move |vault| {
            let unmask = |object: Vec<u8>| match vault.unmask(&object)? {
                Copied::Key(key) => Ok(key),
                Copied::User(_) => Err(Refusal::MaskedObjectInvalid),
            };
            let fits = |offered: &Offered<CopiedKey>| {
                offered.key.as_ref().is_none_or(|key| key.handle == offered.handle)
            };
            let unmasked = offered.into_iter().map(|offered| offered.map(unmask));
            unmasked.filter(|offered| offered.as_ref().map_or(true, fits)).collect::<Result<Vec<_>, _>>()
        });
        let mut offered = unmasked.await.ok_or(ExchangeError::Stopping)?.map_err(ExchangeError::Refused)?;
        let (sender, outcome) = oneshot::channel();
        let change = move |hsm: &Hsm, now| {
            // Here no commit can come between this check and the events. A deletion wins in any case.
            offered.retain(|offered| offered.key.is_none() || !watch.has_seen(Resource::Key(offered.handle)));
            let decided = offered.len();
            let Followed { events, taken, waiting, unordered } = hsm.follow(offered, now);
            // Whoever asked may have stopped waiting.
            let _ = sender.send(Taken { decided, taken: taken.len(), waiting, unordered });
            Ok(events)
        };
        self.replica.engine.by_owner(change).await.map_err(ExchangeError::Refused)?;
        outcome.await.map_err(|_| ExchangeError::Stopping)
    }

    /// Tombstones that every member has seen are forgotten here, between two exchanges: a key on its way from a member that
    /// had not seen its deletion yet would come back.
    async fn forget(&self) {
        let settled = self.following.board().deletions.to_forget();
        if settled.is_empty() {
            return;
        }
        let Some(view) = self.following.view(&self.replica.engine).await else { return };
        let handles: Vec<_> = settled.iter().map(|(handle, _)| *handle).collect();
        let known = view.hsm.offer(&handles);
        let changed = self.replica.engine.by_owner(move |hsm, _| Ok(hsm.forgotten(&settled))).await;
        if changed.is_ok() {
            self.following.board().deletions.forget(known);
        }
    }

    async fn ask<T: DeserializeOwned>(
        &mut self,
        question: &impl serde::Serialize,
    ) -> Result<T, ExchangeError> {
        let link = self.link.take().ok_or(CallError::Closed)?;
        let (link, answer) = link.ask(frame::encode(question)?, &self.replica.limits).await?;
        self.link = Some(link);
        Ok(answer)
    }
}

/// The result of one batch.
struct Taken {
    decided: usize,
    taken: usize,
    waiting: Vec<(KeyHandle, Refusal)>,
    unordered: Vec<KeyHandle>,
}

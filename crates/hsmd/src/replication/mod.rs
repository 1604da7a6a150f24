//! Replication of keys: the HSMs of one cluster bring each other up to date.
//!
//! This is anti-entropy: each HSM regularly compares what it has with another member, and pulls what is newer.
//! `schedule` decides when to contact which member. `pull` is the client side of such an exchange, `serve` the server
//! side, and `message` their protocol, which begins with a proof of `membership`. They compare a `view`: a hash tree
//! whose root is equal if all keys are. A deletion replicates until every member has seen it ([`deletions`]), and
//! [`peers`] is what an HSM knows of the others.
//!
//! No clock orders the versions of a key; its history does. Versions that have diverged merge to what both allow, so
//! deletion and revocation win. Only a deliberate restoration and a deletion are ordered by their times. The crate
//! [`hsm`] makes these decisions. This module adds that no copy is merged while a client changes the key; the engine's
//! `reservations` explain why.

pub mod deletions;
mod membership;
mod message;
pub mod peers;
mod pull;
mod schedule;
mod serve;
mod view;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task;

use super::engine::Engine;
use super::engine::attester::Attester;
use super::engine::worker::Worker;
use deletions::SettledDeletions;
use hsm::{Certificates, Identity};
use membership::Membership;
use peers::PeerTable;
use protocol::compare::KeyFingerprints;
use protocol::device::Member;
use protocol::message::ClusterId;
use view::View;
use wire::Limits;

pub use crate::deprecated::tombstones;
pub(crate) use serve::{admit_peer, serve_peer};

pub(crate) use message::PEER;
pub(crate) use schedule::replicate;

/// The HSM on this side of an exchange.
#[derive(Clone)]
#[expect(missing_docs, reason = "the types say it")]
pub struct Replica {
    pub hsm_id: String,
    pub engine: Engine,
    pub worker: Worker,
    pub limits: Limits,
    #[doc(alias = "replication")]
    pub part: Arc<Replication>,
}

/// An HSM's replication state, which outlasts changes of the cluster's members.
pub struct Replication {
    identity: Identity,
    certificates: Certificates,
    attester: Attester,
    /// The time between exchanges; `None` if replication is off.
    interval: Option<Duration>,
    state: Mutex<ReplicationState>,
    changed: Notify,
}

struct ReplicationState {
    /// Tells the cluster from others of its clone family.
    name: Vec<u8>,
    members: Vec<Member>,
    group: Option<Arc<PeerGroup>>,
    /// The deletions that all members had seen.
    forgotten: SettledDeletions,
    /// Whether members have joined since, which have not seen those deletions.
    has_joined: bool,
}

impl Replication {
    /// Creates the state of an HSM among these members. The cluster's name is the manufacturer's root certificate,
    /// which HSMs that were created together share, and no clone has.
    #[must_use]
    pub fn new(
        identity: &Identity,
        members: &[Member],
        interval: Option<Duration>,
        certificates: &Certificates,
        attester: Attester,
    ) -> Self {
        let identity = identity.clone();
        let certificates = certificates.clone();
        let name = certificates.manufacturer_root.0.clone();
        let state = Mutex::new(ReplicationState {
            name,
            members: members.to_vec(),
            group: None,
            forgotten: SettledDeletions::default(),
            has_joined: false,
        });
        let replication = Self { identity, certificates, attester, interval, state, changed: Notify::new() };
        replication.update(|_| ());
        replication
    }

    /// Returns the current peers; `None` if replication is off, the HSM is alone in its cluster, or the cluster is not
    /// initialized.
    #[must_use]
    pub fn peer_group(&self) -> Option<Arc<PeerGroup>> {
        self.lock().group.clone()
    }

    /// Sets the cluster's name. HSMs that were not created together form one cluster if they have the same name.
    pub(crate) fn set_name(&self, name: impl Into<Vec<u8>>) {
        self.update(|state| state.name = name.into());
    }

    /// Returns the id by which clients tell the cluster from others.
    pub(crate) fn cluster_id(&self) -> ClusterId {
        membership::cluster_id(&self.lock().name)
    }

    /// Replaces the members, and drops what was known of them. If any has joined, the settled deletions replicate
    /// again, because it may come from a backup that has the keys.
    pub(crate) fn set_members(&self, members: &[Member]) {
        self.update(|state| {
            state.has_joined |= members.iter().any(|member| !state.members.contains(member));
            state.members = members.to_vec();
        });
    }

    /// Returns how often an HSM without other members drops its deletions, which nobody else has to see.
    fn interval_alone(&self) -> Option<Duration> {
        let is_own = |member: &Member| member.node_id == self.identity.node_id;
        self.interval.filter(|_| self.lock().members.iter().all(is_own))
    }

    fn update(&self, apply: impl FnOnce(&mut ReplicationState)) {
        let mut state = self.lock();
        apply(&mut state);
        if let Some(before) = state.group.take() {
            let peers = before.peers();
            state.has_joined |= !peers.recalled.is_empty();
            state.forgotten.extend(peers.recalled.clone());
            state.forgotten.extend(peers.deletions.forgotten().clone());
        }
        state.group = self.new_peer_group(&mut state).map(Arc::new);
        self.changed.notify_one();
    }

    fn new_peer_group(&self, state: &mut ReplicationState) -> Option<PeerGroup> {
        let certificates = &self.certificates;
        let attester = self.attester.clone();
        let membership =
            Membership::new(&self.identity, &state.name, &state.members, certificates, attester)?;
        let group = PeerGroup::new(membership, self.interval?);
        let forgotten = std::mem::take(&mut state.forgotten);
        if std::mem::take(&mut state.has_joined) {
            group.peers().recalled = forgotten;
        } else {
            group.peers().deletions.set_forgotten(forgotten);
        }
        Some(group)
    }

    fn lock(&self) -> MutexGuard<'_, ReplicationState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An HSM's peers, for as long as the members stay the same.
pub struct PeerGroup {
    membership: Membership,
    peers: Mutex<PeerTable>,
    /// Signals that a calling member has reported different keys.
    hinted: Notify,
    /// The time from one exchange to the next.
    interval: Duration,
}

impl PeerGroup {
    fn new(membership: Membership, interval: Duration) -> Self {
        let peers = PeerTable::new(membership.node_id, membership.others.iter().map(|member| member.node_id));
        Self { membership, peers: Mutex::new(peers), hinted: Notify::new(), interval }
    }

    /// Locks the table of the other members.
    pub fn peers(&self) -> MutexGuard<'_, PeerTable> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks the keys of a page that replication cannot merge.
    pub(crate) fn mark_unordered(&self, page: &mut KeyFingerprints) {
        let unordered = self.peers().unordered();
        if !unordered.is_empty() {
            let handles = page.keys.iter().map(|key| key.handle);
            page.unordered = handles.filter(|handle| unordered.contains(handle)).collect();
        }
    }

    /// Returns the current view of this HSM's keys. It is recomputed only after a change, and not on the threads that
    /// serve clients.
    async fn view(&self, engine: &Engine) -> Option<Arc<View>> {
        let hsm = engine.snapshot().await?;
        let number = {
            let mut peers = self.peers();
            if let Some(view) = peers.view.clone().filter(|view| view.is_of(&hsm)) {
                return Some(view);
            }
            peers.views = peers.views.saturating_add(1);
            peers.views
        };
        let view = Arc::new(task::spawn_blocking(move || View::of(hsm, number)).await.ok()?);
        self.peers().view = Some(Arc::clone(&view));
        Some(view)
    }
}

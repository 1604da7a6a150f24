//! Replication of keys: the HSMs of one cluster bring each other up to date.
//!
//! This is anti-entropy: each HSM regularly compares what it has with another member, and pulls what is newer. One such
//! contact is an *exchange*, and the other members are the HSM's *peers*.
//!
//! * `schedule` decides when to contact which member.
//! * `pull` is the client side of an exchange, and `serve` is the server side.
//! * `message` defines their protocol, which begins with a proof of `membership`.
//! * A `view` is a hash tree of an HSM's keys. Two HSMs with equal keys have equal root digests.
//! * [`peers`] records what an HSM knows of the other members, such as which tombstones they have.
//! * `copies` keeps a cluster and a copy of its directory from running at once.
//!
//! The crate [`hsm`] decides what becomes of a key that two HSMs have changed. This module adds the rule that no copy
//! of a key is taken while a client changes that key; the engine's `reservations` explain why.

mod copies;
mod membership;
mod message;
pub mod peers;
mod pull;
mod schedule;
mod serve;
mod view;

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task;

use super::engine::Engine;
use super::engine::attester::Attester;
use super::engine::worker::Worker;
use super::storage::directory::cluster_id;
use hsm::{Certificates, Identity};
use membership::Membership;
use peers::PeerTable;
use protocol::compare::KeyFingerprints;
use protocol::device::Member;
use protocol::message::ClusterId;
use view::View;
use wire::Limits;

pub(crate) use copies::displaced_sibling;
pub(crate) use serve::{admit_peer, serve_peer};

pub(crate) use schedule::replicate;

/// The HSM on this side of an exchange.
#[derive(Clone)]
#[expect(missing_docs, reason = "the types say it")]
pub struct Replica {
    pub hsm_id: String,
    pub engine: Engine,
    pub worker: Worker,
    pub limits: Limits,
    /// The HSM's replication state.
    pub replication: Arc<Replication>,
}

/// An HSM's replication state, which outlasts changes of the cluster's members.
pub struct Replication {
    identity: Identity,
    certificates: Certificates,
    /// Signs with the cluster's private key.
    attester: Attester,
    /// The time between exchanges; `None` if replication is off.
    interval: Option<Duration>,
    state: Mutex<ReplicationState>,
    /// Signals that `state` has been updated, so that the exchanges start over with the new peer group.
    changed: Notify,
    /// Whether the HSM has begun its exchanges, which it never does under `--no-replication` or `--dev-dir`.
    pub(crate) is_started: AtomicBool,
}

struct ReplicationState {
    /// The cluster's name. A cluster and its clones have the same key, so only their names tell them apart.
    name: Vec<u8>,
    members: Vec<Member>,
    group: Option<Arc<PeerGroup>>,
}

impl Replication {
    /// Creates the state of an HSM among these members. At first, the cluster's name is the manufacturer's root
    /// certificate. HSMs that were created together share that certificate, and a clone has a different one.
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
        let state = Mutex::new(ReplicationState { name, members: members.to_vec(), group: None });
        let replication = Self {
            identity,
            certificates,
            attester,
            interval,
            state,
            changed: Notify::new(),
            is_started: false.into(),
        };
        // An update without a change creates the first peer group.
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
        cluster_id(&self.lock().name)
    }

    /// Replaces the members, and drops what was known of them.
    pub(crate) fn set_members(&self, members: &[Member]) {
        self.update(|state| state.members = members.to_vec());
    }

    /// Returns the interval at which an HSM without other members settles its tombstones, which nobody else has to
    /// see. Returns `None` if the HSM has other members, or replication is off.
    fn interval_alone(&self) -> Option<Duration> {
        let is_own = |member: &Member| member.node_id == self.identity.node_id;
        self.interval.filter(|_| self.lock().members.iter().all(is_own))
    }

    /// Changes the state, and replaces the peer group.
    fn update(&self, apply: impl FnOnce(&mut ReplicationState)) {
        let mut state = self.lock();
        apply(&mut state);
        let attester = self.attester.clone();
        let membership =
            Membership::new(&self.identity, &state.name, &state.members, &self.certificates, attester);
        state.group = membership
            .zip(self.interval)
            .map(|(membership, interval)| Arc::new(PeerGroup::new(membership, interval)));
        self.changed.notify_one();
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
        let peers = PeerTable::new(membership.others.iter().map(|member| member.node_id));
        Self { membership, peers: Mutex::new(peers), hinted: Notify::new(), interval }
    }

    /// Locks the table of the other members.
    pub fn peers(&self) -> MutexGuard<'_, PeerTable> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes in one page of key fingerprints which of its keys replication cannot merge with another member's key under
    /// the same handle.
    pub(crate) fn mark_unordered(&self, page: &mut KeyFingerprints) {
        let unordered = self.peers().unordered();
        if !unordered.is_empty() {
            let handles = page.keys.iter().map(|key| key.handle);
            page.unordered = handles.filter(|handle| unordered.contains(handle)).collect();
        }
    }

    /// Returns the current view of this HSM's keys. The view is recomputed only after a change, and not on the threads
    /// that serve clients. Returns `None` if the HSM is stopping.
    async fn view(&self, engine: &Engine) -> Option<Arc<View>> {
        let hsm = engine.snapshot().await?;
        let (number, previous) = {
            let mut peers = self.peers();
            if let Some(view) = peers.view.clone().filter(|view| view.is_of(&hsm)) {
                return Some(view);
            }
            peers.last_view_number = peers.last_view_number.saturating_add(1);
            (peers.last_view_number, peers.view.clone())
        };
        let view =
            Arc::new(task::spawn_blocking(move || View::of(hsm, number, previous.as_deref())).await.ok()?);
        self.peers().view = Some(Arc::clone(&view));
        Some(view)
    }
}

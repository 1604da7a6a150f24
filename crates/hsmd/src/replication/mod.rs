//! Replication of keys: the HSMs of one cluster bring each other up to date.
//!
//! This is anti-entropy: each HSM regularly compares what it has with another member, and pulls what is newer. `schedule`
//! says when it asks which member; `pull` is such an exchange and `answer` its other end; `message` is what they say to
//! each other, after each has proved to be of the same cluster (`membership`). A `view` is what is compared: a tree of
//! hashes, whose root is the same if all keys are. A deletion leaves a tombstone until every member has seen it
//! ([`tombstones`]), and [`peers`] is what an HSM knows of the others. What to take is decided by
//! [`Hsm::follow`](hsm::Hsm::follow).

mod answer;
mod membership;
mod message;
pub mod peers;
mod pull;
mod schedule;
pub mod tombstones;
mod view;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task;

use super::engine::Engine;
use super::engine::attester::Attester;
use super::engine::worker::Worker;
use hsm::{Certificates, Identity};
use membership::Membership;
use peers::PeerTable;
use protocol::compare::KeyPrints;
use protocol::device::Member;
use protocol::message::ClusterId;
use tombstones::Collected;
use view::View;
use wire::Limits;

pub(crate) use answer::{admit_peer, serve_peer};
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
    pub part: Arc<Replication>,
}

/// An HSM's part in its cluster, which is another one when HSMs join or leave.
pub struct Replication {
    identity: Identity,
    certificates: Certificates,
    attester: Attester,
    /// `None` if keys do not follow.
    interval: Option<Duration>,
    now: Mutex<Now>,
    changed: Notify,
}

struct Now {
    /// Tells the cluster from others of its clone family.
    name: Vec<u8>,
    members: Vec<Member>,
    following: Option<Arc<PeerGroup>>,
    /// The deletions that all members had seen.
    forgotten: Collected,
    /// Whether others have joined since that have not seen them.
    has_joined: bool,
}

impl Replication {
    /// The part of an HSM among these members. HSMs that were made together have their maker's certificate in common,
    /// and no other clone of the family has it.
    #[must_use]
    pub fn new(
        identity: &Identity,
        members: &[Member],
        interval: Option<Duration>,
        certificates: &Certificates,
        attester: Attester,
    ) -> Self {
        let (identity, certificates) = (identity.clone(), certificates.clone());
        let name = certificates.manufacturer_root.0.clone();
        let now = Mutex::new(Now {
            name,
            members: members.to_vec(),
            following: None,
            forgotten: Collected::default(),
            has_joined: false,
        });
        let part = Self { identity, certificates, attester, interval, now, changed: Notify::new() };
        part.change(|_| ());
        part
    }

    /// The current peers; `None` if keys are not replicated, the HSM is alone in its cluster, or the cluster is not
    /// initialized.
    #[must_use]
    pub fn now(&self) -> Option<Arc<PeerGroup>> {
        self.lock().following.clone()
    }

    /// HSMs that were not made together are of one cluster if they are given the same name.
    pub(crate) fn set_name(&self, name: impl Into<Vec<u8>>) {
        self.change(|now| now.name = name.into());
    }

    /// Returns the id by which clients tell the cluster from others.
    pub(crate) fn cluster_id(&self) -> ClusterId {
        membership::cluster_id(&self.lock().name)
    }

    /// Other HSMs have joined the cluster, or left it. What was known of them is asked again, and deletions that all had
    /// seen are remembered again until the new ones have, too: they may be made of a backup that has the keys.
    pub(crate) fn set_members(&self, members: &[Member]) {
        self.change(|now| {
            now.has_joined |= members.iter().any(|member| !now.members.contains(member));
            now.members = members.to_vec();
        });
    }

    /// How often an HSM without other members drops its tombstones: nobody else has to see them.
    fn interval_alone(&self) -> Option<Duration> {
        let is_own = |member: &Member| member.node_id == self.identity.node_id;
        self.interval.filter(|_| self.lock().members.iter().all(is_own))
    }

    fn change(&self, change: impl FnOnce(&mut Now)) {
        let mut now = self.lock();
        change(&mut now);
        if let Some(before) = now.following.take() {
            let board = before.board();
            now.has_joined |= !board.recalled.is_empty();
            now.forgotten.extend(board.recalled.clone());
            now.forgotten.extend(board.deletions.forgotten().clone());
        }
        now.following = self.following(&mut now).map(Arc::new);
        self.changed.notify_one();
    }

    fn following(&self, now: &mut Now) -> Option<PeerGroup> {
        let (certificates, attester) = (&self.certificates, self.attester.clone());
        let membership = Membership::new(&self.identity, &now.name, &now.members, certificates, attester)?;
        let following = PeerGroup::new(membership, self.interval?);
        let forgotten = std::mem::take(&mut now.forgotten);
        if std::mem::take(&mut now.has_joined) {
            following.board().recalled = forgotten;
        } else {
            following.board().deletions.set_forgotten(forgotten);
        }
        Some(following)
    }

    fn lock(&self) -> MutexGuard<'_, Now> {
        self.now.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One HSM's part in its cluster, as long as the members stay the same.
pub struct PeerGroup {
    membership: Membership,
    board: Mutex<PeerTable>,
    /// Another member has said that it has other keys.
    hinted: Notify,
    /// From one exchange to the next.
    interval: Duration,
}

impl PeerGroup {
    fn new(membership: Membership, interval: Duration) -> Self {
        let board = PeerTable::new(membership.node_id, membership.others.iter().map(|member| member.node_id));
        Self { membership, board: Mutex::new(board), hinted: Notify::new(), interval }
    }

    /// Locks the table of the other members.
    pub fn board(&self) -> MutexGuard<'_, PeerTable> {
        self.board.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Says which keys of a page stay as they are, whatever other members have.
    pub(crate) fn mark_unordered(&self, page: &mut KeyPrints) {
        let unordered = self.board().unordered();
        if !unordered.is_empty() {
            let handles = page.keys.iter().map(|key| key.handle);
            page.unordered = handles.filter(|handle| unordered.contains(handle)).collect();
        }
    }

    /// The keys of this HSM as they are now. The view is computed anew only after a change, and away from the threads
    /// that serve clients.
    async fn view(&self, engine: &Engine) -> Option<Arc<View>> {
        let hsm = engine.snapshot().await?;
        let number = {
            let mut board = self.board();
            if let Some(view) = board.view.clone().filter(|view| view.is_of(&hsm)) {
                return Some(view);
            }
            board.views = board.views.saturating_add(1);
            board.views
        };
        let view = Arc::new(task::spawn_blocking(move || View::of(hsm, number)).await.ok()?);
        self.board().view = Some(Arc::clone(&view));
        Some(view)
    }
}

//! Decides when an HSM has an *exchange* with which member, that is, contacts the member to pull newer keys.
//!
//! After its start, the HSM contacts all other members. Then it contacts one member in each interval, in rotation, and
//! also any member that has connected and reported different keys. Each HSM begins the rotation at the node ID after
//! its own, so that the HSMs do not all contact the same member at once.

use std::future::pending;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use super::Replica;
use super::pull::{ExchangeError, ExchangeOutcome, exchange};
use super::{PeerGroup, Replication};
use crate::engine::Engine;
use protocol::Refusal;
use protocol::device::Member;
use protocol::key::KeyHandle;

/// The minimum pause between two exchanges, however many members call.
const PAUSE: Duration = Duration::from_millis(200);

/// The time until an unreachable member is retried, unless the interval is shorter. Most unreachable members are only
/// being started or restarted.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// The number of keys that the log names; the rest are only counted.
const MAX_LOGGED_KEYS: usize = 8;

/// Runs exchanges with the other members until the future is dropped. Starts over whenever the members or the cluster's
/// name change.
pub(crate) async fn replicate(replica: Replica) {
    let replication = &replica.replication;
    loop {
        let group = replication.peer_group();
        let running = async {
            match &group {
                Some(group) => run_exchanges(group, &replica).await,
                None => settle_alone(replication, &replica.engine).await,
            }
        };
        // A notification may be left from an earlier change. `biased` consumes it before an exchange begins. Otherwise
        // the notification could cancel that exchange during its handshake.
        tokio::select! { biased; () = replication.changed.notified() => {}, () = running => {} }
    }
}

/// Regularly settles the tombstones of an HSM that has no other member to tell of them. Never returns.
async fn settle_alone(replication: &Replication, engine: &Engine) {
    let Some(interval) = replication.interval_alone() else { return pending().await };
    loop {
        sleep(interval).await;
        let Some(hsm) = engine.snapshot().await else { return pending().await };
        let tombstone =
            |key| hsm.record(key).filter(|record| !record.exists()).map(|record| (key, record.hash()));
        let tombstones: Vec<_> = hsm.compared_keys().filter_map(tombstone).collect();
        if !tombstones.is_empty() {
            // After a failure, the next interval tries again.
            let _ = engine.transact(move |hsm, _| Ok(hsm.settled(&tombstones))).await;
        }
    }
}

async fn run_exchanges(group: &PeerGroup, replica: &Replica) {
    for member in &group.membership.others {
        group.exchange_with(replica, member).await;
        sleep(PAUSE).await;
    }

    let mut rotation = group.membership.others.iter().cycle();
    let mut due = Instant::now() + group.time_to_next_exchange();
    loop {
        let is_due = tokio::select! {
            () = sleep_until(due) => true,
            () = group.hinted.notified() => false,
        };

        // These members have connected to this HSM and reported different keys.
        let hinted = std::mem::take(&mut group.peers().hints);
        let others = group.membership.others.iter();
        for member in others.filter(|member| hinted.contains(&member.node_id)) {
            sleep(PAUSE).await;
            group.exchange_with(replica, member).await;
        }

        if is_due {
            let member = group.member_to_retry().or_else(|| rotation.next());
            if let Some(member) = member.filter(|member| !hinted.contains(&member.node_id)) {
                group.exchange_with(replica, member).await;
            }
            due = Instant::now() + group.time_to_next_exchange();
        }
    }
}

impl PeerGroup {
    /// Returns a member that was unreachable, and has not been retried yet.
    fn member_to_retry(&self) -> Option<&Member> {
        let peers = self.peers();
        self.membership.others.iter().find(|member| peers.awaits_retry(member.node_id))
    }

    fn time_to_next_exchange(&self) -> Duration {
        if self.member_to_retry().is_some() { RETRY_DELAY.min(self.interval) } else { self.interval }
    }

    async fn exchange_with(&self, replica: &Replica, member: &Member) {
        let result = exchange(self, replica, member).await;
        self.record(&replica.hsm_id, member, result);
    }

    /// Records the outcome of an exchange, and logs what is new. `Ok(None)` means that neither side has changed since
    /// the last comparison.
    fn record(&self, hsm_id: &str, member: &Member, result: Result<Option<ExchangeOutcome>, ExchangeError>) {
        let node = member.node_id;
        let mut peers = self.peers();
        let peer = peers.peer(node);

        let outcome = match result {
            Ok(outcome) => outcome,
            Err(error) => {
                if peer.fail(error.to_string(), error.is_unreachable()) {
                    tracing::warn!(%hsm_id, node, %error, "replication from this member has failed");
                }
                return;
            }
        };

        if peer.recover() {
            tracing::info!(%hsm_id, node, "replication from this member works again");
        }
        let Some(ExchangeOutcome { taken, behind, unordered }) = outcome else { return };
        if taken > 0 {
            tracing::info!(%hsm_id, node, keys = taken, "keys brought up to date");
        }

        let is_new =
            |(handle, reason): &(&KeyHandle, &Option<Refusal>)| peer.behind.get(handle) != Some(reason);
        let newly_waiting: Vec<_> = behind.iter().filter(is_new).collect();
        for (handle, reason) in newly_waiting.iter().take(MAX_LOGGED_KEYS) {
            let reason = reason.map(Refusal::text);
            tracing::warn!(%hsm_id, node, key = %handle, reason, "a newer key waits");
        }

        let newly_unordered: Vec<_> = unordered.difference(&peer.unordered).collect();
        for handle in newly_unordered.iter().take(MAX_LOGGED_KEYS) {
            tracing::warn!(%hsm_id, node, key = %handle, "the two HSMs have different keys under this handle, and both stay");
        }
        if newly_waiting.len() > MAX_LOGGED_KEYS || newly_unordered.len() > MAX_LOGGED_KEYS {
            let waiting = behind.len();
            let colliding = unordered.len();
            tracing::warn!(%hsm_id, node, waiting, colliding, "more keys wait, or have the handle of another key");
        }

        peer.behind = behind;
        peer.unordered = unordered;
    }
}

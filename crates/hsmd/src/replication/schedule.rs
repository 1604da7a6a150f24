//! When an HSM contacts which member: all of them after its start, then one in each interval, and any that calls with
//! different keys. Each HSM begins with its successor, so in each round every member is contacted once.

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

/// The time until an unreachable member is retried: most are only being started or restarted.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// The number of keys that the log names; the rest are only counted.
const MAX_LOGGED_KEYS: usize = 8;

/// Runs exchanges with the other members until it is cancelled.
pub(crate) async fn replicate(replica: Replica) {
    let replication = &replica.part;
    loop {
        let group = replication.peer_group();
        let running = async {
            match &group {
                Some(group) => run_exchanges(group, &replica).await,
                None => forget_alone(replication, &replica.engine).await,
            }
        };
        // `biased` consumes an earlier notification first, which would otherwise cancel an exchange during its
        // handshake.
        tokio::select! { biased; () = replication.changed.notified() => {}, () = running => {} }
    }
}

async fn forget_alone(replication: &Replication, engine: &Engine) {
    let Some(interval) = replication.interval_alone() else { return pending().await };
    loop {
        sleep(interval).await;
        let Some(hsm) = engine.snapshot().await else { return pending().await };
        let seen: Vec<_> = hsm.deletions().collect();
        let handles: Vec<_> = seen.iter().map(|(handle, _)| *handle).collect();
        // An HSM that joins may have the keys.
        let known = hsm.offer(&handles);
        if !seen.is_empty() && engine.transact(move |hsm, _| Ok(hsm.forgotten(&seen))).await.is_ok() {
            replication.lock().forgotten.add(known);
        }
    }
}

async fn run_exchanges(group: &PeerGroup, replica: &Replica) {
    for member in &group.membership.others {
        group.exchange_with(replica, member).await;
        sleep(PAUSE).await;
    }

    let mut next = group.membership.others.iter().cycle();
    let mut due = Instant::now() + group.pause();
    loop {
        let is_due = tokio::select! {
            () = sleep_until(due) => true,
            () = group.hinted.notified() => false,
        };

        let hinted = std::mem::take(&mut group.peers().hints);
        let others = group.membership.others.iter();
        for member in others.filter(|member| hinted.contains(&member.node_id)) {
            sleep(PAUSE).await;
            group.exchange_with(replica, member).await;
        }

        if is_due {
            let member = group.missed().or_else(|| next.next());
            if let Some(member) = member.filter(|member| !hinted.contains(&member.node_id)) {
                group.exchange_with(replica, member).await;
            }
            due = Instant::now() + group.pause();
        }
    }
}

impl PeerGroup {
    /// Returns a member that was unreachable, and has not been retried yet.
    fn missed(&self) -> Option<&Member> {
        let peers = self.peers();
        self.membership.others.iter().find(|member| peers.is_missed(member.node_id))
    }

    fn pause(&self) -> Duration {
        if self.missed().is_some() { RETRY_DELAY.min(self.interval) } else { self.interval }
    }

    async fn exchange_with(&self, replica: &Replica, member: &Member) {
        let result = exchange(self, replica, member).await;
        self.record(&replica.hsm_id, member, result);
    }

    /// Records the outcome of an exchange, and logs what is new.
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
        let waiting: Vec<_> = behind.iter().filter(is_new).collect();
        for (handle, reason) in waiting.iter().take(MAX_LOGGED_KEYS) {
            let reason = reason.map(Refusal::text);
            tracing::warn!(%hsm_id, node, key = %handle, reason, "a newer key waits");
        }

        let changed: Vec<_> = unordered.difference(&peer.unordered).collect();
        for handle in changed.iter().take(MAX_LOGGED_KEYS) {
            tracing::warn!(%hsm_id, node, key = %handle, "changed on both HSMs: it stays as it is, as they may be different keys");
        }
        if waiting.len() > MAX_LOGGED_KEYS || changed.len() > MAX_LOGGED_KEYS {
            let waiting = behind.len();
            let changed = unordered.len();
            tracing::warn!(%hsm_id, node, waiting, changed, "more keys wait, or were changed on both HSMs");
        }

        peer.behind = behind;
        peer.unordered = unordered;
    }
}

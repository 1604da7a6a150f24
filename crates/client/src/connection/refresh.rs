//! Decides when a connection requests the list of the cluster's members again. It does so by *probing* the members,
//! which also reconnects to them if necessary.
//!
//! When the members change, an HSM adds a *notice* to its responses. So while the connection has a link to every
//! member, it rarely needs to request the list. Otherwise it could miss a notice, and so it polls.

use std::time::{Duration, Instant};

use super::Connection;
use crate::cluster::Server;
use crate::schedule::ProbeEffort;

/// The maximum age of the list of members while a member is missing. This is also how often
/// the links are checked for having been closed.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The maximum age of the list while all members send notices. A limit is still needed, because an HSM that was removed
/// from the cluster while it was cut off from the others sends no notice.
const MAX_AGE: Duration = Duration::from_secs(30);

/// For how long the members' replies tell all that a probe would. This covers the pause between two lines of a script,
/// but is too short to start a program, which might stop an HSM or inject a fault.
const JUST_NOW: Duration = Duration::from_millis(1);

impl Connection {
    /// Returns whether [`connect`](Self::connect) would learn nothing new, because all members have replied just now,
    /// and have reported no change.
    ///
    /// The result is `false` while a member counts requests for an injected fault. The number in `dies after 3`
    /// includes the probes, and must not depend on timing.
    pub fn is_just_confirmed(&mut self) -> bool {
        self.sync_with_client();
        let counts_requests = |server: &Server| server.notice().is_some_and(|notice| notice.counts_requests);
        self.all_replied.is_some_and(|time| time.elapsed() < JUST_NOW)
            && !self.is_stale()
            && self.members().into_iter().all(|number| self.would_send_notice(number))
            && !self.cluster.servers().iter().any(counts_requests)
    }

    /// Probes the members if the list of members is stale. Most of the time it is not, and nothing is sent.
    pub(super) async fn refresh(&mut self) {
        self.sync_with_client();
        if self.links_checked.elapsed() > POLL_INTERVAL {
            self.drop_lost_links().await;
        }
        if self.is_stale() {
            self.prepare(ProbeEffort::Routine).await;
        }
    }

    /// Probes the members if an HSM has sent a notice that the members have changed. Returns whether there was such a
    /// notice.
    pub(super) async fn follow_notices(&mut self) -> bool {
        let is_changed = |server: &Server| server.notice().is_some_and(|notice| notice.members_changed);
        let has_notice =
            self.members().iter().filter_map(|number| self.cluster.servers().get(*number)).any(is_changed);
        if has_notice {
            self.shared.state().refreshed = None;
            self.prepare(ProbeEffort::Routine).await;
        }
        has_notice
    }

    /// Drops the links that the HSMs have closed. This sends nothing.
    pub(super) async fn drop_lost_links(&mut self) {
        self.cluster.lost(&self.cluster.server_numbers()).await;
        self.links_checked = Instant::now();
    }

    /// Returns whether the list of members must be requested again.
    pub(super) fn is_stale(&self) -> bool {
        let state = self.shared.state();
        let Some(refreshed) = state.refreshed else { return true };
        // The membership is settled once the first discovery of the members has ended.
        if !state.membership.is_settled() {
            return true;
        }
        let age = refreshed.elapsed();
        // The calls below lock the state again.
        drop(state);

        age > MAX_AGE
            || (age > POLL_INTERVAL
                && !self.members().into_iter().all(|number| self.would_send_notice(number)))
    }

    /// Returns whether a member is up, and would report a change on this connection.
    fn would_send_notice(&self, number: usize) -> bool {
        let notice = self.cluster.servers().get(number).and_then(Server::notice);
        notice.is_some_and(|notice| !notice.members_changed)
            && self.is_ready(number)
            && self.shared.state().membership.is_up(number)
    }
}

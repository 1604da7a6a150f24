//! When a connection requests the list of members again.
//!
//! While it has a link to every member, the HSMs tell it of a change with their responses, so a call needs no request
//! but its own. Otherwise it polls.

use std::time::{Duration, Instant};

use super::Connection;
use crate::cluster::Server;
use crate::schedule::ProbeEffort;
use protocol::message::Notice;

/// The maximum age of the list while a member is missing, or too old to send notices.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The maximum age of the list otherwise. An HSM that was removed while it was cut off sends no notice.
const MAX_AGE: Duration = Duration::from_secs(30);

impl Connection {
    /// Probes the members if that is due. Most of the time it costs nothing.
    pub(super) async fn refresh(&mut self) {
        self.sync_with_client();
        if self.links_checked.elapsed() > POLL_INTERVAL {
            self.drop_lost_links().await;
        }
        if self.is_stale() {
            self.prepare(ProbeEffort::Routine).await;
        }
    }

    /// Probes the members if an HSM has reported that they have changed, and returns whether one has.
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

    pub(super) fn is_stale(&self) -> bool {
        let state = self.shared.state();
        let Some(age) = state.refreshed.filter(|_| state.membership.is_settled()).map(|when| when.elapsed())
        else {
            return true;
        };
        drop(state);
        age > MAX_AGE
            || (age > POLL_INTERVAL && !self.members().into_iter().all(|number| self.is_watched(number)))
    }

    /// Returns whether a member is up, and would report a change on this connection.
    fn is_watched(&self, number: usize) -> bool {
        let notice = self.cluster.servers().get(number).and_then(Server::notice);
        notice == Some(Notice::default())
            && self.is_ready(number)
            && self.shared.state().membership.is_up(number)
    }
}

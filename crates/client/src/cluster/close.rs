//! Closes a cluster's connections, and waits until the HSMs have ended the logins on them.
//!
//! An HSM ends a login only when it notices that the connection is closed. Until then, it refuses to delete the user or
//! to change the user's password. So if a program exited without waiting, the next program could fail by chance.
//!
//! Closing sends no logout request, because injected faults count requests. No `Drop` closes a connection in this way,
//! because a forked child shares its parent's connections.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use tokio::time::sleep_until;

use super::Cluster;
use crate::interrupt::Interrupt;
use wire::link::ClosingLink;

/// How long closing waits for all HSMs together.
pub(crate) const CLOSE_WAIT: Duration = Duration::from_secs(1);

/// Closed connections whose logins the HSMs may not have ended yet.
pub(crate) struct EndingLogins {
    links: Vec<ClosingLink>,
    interrupt: Interrupt,
}

impl Cluster {
    /// Closes all connections, and waits for up to a second until the HSMs have ended the logins on them. An interrupt
    /// ends the wait.
    pub async fn close(&mut self) {
        let logins = self.begin_close().await;
        logins.wait_until(Instant::now() + CLOSE_WAIT).await;
    }

    /// Closes all connections without waiting for the HSMs. The result has only the connections with a login. If a call
    /// is unanswered, that call still holds its connection, which is therefore neither closed here nor waited for.
    pub(crate) async fn begin_close(&mut self) -> EndingLogins {
        let limits = self.limits;
        let mut closing = Vec::new();
        for server in &mut self.servers {
            let Some(link) = server.take_link() else { continue };
            let has_login = server.login().is_some();
            closing.push(async move {
                let link = link.begin_close(&limits).await;
                has_login.then_some(link)
            });
        }

        let links = join_all(closing).await.into_iter().flatten().collect();
        EndingLogins { links, interrupt: self.interrupt.clone() }
    }
}

impl EndingLogins {
    /// Waits until the HSMs have ended the logins, the deadline has passed, or the cluster's interrupt is raised.
    pub(crate) async fn wait_until(self, deadline: Instant) {
        // Even an expired timer can take a millisecond to fire, which would add up over the connections of a pool.
        if Instant::now() >= deadline {
            return;
        }
        let ended = join_all(self.links.into_iter().map(ClosingLink::wait));
        tokio::select! {
            _ = ended => {}
            () = sleep_until(deadline.into()) => {}
            () = self.interrupt.raised() => {}
        }
    }
}

//! The state that all actors share.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use client::cluster::Dial;
use testutils::cluster::Cluster;
use tokio::runtime::Handle;
use tokio::sync::Mutex;

use crate::nodes::Node;
use crate::report::Report;
use hsmd::faults::Relay;
use protocol::key::MAX_KEYS;
use protocol::user::MAX_USERS;

pub(crate) const SERVERS: usize = 3;

/// The size of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scale {
    /// The users of an HSM, including the two that it starts with.
    pub(crate) users: usize,
    pub(crate) keys: usize,
    /// Users with connections to all HSMs, who own the keys.
    pub(crate) workers: usize,
    /// Real consoles of each kind at a time.
    pub(crate) consoles: usize,
    /// Connections to each HSM that never log in.
    pub(crate) unauthenticated_clients: usize,
    /// The longest pause of a worker between two commands.
    pub(crate) think_time: Duration,
    /// The size of the disk that fills up.
    pub(crate) disk_mebibytes: usize,
}

impl Scale {
    /// Returns an HSM's full capacity for a run that has the time to fill it, and less for a short one.
    pub(crate) fn of(time: Duration) -> Self {
        if time >= Duration::from_secs(300) {
            Self {
                users: MAX_USERS,
                keys: MAX_KEYS,
                workers: 120,
                consoles: 3,
                unauthenticated_clients: 300,
                think_time: Duration::from_millis(400),
                disk_mebibytes: 128,
            }
        } else {
            Self {
                users: 24,
                keys: 120,
                workers: 12,
                consoles: 1,
                unauthenticated_clients: 30,
                think_time: Duration::from_millis(80),
                disk_mebibytes: 48,
            }
        }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.users == MAX_USERS
    }
}

pub(crate) struct Context {
    pub(crate) seed: u64,
    pub(crate) scale: Scale,
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) nodes: Vec<Node>,
    pub(crate) relays: Mutex<Vec<Relay>>,
    /// The addresses of the HSMs.
    pub(crate) direct: Vec<Dial>,
    /// The addresses of their relays, which cut connections.
    pub(crate) relayed: Vec<Dial>,
    pub(crate) report: Report,
    pub(crate) runtime: Handle,
    /// The end of the run; unset during setup.
    pub(crate) until: OnceLock<Instant>,
}

impl Context {
    /// Returns whether actors must start nothing new.
    pub(crate) fn is_over(&self) -> bool {
        self.until.get().is_some_and(|until| Instant::now() >= *until) || self.report.has_violations()
    }

    /// Starts the run, which ends after this time or at the first violation.
    pub(crate) fn begin(&self, time: Duration) {
        let is_first = self.until.set(Instant::now() + time).is_ok();
        assert!(is_first, "it has begun already");
    }

    /// Sleeps, but not beyond the end.
    pub(crate) fn pause(&self, time: Duration) {
        let end = Instant::now() + time;
        while Instant::now() < end && !self.is_over() {
            std::thread::sleep(Duration::from_millis(20).min(time));
        }
    }
}

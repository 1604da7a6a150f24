//! The parts of an HSM that all its connections share.

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;

use super::gate::Gate;
use super::requests::Requests;
use super::throttle::Throttle;
use super::tls::Acceptor;
use super::unauthenticated::UnauthenticatedConnections;
use crate::engine::Engine;
use crate::engine::worker::Worker;
use crate::replication::{Replica, Replication};
use wire::Limits;
use wire::link::Host;

/// The parts of an HSM that all its connections share.
#[expect(missing_docs, reason = "the types are self-explanatory")]
pub struct Shared {
    pub hsm_id: String,
    /// The HSM's directory. It is kept open, so that no other directory gets its identity if it is deleted.
    pub(crate) directory: File,
    /// What runs the HSM.
    pub(crate) host: Host,
    /// The TLS acceptor, with the cluster's certificate and key.
    pub tls: Acceptor,
    /// The owner of the HSM's state, which decides requests.
    pub engine: Engine,
    /// The runner of slow work, such as hashing a password or generating a key.
    pub worker: Worker,
    /// The timeouts for the phases of a connection.
    pub limits: Limits,
    /// The semaphore that limits the number of connections. Each open connection holds one of its permits.
    pub connections: Arc<Semaphore>,
    pub max_connections: usize,
    /// The connections that have no login.
    pub unauthenticated: Arc<UnauthenticatedConnections>,
    /// How long a connection may go without a login.
    pub without_login: Duration,
    /// How long a session with a login may be idle.
    pub max_idle: Option<Duration>,
    /// The rate limit for logging client errors, which anyone can cause.
    pub error_log_throttle: Throttle,
    /// The counters of the requests served.
    pub requests: Requests,
    /// The injected faults that are in effect on this HSM.
    pub(crate) gate: Gate,
    /// The state of key replication.
    pub replication: Arc<Replication>,
}

impl Shared {
    /// Returns the parts of the HSM that replication needs.
    pub(crate) fn replica(&self) -> Replica {
        Replica {
            hsm_id: self.hsm_id.clone(),
            engine: self.engine.clone(),
            worker: self.worker.clone(),
            limits: self.limits,
            replication: Arc::clone(&self.replication),
        }
    }
}

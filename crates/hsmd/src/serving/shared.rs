//! The parts of an HSM that all its connections share.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;

use super::gate::Gate;
use super::requests::Requests;
use super::throttle::Throttle;
use super::tls::Acceptor;
use super::unauthenticated::Strangers;
use crate::engine::Engine;
use crate::engine::worker::Worker;
use crate::replication::{Replica, Replication};
use wire::Limits;

/// The parts of an HSM that all its connections share.
#[expect(missing_docs, reason = "the types say it")]
pub struct Shared {
    pub hsm_id: String,
    /// Has the cluster's certificate and key.
    pub tls: Acceptor,
    pub engine: Engine,
    pub worker: Worker,
    pub limits: Limits,
    /// One permit for each connection.
    pub connections: Arc<Semaphore>,
    pub max_connections: usize,
    pub strangers: Arc<Strangers>,
    /// How long a connection may go without a login.
    pub without_login: Duration,
    /// How long a session with a login may be idle.
    pub max_idle: Option<Duration>,
    /// For what clients do wrong, as anyone can.
    pub troubles: Throttle,
    pub requests: Requests,
    pub(crate) gate: Gate,
    pub part: Arc<Replication>,
}

impl Shared {
    /// The HSM as replication sees it.
    pub(crate) fn replica(&self) -> Replica {
        Replica {
            hsm_id: self.hsm_id.clone(),
            engine: self.engine.clone(),
            worker: self.worker.clone(),
            limits: self.limits,
            part: Arc::clone(&self.part),
        }
    }
}

//! The state that a [`Relay`](super::Relay), the proxy that injects faults, shares with its connections.

use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::task::JoinHandle;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::fault::{ConnectionFault, Fault};
use crate::serving::server::ClosedPort;

/// The faults that a relay is to inject, and the state of its listener.
pub(super) struct Plan {
    /// The address to which connections are relayed.
    pub(super) hsm: SocketAddr,
    pub(super) tls: TlsAcceptor,
    /// Presents a self-signed certificate, for [`ConnectionFault::WrongCertificate`].
    pub(super) wrong_tls: TlsAcceptor,
    state: Mutex<State>,
    /// Each open connection holds a token of this tracker, which counts them.
    pub(super) open_connections: TaskTracker,
    /// Serializes stopping and restarting the listener: the address is free only once the previous listener
    /// is gone.
    pub(super) listener_lock: tokio::sync::Mutex<()>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) connection_fault: ConnectionFault,
    /// The number of requests that are still to be served normally, and the fault that follows them.
    pub(super) fault: Option<(usize, Fault)>,
    /// The accept task and the token that stops it, while the relay is listening.
    pub(super) listening: Option<(CancellationToken, JoinHandle<ClosedPort>)>,
    /// The port that the accept task has left, while the relay is not listening.
    pub(super) closed_port: Option<ClosedPort>,
    /// Closes all connections when cancelled.
    pub(super) hang_up: CancellationToken,
}

impl Plan {
    /// Creates a plan with no fault and no listener.
    pub(super) fn new(hsm: SocketAddr, tls: TlsAcceptor, wrong_tls: TlsAcceptor) -> Self {
        Self {
            hsm,
            tls,
            wrong_tls,
            state: Mutex::default(),
            open_connections: TaskTracker::new(),
            listener_lock: tokio::sync::Mutex::default(),
        }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stops listening, so that new connections are refused. Open connections continue.
    pub(super) async fn stop_listening(&self) {
        let _guard = self.listener_lock.lock().await;
        let listening = {
            let mut state = self.state();
            state.connection_fault = ConnectionFault::Refuses;
            state.listening.take()
        };
        if let Some((stop, listening)) = listening {
            stop.cancel();
            let closed_port = listening.await.ok();
            self.state().closed_port = closed_port;
        }
    }

    /// Takes the pending fault if no more requests are to be served before it, and it matches `wanted`.
    pub(super) fn take_due(&self, wanted: impl Fn(Fault) -> bool) -> Option<Fault> {
        let (_, fault) = self.state().fault.take_if(|(calls, fault)| *calls == 0 && wanted(*fault))?;
        Some(fault)
    }

    /// Records that a request was served, which brings the pending fault one request closer.
    pub(super) fn count_down(&self) {
        if let Some((calls, _)) = &mut self.state().fault {
            *calls = calls.saturating_sub(1);
        }
    }
}

//! The client of one cluster: its members, its login, and a pool of connections.
//!
//! Each connection of the pool has its own single-threaded runtime. A thread takes a connection for a call, and runs
//! that runtime itself. Connections are kept until a logout, because a session key lives only as long as the connection
//! that created it.

use std::sync::Arc;
use std::time::Instant;

use tokio::runtime::{Builder, Runtime};

use crate::Settings;
use crate::cluster::{CLOSE_WAIT, EndingLogins, ServerError};
use crate::connection::LOGOUT_WAIT;
use crate::idle::{Idle, Lent};
use crate::interrupt::Interrupt;
use crate::state::Shared;
use crate::{Connection, Error, Missed, Restrictions};

/// A cluster as one HSM, for any number of threads. It starts no thread of its own.
pub struct Client {
    shared: Arc<Shared>,
    idle: Idle<(Connection, Runtime)>,
}

impl Client {
    /// Returns a client, which connects when it is first used.
    #[must_use]
    pub fn new(settings: Settings) -> Self {
        Self { shared: Arc::new(Shared::new(settings)), idle: Idle::new() }
    }

    /// Runs `work` with a connection from the pool, and blocks until it is done.
    ///
    /// # Errors
    ///
    /// Returns the error of `work`, or [`Error::Unreachable`] if no runtime can be created for a new connection.
    pub fn run<T>(&self, work: impl AsyncFnOnce(&mut Connection) -> Result<T, Error>) -> Result<T, Error> {
        let mut lent = self.idle.take().map_or_else(|| self.grow(), Ok)?;
        let (connection, runtime) = &mut lent.connection;
        let result = runtime.block_on(work(connection));
        self.idle.put_back(lent);
        result
    }

    /// Returns a connection outside the pool, for a caller with a runtime of its own. `interrupt` cancels the
    /// connection's calls.
    #[must_use]
    pub fn connection(&self, interrupt: Interrupt) -> Connection {
        let mut state = self.shared.state();
        let number = state.connections;
        state.connections = number.wrapping_add(1);
        Connection::new(Arc::clone(&self.shared), number, interrupt)
    }

    /// Returns the client's settings.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    /// Returns whether a user is logged in. A login ends when an HSM reports that it was closed, or that the password
    /// has changed.
    #[must_use]
    pub fn is_logged_in(&self) -> bool {
        self.shared.state().login.is_some()
    }

    /// Returns the public key in the cluster's certificate, once an HSM has responded.
    #[must_use]
    pub fn cluster_key(&self) -> Option<Vec<u8>> {
        self.shared.state().membership.cluster_key()
    }

    /// Returns the cluster's type, which is known once an HSM has responded.
    #[must_use]
    pub fn cluster_type(&self) -> protocol::ClusterType {
        self.shared.state().membership.cluster_type()
    }

    /// Returns the restrictions of the cluster's type, which is known once an HSM has responded.
    #[must_use]
    pub fn restrictions(&self) -> Restrictions<'_> {
        Restrictions::new(self.settings(), self.cluster_type())
    }

    /// Ends the login, closes the pool's connections, and waits for up to a second until the HSMs have ended the login
    /// too. A connection in use is closed after its call, and is not waited for.
    pub fn close(&self) {
        Self::close_all([self]);
    }

    /// [Closes](Self::close) several clients, and waits for up to a second for all of them together.
    pub fn close_all<'a>(clients: impl IntoIterator<Item = &'a Self>) {
        let mut logins = Vec::new();
        for client in clients {
            client.shared.state().end_login();
            logins.extend(begin_close(client.idle.clear()));
        }
        wait_for_logins(logins, Instant::now() + CLOSE_WAIT);
    }

    /// Ends the login, and with it all session keys. Unlike [`close`](Self::close), this waits for the HSMs for only
    /// 100 ms, and keeps one connection, so that the next login needs no handshake.
    pub fn log_out(&self) {
        let deadline = Instant::now() + LOGOUT_WAIT;
        let mut idle = self.idle.clear();
        let mut kept = idle.pop();
        match &mut kept {
            Some((connection, runtime)) => runtime.block_on(connection.log_out_or_disconnect()),
            None => self.shared.state().end_login(),
        }
        // Another thread may have opened a connection before the login ended.
        idle.extend(self.idle.clear());
        wait_for_logins(begin_close(idle), deadline);
        if let Some(kept) = kept {
            self.idle.put_back(self.idle.lend(kept));
        }
    }

    /// Adds a new connection to the pool, and lends it to the caller.
    fn grow(&self) -> Result<Lent<(Connection, Runtime)>, Error> {
        let failed = |error: std::io::Error| {
            Missed(vec![("all servers".to_owned(), ServerError::NotReached(files::os_error_text(&error)))])
        };
        let runtime =
            Builder::new_current_thread().enable_all().build().map_err(failed).map_err(Error::Unreachable)?;
        Ok(self.idle.lend((self.connection(Interrupt::default()), runtime)))
    }
}

/// Closes all of these connections before any is waited for, so that the waits do not add up.
fn begin_close(connections: Vec<(Connection, Runtime)>) -> Vec<(EndingLogins, Runtime)> {
    connections
        .into_iter()
        .map(|(mut connection, runtime)| (runtime.block_on(connection.begin_close()), runtime))
        .collect()
}

fn wait_for_logins(by_connection: Vec<(EndingLogins, Runtime)>, deadline: Instant) {
    for (logins, runtime) in by_connection {
        runtime.block_on(logins.wait_until(deadline));
    }
}

//! Starts and stops one HSM.

use std::fs::File;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task;
use tokio_util::sync::CancellationToken;

use super::control;
use super::daemon::Daemon;
use super::gate::Gate;
pub use super::host::Starter;
use super::requests::Requests;
use super::server;
use super::shared::Shared;
use super::throttle::Throttle;
use super::tls::{Tls, TlsError};
use super::unauthenticated::UnauthenticatedConnections;
use crate::engine::Engine;
use crate::engine::attester::Attester;
use crate::engine::clock::Clock;
use crate::engine::worker::Worker;
use crate::replication::{Replication, displaced_sibling, replicate};
use crate::storage::directory::{DirectoryError, HsmDirectory, MASTER, STORE, read_cluster_name};
use crate::storage::password::{HashCostError, Hasher};
use crate::storage::settings::Settings;
use crate::storage::store::{Store, StoreError};
use crate::storage::vault::Vault;
use files::{os_error_text, unreadable};
use protocol::device::Member;
use protocol::message::{CLIENT_PORT, PORT};
use protocol::user::UserId;
use wire::Limits;
use wire::listening::is_in_use;

/// A handle to a running HSM.
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub struct RunningHsm {
    pub hsm_id: String,
    /// The address that it listens on, with the actual port if port 0 was requested.
    pub address: SocketAddr,
    /// The parts that the HSM's connections share. The reference is weak, because the HSM cannot stop until the last
    /// strong reference is dropped.
    pub(crate) shared: Weak<Shared>,
    stop: CancellationToken,
    /// The task that serves `address`.
    serving: task::JoinHandle<()>,
    /// The tasks that serve additional addresses.
    extra_listeners: Vec<task::JoinHandle<()>>,
    engine_task: task::JoinHandle<()>,
    /// The task of the control socket, unless the socket could not be created.
    control: Option<task::JoinHandle<()>>,
}

/// Options for starting an HSM, in addition to its settings.
#[derive(Default)]
pub struct StartOptions {
    /// The address to listen on, overriding the settings.
    pub listen: Option<SocketAddr>,
    /// The clock of the HSM.
    pub clock: Clock,
    /// An upper limit on connections, if the process is short of file descriptors.
    pub max_connections: Option<u32>,
    /// The kind of program that starts the HSM.
    pub starter: Starter,
}

impl StartOptions {
    /// Returns the options of an HSM that a tool or `hsmd exec` runs on this address.
    #[must_use]
    pub fn in_tool(listen: Option<SocketAddr>) -> Self {
        Self { listen, starter: Starter::Tool, ..Self::default() }
    }
}

/// An error from starting an HSM.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum RunError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Cost(#[from] HashCostError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("cannot listen on {0}: {error}", error = os_error_text(.1))]
    Listen(SocketAddr, io::Error),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(
        "{MASTER} decrypts none of the keys in {STORE}; copy back the two files that belong together; if {MASTER} is \
         lost, replace this HSM with `hsmd cluster remove-member` and `add-member`, or restore a backup"
    )]
    WrongMasterKey,
    #[error(
        "not started, because {member} is stopped, but a copy of this cluster answers at its address, {1}; the two \
         would exchange keys and deletions; stop that HSM first; to run both, make the copy with `hsmd cluster clone`",
        member = .0.display()
    )]
    CopyRunning(PathBuf, SocketAddr),
}

impl RunningHsm {
    /// Opens an HSM's directory and serves it, on `listen` or else on the address in its settings.
    ///
    /// # Errors
    ///
    /// Fails if the directory, the certificate or the address cannot be used.
    pub async fn start(directory: &Path, listen: Option<SocketAddr>) -> Result<Self, RunError> {
        Self::start_with(directory, StartOptions { listen, ..StartOptions::default() }).await
    }

    /// Like [`start`](Self::start), with options.
    ///
    /// # Errors
    ///
    /// See [`start`](Self::start).
    pub async fn start_with(directory: &Path, start: StartOptions) -> Result<Self, RunError> {
        Self::serve(directory, HsmDirectory::open(directory)?, start, None)
    }

    /// Like [`start_with`](Self::start_with), in a process that a request on the HSM's control socket may stop.
    ///
    /// # Errors
    ///
    /// See [`start`](Self::start).
    pub async fn start_in_daemon(
        directory: &Path,
        start: StartOptions,
        daemon: &Daemon,
    ) -> Result<Self, RunError> {
        let opened = HsmDirectory::open(directory)?;
        // If the HSM's own address is taken, it cannot start anyway, and that error has the better advice.
        if !is_in_use(start.listen.unwrap_or(opened.settings.listen))
            && let Some((member, address)) = displaced_sibling(directory, &opened).await
        {
            return Err(RunError::CopyRunning(member, address));
        }
        Self::serve(directory, opened, start, Some(daemon.clone()))
    }

    /// Like [`start`](Self::start), for a directory that this process has just created, and deletes when it exits.
    /// Nothing is synced to disk, and the audit records of logins and session keys are written late.
    ///
    /// # Errors
    ///
    /// See [`start`](Self::start).
    pub async fn start_temporary(directory: &Path, listen: Option<SocketAddr>) -> Result<Self, RunError> {
        let opened = HsmDirectory::open_with(directory, Store::open_temporary)?;
        Self::serve(directory, opened, StartOptions::in_tool(listen), None)
    }

    /// Like [`start_temporary`](Self::start_temporary), for a rehearsal's copy, which gets [its original's
    /// logins](hsm::Hsm::set_original_logins).
    ///
    /// # Errors
    ///
    /// See [`start`](Self::start).
    pub async fn start_copy(
        directory: &Path,
        listen: SocketAddr,
        logins: &[UserId],
    ) -> Result<Self, RunError> {
        let mut opened = HsmDirectory::open_with(directory, Store::open_temporary)?;
        opened.hsm.set_original_logins(logins);
        Self::serve(directory, opened, StartOptions::in_tool(Some(listen)), None)
    }

    fn serve(
        directory: &Path,
        opened: HsmDirectory,
        start: StartOptions,
        daemon: Option<Daemon>,
    ) -> Result<Self, RunError> {
        let StartOptions { listen, clock, max_connections: descriptor_limit, starter } = start;
        let HsmDirectory { settings, store, hsm, key, certificates, vault } = opened;
        settings.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));

        check_master_key(&hsm, &vault)?;

        let address = listen.unwrap_or(settings.listen);
        let client_ca = settings.client_ca.as_ref().map(|file| directory.join(file));
        let tls = Tls::new(directory, &key, &certificates, client_ca.as_deref())?;
        let hasher = Hasher::new(settings.password_hash)?;

        let unusable = |error| RunError::Listen(address, error);
        let listener = server::listen(address).map_err(unusable)?;
        let address = listener.local_addr().map_err(unusable)?;
        let second_address = client_address(address, &settings.members);

        let hsm_id = hsm.identity().hsm_id.clone();
        warn_if_unmanageable(&hsm, &certificates);

        let Settings { members, max_connections, without_login, max_idle_seconds, .. } = settings;
        let max_connections = descriptor_limit.map_or(max_connections, |limit| limit.min(max_connections));
        let attester = Attester::new(&key).map_err(TlsError::from)?;
        let interval = settings.follow_keys_seconds.map(|seconds| Duration::from_secs(seconds.into()));
        let replication =
            Replication::new(hsm.identity(), &members, interval, &certificates, attester.clone());
        replication.set_name(read_cluster_name(directory)?);
        let open_directory = keep_open(directory)?;

        let host = starter.host(directory, &members);
        let gate = Gate::new(clock.clone());
        let (engine, engine_task) = Engine::start(store, hsm, members, max_connections, certificates, clock)?;

        let max_connections = usize::try_from(max_connections).unwrap_or(1);
        let shared = Arc::new(Shared {
            hsm_id: hsm_id.clone(),
            directory: open_directory,
            host,
            tls: tls.acceptor(engine.trusted_clients())?,
            engine,
            worker: Worker::new(hasher, vault, attester),
            limits: Limits::default(),
            connections: Arc::new(Semaphore::new(max_connections)),
            max_connections,
            unauthenticated: Arc::new(UnauthenticatedConnections::new(without_login)),
            without_login: Duration::from_secs(without_login.seconds.into()),
            max_idle: max_idle_seconds.map(|seconds| Duration::from_secs(seconds.into())),
            error_log_throttle: Throttle::default(),
            requests: Requests::default(),
            gate,
            replication: Arc::new(replication),
        });

        let weak = Arc::downgrade(&shared);
        let stop = CancellationToken::new();
        let control = serve_control_socket(directory, &shared, daemon, &stop);
        let serving = tokio::spawn(server::serve(listener, shared, stop.clone()));
        let extra_listeners = Vec::new();
        let mut running =
            Self { hsm_id, address, shared: weak, stop, serving, extra_listeners, engine_task, control };

        if let Some(Err(error)) = second_address.map(|address| running.listen_also(address)) {
            tracing::warn!(hsm_id = %running.hsm_id, "{error}; clients use port {PORT}");
        }
        Ok(running)
    }

    /// Serves on an additional address.
    ///
    /// # Errors
    ///
    /// Fails if the address cannot be used.
    pub fn listen_also(&mut self, address: SocketAddr) -> Result<(), RunError> {
        let listener = server::listen(address).map_err(|error| RunError::Listen(address, error))?;
        if let Some(shared) = self.shared.upgrade() {
            let serving = server::serve(listener, shared, self.stop.clone());
            self.extra_listeners.push(tokio::spawn(serving));
        }
        Ok(())
    }

    /// Returns whether the HSM is still serving: neither its main listener nor its engine has ended, for example by a
    /// panic.
    #[must_use]
    pub fn is_alive(&self) -> bool {
        !self.serving.is_finished() && !self.engine_task.is_finished()
    }

    /// Returns the HSM's engine, or `None` if it is stopping.
    #[must_use]
    pub fn engine(&self) -> Option<Engine> {
        self.shared.upgrade().map(|shared| shared.engine.clone())
    }

    /// Like [`start_replication`](Self::start_replication), for HSMs that were created separately. All HSMs that use
    /// the same name form one cluster.
    pub fn start_replication_in(&self, cluster: &str) {
        if let Some(shared) = self.shared.upgrade() {
            shared.replication.set_name(cluster);
        }
        self.start_replication();
    }

    /// Replaces the list of members that the HSM replicates from.
    pub fn set_members(&self, members: &[Member]) {
        if let Some(shared) = self.shared.upgrade() {
            shared.replication.set_members(members);
        }
    }

    /// Stops the HSM abruptly, as a crash would.
    pub fn abort(&self) {
        self.serving.abort();
        self.extra_listeners.iter().for_each(task::JoinHandle::abort);
        self.engine_task.abort();
        self.stop.cancel();
    }

    /// Starts pulling missed keys from the other members, until the HSM stops.
    ///
    /// Members are contacted at the addresses in the settings, so they must be reachable there.
    pub fn start_replication(&self) {
        if let Some(shared) = self.shared.upgrade() {
            shared.replication.is_started.store(true, Ordering::Relaxed);
            let replica = shared.replica();
            let gate = shared.gate.clone();
            tokio::spawn(self.stop.clone().run_until_cancelled_owned(async move {
                // Replication pauses while an injected fault keeps the HSM offline. Afterwards it starts over, and so
                // contacts every member without waiting for the interval.
                loop {
                    gate.online().await;
                    tokio::select! { () = replicate(replica.clone()) => return, () = gate.offline() => {} }
                }
            }));
        }
    }

    /// Stops accepting connections, finishes the requests in progress, and closes the store.
    pub async fn stop(self) {
        self.stop.cancel();
        // Wait for the connections first, as they keep the engine alive. Any panic has already been reported.
        let _ = self.serving.await;
        for serving in self.extra_listeners {
            let _ = serving.await;
        }
        let _ = self.engine_task.await;
        // Dropping the control socket removes its file. That must happen before a restart creates a new one.
        if let Some(control) = self.control {
            let _ = control.await;
        }
    }
}

fn keep_open(directory: &Path) -> Result<File, DirectoryError> {
    Ok(File::open(directory).map_err(unreadable(directory))?)
}

fn serve_control_socket(
    directory: &Path,
    shared: &Arc<Shared>,
    daemon: Option<Daemon>,
    stop: &CancellationToken,
) -> Option<task::JoinHandle<()>> {
    const CONSEQUENCE: &str =
        "no backup, audit or unlock of this HSM while it runs, and only a signal stops it";

    // If there is no socket, the HSM serves anyway.
    let serving = control::serve(directory, shared, daemon, stop.clone());
    let serving = serving.inspect_err(|error| match error.kind() {
        // The user can choose another directory, and must learn that even from `--dev-dir`, which shows no log.
        io::ErrorKind::Unsupported => {
            files::report_warning(&format!("{}: {CONSEQUENCE}, because {error}", directory.display()));
        }
        _ => tracing::warn!(hsm_id = %shared.hsm_id, %error, "{CONSEQUENCE}"),
    });
    Some(tokio::spawn(serving.ok()?))
}

/// Returns the second address that an HSM listens on. An HSM on the default port, 2225, also listens on 2223, the port
/// of AWS's client daemon, which start scripts probe. Returns `None` if the HSM is on another port, or a member is
/// configured with port 2223.
fn client_address(address: SocketAddr, members: &[Member]) -> Option<SocketAddr> {
    let is_free = members.iter().all(|member| member.port != CLIENT_PORT);
    (address.port() == PORT && is_free).then(|| SocketAddr::new(address.ip(), CLIENT_PORT))
}

/// Logs a warning if nobody can manage the HSM.
fn warn_if_unmanageable(hsm: &hsm::Hsm, certificates: &hsm::Certificates) {
    let hsm_id = &hsm.identity().hsm_id;
    if certificates.owner.is_none() {
        tracing::warn!(%hsm_id, "not initialized: only public requests are served; see `hsmd cluster initialize`");
    }
    if hsm.is_every_officer_locked_out() {
        tracing::warn!(%hsm_id, "every CO is locked out: nobody can manage users; see `hsmd unlock`");
    }
}

/// Refuses the master key of another HSM, under which new keys would be stored beside keys that it cannot decrypt. A
/// store that has keys under two master keys already must open, because it may have the only copy of either kind.
fn check_master_key(hsm: &hsm::Hsm, vault: &Vault) -> Result<(), RunError> {
    let keys = vault.count_undecryptable(hsm);
    if keys == 0 {
        return Ok(());
    }
    if keys == hsm.token_key_materials().count() {
        return Err(RunError::WrongMasterKey);
    }
    tracing::warn!(
        hsm_id = %hsm.identity().hsm_id,
        keys,
        "{STORE} has keys that {MASTER} does not decrypt: they cannot be used, and a backup of this HSM cannot be \
         restored; copy back the two files that belong together"
    );
    Ok(())
}

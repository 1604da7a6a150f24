//! `hsmd run`: serves every HSM in a directory until a signal or `hsmd stop` ends it.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::{future, io, thread};

use futures_util::future::join_all;
use tokio::runtime::Handle;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use files::os_error_text;
use hsmd::faults::{self, FaultSpec, InjectError, Injector};
use hsmd::process::{self, FileLimitError};
use hsmd::serving::daemon::Daemon;
use hsmd::serving::probe::Probe;
use hsmd::serving::run::{RunError, RunningHsm, StartOptions};
use hsmd::storage::directory::{self, DirectoryError, STORE};
use monitoring::metrics::MetricsServer;
use monitoring::notify;

use super::store_watch::StoreWatch;
use super::{detach, drift};

/// The target of this module's log lines. Users filter the log by target, so it is fixed, and not derived from the
/// module's path.
const LOG_TARGET: &str = "hsmd::daemon";

// No doc comment: clap would make it the description of the command.
#[derive(clap::Args)]
pub(super) struct RunArguments {
    /// Cluster directory, or the data directory of one HSM
    pub(super) dir: PathBuf,
    /// Listen on this address instead of the one in hsmd.json (single HSM only)
    #[arg(long)]
    listen: Option<SocketAddr>,
    /// Serve /metrics and /health over plain HTTP, on 127.0.0.1:9225 if no address is given
    #[arg(long, value_name = "ADDR", num_args = 0..=1, default_missing_value = "127.0.0.1:9225")]
    metrics: Option<SocketAddr>,
    /// Inject a fault, such as 'server 1 dies after 2'; can be repeated
    #[arg(long = "fault", value_name = "FAULT")]
    faults: Vec<FaultSpec>,
    /// Do not fetch keys from other members; members without this option still fetch keys from these HSMs
    #[arg(long)]
    no_replication: bool,
    /// Whether `hsmd start` has started this process, and waits for its report.
    #[arg(skip)]
    pub(super) is_detached: bool,
}

/// An error that stops the daemon from starting.
#[derive(Debug, thiserror::Error)]
pub(super) enum DaemonError {
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{dir}: --listen is for one HSM, this is a cluster of {1}", dir = .0.display())]
    OneHsmOnly(PathBuf, usize),
    #[error("{directory}: {1}", directory = .0.display())]
    Hsm(PathBuf, RunError),
    #[error("{directory}: cannot listen on {1}: Address already in use", directory = .0.display())]
    AddressInUse(PathBuf, SocketAddr),
    #[error(
        "{directory}: {1}; if 127.0.0.1 is this host's only loopback address, as on macOS, add this one with \
         `sudo ifconfig lo0 alias {2}`, or create the cluster with `hsmd cluster init NEW_DIR --host 127.0.0.1`",
        directory = .0.display()
    )]
    NoLoopback(PathBuf, RunError, Ipv4Addr),
    #[error("--metrics: cannot listen on {0}: {error}", error = os_error_text(.1))]
    Metrics(SocketAddr, io::Error),
    #[error("--fault {0}: {1}")]
    Fault(String, InjectError),
    #[error(transparent)]
    Files(#[from] FileLimitError),
    #[error("signals: {error}", error = os_error_text(.0))]
    Signals(io::Error),
}

/// Serves until SIGTERM, SIGINT or `hsmd stop`. A daemon of `hsmd start` also ends if its store is deleted.
///
/// # Errors
///
/// Fails if the directory, an address or one of the HSMs cannot be used. No HSM is then left running.
pub(super) async fn run(options: &RunArguments) -> Result<(), DaemonError> {
    let dir = &options.dir;
    let directories = directory::hsm_directories(dir)?;
    if options.listen.is_some() && directories.len() > 1 {
        return Err(DaemonError::OneHsmOnly(dir.to_owned(), directories.len()));
    }

    process::protect_memory();
    let max_connections = allow_files(&directories)?;
    // Install the handlers first, so that a signal during startup also stops the HSMs cleanly.
    let listen_to = |kind| signal(kind).map_err(DaemonError::Signals);
    let mut terminate = listen_to(SignalKind::terminate())?;
    let mut interrupt = listen_to(SignalKind::interrupt())?;

    let store_watch = if options.is_detached { Some(StoreWatch::open(dir)?) } else { None };
    let metrics = listen_for_metrics(options.metrics).await?;
    let daemon = Daemon::new(dir, directories.len());
    let running = start_all(&directories, options, max_connections, &daemon).await?;
    if !options.no_replication {
        running.iter().for_each(RunningHsm::start_replication);
    }

    let stop = CancellationToken::new();
    start_monitoring(metrics, &running, &stop);
    notify::ready(running.len());
    tracing::info!(target: LOG_TARGET, "ready");
    if options.is_detached {
        detach::report_ready();
    } else {
        // `hsmd start` gives these warnings itself. A member that hangs must delay neither serving nor stopping.
        let cluster = drift::cluster_of(dir);
        thread::spawn(move || {
            for warning in drift::warnings(&cluster) {
                tracing::warn!(target: LOG_TARGET, "{warning}");
            }
        });
    }
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
        () = daemon.stop_requested() => {}
        () = store_deleted(store_watch) => tracing::warn!(target: LOG_TARGET, "{STORE} has been deleted"),
    }

    notify::stopping();
    tracing::info!(target: LOG_TARGET, "stopping");
    stop.cancel();
    stop_all(running).await;
    Ok(())
}

/// Waits until the store has been deleted. Without a watch, this never returns.
async fn store_deleted(watch: Option<StoreWatch>) {
    match watch {
        Some(watch) => watch.deleted().await,
        None => future::pending().await,
    }
}

/// Raises the limit on open files. If the system allows too few files for the HSMs' `max_connections` settings, returns
/// a lower connection limit that applies to each HSM.
fn allow_files(directories: &[PathBuf]) -> Result<Option<u32>, DaemonError> {
    let settings = directories.iter().map(|directory| directory::read_settings(directory));
    let connections = settings.map(|settings| Ok(settings?.max_connections));
    Ok(process::allow_files(&connections.collect::<Result<Vec<u32>, DirectoryError>>()?)?)
}

async fn listen_for_metrics(address: Option<SocketAddr>) -> Result<Option<MetricsServer>, DaemonError> {
    let Some(address) = address else { return Ok(None) };
    let endpoint = MetricsServer::listen(address).await;
    endpoint.map(Some).map_err(|error| DaemonError::Metrics(address, error))
}

/// Starts the HSMs, and injects the faults of `--fault`. If anything fails, stops the HSMs that have already started.
async fn start_all(
    directories: &[PathBuf],
    options: &RunArguments,
    max_connections: Option<u32>,
    daemon: &Daemon,
) -> Result<Vec<RunningHsm>, DaemonError> {
    let mut running = Vec::new();
    let started = async {
        for directory in directories {
            let start = StartOptions { listen: options.listen, max_connections, ..StartOptions::default() };
            let hsm = RunningHsm::start_in_daemon(directory, start, daemon)
                .await
                .map_err(|error| start_error(directory, error))?;
            tracing::info!(target: LOG_TARGET, hsm_id = %hsm.hsm_id, address = %hsm.address, "listening");
            running.push(hsm);
        }
        inject_all(&running, &options.faults)
    };
    match started.await {
        Ok(()) => Ok(running),
        Err(error) => {
            stop_all(running).await;
            Err(error)
        }
    }
}

fn inject_all(running: &[RunningHsm], faults: &[FaultSpec]) -> Result<(), DaemonError> {
    let injectors: Vec<Injector> = running.iter().map(|hsm| Injector::of(hsm, &Handle::current())).collect();
    for fault in faults {
        tracing::warn!(target: LOG_TARGET, "Injected fault: {fault}");
        faults::inject_and_report_loss(
            &injectors,
            fault,
            None,
            |loss| tracing::warn!(target: LOG_TARGET, "{loss}"),
        )
        .map_err(|error| DaemonError::Fault(fault.to_string(), error))?;
    }
    Ok(())
}

/// Returns the error for an HSM that has not started. The common reasons why it cannot listen have their own errors.
fn start_error(directory: &Path, error: RunError) -> DaemonError {
    match error {
        RunError::Directory(error) => error.into(),
        RunError::Listen(address, error) if error.kind() == io::ErrorKind::AddrInUse => {
            DaemonError::AddressInUse(directory.to_owned(), address)
        }
        RunError::Listen(SocketAddr::V4(address), ref cause)
            if cause.kind() == io::ErrorKind::AddrNotAvailable
                && address.ip().is_loopback()
                && *address.ip() != Ipv4Addr::LOCALHOST =>
        {
            DaemonError::NoLoopback(directory.to_owned(), error, *address.ip())
        }
        error => DaemonError::Hsm(directory.to_owned(), error),
    }
}

/// Starts the metrics endpoint and the task that feeds systemd's watchdog. Both monitor the HSMs until `stop`.
fn start_monitoring(metrics: Option<MetricsServer>, running: &[RunningHsm], stop: &CancellationToken) {
    let hsms: Vec<Probe> = running.iter().map(Probe::of).collect();
    if let Some(endpoint) = metrics {
        tracing::info!(target: LOG_TARGET, address = %endpoint.address, "metrics");
        tokio::spawn(endpoint.serve(hsms.clone(), stop.clone()));
    }
    let watchdog = notify::keep_watchdog(move || hsms.clone());
    tokio::spawn(stop.clone().run_until_cancelled_owned(watchdog));
}

async fn stop_all(running: Vec<RunningHsm>) {
    // A task fails only if it has panicked, which the panic hook has already reported.
    join_all(running.into_iter().map(|hsm| tokio::spawn(hsm.stop()))).await;
}

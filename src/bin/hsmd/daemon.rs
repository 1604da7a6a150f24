//! `hsmd run`: serves every HSM in a directory until a signal arrives.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use tokio::runtime::Handle;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use files::without_number;
use hsmd::faults::{self, DirectError, Direction, Injector};
use hsmd::process::{self, TooFewFiles};
use hsmd::serving::probe::Probe;
use hsmd::serving::run::{RunError, Running, Start};
use hsmd::storage::folder::{self, FolderError};
use monitoring::metrics::MetricsServer;
use monitoring::notify;

/// The options of `hsmd run`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    /// The address for a single HSM, overriding its settings.
    pub(crate) listen: Option<SocketAddr>,
    /// The address of the metrics endpoint, if any.
    pub(crate) metrics: Option<SocketAddr>,
    /// The faults to inject.
    pub(crate) faults: Vec<Direction>,
    /// Whether key replication is turned off.
    pub(crate) no_replication: bool,
}

/// An error that stops the daemon from starting.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DaemonError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error("{dir}: --listen is for one HSM, this is a cluster of {1}", dir = .0.display())]
    OneHsmOnly(PathBuf, usize),
    #[error("{folder}: {1}", folder = .0.display())]
    Hsm(PathBuf, RunError),
    #[error(
        "{folder}: cannot listen on {1}: Address already in use; if another cluster runs there, stop it, or make this one \
         with other addresses (`hsmd cluster init --net`)",
        folder = .0.display()
    )]
    Taken(PathBuf, SocketAddr),
    #[error("--metrics: cannot listen on {0}: {error}", error = without_number(.1))]
    Metrics(SocketAddr, io::Error),
    #[error("--fault {0}: {1}")]
    Fault(String, DirectError),
    #[error(transparent)]
    Files(#[from] TooFewFiles),
    #[error("signals: {error}", error = without_number(.0))]
    Signals(io::Error),
}

/// Serves until SIGTERM or SIGINT.
///
/// # Errors
///
/// Fails if the directory, an address or one of the HSMs cannot be used. No HSM is then left running.
pub(crate) async fn run(dir: &Path, options: Options) -> Result<(), DaemonError> {
    let folders = folder::hsm_folders(dir)?;
    if options.listen.is_some() && folders.len() > 1 {
        return Err(DaemonError::OneHsmOnly(dir.to_owned(), folders.len()));
    }
    process::protect_memory();
    let max_connections = allow_files(&folders)?;
    // Install the handlers first, so that a signal during startup also stops the HSMs cleanly.
    let listen_to = |kind| signal(kind).map_err(DaemonError::Signals);
    let (mut terminate, mut interrupt) =
        (listen_to(SignalKind::terminate())?, listen_to(SignalKind::interrupt())?);
    let metrics = listen_for_metrics(options.metrics).await?;
    let running = start_all(&folders, &options, max_connections).await?;
    if !options.no_replication {
        running.iter().for_each(Running::follow_keys);
    }
    let stop = CancellationToken::new();
    observe(metrics, &running, &stop);
    notify::ready(running.len());
    tracing::info!("ready");
    tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} }
    notify::stopping();
    tracing::info!("stopping");
    stop.cancel();
    stop_all(running).await;
    Ok(())
}

/// Raises the limit on open files. Returns each HSM's connection limit, if that has to be lower than its
/// setting.
fn allow_files(folders: &[PathBuf]) -> Result<Option<u32>, DaemonError> {
    let settings = folders.iter().map(|folder| folder::read_settings(folder));
    let connections = settings.map(|settings| Ok(settings?.max_connections));
    Ok(process::allow_files(&connections.collect::<Result<Vec<u32>, FolderError>>()?)?)
}

async fn listen_for_metrics(address: Option<SocketAddr>) -> Result<Option<MetricsServer>, DaemonError> {
    let Some(address) = address else { return Ok(None) };
    let endpoint = MetricsServer::listen(address).await;
    endpoint.map(Some).map_err(|error| DaemonError::Metrics(address, error))
}

async fn start_all(
    folders: &[PathBuf],
    options: &Options,
    max_connections: Option<u32>,
) -> Result<Vec<Running>, DaemonError> {
    let mut running = Vec::new();
    let started = async {
        for folder in folders {
            let start = Start { listen: options.listen, max_connections, ..Start::default() };
            let hsm = Running::start_with(folder, start).await.map_err(|error| failed(folder, error))?;
            tracing::info!(hsm_id = %hsm.hsm_id, address = %hsm.address, "listening");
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

fn inject_all(running: &[Running], faults: &[Direction]) -> Result<(), DaemonError> {
    let injectors: Vec<Injector> = running.iter().map(|hsm| Injector::of(hsm, &Handle::current())).collect();
    for fault in faults {
        tracing::warn!("FAULT ON PURPOSE: {fault}");
        faults::inject(&injectors, fault, None)
            .map_err(|error| DaemonError::Fault(fault.to_string(), error))?;
    }
    Ok(())
}

fn failed(folder: &Path, error: RunError) -> DaemonError {
    match error {
        RunError::Folder(error) => error.into(),
        RunError::Listen(address, error) if error.kind() == io::ErrorKind::AddrInUse => {
            DaemonError::Taken(folder.to_owned(), address)
        }
        error => DaemonError::Hsm(folder.to_owned(), error),
    }
}

/// Starts the metrics endpoint and the watchdog, which monitor the HSMs until `stop`.
fn observe(metrics: Option<MetricsServer>, running: &[Running], stop: &CancellationToken) {
    let hsms: Vec<Probe> = running.iter().map(Probe::of).collect();
    if let Some(endpoint) = metrics {
        tracing::info!(address = %endpoint.address, "metrics");
        tokio::spawn(endpoint.serve(hsms.clone(), stop.clone()));
    }
    let watchdog = notify::keep_watchdog(move || hsms.clone());
    tokio::spawn(stop.clone().run_until_cancelled_owned(watchdog));
}

async fn stop_all(running: Vec<Running>) {
    let stopping: Vec<_> = running.into_iter().map(|hsm| tokio::spawn(hsm.stop())).collect();
    for stopped in stopping {
        // A panic has already been reported.
        let _ = stopped.await;
    }
}

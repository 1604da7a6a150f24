//! The main function of `hsmd service`. It opens the directory that stores the emulated AWS account, and serves the
//! CloudHSM API for that account until a signal arrives.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use super::account::{self, Account, OpenError};
use super::api::ApiServer;
use super::api::auth::caller::can_identify_callers;
use super::api::auth::credentials::{Credentials, CredentialsError};
use super::api::auth::{AccessPolicy, Authenticator};
use super::api::limits::Limits;
use super::api::listener::Listener;
use super::control;
use super::model::names::Region;
use files::os_error_text;
use hsmd::process;
use monitoring::notify;

/// The options of `hsmd service`.
pub struct Options {
    /// The address of the API.
    pub listen: SocketAddr,
    /// The file of accepted credentials. Without one, `listen` must be a loopback address.
    pub credentials: Option<PathBuf>,
    /// The users who may call the API if there is no file of credentials.
    pub local_users: LocalUsers,
    /// The region of unsigned requests.
    pub default_region: Region,
    /// The account's settings.
    pub account: account::Options,
}

/// The users of this machine who may call the API without credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocalUsers {
    /// The user who runs the service, and root. If the system does not tell who calls, all users are accepted.
    ServiceUser,
    /// Every user.
    All,
}

/// An error starting the service.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum ServiceError {
    #[error("--listen {0}: other machines can reach this address, so --credentials is required")]
    Unguarded(SocketAddr),
    #[error("--credentials: {0}")]
    Credentials(#[from] CredentialsError),
    #[error("--listen: cannot listen on {0}: {error}", error = os_error_text(.1))]
    Listen(SocketAddr, io::Error),
    #[error(transparent)]
    Account(#[from] OpenError),
    #[error("signals: {error}", error = os_error_text(.0))]
    Signals(io::Error),
}

/// Serves until SIGTERM or SIGINT.
///
/// # Errors
///
/// Fails if the directory, the address or the credentials are unusable. No HSM is left running then.
pub async fn run(dir: &Path, options: Options) -> Result<(), ServiceError> {
    let Options { listen, credentials, local_users, default_region, account } = options;
    let credentials = read_credentials(listen, credentials.as_deref())?;

    process::protect_memory();
    // The number of HSMs is not known in advance, so raise the limit on open files as far as possible.
    process::allow_all_files();
    // Install the handlers first, so that a signal during start-up also stops the HSMs cleanly.
    let mut terminate = signal(SignalKind::terminate()).map_err(ServiceError::Signals)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(ServiceError::Signals)?;

    // Starting the HSMs takes time. Bind first, so that early clients wait instead of being refused.
    let listener = Listener::on(listen).map_err(|error| ServiceError::Listen(listen, error))?;
    let policy =
        credentials.map_or_else(|| local_policy(local_users, listener.address), AccessPolicy::Owners);
    let account = Account::open(dir, account).await?;
    let stop = CancellationToken::new();
    let control = control::listen(dir, account.clone(), stop.clone());
    let api = ApiServer::new(account.clone(), Authenticator::new(policy, default_region), Limits::default());

    tracing::info!(address = %listener.address, "listening");
    notify::ready_at(listener.address);
    tracing::info!("ready");

    let watched = account.clone();
    let watchdog = notify::keep_watchdog(move || watched.running());
    tokio::spawn(stop.clone().run_until_cancelled_owned(watchdog));
    let serving = tokio::spawn(listener.serve(api, stop.clone()));

    tokio::select! { _ = terminate.recv() => {}, _ = interrupt.recv() => {} }
    notify::stopping();
    tracing::info!("stopping");
    stop.cancel();
    // Waiting for a task fails if the task has panicked, and the panic hook has already reported that.
    let _ = serving.await;
    let _ = control.await;
    account.close().await;
    Ok(())
}

/// Reads the file of credentials, if there is one. Without that file, the API must listen on a loopback address.
fn read_credentials(listen: SocketAddr, file: Option<&Path>) -> Result<Option<Credentials>, ServiceError> {
    let Some(file) = file else {
        let is_loopback = listen.ip().to_canonical().is_loopback();
        return if is_loopback { Ok(None) } else { Err(ServiceError::Unguarded(listen)) };
    };
    let credentials = Credentials::read(file)?;
    tracing::info!(access_keys = credentials.len(), "signatures are verified");
    Ok(Some(credentials))
}

/// Decides which callers the API accepts without credentials. `listener` is the address that the API has bound.
fn local_policy(users: LocalUsers, listener: SocketAddr) -> AccessPolicy {
    if users == LocalUsers::ServiceUser && can_identify_callers(listener) {
        tracing::info!("only this user and root are accepted: signatures are not verified");
        return AccessPolicy::ServiceUser;
    }
    tracing::warn!("any caller is accepted: signatures are not verified");
    AccessPolicy::Everybody
}

//! Both ends of the control socket, which `hsmd service` creates in its directory for requests that AWS's API has no
//! operation for. The only such request is for a backup on demand, and `hsmd service backup` sends it.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::account::Account;
use super::model::names::{BackupId, ClusterId};
use files::{os_error_text, shell_argument};
use hsmd::serving::socket::{self, Socket, encode};

/// A request on the control socket.
#[derive(Serialize, Deserialize)]
enum ControlRequest {
    /// Takes a backup now. The response is a `Result<BackupId, String>`.
    BackUp(ClusterId),
}

/// How long a client waits. Its request may be queued behind others that create HSMs.
const TIMEOUT: Duration = Duration::from_secs(120);

/// Serves the control socket of a running service until `stop` is cancelled.
pub(super) fn listen(dir: &Path, account: Account, stop: CancellationToken) -> JoinHandle<()> {
    let socket = Socket::listen(dir);
    tokio::spawn(async move {
        let handler = move |request| {
            let account = account.clone();
            async move { handle(request, &account).await }
        };
        match socket {
            Ok(socket) => socket.serve(handler, stop).await,
            // The socket could not be created, for example because its path is too long on a system other than
            // Linux. The API works without the socket, so the service goes on.
            Err(error) => tracing::warn!(%error, "on-demand backups are unavailable"),
        }
    })
}

/// Runs a request, and returns the encoded response, or `None` if it cannot be encoded.
async fn handle(request: ControlRequest, account: &Account) -> Option<zeroize::Zeroizing<Vec<u8>>> {
    match request {
        ControlRequest::BackUp(cluster) => {
            let result = account.back_up(cluster.clone()).await;
            match &result {
                Ok(backup) => tracing::info!(%cluster, %backup, "on-demand backup"),
                Err(reason) => tracing::warn!(%cluster, %reason, "on-demand backup failed"),
            }
            encode(&result.map_err(|error| error.to_string()))
        }
    }
}

/// An error requesting an on-demand backup.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages document the variants")]
pub enum OnDemandBackupError {
    #[error("{dir}: no service is running in this directory; start it with `hsmd service --dir {argument}`", dir = .0.display(), argument = shell_argument(.0))]
    NotRunning(PathBuf),
    #[error("{path}: the running service does not respond: {error}", path = .0.display(), error = os_error_text(.1))]
    Unanswered(PathBuf, io::Error),
    /// The service refused, for this reason.
    #[error("{0}")]
    Refused(String),
}

/// Requests an on-demand backup of a cluster from the service that runs in a directory.
///
/// # Errors
///
/// Fails if no service is running there, or the cluster cannot be backed up.
pub fn back_up(dir: &Path, cluster: ClusterId) -> Result<BackupId, OnDemandBackupError> {
    let response =
        socket::request::<Result<BackupId, String>>(dir, &ControlRequest::BackUp(cluster), TIMEOUT);
    let response = response.map_err(|error| OnDemandBackupError::Unanswered(dir.to_owned(), error))?;
    match response {
        Some(Ok(backup)) => Ok(backup),
        Some(Err(reason)) => Err(OnDemandBackupError::Refused(reason)),
        None => Err(OnDemandBackupError::NotRunning(dir.to_owned())),
    }
}

//! The control socket: administrative requests to a running HSM from the same machine.
//!
//! A running HSM's store is locked, so other processes use a socket in its directory, which only the
//! directory's owner can reach.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::daemon::{Daemon, DaemonInfo};
use super::fault_request::{self, FaultRequest};
use super::health::{self, Ailment, ENGINE_TIMEOUT};
use super::shared::Shared;
use super::socket::{self, Response, Socket, encode};
use crate::engine::Engine;
use crate::storage::directory::read_settings;
use crate::storage::store::audit::PruneError;
use crate::storage::store::{self, StoreError};
use hsm::Unlock;
use hsm::audit::AuditHead;
use protocol::message::VERSION;
use protocol::user::UserId;

/// A request on the control socket.
#[derive(Debug, Serialize, Deserialize)]
pub enum ControlRequest {
    /// Returns a snapshot of the [`Hsm`](hsm::Hsm) as of the last acknowledged change.
    Snapshot,
    /// Unlocks a user. The response is a `Result<(), Refusal>`.
    Unlock(Unlock),
    /// Reads the audit records after a sequence number. The response is a `Result<AuditPart, String>`.
    AuditPart(u64),
    /// Removes an exported segment from the audit log, given the segment's start and end. The response is a
    /// `Result<(), String>`.
    Prune(AuditHead, AuditHead),
    /// No program sends this request. It keeps the positions of the later ones, so that `hsmd stop` can stop a daemon
    /// that was started before an upgrade.
    Unused,
    /// Injects or queries faults. The response is a `Result<Vec<FaultId>, String>`.
    Fault(FaultRequest),
    /// Reloads the list of members from the settings. The response is a `Result<(), String>`.
    ReloadMembers,
    /// Asks which process serves the HSM. The response is an `Option<DaemonInfo>`, which is `None` if that process is
    /// not a [`Daemon`].
    DescribeDaemon,
    /// Stops the described daemon, with all of its HSMs, after the response has been sent. The response is `false`, and
    /// nothing stops, if another process has taken over the HSM meanwhile.
    StopDaemon(DaemonInfo),
    /// Asks whether the HSM is healthy. The response is an `Option<Ailment>`.
    Health,
    /// Asks for the HSM's [`Activity`].
    Activity,
    /// Asks for the [hash of the HSM's users](hsm::Hsm::users_hash), which is a `u128`.
    UsersHash,
    /// Asks for the HSM's [`Accounts`](hsm::Accounts).
    Accounts,
    /// Asks for the [version](VERSION) of the protocol that the HSM speaks with its clients.
    ProtocolVersion,
}

/// What a snapshot does not tell about a running HSM.
#[derive(Serialize, Deserialize)]
pub struct Activity {
    /// The users who are logged in.
    pub logins: Vec<UserId>,
    /// Whether the HSM pulls keys from other members, provided that its settings allow it.
    pub replicates: bool,
}

/// How long a client waits for a response.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Listens in the directory of an HSM whose store this process has open. Returns a future that serves requests until
/// `stop`. Dropping that future removes the socket's file.
pub(super) fn serve(
    directory: &Path,
    hsm: &Arc<Shared>,
    daemon: Option<Daemon>,
    stop: CancellationToken,
) -> io::Result<impl Future<Output = ()> + use<>> {
    let socket = Socket::listen(directory)?;
    let engine = hsm.engine.clone();
    let hsm = Arc::downgrade(hsm);
    let directory = directory.to_owned();
    let handler =
        move |request| handle(request, engine.clone(), hsm.clone(), daemon.clone(), directory.clone());
    Ok(socket.respond(handler, stop))
}

/// Executes a request, and returns the encoded response. Returns `None` if the HSM is stopping. `hsm` serves the
/// requests that need more than the engine.
async fn handle(
    request: ControlRequest,
    engine: Engine,
    hsm: Weak<Shared>,
    daemon: Option<Daemon>,
    directory: PathBuf,
) -> Option<Response> {
    let daemon = daemon.as_ref();
    let mut afterwards = None;
    let bytes = match request {
        // A `Vec` would have the same encoding, but is encoded one byte at a time.
        ControlRequest::Snapshot => encode(&Bytes::from(store::snapshot(&engine.snapshot().await?).ok()?)),
        ControlRequest::Unlock(user) => {
            encode(&engine.transact(move |hsm, now| hsm.unlock(&user, now)).await)
        }
        ControlRequest::Unused => None,
        ControlRequest::Fault(request) => {
            if let FaultRequest::Inject(fault, _) = &request {
                tracing::info!(fault, "fault injected");
            }
            encode(&fault_request::execute(&hsm, request).await)
        }
        ControlRequest::ReloadMembers => encode(&reload_members(&*hsm.upgrade()?, &directory).await),
        ControlRequest::AuditPart(after) => {
            let part = engine
                .with_store(move |store| store.audit_part(after).map_err(|error| error.to_string()))
                .await;
            encode(&part.unwrap_or_else(store_failed))
        }
        ControlRequest::Prune(from, to) => encode(&prune(&engine, from, to).await),
        ControlRequest::Health => encode(&health::examine(&*hsm.upgrade()?).await),
        ControlRequest::Activity => {
            let replicates = hsm.upgrade()?.replication.is_started.load(Ordering::Relaxed);
            encode(&Activity { logins: engine.snapshot().await?.logged_in_users(), replicates })
        }
        ControlRequest::UsersHash => encode(&engine.snapshot().await?.users_hash()),
        ControlRequest::Accounts => encode(&engine.snapshot().await?.accounts()),
        ControlRequest::ProtocolVersion => encode(&VERSION),
        ControlRequest::DescribeDaemon => encode(&daemon.map(|daemon| &daemon.info)),
        ControlRequest::StopDaemon(meant) => {
            afterwards = daemon.filter(|daemon| daemon.info == meant).map(Daemon::stop_on_drop);
            encode(&afterwards.is_some())
        }
    };
    Some(Response { bytes: bytes?, afterwards })
}

async fn prune(engine: &Engine, from: AuditHead, to: AuditHead) -> Result<(), String> {
    let Some(pruned) = engine.with_store(move |store| store.prune(&from, &to)).await else {
        return store_failed();
    };
    if let Err(PruneError::Store(error @ (StoreError::Failed(_) | StoreError::System(_)))) = &pruned {
        engine.report_store_failure(error).await;
    }
    pruned.map_err(|error| error.to_string())
}

async fn reload_members(hsm: &Shared, directory: &Path) -> Result<(), String> {
    let members = read_settings(directory).map_err(|error| error.to_string())?.members;
    tracing::info!(hsm_id = %hsm.hsm_id, members = members.len(), "the members have changed");
    // Replication and the engine each have a list of the members.
    hsm.replication.set_members(&members);
    hsm.engine.set_members(members).await;
    // The status itself is not needed. The request waits behind a queued change of the members, so that clients get the
    // new list afterwards. That is no guarantee: a job that finds the engine idle overtakes the queue.
    hsm.engine.status().await.map(drop).ok_or_else(|| "it is stopping".to_owned())
}

fn store_failed<T>() -> Result<T, String> {
    Err("the store failed, and cannot be read now".to_owned())
}

/// Sends a request to the HSM that is running in a directory. Returns `None` if none is.
///
/// # Errors
///
/// Fails if the HSM is running and does not respond.
pub fn request<T: DeserializeOwned>(directory: &Path, request: &ControlRequest) -> io::Result<Option<T>> {
    socket::request(directory, request, TIMEOUT)
}

/// Returns the snapshot of the HSM that is running in a directory, or `None` if none is.
pub(crate) fn request_snapshot(directory: &Path) -> io::Result<Option<Bytes>> {
    socket::request_bytes(directory, &ControlRequest::Snapshot, TIMEOUT)
}

/// Returns whether the HSM of a directory is running, but would refuse this release's clients. A daemon that does not know
/// the question is of another release, too.
#[must_use]
pub fn speaks_other_protocol(directory: &Path) -> bool {
    match request::<u16>(directory, &ControlRequest::ProtocolVersion) {
        Ok(version) => version.is_some_and(|version| version != VERSION),
        Err(error) => error.kind() == io::ErrorKind::InvalidData,
    }
}

/// Returns what ails the HSM of a directory. Returns `None` if the HSM is healthy, or is not running.
#[must_use]
pub fn ailment(directory: &Path) -> Option<Ailment> {
    match socket::request(directory, &ControlRequest::Health, ENGINE_TIMEOUT + Duration::from_secs(1)) {
        Ok(response) => response.flatten(),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => Some(Ailment::OtherRelease),
        Err(_) => Some(Ailment::NoResponse),
    }
}

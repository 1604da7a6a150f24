//! The shared internals of an account: its state, its locks and its running HSMs.
//!
//! The sibling modules implement the API operations as methods of [`Core`]. An operation changes the state by a
//! *commit*, which writes the whole state to the account's state file.

use std::collections::BTreeMap;
use std::fs::File;
use std::future::Future;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use super::Options;
use super::cleanup::Cleanup;
use super::directory::Paths;
use super::state::{Backup, Cluster, Phase, State};
use super::supervisor::Supervisor;
use crate::error::ApiError;
use crate::model::names::{BackupId, ClusterId, Region};

/// Everything that the handles to one account share.
pub(super) struct Core {
    pub(super) paths: Paths,
    pub(super) options: Options,
    /// The last committed state.
    state: Mutex<Arc<State>>,
    /// Makes mutating operations run one at a time. Each operation holds this lock from its first read to its last
    /// commit.
    operation_lock: tokio::sync::Mutex<()>,
    /// Makes commits run one at a time. The operation lock is not enough, because a read operation also commits, when
    /// it finds that a cluster has been activated.
    commit_lock: tokio::sync::Mutex<()>,
    pub(super) supervisor: Supervisor,
    pub(super) cleanup: Arc<Mutex<Cleanup>>,
    /// The clusters whose daily backup failed in the last maintenance, each with the reason.
    pub(super) daily_backup_failures: tokio::sync::Mutex<BTreeMap<ClusterId, String>>,
    /// Cancelled when the account is closed. From then on, mutating operations and commits fail.
    pub(super) closing: CancellationToken,
    /// Keeps other processes out of the directory.
    lock: File,
}

impl Core {
    pub(super) fn new(paths: Paths, options: Options, state: State, lock: File) -> Self {
        let supervisor = Supervisor::new(options.clock.clone(), options.ports);
        let cleanup = Arc::new(Mutex::new(Cleanup::new(paths.clone())));
        Self {
            paths,
            options,
            state: Mutex::new(Arc::new(state)),
            operation_lock: tokio::sync::Mutex::default(),
            commit_lock: tokio::sync::Mutex::default(),
            supervisor,
            cleanup,
            daily_backup_failures: tokio::sync::Mutex::default(),
            closing: CancellationToken::new(),
            lock,
        }
    }

    /// Runs a mutating operation under the operation lock. The work is spawned, so that it completes even if the client
    /// disconnects and the caller's future is dropped.
    pub(super) async fn exclusively<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl Future<Output = Result<T, ApiError>> + Send + 'static,
    ) -> Result<T, ApiError> {
        let core = Arc::clone(self);
        let done = tokio::spawn(async move {
            let _guard = core.operation_lock.lock().await;
            if core.closing.is_cancelled() {
                return Err(closed());
            }
            work.await
        });
        done.await.unwrap_or_else(|error| Err(ApiError::internal(error)))
    }

    /// Returns the state as of now. This is the last committed state, with what time alone has changed since: for
    /// example, an old backup has expired, or a deleted HSM is no longer listed.
    pub(super) fn state(&self) -> State {
        self.stored().at(self.now(), self.pace())
    }

    /// Returns the last committed state, without the changes that [`Self::state`] applies for the time since.
    pub(super) fn stored(&self) -> Arc<State> {
        Arc::clone(&self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Applies a change to the state as of now, and writes the result to disk. If the write fails, the state is
    /// unchanged.
    pub(super) async fn commit(&self, change: impl FnOnce(&mut State)) -> Result<Arc<State>, ApiError> {
        let _guard = self.commit_lock.lock().await;
        if self.closing.is_cancelled() {
            return Err(closed());
        }

        let stored = self.stored();
        let mut next = self.state();
        // `change` has not run yet, so a backup that is pending deletion only in `next` has expired since the last
        // commit. It is logged below, unless `change` restores it.
        let has_expired = |id: &&BackupId| next.is_pending_deletion(id) && !stored.is_pending_deletion(id);
        let expired: Vec<&BackupId> = stored.backups.keys().filter(has_expired).collect();
        change(&mut next);

        let next = Arc::new(next);
        let paths = self.paths.clone();
        let written = Arc::clone(&next);
        blocking(move || paths.save(&written).map_err(ApiError::internal)).await?;
        *self.state.lock().unwrap_or_else(PoisonError::into_inner) = Arc::clone(&next);

        for backup in expired.into_iter().filter(|id| next.is_pending_deletion(id)) {
            tracing::info!(%backup, "the backup has expired, and will be erased in 7 days");
        }
        Ok(next)
    }

    /// Stops all HSMs and unlocks the directory, even if other handles to the account remain. The caller holds the
    /// operation lock.
    pub(super) async fn close(&self) {
        self.closing.cancel();
        self.supervisor.stop_all().await;
        let _guard = self.commit_lock.lock().await;
        if let Err(error) = self.lock.unlock() {
            tracing::debug!(%error, "the account's lock is released when the program ends");
        }
    }

    /// Returns the time in microseconds since 1970.
    pub(super) fn now(&self) -> u64 {
        self.options.clock.now()
    }

    /// Returns how long each of the API's `_IN_PROGRESS` states lasts, in microseconds.
    pub(super) fn pace(&self) -> u64 {
        u64::try_from(self.options.pace.as_micros()).unwrap_or(u64::MAX)
    }
}

fn closed() -> ApiError {
    ApiError::internal("The service is shutting down.")
}

/// Runs disk or processor-bound work on the blocking thread pool.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    spawn_blocking(work).await.unwrap_or_else(|error| Err(ApiError::internal(error)))
}

impl State {
    /// Looks up a cluster in a region. Deleted clusters are not found.
    pub(super) fn cluster(&self, region: &Region, id: &ClusterId) -> Result<&Cluster, ApiError> {
        let found = self.clusters.get(id).filter(|cluster| cluster.region == *region);
        match found {
            Some(cluster) if cluster.phase != Phase::Deleted => Ok(cluster),
            Some(_) | None => {
                Err(ApiError::ResourceNotFound(format!("CloudHSM cluster {id} does not exist in {region}.")))
            }
        }
    }

    /// Looks up a backup in a region, including one that is pending deletion.
    pub(super) fn backup(&self, region: &Region, id: &BackupId) -> Result<&Backup, ApiError> {
        let found = self.backups.get(id).filter(|backup| backup.region == *region);
        found.ok_or_else(|| {
            ApiError::ResourceNotFound(format!("CloudHSM backup {id} does not exist in {region}."))
        })
    }
}

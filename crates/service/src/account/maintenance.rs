//! The work that an account does without a request: recovery when it is opened, and periodic maintenance. The
//! maintenance restarts HSMs, takes daily backups, and removes expired resources.
//!
//! A new HSM is *joining* for as long as `--pace` says: it stays in `CREATE_IN_PROGRESS`, and does not run yet.

use std::path::Path;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use tokio::time::sleep;

use super::cleanup::{erase_temporary_files, erased_ids, move_back_listed};
use super::core::{Core, blocking};
use super::state::{Cluster, DAY, Phase, State};
use crate::error::ApiError;
use crate::model::names::{ClusterId, HsmId};

/// How often maintenance runs.
const INTERVAL: Duration = Duration::from_secs(1);

impl Core {
    /// Repairs the state after a crash, and starts all HSMs. Any that fail to start are retried later.
    pub(super) async fn recover(&self) -> Result<(), ApiError> {
        move_back_listed(&self.paths, &self.stored());
        erase_temporary_files(&self.paths);

        let state = self
            .commit(|state| {
                self.drop_missing(state);
                self.complete_initializations(state);
            })
            .await?;
        self.remove_orphaned_files().await;
        self.forget_erased_ids().await?;
        self.start_down_hsms(&state).await;
        Ok(())
    }

    /// Forgets HSMs and backups whose files are missing.
    ///
    /// When writing the state file reports an error, the operation is undone and its new files are removed. The write
    /// may have reached the disk nevertheless, and the state then refers to those files.
    ///
    /// The files may also return, for example when a disk is mounted. Their IDs are therefore taken out of `used`, or
    /// else the cleanup would erase the files as those of deleted resources.
    fn drop_missing(&self, state: &mut State) {
        let mut keep_if_present = |id: &str, path: &Path| {
            let exists = exists_or_log(path);
            if !exists {
                state.used.remove(id);
            }
            exists
        };
        for (id, cluster) in &mut state.clusters {
            cluster.hsms.retain(|hsm, _| keep_if_present(hsm.as_str(), &self.paths.hsm(id, hsm)));
        }
        state.backups.retain(|id, _| keep_if_present(id.as_str(), &self.paths.backup(id)));
    }

    /// Runs maintenance until the account is closed.
    pub(super) async fn maintain(self: Arc<Self>) {
        let closing = self.closing.clone();
        while closing.run_until_cancelled(sleep(INTERVAL)).await.is_some() {
            let core = Arc::clone(&self);
            if let Err(error) = self.exclusively(async move { core.maintain_once().await }).await
                && !closing.is_cancelled()
            {
                tracing::warn!(%error, "the account's maintenance failed and will be retried");
            }
        }
    }

    async fn maintain_once(&self) -> Result<(), ApiError> {
        let mut state = self.state();
        self.start_down_hsms(&state).await;
        self.complete_initializations(&mut state);
        // Write the state file only if something differs from it: a resource has expired, or the line above has
        // completed an initialization. `commit` applies the expiries itself.
        if *self.stored() != state {
            self.commit(|state| self.complete_initializations(state)).await?;
        }
        self.remove_orphaned_files().await;
        self.back_up_daily(&state).await;
        self.forget_erased_ids().await
    }

    /// Takes the IDs of erased resources out of `used`. A user may put a copy of such a resource's files back, and the
    /// cleanup would erase that copy, too, if its ID were still there.
    async fn forget_erased_ids(&self) -> Result<(), ApiError> {
        let paths = self.paths.clone();
        let state = self.stored();
        let erased = blocking(move || Ok(erased_ids(&paths, &state))).await?;
        if !erased.is_empty() {
            self.commit(|state| state.used.retain(|id| !erased.contains(id))).await?;
        }
        Ok(())
    }

    /// Starts the HSMs that have just finished joining, without waiting for the next maintenance, so that a caller who
    /// reads `ACTIVE` can use them at once.
    pub(super) async fn start_joined_hsms(self: &Arc<Self>) -> Result<(), ApiError> {
        let state = self.stored();
        let mut hsms = state.clusters.values().flat_map(|cluster| &cluster.hsms);
        let is_due = |(id, hsm)| self.should_run(hsm) && !self.supervisor.was_started(id);
        if self.pace() == 0 || !hsms.any(is_due) {
            return Ok(());
        }
        let core = Arc::clone(self);
        self.exclusively(async move {
            core.start_down_hsms(&core.state()).await;
            Ok(())
        })
        .await
    }

    /// Starts every HSM that should be running and is not.
    async fn start_down_hsms(&self, state: &State) {
        for (id, cluster) in &state.clusters {
            let down: Vec<_> = cluster
                .hsms
                .iter()
                .filter(|(hsm_id, hsm)| self.should_run(hsm) && self.supervisor.down_reason(hsm_id).is_some())
                .map(|(hsm_id, _)| hsm_id)
                .collect();
            // An HSM that has not been started yet may have just finished joining. The HSMs' lists of the cluster's
            // members must include it before it starts.
            if down.iter().any(|hsm_id| !self.supervisor.was_started(hsm_id)) {
                self.update_members(id, state).await;
            }
            for hsm_id in down {
                self.restart(id, hsm_id).await;
            }
        }
    }

    /// Starts or restarts an HSM, unless it is still joining or has been deleted.
    pub(super) async fn restart(&self, cluster: &ClusterId, id: &HsmId) {
        let state = self.stored();
        let record = state.clusters.get(cluster).and_then(|cluster| cluster.hsms.get(id));
        if !record.is_some_and(|hsm| self.should_run(hsm)) {
            return;
        }
        let directory = self.paths.hsm(cluster, id);
        let earlier_reason = self.supervisor.down_reason(id);
        // A crashed HSM may still hold its store open.
        self.supervisor.stop(id).await;
        let started = self.supervisor.start(cluster, id, &directory).await;
        self.supervisor.start_replication(id);
        // The maintenance retries every second, so log a failure only when its reason changes.
        if let Err(reason) = started
            && earlier_reason != self.supervisor.down_reason(id)
        {
            tracing::error!(hsm_id = %id, reason, "the HSM failed to start and will be retried");
        }
    }

    /// Backs up each initialized or active cluster whose last backup, or else its creation, is more than a day ago. A
    /// failure is only logged, so that the other clusters still get their backups.
    async fn back_up_daily(&self, state: &State) {
        let now = self.now();
        let is_due = |(id, cluster): &(&ClusterId, &Cluster)| {
            let last = state.last_backup(id).map_or(cluster.created, |(_, backup)| backup.created);
            matches!(cluster.phase, Phase::Initialized | Phase::Active) && now > last.saturating_add(DAY)
        };

        let mut failures = self.daily_backup_failures.lock().await;
        let earlier_failures = std::mem::take(&mut *failures);
        for (id, cluster) in state.clusters.iter().filter(is_due) {
            match self.back_up_cluster(id, cluster).await {
                Ok(Some((backup, _))) => tracing::info!(cluster = %id, %backup, "daily backup"),
                Ok(None) => {}
                Err(error) => {
                    // The maintenance retries every second, so log a failure only when its reason changes.
                    let reason = error.to_string();
                    if earlier_failures.get(id) != Some(&reason) {
                        tracing::error!(cluster = %id, reason, "the daily backup failed and will be retried");
                    }
                    failures.insert(id.clone(), reason);
                }
            }
        }
    }

    /// Erases or sets aside the files that the committed state does not refer to. The caller must hold the operation
    /// lock, or else the files of an operation that has not committed yet would be erased too.
    pub(super) async fn remove_orphaned_files(&self) {
        let cleanup = Arc::clone(&self.cleanup);
        let state = self.stored();
        let cleaned = blocking(move || {
            cleanup.lock().unwrap_or_else(PoisonError::into_inner).run(&state);
            Ok(())
        });
        if let Err(error) = cleaned.await {
            tracing::warn!(%error, "cannot remove the files of deleted resources");
        }
    }
}

fn exists_or_log(path: &Path) -> bool {
    let exists = path.exists();
    if !exists {
        tracing::error!(path = %path.display(), "is missing, so its resource is removed from the account");
    }
    exists
}

//! The API operations on backups, and the taking of backups, for which the API has no operation.
//!
//! A backup has a *record* in the account's state (`state::Backup`), and *contents* in a file (`Backup`).

use std::path::Path;
use std::sync::Arc;

use super::backup_files::copy_backup;
use super::core::{Core, blocking};
use super::messages::{ensure_ready, name_of, unknown_filter};
use super::paging::{SortKey, page};
use super::state::{self, Cluster, CopyOrigin, NewBackup, Phase, RESTORE_PERIOD, State};
use super::tags::to_tags;
use super::view::partition;
use crate::error::ApiError;
use crate::model::backup::{
    BackupInput, BackupOutput, BackupState, CopyBackupToRegion, CopyBackupToRegionOutput, DescribeBackups,
    DescribeBackupsOutput, DestinationBackup, ModifyBackupAttributes,
};
use crate::model::bounds::Filters;
use crate::model::cluster::BackupRetentionPolicy;
use crate::model::names::{BackupId, ClusterId, HsmId, Region};
use crate::model::timestamp::Timestamp;
use hsmd::provisioning::backup::{Backup, BackupError, key_file};

/// Backs up the HSM in a directory. `snapshot` is its live state, if it is running.
pub(super) fn backup_of(directory: &Path, snapshot: Option<hsm::Hsm>) -> Result<Backup, BackupError> {
    snapshot.map_or_else(|| Backup::of(directory), |hsm| Backup::with(directory, hsm))
}

impl Core {
    /// Backs up an HSM, from its live state if it is running. Returns the backup's entry for the state, and its
    /// contents.
    ///
    /// This writes the backup's files, but the caller must commit the record. Otherwise the next cleanup removes the
    /// files, because the state does not refer to them.
    pub(super) async fn back_up(
        &self,
        state: &State,
        (cluster_id, cluster): (&ClusterId, &Cluster),
        hsm: &HsmId,
    ) -> Result<(NewBackup, Backup), ApiError> {
        let id: BackupId = self.generate_id(state, "backup-")?;
        let directory = self.paths.hsm(cluster_id, hsm);
        let path = self.paths.backup(&id);
        let snapshot = self.supervisor.snapshot(hsm).await;

        let result = blocking(move || {
            let backup = backup_of(&directory, snapshot).map_err(ApiError::internal)?;
            backup.write(&path, &key_file(&path)).map_err(ApiError::internal)?;
            if let Err(defect) = backup.verify() {
                tracing::error!(path = %path.display(), "this backup {}: {defect}", defect.consequence());
            }
            Ok(backup)
        });
        let backup = result.await?;

        if cluster.phase == Phase::Initialized && backup.hsm.is_activated() {
            // The cluster has been activated, by a change of its first user's password, but the account has not noticed
            // that yet. Record it now, because this HSM, which shows the activation, may be about to be deleted.
            self.activate(cluster_id).await;
        }

        let record = state::Backup {
            region: cluster.region.clone(),
            cluster: cluster_id.clone(),
            family: cluster.family.clone(),
            created: self.now(),
            copy: None,
            never_expires: false,
            gone_at: None,
            tags: cluster.tags.clone(),
            hsm_type: cluster.hsm_type.clone(),
            mode: cluster.mode,
            policy: None,
        };
        Ok(((id, record), backup))
    }

    /// Backs up a cluster from its best HSM, and commits the backup's record. Returns the
    /// backup's ID and contents, or `None` if the cluster has no HSM.
    pub(super) async fn back_up_cluster(
        &self,
        id: &ClusterId,
        cluster: &Cluster,
    ) -> Result<Option<(BackupId, Backup)>, ApiError> {
        let Some(hsm) = self.source_of_backup(id, cluster).await else { return Ok(None) };
        let ((backup_id, record), contents) = self.back_up(&self.state(), (id, cluster), &hsm).await?;
        self.commit(|state| state.add_backup(Some((backup_id.clone(), record)))).await?;
        Ok(Some((backup_id, contents)))
    }

    pub(super) async fn back_up_on_demand(self: Arc<Self>, id: ClusterId) -> Result<BackupId, ApiError> {
        let state = self.state();
        let found = state.clusters.get(&id).filter(|cluster| cluster.phase != Phase::Deleted);
        let not_found = || ApiError::ResourceNotFound(format!("CloudHSM cluster {id} does not exist."));
        let cluster = found.ok_or_else(not_found)?;
        self.ensure_idle(&id, cluster)?;
        if cluster.phase == Phase::Uninitialized {
            return Err(ApiError::InvalidRequest(format!("Cluster {id} is not initialized.")));
        }
        let Some((backup_id, contents)) = self.back_up_cluster(&id, cluster).await? else {
            let reason =
                format!("Cluster {id} has no HSM; the backup of its last one is in DescribeBackups.");
            return Err(ApiError::InvalidRequest(reason));
        };

        blocking(move || match contents.verify() {
            Ok(()) => Ok(backup_id),
            Err(defect) => Err(ApiError::Service(format!(
                "Backup {backup_id} was taken, but {}: {defect}.",
                defect.consequence()
            ))),
        })
        .await
    }

    pub(super) async fn copy_backup_to_region(
        self: Arc<Self>,
        region: Region,
        input: CopyBackupToRegion,
    ) -> Result<CopyBackupToRegionOutput, ApiError> {
        let state = self.state();
        let now = self.now();
        let source = state.backup(&region, &input.backup_id)?;
        ensure_ready(&input.backup_id, source.state(self.moment()))?;
        if input.destination_region == region {
            return Err(ApiError::InvalidRequest(format!("The backup is in {region} already.")));
        }
        if partition(&input.destination_region) != partition(&region) {
            let reason = format!("{} is in another partition than {region}.", input.destination_region);
            return Err(ApiError::InvalidRequest(reason));
        }
        let tags = to_tags(input.tag_list)?.unwrap_or_else(|| source.tags.clone());

        let id: BackupId = self.generate_id(&state, "backup-")?;
        let from = self.paths.backup(&input.backup_id);
        let to = self.paths.backup(&id);
        blocking(move || copy_backup(&from, &to)).await?;

        let copy = CopyOrigin { at: now, region: region.clone(), backup: input.backup_id.clone() };
        let backup = state::Backup {
            region: input.destination_region,
            copy: Some(copy),
            never_expires: false,
            gone_at: None,
            tags,
            policy: None,
            ..source.clone()
        };
        self.commit(|state| state.add_backup(Some((id, backup)))).await?;

        let destination_backup = DestinationBackup {
            create_timestamp: Timestamp(source.created),
            source_region: source.region.clone(),
            source_backup: input.backup_id,
            source_cluster: source.cluster.clone(),
        };
        Ok(CopyBackupToRegionOutput { destination_backup })
    }

    pub(super) async fn describe_backups(
        &self,
        region: &Region,
        input: DescribeBackups,
    ) -> Result<DescribeBackupsOutput, ApiError> {
        let state = self.state();
        let moment = self.moment();
        // `Shared` asks for the backups that other accounts have shared with this one, and there are no other accounts.
        let is_listed = |backup: &&state::Backup| backup.region == *region && input.shared != Some(true);
        let mut found: Vec<_> = state.backups.iter().filter(|(_, backup)| is_listed(backup)).collect();

        for (field, values) in input.filters.iter().flat_map(Filters::iter) {
            let is_in_values = |text: &str| values.iter().any(|value| value == text);
            let is_wanted: &dyn Fn(&(&BackupId, &state::Backup)) -> bool = match field {
                "backupIds" => &|(id, _)| is_in_values(id.as_str()),
                "sourceBackupIds" => {
                    &|(_, backup)| backup.copy.as_ref().is_some_and(|copy| is_in_values(copy.backup.as_str()))
                }
                "clusterIds" => &|(_, backup)| is_in_values(backup.cluster.as_str()),
                "states" => &|(_, backup)| is_in_values(&name_of(&backup.state(moment))),
                "neverExpires" => &|(_, backup)| {
                    // Case is ignored, because Python clients send `True` instead of `true`.
                    let never_expires = backup.never_expires.to_string();
                    values.iter().any(|value| value.eq_ignore_ascii_case(&never_expires))
                },
                _ => {
                    let known = "backupIds, sourceBackupIds, clusterIds, states, neverExpires";
                    return Err(unknown_filter(field, known));
                }
            };
            found.retain(is_wanted);
        }

        let sort_key = match input.sort_ascending {
            Some(true) => SortKey::oldest_first,
            Some(false) | None => SortKey::newest_first,
        };
        let found = found.into_iter().map(|(id, backup)| (sort_key(backup.created, id), (id, backup)));
        let (listed, next_token) = page(found.collect(), input.next_token.as_ref(), input.max_results)?;
        let backups = listed.into_iter().map(|(id, backup)| backup.describe(id, moment)).collect();
        Ok(DescribeBackupsOutput { backups, next_token })
    }

    /// Marks a backup as pending deletion. The backup can be restored until `gone_at`, when it is erased.
    pub(super) async fn delete_backup(
        self: Arc<Self>,
        region: Region,
        input: BackupInput,
    ) -> Result<BackupOutput, ApiError> {
        let gone_at = self.now().saturating_add(RESTORE_PERIOD);
        ensure_ready(&input.backup_id, self.backup_state(&region, &input.backup_id)?)?;
        self.update_backup(&region, &input.backup_id, |backup| backup.gone_at = Some(gone_at)).await
    }

    /// Cancels the pending deletion of a backup. Despite the operation's name, no HSM is restored.
    pub(super) async fn restore_backup(
        self: Arc<Self>,
        region: Region,
        input: BackupInput,
    ) -> Result<BackupOutput, ApiError> {
        let id = input.backup_id;
        match self.backup_state(&region, &id)? {
            BackupState::PendingDeletion => {
                self.update_backup(&region, &id, |backup| backup.gone_at = None).await
            }
            state @ (BackupState::Ready | BackupState::CreateInProgress | BackupState::Deleted) => {
                let reason = format!("Backup {id} is in state {}, not PENDING_DELETION.", name_of(&state));
                Err(ApiError::InvalidRequest(reason))
            }
        }
    }

    pub(super) async fn modify_backup_attributes(
        self: Arc<Self>,
        region: Region,
        input: ModifyBackupAttributes,
    ) -> Result<BackupOutput, ApiError> {
        ensure_ready(&input.backup_id, self.backup_state(&region, &input.backup_id)?)?;
        let never_expires = input.never_expires;
        self.update_backup(&region, &input.backup_id, |backup| backup.never_expires = never_expires).await
    }

    pub(super) fn backup_state(&self, region: &Region, id: &BackupId) -> Result<BackupState, ApiError> {
        Ok(self.state().backup(region, id)?.state(self.moment()))
    }

    /// Commits a change to a backup's record, and returns the backup's new description.
    async fn update_backup(
        &self,
        region: &Region,
        id: &BackupId,
        change: impl FnOnce(&mut state::Backup),
    ) -> Result<BackupOutput, ApiError> {
        let state = self
            .commit(|state| {
                if let Some(backup) = state.backups.get_mut(id) {
                    change(backup);
                }
            })
            .await?;
        Ok(BackupOutput { backup: state.backup(region, id)?.describe(id, self.moment()) })
    }
}

/// Returns the retention period in days, if the request specifies one.
pub(super) fn requested_retention(policy: Option<&BackupRetentionPolicy>) -> Result<Option<u16>, ApiError> {
    let Some(policy) = policy else { return Ok(None) };
    let days = policy.value.as_ref().and_then(|value| value.as_str().parse().ok());
    match days.filter(|days| (7..=379).contains(days)) {
        Some(days) => Ok(Some(days)),
        None => Err(ApiError::invalid("BackupRetentionPolicy: Value must be between 7 and 379 days.")),
    }
}

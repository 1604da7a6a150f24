//! The API operations on backups, and the backups that the account takes automatically.

use std::sync::Arc;

use super::backup_files::BackupFiles;
use super::core::{Core, blocking};
use super::ids::generate_id;
use super::messages::{ensure_ready, name_of, unknown_filter};
use super::paging::{SortKey, page};
use super::state::{self, Cluster, CopyOrigin, Phase, RESTORE_PERIOD, State};
use super::tags::to_tags;
use super::view::partition;
use crate::error::ApiError;
use crate::model::backup::{
    BackupInput, BackupOutput, BackupState, CopyBackupToRegion, CopyBackupToRegionOutput, DescribeBackups,
    DescribeBackupsOutput, DestinationBackup, ModifyBackupAttributes,
};
use crate::model::bounds::{Filters, UpTo};
use crate::model::cluster::BackupRetentionPolicy;
use crate::model::names::{BackupId, ClusterId, HsmId, Region};
use crate::model::timestamp::Timestamp;
use hsmd::provisioning::backup::{Backup, key_file};

impl Core {
    /// Backs up an HSM, from its live state if it is running. The caller must commit the returned record: otherwise the
    /// file is removed as an orphan.
    pub(super) async fn back_up(
        &self,
        state: &State,
        (cluster_id, cluster): (&ClusterId, &Cluster),
        hsm: &HsmId,
    ) -> Result<(BackupId, state::Backup, Backup), ApiError> {
        let id: BackupId = generate_id(state, "backup-")?;
        let directory = self.paths.hsm(cluster_id, hsm);
        let path = self.paths.backup(&id);
        let running = self.supervisor.snapshot(hsm).await;

        let result = blocking(move || {
            let result = match running {
                Some(hsm) => Backup::with(&directory, hsm),
                None => Backup::of(&directory),
            };
            let backup = result.map_err(ApiError::internal)?;
            backup.write(&path, &key_file(&path)).map_err(ApiError::internal)?;
            Ok(backup)
        });
        let backup = result.await?;

        if cluster.phase == Phase::Initialized && backup.hsm.is_activated() {
            // The activation may have gone unnoticed so far, and this HSM may be about to be deleted.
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
        Ok((id, record, backup))
    }

    /// Backs up the most recently managed HSM. Returns `None` if the cluster has no HSM.
    pub(super) async fn back_up_newest(
        &self,
        id: &ClusterId,
        cluster: &Cluster,
    ) -> Result<Option<BackupId>, ApiError> {
        let Some(hsm) = self.newest(id, cluster).await else { return Ok(None) };
        let (backup_id, record, _) = self.back_up(&self.state(), (id, cluster), &hsm).await?;
        self.commit(|state| state.add_backup(Some((backup_id.clone(), record)))).await?;
        Ok(Some(backup_id))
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
        let result = self.back_up_newest(&id, cluster).await?;
        result.ok_or_else(|| {
            let reason =
                format!("Cluster {id} has no HSM; the backup of its last one is in DescribeBackups.");
            ApiError::InvalidRequest(reason)
        })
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

        let id: BackupId = generate_id(&state, "backup-")?;
        let from = self.paths.backup(&input.backup_id);
        let to = self.paths.backup(&id);
        blocking(move || BackupFiles::read(&from)?.write(&to)).await?;

        let copy = CopyOrigin { at: now, region: region.clone(), backup: input.backup_id.clone() };
        let never_expires = false;
        let gone_at = None;
        let policy = None;
        let region = input.destination_region;
        let backup = state::Backup {
            region,
            copy: Some(copy),
            never_expires,
            gone_at,
            tags,
            policy,
            ..source.clone()
        };
        self.commit(|state| {
            state.used.insert(id.to_string());
            state.backups.insert(id, backup);
        })
        .await?;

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
        let is_listed = |backup: &&state::Backup| backup.region == *region && input.shared != Some(true);
        let mut found: Vec<_> = state.backups.iter().filter(|(_, backup)| is_listed(backup)).collect();

        for (field, values) in input.filters.iter().flat_map(Filters::iter) {
            let is_any = |text: &str| values.iter().any(|value| value == text);
            let is_wanted: &dyn Fn(&(&BackupId, &state::Backup)) -> bool = match field {
                "backupIds" => &|(id, _)| is_any(id.as_str()),
                "sourceBackupIds" => {
                    &|(_, backup)| backup.copy.as_ref().is_some_and(|copy| is_any(copy.backup.as_str()))
                }
                "clusterIds" => &|(_, backup)| is_any(backup.cluster.as_str()),
                "states" => &|(_, backup)| is_any(&name_of(&backup.state(moment))),
                "neverExpires" => &|(_, backup)| {
                    // Python clients send `True`.
                    let listed = backup.never_expires.to_string();
                    values.iter().any(|value| value.eq_ignore_ascii_case(&listed))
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
        let (listed, next_token) =
            page(found.collect(), input.next_token.as_ref(), input.max_results.map_or(50, UpTo::get))?;
        let backups = listed.into_iter().map(|(id, backup)| backup.describe(id, moment)).collect();
        Ok(DescribeBackupsOutput { backups, next_token })
    }

    pub(super) async fn delete_backup(
        self: Arc<Self>,
        region: Region,
        input: BackupInput,
    ) -> Result<BackupOutput, ApiError> {
        let gone_at = self.now().saturating_add(RESTORE_PERIOD);
        ensure_ready(&input.backup_id, self.backup_state(&region, &input.backup_id)?)?;
        self.set_backup(&region, &input.backup_id, |backup| backup.gone_at = Some(gone_at)).await
    }

    pub(super) async fn restore_backup(
        self: Arc<Self>,
        region: Region,
        input: BackupInput,
    ) -> Result<BackupOutput, ApiError> {
        let id = input.backup_id;
        match self.backup_state(&region, &id)? {
            BackupState::PendingDeletion => {
                self.set_backup(&region, &id, |backup| backup.gone_at = None).await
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
        self.set_backup(&region, &input.backup_id, |backup| backup.never_expires = never_expires).await
    }

    fn backup_state(&self, region: &Region, id: &BackupId) -> Result<BackupState, ApiError> {
        Ok(self.state().backup(region, id)?.state(self.moment()))
    }

    async fn set_backup(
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
pub(super) fn retention(policy: Option<&BackupRetentionPolicy>) -> Result<Option<u16>, ApiError> {
    let Some(policy) = policy else { return Ok(None) };
    let days = policy.value.as_ref().and_then(|value| value.as_str().parse().ok());
    match days.filter(|days| (7..=379).contains(days)) {
        Some(days) => Ok(Some(days)),
        None => Err(ApiError::invalid("BackupRetentionPolicy: Value must be between 7 and 379 days.")),
    }
}

//! HSM types, such as hsm1.medium, and the modes `FIPS` and `NON_FIPS`. This module checks which are valid for a new
//! cluster, and implements `ModifyCluster`, which changes a cluster's type or rolls that change back, and sets the
//! retention period of its backups.

use std::sync::Arc;

use super::backup_files::{copy_backup, read_backup};
use super::backups::requested_retention;
use super::core::{Core, blocking};
use super::hsms::NewHsm;
use super::messages::name_of;
use super::state::{Backup, Cluster, DAY, Hsm, Phase, Rollback, State, Step};
use crate::error::ApiError;
use crate::model::cluster::{ClusterMode, ClusterOutput, ModifyCluster};
use crate::model::names::{ClusterId, HsmId, HsmType, Region};
use hsmd::provisioning::backup::Backup as Content;
use hsmd::provisioning::member;
use protocol::ClusterType;

/// The HSM types in AWS's user guide.
const HSM1: &str = "hsm1.medium";
const HSM2M: &str = "hsm2m.medium";

/// The most HSMs that a cluster may have when its type is changed. AWS replaces the HSMs one by one, so it needs room
/// for one more within its limit of 28.
const MAX_HSMS_TO_MODIFY: usize = 27;

/// The arguments of a type change.
struct TypeChange<'a> {
    state: &'a State,
    id: &'a ClusterId,
    cluster: &'a Cluster,
    wanted: HsmType,
    retention_days: u16,
}

impl Core {
    pub(super) async fn modify_cluster(
        self: Arc<Self>,
        region: Region,
        input: ModifyCluster,
    ) -> Result<ClusterOutput, ApiError> {
        self.notice_activations(&region).await;
        let state = self.state();
        let id = input.cluster_id;
        let cluster = state.cluster(&region, &id)?;
        let days = requested_retention(input.backup_retention_policy.as_ref())?;
        if days.is_none() && input.hsm_type.is_none() {
            return Err(ApiError::invalid("Specify HsmType or BackupRetentionPolicy."));
        }
        self.ensure_idle(&id, cluster)?;

        let retention_days = days.unwrap_or(cluster.retention_days);
        // If the type stays the same, only the retention period changes.
        let Some(wanted) = input.hsm_type.filter(|wanted| *wanted != cluster.hsm_type) else {
            let changed = self.commit(|state| {
                if let Some(cluster) = state.clusters.get_mut(&id) {
                    cluster.retention_days = retention_days;
                }
            });
            // No transition begins, so the response shows the cluster's present state.
            let state = changed.await?;
            let cluster = self.describe_cluster(&id, state.cluster(&region, &id)?, self.moment())?;
            return Ok(ClusterOutput { cluster });
        };

        let step = type_change_step(&id, cluster, &wanted, self.now())?;
        let change = TypeChange { state: &state, id: &id, cluster, wanted, retention_days };
        let state = match step {
            Step::RollBack => self.roll_back(change).await?,
            _ => self.change_type(change).await?,
        };
        self.cluster_output(&state, &id)
    }

    /// Changes the type, after taking the backup that a rollback would restore.
    async fn change_type(&self, change: TypeChange<'_>) -> Result<Arc<State>, ApiError> {
        let TypeChange { state, id, cluster, wanted, retention_days } = change;
        // A cluster without HSMs cannot be backed up. Its users and keys are in its seed, which is the backup from
        // which its next HSM would be restored.
        let (source, backup) = match self.source_of_backup(id, cluster).await {
            Some(hsm) => {
                let ((backup_id, record), _) = self.back_up(state, (id, cluster), &hsm).await?;
                (self.paths.backup(&backup_id), Some((backup_id, record)))
            }
            None => (self.paths.seed(id), None),
        };
        let rollback_backup = self.paths.before_type_change(id);
        blocking(move || copy_backup(&source, &rollback_backup)).await?;
        let now = self.now();
        let rollback = Rollback { hsm_type: cluster.hsm_type.clone(), until: now.saturating_add(DAY) };
        self.commit(|state| {
            state.add_backup(backup);
            if let Some(cluster) = state.clusters.get_mut(id) {
                cluster.hsm_type = wanted;
                cluster.step = (Step::Modify, now);
                cluster.rollback = Some(rollback);
                cluster.retention_days = retention_days;
            }
        })
        .await
    }

    /// Replaces all HSMs with new ones that are restored from the backup taken before the type change.
    ///
    /// As at AWS, the cluster loses the changes to users and keys that were made since the type change. They remain
    /// only in a last backup, which this function takes first.
    async fn roll_back(&self, change: TypeChange<'_>) -> Result<Arc<State>, ApiError> {
        let TypeChange { state, id, cluster, wanted, retention_days } = change;
        let rollback_backup = self.paths.before_type_change(id);
        let Some(hsm_to_back_up) = self.source_of_backup(id, cluster).await else {
            let reason = format!("Cluster {id} has no HSM to restore: create one with CreateHsm first.");
            return Err(ApiError::InvalidRequest(reason));
        };
        let content = blocking(move || read_backup(&rollback_backup)).await?;
        let replacements = self.replacements(state, cluster)?;
        let replaced: Vec<&HsmId> =
            cluster.hsms.iter().filter(|(_, hsm)| hsm.deleted.is_none()).map(|(id, _)| id).collect();

        // Stop the HSMs first, so that the backup contains every change that they acknowledged.
        for hsm_id in &replaced {
            self.supervisor.stop(hsm_id).await;
        }

        // The block catches the errors of these steps, because HSMs must be started again whatever the outcome.
        let done = async {
            let (backup, _) = self.back_up(state, (id, cluster), &hsm_to_back_up).await?;
            self.restore(id, &replacements, content).await?;
            let now = self.now();
            self.commit(|state| {
                state.add_backup(Some(backup));
                for hsm in &replacements {
                    state.used.insert(hsm.id.to_string());
                    state.nodes.insert(cluster.family.clone(), hsm.record.node_id.saturating_add(1));
                }
                if let Some(cluster) = state.clusters.get_mut(id) {
                    cluster.hsms.retain(|_, hsm| hsm.deleted.is_some());
                    let new = replacements.iter().map(|hsm| (hsm.id.clone(), hsm.record.clone()));
                    cluster.hsms.extend(new);
                    cluster.hsm_type = wanted;
                    cluster.step = (Step::RollBack, now);
                    cluster.rollback = None;
                    cluster.retention_days = retention_days;
                }
            })
            .await
        };
        let done = done.await;

        // Start the new HSMs if the commit succeeded, and the old ones otherwise.
        let new_ids = replacements.iter().map(|hsm| &hsm.id);
        let to_start: Vec<&HsmId> = if done.is_ok() { new_ids.collect() } else { replaced };
        for hsm_id in to_start {
            self.restart(id, hsm_id).await;
        }
        self.remove_orphaned_files().await;
        let state = done?;
        self.update_members(id, &state).await;
        Ok(state)
    }

    /// Plans a replacement for each HSM that has not been deleted, in creation order. Each replacement takes over that
    /// HSM's address, and gets a node ID that no HSM of the cluster, or of a cluster that shares its origin, has had.
    fn replacements(&self, state: &State, cluster: &Cluster) -> Result<Vec<NewHsm>, ApiError> {
        let next_node_id = state.nodes.get(&cluster.family).copied().unwrap_or_default();
        let alive = cluster.hsms_in_creation_order().into_iter().filter(|(_, hsm)| hsm.deleted.is_none());
        let replacements = alive.zip(next_node_id..).map(|((_, hsm), node_id)| {
            let (id, identity) = self.generate_hsm_id(state, node_id)?;
            Ok(NewHsm { id, identity, record: Hsm { node_id, created: self.now(), ..hsm.clone() } })
        });
        replacements.collect()
    }

    /// Creates the directory of each replacement, with the users and keys in `content`.
    async fn restore(&self, id: &ClusterId, hsms: &[NewHsm], content: Content) -> Result<(), ApiError> {
        let members: Vec<_> =
            hsms.iter().map(|hsm| self.member(hsm.record.node_id, hsm.record.address)).collect();
        let directories: Vec<_> =
            hsms.iter().map(|hsm| (self.paths.hsm(id, &hsm.id), hsm.identity.clone())).collect();
        blocking(move || {
            directories.iter().try_for_each(|(directory, identity)| {
                member::joining(directory, identity, &members, &content).map_err(ApiError::internal)
            })
        })
        .await
    }
}

/// Decides whether a requested type is an upgrade or a rollback. An upgrade can be rolled back for one day.
fn type_change_step(id: &ClusterId, cluster: &Cluster, wanted: &HsmType, now: u64) -> Result<Step, ApiError> {
    let can_roll_back = |old: &Rollback| old.hsm_type == *wanted && now < old.until;
    let step = match (cluster.hsm_type.as_str(), wanted.as_str()) {
        _ if cluster.rollback.as_ref().is_some_and(can_roll_back) => Step::RollBack,
        (HSM1, HSM2M) => Step::Modify,
        (from, to) => {
            return Err(ApiError::InvalidRequest(format!("HsmType {from} cannot be changed to {to}.")));
        }
    };
    if cluster.phase != Phase::Active {
        let reason =
            format!("Cluster {id} is not ACTIVE yet: only an active cluster can change its HsmType.");
        return Err(ApiError::InvalidRequest(reason));
    }
    if step == Step::Modify && cluster.hsms.len() > MAX_HSMS_TO_MODIFY {
        let reason =
            format!("Cluster {id} can change its HsmType only with at most {MAX_HSMS_TO_MODIFY} HSMs.");
        return Err(ApiError::InvalidRequest(reason));
    }
    Ok(step)
}

/// Validates the type and mode of a new cluster, and returns its mode. `source` is the backup that the cluster is
/// restored from, if any, and its mode is the default.
pub(super) fn validated_mode(
    hsm_type: &HsmType,
    wanted: Option<ClusterMode>,
    source: Option<&Backup>,
) -> Result<ClusterMode, ApiError> {
    let name = hsm_type.as_str();
    if name != HSM1 && name != HSM2M {
        return Err(ApiError::InvalidRequest(format!("HsmType {hsm_type} is not one of {HSM1}, {HSM2M}.")));
    }

    let mode = match wanted.or(source.map(|backup| backup.mode)) {
        Some(mode) => mode,
        None if name == HSM1 => ClusterMode::Fips,
        None => {
            let reason = "Mode is a required argument for this hsm type.";
            return Err(ApiError::InvalidRequest(reason.to_owned()));
        }
    };
    if name == HSM1 && mode == ClusterMode::NonFips {
        return Err(ApiError::InvalidRequest(format!("HsmType {HSM1} has mode FIPS only.")));
    }

    let Some(backup) = source else { return Ok(mode) };
    if backup.mode != mode {
        let reason = format!("The backup is of a cluster in mode {}.", name_of(&backup.mode));
        return Err(ApiError::InvalidRequest(reason));
    }
    // A backup of hsm1.medium can be restored to hsm2m.medium, but not the other way around.
    if backup.hsm_type != *hsm_type && name != HSM2M {
        let reason = format!("A backup of {} cannot be restored to {hsm_type}.", backup.hsm_type);
        return Err(ApiError::InvalidRequest(reason));
    }
    Ok(mode)
}

/// Returns the cluster type, that is, the combination of HSM type and mode, whose restrictions the HSMs of a new
/// cluster enforce. A cluster that is created as hsm1.medium enforces none.
pub(super) fn enforced_type(hsm_type: &HsmType, mode: ClusterMode) -> Option<ClusterType> {
    (hsm_type.as_str() == HSM2M).then_some(match mode {
        ClusterMode::Fips => ClusterType::Hsm2mFips,
        ClusterMode::NonFips => ClusterType::Hsm2mNonFips,
    })
}

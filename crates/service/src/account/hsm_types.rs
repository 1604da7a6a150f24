//! HSM types and modes: which are valid for a cluster, and how `ModifyCluster` changes the type or rolls it back.

use std::sync::Arc;

use super::backup_files::{BackupFiles, read_backup};
use super::backups::retention;
use super::core::{Core, blocking};
use super::ids::generate_hsm_id;
use super::messages::name_of;
use super::state::{Backup, Cluster, DAY, Hsm, Phase, Rollback, State, Step};
use crate::error::ApiError;
use crate::model::cluster::{ClusterMode, ClusterOutput, ModifyCluster};
use crate::model::names::{ClusterId, HsmId, HsmType, Region};
use hsm::Identity;
use hsmd::provisioning::backup::Backup as Content;
use hsmd::provisioning::member;
use protocol::ClusterType;

/// The HSM types in AWS's user guide.
const HSM1: &str = "hsm1.medium";
const HSM2M: &str = "hsm2m.medium";

/// AWS replaces the HSMs one by one during a type change, so it requires one of the 28 places to be free.
const MAX_HSMS_TO_MODIFY: usize = 27;

/// A new HSM that takes over the address of an existing one.
struct Replacement {
    id: HsmId,
    identity: Identity,
    record: Hsm,
}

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
        let days = retention(input.backup_retention_policy.as_ref())?;
        if days.is_none() && input.hsm_type.is_none() {
            return Err(ApiError::invalid("Specify HsmType or BackupRetentionPolicy."));
        }
        self.ensure_idle(&id, cluster)?;

        let retention_days = days.unwrap_or(cluster.retention_days);
        let Some(wanted) = input.hsm_type.filter(|wanted| *wanted != cluster.hsm_type) else {
            let changed = self.commit(|state| {
                if let Some(cluster) = state.clusters.get_mut(&id) {
                    cluster.retention_days = retention_days;
                }
            });
            return self.cluster_output(&*changed.await?, &id);
        };

        let step = step_to(&id, cluster, &wanted, self.now())?;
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
        let (kept, backup) = match self.newest(id, cluster).await {
            Some(hsm) => {
                let (backup_id, record, _) = self.back_up(state, (id, cluster), &hsm).await?;
                (self.paths.backup(&backup_id), Some((backup_id, record)))
            }
            None => (self.paths.seed(id), None),
        };
        let before = self.paths.before_type_change(id);
        blocking(move || BackupFiles::read(&kept)?.write(&before)).await?;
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

    /// Replaces all HSMs with ones restored from the backup taken before the type change. As at AWS, later changes are
    /// lost from the cluster and remain only in its newest backup.
    async fn roll_back(&self, change: TypeChange<'_>) -> Result<Arc<State>, ApiError> {
        let TypeChange { state, id, cluster, wanted, retention_days } = change;
        let before = self.paths.before_type_change(id);
        let Some(newest) = self.newest(id, cluster).await else {
            let reason = format!("Cluster {id} has no HSM to restore: create one with CreateHsm first.");
            return Err(ApiError::InvalidRequest(reason));
        };
        let content = blocking(move || read_backup(&before)).await?;
        let replacements = self.replacements(state, cluster)?;
        let replaced: Vec<&HsmId> =
            cluster.hsms.iter().filter(|(_, hsm)| hsm.deleted.is_none()).map(|(id, _)| id).collect();

        // Stop the HSMs first, so that the backup contains every change that they acknowledged.
        for hsm_id in &replaced {
            self.supervisor.stop(hsm_id).await;
        }

        let done = async {
            let (backup_id, record, _) = self.back_up(state, (id, cluster), &newest).await?;
            self.restore(id, &replacements, content).await?;
            let now = self.now();
            self.commit(|state| {
                state.add_backup(Some((backup_id, record)));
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
        self.clean().await;
        let state = done?;
        self.update_members(id, &state).await;
        Ok(state)
    }

    /// Plans a replacement for each live HSM, in creation order.
    fn replacements(&self, state: &State, cluster: &Cluster) -> Result<Vec<Replacement>, ApiError> {
        let first = state.nodes.get(&cluster.family).copied().unwrap_or_default();
        let alive = cluster.in_order().into_iter().filter(|(_, hsm)| hsm.deleted.is_none());
        let replacements = alive.zip(first..).map(|((_, hsm), node_id)| {
            let (id, identity) = generate_hsm_id(state, node_id)?;
            Ok(Replacement { id, identity, record: Hsm { node_id, created: self.now(), ..hsm.clone() } })
        });
        replacements.collect()
    }

    async fn restore(&self, id: &ClusterId, hsms: &[Replacement], content: Content) -> Result<(), ApiError> {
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
fn step_to(id: &ClusterId, cluster: &Cluster, wanted: &HsmType, now: u64) -> Result<Step, ApiError> {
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

/// Validates the type and mode of a new cluster, and returns its mode.
pub(super) fn mode(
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
    if backup.hsm_type != *hsm_type && name != HSM2M {
        let reason = format!("A backup of {} cannot be restored to {hsm_type}.", backup.hsm_type);
        return Err(ApiError::InvalidRequest(reason));
    }
    Ok(mode)
}

/// Returns the cluster type whose restrictions the HSMs of a new cluster enforce.
pub(super) fn enforced(hsm_type: &HsmType, mode: ClusterMode) -> Option<ClusterType> {
    (hsm_type.as_str() == HSM2M).then_some(match mode {
        ClusterMode::Fips => ClusterType::Hsm2mFips,
        ClusterMode::NonFips => ClusterType::Hsm2mNonFips,
    })
}

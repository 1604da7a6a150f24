//! The types of HSMs: which ones a cluster can have, and how it changes from one to another, and back.

use std::sync::Arc;

use super::backup_files::{Copies, read_backup};
use super::backups::retention;
use super::core::{Core, blocking};
use super::ids::fresh_hsm;
use super::state::{Backup, Cluster, DAY, Hsm, Phase, Rollback, State, Step};
use super::wording::name_of;
use crate::failure::Failure;
use crate::model::cluster::{ClusterMode, ClusterOutput, ModifyCluster};
use crate::model::names::{ClusterId, HsmId, HsmType, Region};
use hsm::Identity;
use hsmd::provisioning::backup::Backup as Content;
use hsmd::provisioning::member;
use protocol::ClusterType;

/// The types of HSM that the guide knows.
const OLD: &str = "hsm1.medium";
const NEW: &str = "hsm2m.medium";

/// An HSM in the place of another.
struct Replacement {
    id: HsmId,
    identity: Identity,
    record: Hsm,
}

/// The parts of a call that changes a type.
struct Change<'a> {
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
    ) -> Result<ClusterOutput, Failure> {
        self.notice_activations(&region).await;
        let (state, id) = (self.state(), input.cluster_id);
        let cluster = state.cluster(&region, &id)?;
        let days = retention(input.backup_retention_policy.as_ref())?;
        if days.is_none() && input.hsm_type.is_none() {
            return Err(Failure::invalid("Specify HsmType or BackupRetentionPolicy."));
        }
        self.must_be_still(&id, cluster)?;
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
        let change = Change { state: &state, id: &id, cluster, wanted, retention_days };
        let state = match step {
            Step::RollBack => self.roll_back(change).await?,
            _ => self.change_type(change).await?,
        };
        self.cluster_output(&state, &id)
    }

    /// Keeps a backup first, which is what a rollback gives back.
    async fn change_type(&self, change: Change<'_>) -> Result<Arc<State>, Failure> {
        let Change { state, id, cluster, wanted, retention_days } = change;
        let (kept, backup) = match self.newest(id, cluster).await {
            Some(hsm) => {
                let (backup_id, record, _) = self.back_up(state, (id, cluster), &hsm).await?;
                (self.places.backup(&backup_id), Some((backup_id, record)))
            }
            None => (self.places.seed(id), None),
        };
        let before = self.places.before_type_change(id);
        blocking(move || Copies::of(&kept)?.write(&before)).await?;
        let now = self.now();
        let rollback = Rollback { hsm_type: cluster.hsm_type.clone(), until: now.saturating_add(DAY) };
        self.commit(|state| {
            state.add_backup(backup);
            if let Some(cluster) = state.clusters.get_mut(id) {
                (cluster.hsm_type, cluster.step) = (wanted, (Step::Modify, now));
                (cluster.rollback, cluster.retention_days) = (Some(rollback), retention_days);
            }
        })
        .await
    }

    /// Replaces all HSMs by ones from the backup that was made before the change of type. As at AWS, what was done since
    /// is gone from the cluster, and is found in its newest backup.
    async fn roll_back(&self, change: Change<'_>) -> Result<Arc<State>, Failure> {
        let Change { state, id, cluster, wanted, retention_days } = change;
        let before = self.places.before_type_change(id);
        let Some(newest) = self.newest(id, cluster).await else {
            let reason = format!("Cluster {id} has no HSM to restore: create one with CreateHsm first.");
            return Err(Failure::InvalidRequest(reason));
        };
        let content = blocking(move || read_backup(&before)).await?;
        let replacements = self.replacements(state, cluster)?;
        let replaced: Vec<&HsmId> =
            cluster.hsms.iter().filter(|(_, hsm)| hsm.deleted.is_none()).map(|(id, _)| id).collect();
        // Before the backup, which has to have all that they acknowledge.
        for hsm_id in &replaced {
            self.units.stop(hsm_id).await;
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
                    (cluster.hsm_type, cluster.step) = (wanted, (Step::RollBack, now));
                    (cluster.rollback, cluster.retention_days) = (None, retention_days);
                }
            })
            .await
        };
        let done = done.await;
        // Those of the cluster as it is now, whether or not that was changed.
        let now_there = replacements.iter().map(|hsm| &hsm.id);
        let to_start: Vec<&HsmId> = if done.is_ok() { now_there.collect() } else { replaced };
        for hsm_id in to_start {
            self.start_again(id, hsm_id).await;
        }
        self.clean().await;
        let state = done?;
        self.tell_members(id, &state).await;
        Ok(state)
    }

    /// Others in the same places, in the order in which those that they replace were made.
    fn replacements(&self, state: &State, cluster: &Cluster) -> Result<Vec<Replacement>, Failure> {
        let first = state.nodes.get(&cluster.family).copied().unwrap_or_default();
        let alive = cluster.in_order().into_iter().filter(|(_, hsm)| hsm.deleted.is_none());
        let replacements = alive.zip(first..).map(|((_, hsm), node_id)| {
            let (id, identity) = fresh_hsm(state, node_id)?;
            Ok(Replacement { id, identity, record: Hsm { node_id, created: self.now(), ..hsm.clone() } })
        });
        replacements.collect()
    }

    async fn restore(&self, id: &ClusterId, hsms: &[Replacement], content: Content) -> Result<(), Failure> {
        let members: Vec<_> =
            hsms.iter().map(|hsm| self.member(hsm.record.node_id, hsm.record.address)).collect();
        let folders: Vec<_> =
            hsms.iter().map(|hsm| (self.places.hsm(id, &hsm.id), hsm.identity.clone())).collect();
        blocking(move || {
            folders.iter().try_for_each(|(folder, identity)| {
                member::joining(folder, identity, &members, &content).map_err(Failure::internal)
            })
        })
        .await
    }
}

/// The old type becomes the new one; for a day that can be undone.
fn step_to(id: &ClusterId, cluster: &Cluster, wanted: &HsmType, now: u64) -> Result<Step, Failure> {
    let can_roll_back = |old: &Rollback| old.hsm_type == *wanted && now < old.until;
    let step = match (cluster.hsm_type.as_str(), wanted.as_str()) {
        _ if cluster.rollback.as_ref().is_some_and(can_roll_back) => Step::RollBack,
        (OLD, NEW) => Step::Modify,
        (from, to) => {
            return Err(Failure::InvalidRequest(format!("HsmType {from} cannot be changed to {to}.")));
        }
    };
    if cluster.phase != Phase::Active {
        let reason =
            format!("Cluster {id} is not ACTIVE yet: only an active cluster can change its HsmType.");
        return Err(Failure::InvalidRequest(reason));
    }
    Ok(step)
}

/// The mode of a new cluster.
pub(super) fn mode(
    hsm_type: &HsmType,
    wanted: Option<ClusterMode>,
    source: Option<&Backup>,
) -> Result<ClusterMode, Failure> {
    let of_type = hsm_type.as_str();
    if of_type != OLD && of_type != NEW {
        return Err(Failure::InvalidRequest(format!("HsmType {hsm_type} is not one of {OLD}, {NEW}.")));
    }
    let mode = match wanted.or(source.map(|backup| backup.mode)) {
        Some(mode) => mode,
        None if of_type == OLD => ClusterMode::Fips,
        None => {
            let reason = "Mode is a required argument for this hsm type.";
            return Err(Failure::InvalidRequest(reason.to_owned()));
        }
    };
    if of_type == OLD && mode == ClusterMode::NonFips {
        return Err(Failure::InvalidRequest(format!("HsmType {OLD} has mode FIPS only.")));
    }
    let Some(backup) = source else { return Ok(mode) };
    if backup.mode != mode {
        let reason = format!("The backup is of a cluster in mode {}.", name_of(&backup.mode));
        return Err(Failure::InvalidRequest(reason));
    }
    if backup.hsm_type != *hsm_type && of_type != NEW {
        let reason = format!("A backup of {} cannot be restored to {hsm_type}.", backup.hsm_type);
        return Err(Failure::InvalidRequest(reason));
    }
    Ok(mode)
}

/// The type that the HSMs of a new cluster enforce.
pub(super) fn enforced(hsm_type: &HsmType, mode: ClusterMode) -> Option<ClusterType> {
    (hsm_type.as_str() == NEW).then_some(match mode {
        ClusterMode::Fips => ClusterType::Hsm2mFips,
        ClusterMode::NonFips => ClusterType::Hsm2mNonFips,
    })
}

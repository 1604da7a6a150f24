//! The API operations that create and delete HSMs.
//!
//! A new HSM of an initialized cluster is restored from a fresh backup of another HSM. If the cluster has no HSM, the
//! new one is restored from the cluster's *seed*, a copy of a backup that is kept in the cluster's directory.
//!
//! Each HSM has a *member list* with the addresses of its cluster's HSMs, which this module keeps up to date. With
//! `--pace`, a new HSM stays in `CREATE_IN_PROGRESS` for a while. It is then *joining*: it does not run, and is on no
//! member list.

use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::sync::Arc;

use super::backup_files::{copy_backup, read_backup};
use super::backups::backup_of;
use super::core::{Core, blocking};
use super::directory::create_private_directory;
use super::ids::generate_ec2_id;
use super::net::free_address;
use super::state::{Cluster, Hsm, NewBackup, Phase, State};
use super::view::Moment;
use crate::error::ApiError;
use crate::model::hsm::{CreateHsm, CreateHsmOutput, DeleteHsm, DeleteHsmOutput};
use crate::model::names::{BackupId, ClusterId, EniId, HsmId, Region};
use hsm::Identity;
use hsmd::provisioning::backup::Backup;
use hsmd::provisioning::member;
use hsmd::provisioning::source::{self, Candidate, Choice};
use protocol::device::Member;

/// AWS's limit on the HSMs in a cluster.
const MAX_HSMS: usize = 28;

/// An HSM that is being created.
pub(super) struct NewHsm {
    pub(super) id: HsmId,
    pub(super) identity: Identity,
    /// The HSM's entry in the account's state.
    pub(super) record: Hsm,
}

impl Core {
    pub(super) async fn create_hsm(
        self: Arc<Self>,
        region: Region,
        input: CreateHsm,
    ) -> Result<CreateHsmOutput, ApiError> {
        self.notice_activations(&region).await;
        let first_attempt = self.try_to_create_hsm(&region, &input).await;
        match (first_attempt, &input.ip_address) {
            // A `Service` error can mean that the HSM did not start, because another account on this machine bound its
            // address first. Unless the request names the address, a second attempt picks a free one.
            (Err(ApiError::Service(_)), None) => self.try_to_create_hsm(&region, &input).await,
            (result, _) => result,
        }
    }

    async fn try_to_create_hsm(
        &self,
        region: &Region,
        input: &CreateHsm,
    ) -> Result<CreateHsmOutput, ApiError> {
        let state = self.state();
        let id = input.cluster_id.clone();
        let cluster = state.cluster(region, &id)?;
        self.ensure_accepts_hsm(&id, cluster)?;

        let new = self.new_hsm(&state, cluster, input)?;
        let hsm_id = new.id.clone();
        let committed = self.start_and_commit(&state, (&id, cluster), new).await;
        if committed.is_err() {
            self.supervisor.stop(&hsm_id).await;
            self.remove_orphaned_files().await;
        }
        let state = committed?;

        self.update_members(&id, &state).await;
        self.supervisor.start_replication(&hsm_id);
        self.create_hsm_output(&state, &id, &hsm_id)
    }

    /// Creates a new HSM's directory, starts the HSM, and commits its record. After an error, the caller must stop the
    /// HSM and remove its files.
    async fn start_and_commit(
        &self,
        state: &State,
        (id, cluster): (&ClusterId, &Cluster),
        new: NewHsm,
    ) -> Result<Arc<State>, ApiError> {
        let hsm_id = new.id.clone();
        let record = new.record.clone();
        let backup = self.provision(state, (id, cluster), new).await?;
        self.supervisor.start(id, &hsm_id, &self.paths.hsm(id, &hsm_id)).await.map_err(ApiError::Service)?;
        if let Some(cluster_type) = cluster.enforced {
            let set = self.supervisor.set_type(&hsm_id, cluster_type).await;
            set.map_err(|refusal| ApiError::internal(refusal.text()))?;
        }

        // The HSM is in `CREATE_IN_PROGRESS` for the `--pace` period after `created`. Provisioning took time, so let
        // that period begin only now.
        let record = Hsm { created: self.now(), ..record };
        if self.is_joining(&record) {
            // A joining HSM must not run yet. It was started above only to prepare it and to prove that it can start.
            // The periodic maintenance starts it again when the period ends.
            self.supervisor.stop(&hsm_id).await;
        }

        self.commit(|state| add_hsm(state, id, (hsm_id, record), backup)).await
    }

    fn ensure_accepts_hsm(&self, id: &ClusterId, cluster: &Cluster) -> Result<(), ApiError> {
        self.ensure_idle(id, cluster)?;
        if cluster.phase != Phase::Active && !cluster.hsms.is_empty() {
            // Keep AWS's wording. Some clients look for "already" in the message, and then carry on.
            return Err(ApiError::InvalidRequest(format!(
                "Cluster '{id}' already contains an HSM but has not yet been fully activated"
            )));
        }
        if cluster.hsms.len() >= MAX_HSMS {
            return Err(ApiError::InvalidRequest(format!(
                "Cluster {id} has {MAX_HSMS} HSMs, the most it can have."
            )));
        }
        Ok(())
    }

    fn new_hsm(&self, state: &State, cluster: &Cluster, input: &CreateHsm) -> Result<NewHsm, ApiError> {
        let zone = input.availability_zone.clone();
        let Some(subnet) = cluster.subnets.get(&zone) else {
            let reason = format!("Cluster {} has no subnet in {zone}.", input.cluster_id);
            return Err(ApiError::InvalidRequest(reason));
        };
        let address = free_address(cluster, &zone, input.ip_address.as_ref(), self.options.port)?;
        // A family is a cluster and all clusters that descend from its backups. Node IDs are unique within it.
        let node_id = state.nodes.get(&cluster.family).copied().unwrap_or_default();
        let (id, identity) = self.generate_hsm_id(state, node_id)?;
        let interface = EniId::parse(&generate_ec2_id(state, "eni-")?).map_err(ApiError::internal)?;
        let subnet = subnet.clone();
        let created = self.now();
        let record = Hsm { zone, subnet, interface, address, node_id, created, deleted: None };
        Ok(NewHsm { id, identity, record })
    }

    /// Creates the HSM's directory. The HSM of an uninitialized cluster starts afresh, and any other is restored from a
    /// backup. If a new backup was taken for that, returns its record for the caller to commit.
    async fn provision(
        &self,
        state: &State,
        (id, cluster): (&ClusterId, &Cluster),
        new: NewHsm,
    ) -> Result<Option<NewBackup>, ApiError> {
        let cluster_directory = self.paths.cluster(id);
        let directory = self.paths.hsm(id, &new.id);
        let new_member = self.member(new.record.node_id, new.record.address);
        let password_hash = self.options.password_hash;

        if cluster.phase == Phase::Uninitialized {
            let provisioned = blocking(move || {
                create_private_directory(&cluster_directory).map_err(ApiError::internal)?;
                member::first(&directory, &new.identity, &new_member, password_hash)
                    .map_err(ApiError::internal)
            });
            return provisioned.await.map(|()| None);
        }

        let (new_backup, backup) = match self.source_of_backup(id, cluster).await {
            Some(source) => {
                let (new_backup, backup) = self.back_up(state, (id, cluster), &source).await?;
                (Some(new_backup), backup)
            }
            None => (None, self.read_seed(id).await?),
        };

        let mut members = self.members(cluster);
        members.push(new_member);
        let provisioned = blocking(move || {
            create_private_directory(&cluster_directory).map_err(ApiError::internal)?;
            member::joining(&directory, &new.identity, &members, &backup).map_err(ApiError::internal)
        });
        provisioned.await.map(|()| new_backup)
    }

    /// Returns the HSM to back a cluster up from, or `None` if the cluster has no HSM.
    ///
    /// The API has no way to name an HSM, so if none has everything, this returns the best one, and logs what that
    /// lacks. HSMs that are down are restarted first. If no HSM can be read, any HSM is returned.
    pub(super) async fn source_of_backup(&self, cluster_id: &ClusterId, cluster: &Cluster) -> Option<HsmId> {
        let ids =
            Vec::from_iter(cluster.hsms.iter().filter(|(_, hsm)| hsm.deleted.is_none()).map(|(id, _)| id));
        let mut members = Vec::new();
        for id in &ids {
            if self.supervisor.was_started(id) && self.supervisor.down_reason(id).is_some() {
                self.restart(cluster_id, id).await;
            }
            // An HSM that is joining does not run yet, and has only what it was copied from.
            if self.supervisor.was_started(id) {
                members.push((self.paths.hsm(cluster_id, id), self.supervisor.snapshot(id).await));
            }
        }

        let read = |(directory, snapshot): (PathBuf, _)| {
            Candidate::new(&directory, backup_of(&directory, snapshot).ok()?).ok()
        };
        let choice = blocking(move || Ok(source::choose(members.into_iter().filter_map(read).collect())));
        let Ok(Some(Choice { source, gaps, .. })) = choice.await else {
            return ids.first().copied().cloned();
        };
        if let Some(gaps) = gaps {
            tracing::warn!(cluster = %cluster_id, "the backup is incomplete, because {gaps}");
        }
        ids.into_iter().find(|id| self.paths.hsm(cluster_id, id) == source.directory).cloned()
    }

    async fn read_seed(&self, id: &ClusterId) -> Result<Backup, ApiError> {
        let seed = self.paths.seed(id);
        blocking(move || read_backup(&seed)).await
    }

    /// Describes a new HSM as it was at the moment of its creation, so that the response shows `CREATE_IN_PROGRESS`.
    fn create_hsm_output(
        &self,
        state: &State,
        id: &ClusterId,
        hsm_id: &HsmId,
    ) -> Result<CreateHsmOutput, ApiError> {
        let cluster = state.clusters.get(id).ok_or_else(|| ApiError::internal("the cluster is gone"))?;
        let hsm = cluster.hsms.get(hsm_id).ok_or_else(|| ApiError::internal("the HSM is gone"))?;
        let moment = Moment { now: hsm.created, ..self.moment() };
        Ok(CreateHsmOutput { hsm: self.describe_hsm(id, cluster, (hsm_id, hsm), moment)? })
    }

    pub(super) async fn delete_hsm(
        self: Arc<Self>,
        region: Region,
        input: DeleteHsm,
    ) -> Result<DeleteHsmOutput, ApiError> {
        let state = self.state();
        let id = &input.cluster_id;
        let cluster = state.cluster(&region, id)?;
        let hsm_id = find_hsm(cluster, &input)?;
        self.ensure_idle(id, cluster)?;
        // Stop the HSM first, so that the backup contains every change that it acknowledged.
        self.supervisor.stop(&hsm_id).await;
        let deleted = self.delete_stopped((id, cluster), &hsm_id).await;
        if deleted.is_err() {
            self.restart(id, &hsm_id).await;
        }
        let state = deleted?;
        self.update_members(id, &state).await;
        self.remove_orphaned_files().await;
        Ok(DeleteHsmOutput { hsm_id })
    }

    /// Commits the deletion of a stopped HSM. Unless the cluster is uninitialized, this first backs the HSM up, and
    /// commits that backup together with the deletion.
    async fn delete_stopped(
        &self,
        (id, cluster): (&ClusterId, &Cluster),
        hsm_id: &HsmId,
    ) -> Result<Arc<State>, ApiError> {
        let backup = match cluster.phase {
            // The HSM has no data yet, and no certificate with which clients could trust a restored copy.
            Phase::Uninitialized => None,
            Phase::Initialized | Phase::Active | Phase::Deleted => {
                let ((backup_id, record), _) = self.back_up(&self.state(), (id, cluster), hsm_id).await?;
                self.keep_seed(id, &backup_id).await?;
                Some((backup_id, record))
            }
        };
        let now = self.now();
        let committed = self.commit(|state| {
            state.add_backup(backup);
            let cluster = state.clusters.get_mut(id);
            if let Some(hsm) = cluster.and_then(|cluster| cluster.hsms.get_mut(hsm_id)) {
                hsm.deleted = Some(now);
            }
        });
        committed.await
    }

    /// Copies a backup to the cluster's seed, so that a cluster that loses its last HSM can get a new one even after
    /// the backup itself is gone.
    async fn keep_seed(&self, id: &ClusterId, backup: &BackupId) -> Result<(), ApiError> {
        let from = self.paths.backup(backup);
        let to = self.paths.seed(id);
        blocking(move || copy_backup(&from, &to)).await
    }

    /// Writes the cluster's member list to each HSM's settings, and passes it to the running HSMs.
    pub(super) async fn update_members(&self, id: &ClusterId, state: &State) {
        let Some(cluster) = state.clusters.get(id) else { return };
        let members = self.members(cluster);
        for (hsm_id, _) in cluster.hsms.iter().filter(|(_, hsm)| self.should_run(hsm)) {
            let directory = self.paths.hsm(id, hsm_id);
            let all = members.clone();
            let written = blocking(move || member::set_members(&directory, &all).map_err(ApiError::internal));
            if let Err(error) = written.await {
                // The list is written again at the next start.
                tracing::warn!(%hsm_id, %error, "cannot write the member list to the HSM's settings");
            }
            self.supervisor.set_members(hsm_id, members.clone()).await;
        }
    }

    /// Returns whether an HSM has finished joining and has not been deleted.
    pub(super) fn should_run(&self, hsm: &Hsm) -> bool {
        hsm.deleted.is_none() && !self.is_joining(hsm)
    }

    /// Returns whether `--pace` keeps an HSM in `CREATE_IN_PROGRESS`. As at AWS, clients do not see that HSM yet, so
    /// the HSM misses the users that they create meanwhile.
    fn is_joining(&self, hsm: &Hsm) -> bool {
        self.pace() > 0 && self.moment().is_in_progress(hsm.created)
    }

    fn members(&self, cluster: &Cluster) -> Vec<Member> {
        let alive = cluster.hsms.values().filter(|hsm| self.should_run(hsm));
        let mut members: Vec<Member> = alive.map(|hsm| self.member(hsm.node_id, hsm.address)).collect();
        members.sort_by_key(|member| member.node_id);
        members
    }

    pub(super) fn member(&self, node_id: u32, address: Ipv4Addr) -> Member {
        Member { node_id, hostname: address.to_string(), port: self.options.port }
    }
}

/// Records a new HSM in the state, together with the backup that was taken for it, if any.
fn add_hsm(state: &mut State, id: &ClusterId, (hsm_id, hsm): (HsmId, Hsm), backup: Option<NewBackup>) {
    state.add_backup(backup);
    let Some(cluster) = state.clusters.get_mut(id) else { return };
    state.used.extend([hsm_id.to_string(), hsm.interface.to_string()]);
    state.nodes.insert(cluster.family.clone(), hsm.node_id.saturating_add(1));
    cluster.hsms.insert(hsm_id, hsm);
}

/// Finds the HSM that a request names by exactly one of `HsmId`, `EniId` and `EniIp`.
fn find_hsm(cluster: &Cluster, input: &DeleteHsm) -> Result<HsmId, ApiError> {
    let is_match: &dyn Fn(&HsmId, &Hsm) -> bool = match (&input.hsm_id, &input.eni_id, &input.eni_ip) {
        (Some(id), None, None) => &move |hsm_id, _| hsm_id == id,
        (None, Some(interface), None) => &move |_, hsm| hsm.interface == *interface,
        (None, None, Some(address)) => &move |_, hsm| hsm.address.to_string() == address.as_str(),
        _ => return Err(ApiError::invalid("Specify exactly one of HsmId, EniId and EniIp.")),
    };
    let found = cluster.hsms.iter().find(|(id, hsm)| hsm.deleted.is_none() && is_match(id, hsm));
    found
        .map(|(id, _)| id.clone())
        .ok_or_else(|| ApiError::ResourceNotFound(format!("Cluster {} has no such HSM.", input.cluster_id)))
}

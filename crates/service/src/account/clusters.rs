//! The API operations that create, describe and delete clusters.
//!
//! A cluster is *activated* when a client changes the password of its first user, the precrypto officer (PRECO). That
//! happens on an HSM and not through the API, so this module also detects it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::backup_files::{copy_backup, read_backup};
use super::backups::requested_retention;
use super::core::{Core, blocking};
use super::directory::create_private_directory;
use super::hsm_types::{enforced_type, validated_mode};
use super::ids::generate_ec2_id;
use super::messages::{ensure_ready, name_of, unknown_filter};
use super::net::free_net;
use super::paging::{SortKey, page};
use super::state::{Backup, Cluster, Phase, RETENTION_DAYS, State, Step};
use super::tags::to_tags;
use super::view::{ACCOUNT, Moment, vpc};
use crate::error::ApiError;
use crate::model::bounds::Filters;
use crate::model::cluster::{
    self as model, ClusterOutput, CreateCluster, DeleteCluster, DescribeClusters, DescribeClustersOutput,
};
use crate::model::names::{AvailabilityZone, BackupArn, BackupId, ClusterId, Region, SubnetId};
use hsmd::storage::directory::CERTIFICATE;

impl Core {
    pub(super) async fn create_cluster(
        self: Arc<Self>,
        region: Region,
        input: CreateCluster,
    ) -> Result<ClusterOutput, ApiError> {
        let state = self.state();
        let id: ClusterId = self.generate_id(&state, "cluster-")?;
        let retention_days =
            requested_retention(input.backup_retention_policy.as_ref())?.unwrap_or(RETENTION_DAYS);
        let subnets = assign_zones(&region, input.subnet_ids.into_vec(), &self.options.subnets)?;
        let source = match &input.source_backup_id {
            Some(source) => Some(self.source_backup(&state, &region, source)?),
            None => None,
        };
        let mode = validated_mode(&input.hsm_type, input.mode, source.as_ref().map(|(_, backup)| backup))?;
        let tags = to_tags(input.tag_list)?.unwrap_or_default();

        let net = free_net(&state, self.options.port)?;
        let (phase, certificate) = match &source {
            Some((backup_id, _)) => self.seed_from_backup(&id, backup_id).await?,
            None => (Phase::Uninitialized, None),
        };
        // A restored cluster joins the clone family of its backup, and any other cluster begins its own.
        let family = source.as_ref().map_or(&id, |(_, backup)| &backup.family).clone();

        let now = self.now();
        let cluster = Cluster {
            region,
            created: now,
            phase,
            step: (Step::Create, now),
            retention_days,
            enforced: enforced_type(&input.hsm_type, mode),
            hsm_type: input.hsm_type,
            rollback: None,
            mode,
            network_type: input.network_type.unwrap_or_default(),
            security_group: generate_ec2_id(&state, "sg-")?,
            subnets,
            source: source.map(|(backup_id, _)| backup_id),
            certificate,
            tags,
            family,
            net,
            hsms: BTreeMap::new(),
        };

        let state = self
            .commit(|state| {
                state.used.extend([id.to_string(), cluster.security_group.clone()]);
                state.clusters.insert(id.clone(), cluster);
            })
            .await?;

        let created = self.cluster_output(&state, &id)?.cluster;
        // AWS omits the security group and the tags from this response. They first appear in DescribeClusters.
        Ok(ClusterOutput { cluster: model::Cluster { security_group: None, tag_list: None, ..created } })
    }

    /// Looks up the backup that a new cluster is restored from. `source` is either the backup's ID, or its ARN, as in
    /// `arn:aws:cloudhsm:REGION:ACCOUNT:backup/ID`.
    fn source_backup(
        &self,
        state: &State,
        region: &Region,
        source: &BackupArn,
    ) -> Result<(BackupId, Backup), ApiError> {
        let (arn, id) = match source.as_str().rsplit_once('/') {
            Some((arn, id)) => (Some(arn), id),
            None => (None, source.as_str()),
        };
        let id = BackupId::parse(id).map_err(ApiError::internal)?;
        // Skip `arn:aws:cloudhsm`. A plain ID has no parts, and so no region or account to check.
        let mut parts = arn.into_iter().flat_map(|arn| arn.split(':').skip(3));
        if let (Some(source_region), Some(account)) = (parts.next(), parts.next()) {
            if account != ACCOUNT {
                let reason =
                    format!("Backup {source} belongs to another account and is not shared with this one.");
                return Err(ApiError::AccessDenied(reason));
            }
            if source_region != region.as_str() {
                let reason =
                    format!("Backup {source} is not in {region}: copy it there with CopyBackupToRegion.");
                return Err(ApiError::InvalidRequest(reason));
            }
        }
        let backup = state.backup(region, &id)?;
        ensure_ready(&id, backup.state(self.moment()))?;
        Ok((id, backup.clone()))
    }

    /// Copies a backup into a new cluster's directory as its *seed*, from which its first HSM will be restored. Because
    /// of the copy, that works even if the backup is deleted meanwhile. Returns the phase and the certificate that the
    /// cluster inherits from the backup.
    async fn seed_from_backup(
        &self,
        id: &ClusterId,
        backup: &BackupId,
    ) -> Result<(Phase, Option<String>), ApiError> {
        let directory = self.paths.cluster(id);
        let from = self.paths.backup(backup);
        let to = self.paths.seed(id);
        let content = blocking(move || {
            create_private_directory(&directory).map_err(ApiError::internal)?;
            let content = read_backup(&from)?;
            copy_backup(&from, &to)?;
            Ok(content)
        });
        let content = content.await?;
        let certificate = content.files.get(CERTIFICATE).and_then(|pem| String::from_utf8(pem.to_vec()).ok());
        let phase = if content.hsm.is_activated() { Phase::Active } else { Phase::Initialized };
        Ok((phase, certificate))
    }

    /// Describes a cluster for the response to an operation that has begun a transition, such as its creation.
    pub(super) fn cluster_output(&self, state: &State, id: &ClusterId) -> Result<ClusterOutput, ApiError> {
        let cluster = state.clusters.get(id).ok_or_else(|| ApiError::internal("the cluster is gone"))?;
        // As at AWS, the response shows an in-progress state, however briefly that lasts. The cluster is therefore
        // described as it was when its last transition began.
        let moment = Moment { now: cluster.step_began(), ..self.moment() };
        Ok(ClusterOutput { cluster: self.describe_cluster(id, cluster, moment)? })
    }

    pub(super) async fn describe_clusters(
        self: &Arc<Self>,
        region: &Region,
        input: DescribeClusters,
    ) -> Result<DescribeClustersOutput, ApiError> {
        self.notice_activations(region).await;
        // With `--pace`, a new HSM becomes ACTIVE at a certain time, and must be running before it is reported as such.
        // Read the time first, so that the next line starts every HSM that is ACTIVE at that time.
        let moment = self.moment();
        self.start_joined_hsms().await?;

        let state = self.state();
        let mut found: Vec<(&ClusterId, &Cluster)> =
            state.clusters.iter().filter(|(_, cluster)| cluster.region == *region).collect();
        for (field, values) in input.filters.iter().flat_map(Filters::iter) {
            let is_wanted: &dyn Fn(&(&ClusterId, &Cluster)) -> bool = match field {
                "clusterIds" => &|(id, _)| values.iter().any(|value| value == id.as_str()),
                "vpcIds" => &|(_, cluster)| values.contains(&vpc(&cluster.region)),
                "states" => &|(_, cluster)| values.contains(&name_of(&cluster.state(moment))),
                _ => return Err(unknown_filter(field, "clusterIds, vpcIds, states")),
            };
            found.retain(is_wanted);
        }

        // A deleted cluster stays listed for a while. It sorts last, because scripts take the first entry, even after
        // deleting a cluster and creating another.
        let sort_key = |id, cluster: &Cluster| {
            let is_deleted = cluster.phase == Phase::Deleted;
            if is_deleted {
                SortKey::after_oldest_first(cluster.created, id)
            } else {
                SortKey::oldest_first(cluster.created, id)
            }
        };

        let found = found.into_iter().map(|(id, cluster)| (sort_key(id, cluster), (id, cluster)));
        let (items, next_token) = page(found.collect(), input.next_token.as_ref(), input.max_results)?;
        let clusters = items.into_iter().map(|(id, cluster)| self.describe_cluster(id, cluster, moment));
        Ok(DescribeClustersOutput { clusters: clusters.collect::<Result<_, _>>()?, next_token })
    }

    /// Marks each initialized cluster of a region as ACTIVE if the PRECO's password has been changed on one of its
    /// HSMs.
    pub(super) async fn notice_activations(&self, region: &Region) {
        let state = self.state();
        let awaits_activation =
            |cluster: &&Cluster| cluster.phase == Phase::Initialized && cluster.region == *region;
        let waiting = state.clusters.iter().filter(|(_, cluster)| awaits_activation(cluster));
        for (id, cluster) in waiting {
            for hsm in cluster.hsms.keys() {
                if self.supervisor.snapshot(hsm).await.is_some_and(|hsm| hsm.is_activated()) {
                    self.activate(id).await;
                    break;
                }
            }
        }
    }

    /// Commits that a cluster has been activated. A failure is only logged.
    pub(super) async fn activate(&self, id: &ClusterId) {
        let done = self.commit(|state| {
            if let Some(cluster) = state.clusters.get_mut(id)
                && cluster.phase == Phase::Initialized
            {
                cluster.phase = Phase::Active;
            }
        });
        match done.await {
            Ok(_) => tracing::info!(cluster = %id, "activated"),
            // The next call of `notice_activations` detects the activation again.
            Err(error) => tracing::warn!(cluster = %id, %error, "cannot store that the cluster is activated"),
        }
    }

    pub(super) async fn delete_cluster(
        self: Arc<Self>,
        region: Region,
        input: DeleteCluster,
    ) -> Result<ClusterOutput, ApiError> {
        let state = self.state();
        let id = input.cluster_id;
        let now = self.now();
        let cluster = state.cluster(&region, &id)?;
        if !cluster.hsms.is_empty() {
            let reason = format!("Cluster {id} has HSMs: delete them with DeleteHsm first.");
            return Err(ApiError::InvalidRequest(reason));
        }
        self.ensure_idle(&id, cluster)?;
        let state = self
            .commit(|state| {
                if let Some(cluster) = state.clusters.get_mut(&id) {
                    cluster.phase = Phase::Deleted;
                    cluster.step = (Step::Delete, now);
                }
            })
            .await?;
        self.remove_orphaned_files().await;
        self.cluster_output(&state, &id)
    }

    /// Fails if the cluster is in an `_IN_PROGRESS` state, in which AWS rejects changes.
    pub(super) fn ensure_idle(&self, id: &ClusterId, cluster: &Cluster) -> Result<(), ApiError> {
        let name = name_of(&cluster.state(self.moment()));
        if name.ends_with("_IN_PROGRESS") {
            return Err(ApiError::InvalidRequest(format!("Cluster {id} is in state {name}.")));
        }
        Ok(())
    }
}

/// Assigns each distinct subnet to an Availability Zone. There is no EC2 to ask, so a subnet gets the zone that
/// `--subnet` has configured for it, or else the first unused zone: `us-east-1a`, then `us-east-1b`, and so on.
fn assign_zones(
    region: &Region,
    ids: Vec<SubnetId>,
    configured: &BTreeMap<SubnetId, AvailabilityZone>,
) -> Result<BTreeMap<AvailabilityZone, SubnetId>, ApiError> {
    let mut subnets = BTreeMap::new();
    let mut seen = BTreeSet::new();
    let distinct = ids.into_iter().filter(|subnet| seen.insert(subnet.clone()));
    let (with_zone, without_zone): (Vec<_>, Vec<_>) =
        distinct.partition(|subnet| configured.contains_key(subnet));
    for subnet in with_zone {
        let Some(zone) = configured.get(&subnet) else { continue };
        if !zone.as_str().starts_with(region.as_str()) {
            return Err(ApiError::InvalidRequest(format!("Subnet {subnet} is in {zone}, not in {region}.")));
        }
        if let Some(other) = subnets.insert(zone.clone(), subnet.clone()) {
            let reason =
                format!("Subnets {other} and {subnet} are both in {zone}: specify one for each zone.");
            return Err(ApiError::InvalidRequest(reason));
        }
    }
    let mut letters = 'a'..='z';
    for subnet in without_zone {
        let zones = letters.by_ref().map(|letter| AvailabilityZone::parse(&format!("{region}{letter}")));
        let free = zones.flatten().find(|zone| !subnets.contains_key(zone));
        subnets.insert(free.ok_or_else(|| ApiError::internal("no zone is left"))?, subnet);
    }
    Ok(subnets)
}

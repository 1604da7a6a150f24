//! The operations on clusters, but for their HSMs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::backup_files::{Copies, read_backup};
use super::backups::retention;
use super::core::{Core, blocking};
use super::file::private_folder;
use super::hsm_types::{enforced, mode};
use super::ids::{fresh, fresh_hex};
use super::net::free_net;
use super::paging::{Place, page};
use super::state::{Backup, Cluster, Phase, RETENTION_DAYS, State, Step};
use super::tags::to_tags;
use super::view::{ACCOUNT, vpc};
use super::wording::{must_be_ready, name_of, unknown_filter};
use crate::failure::Failure;
use crate::model::bounds::{Filters, UpTo};
use crate::model::cluster::{
    self as model, ClusterOutput, CreateCluster, DeleteCluster, DescribeClusters, DescribeClustersOutput,
};
use crate::model::names::{AvailabilityZone, BackupArn, BackupId, ClusterId, Region, SubnetId};
use hsmd::storage::folder::CERTIFICATE;

impl Core {
    pub(super) async fn create_cluster(
        self: Arc<Self>,
        region: Region,
        input: CreateCluster,
    ) -> Result<ClusterOutput, Failure> {
        let state = self.state();
        let id: ClusterId = fresh(&state, "cluster-")?;
        let retention_days = retention(input.backup_retention_policy.as_ref())?.unwrap_or(RETENTION_DAYS);
        let subnets = subnets(&region, input.subnet_ids.into_vec(), &self.options.subnets)?;
        let source = match &input.source_backup_id {
            Some(source) => Some(self.source(&state, &region, source)?),
            None => None,
        };
        let mode = mode(&input.hsm_type, input.mode, source.as_ref().map(|(_, backup)| backup))?;
        let tags = to_tags(input.tag_list)?.unwrap_or_default();
        let net = free_net(&state, self.options.port)?;
        let origin = match &source {
            Some((backup_id, backup)) => self.plant(&id, backup_id, &backup.family).await?,
            None => Origin { phase: Phase::Uninitialized, certificate: None, family: id.clone() },
        };
        let now = self.now();
        let cluster = Cluster {
            region,
            created: now,
            phase: origin.phase,
            step: (Step::Create, now),
            retention_days,
            enforced: enforced(&input.hsm_type, mode),
            hsm_type: input.hsm_type,
            rollback: None,
            mode,
            network_type: input.network_type.unwrap_or_default(),
            security_group: fresh_hex(&state, "sg-")?,
            subnets,
            source: source.map(|(backup_id, _)| backup_id),
            certificate: origin.certificate,
            tags,
            family: origin.family,
            net,
            hsms: BTreeMap::new(),
        };
        let state = self
            .commit(|state| {
                state.used.extend([id.to_string(), cluster.security_group.clone()]);
                state.clusters.insert(id.clone(), cluster);
            })
            .await?;
        let made = self.cluster_output(&state, &id)?.cluster;
        // These are first shown by DescribeClusters.
        Ok(ClusterOutput { cluster: model::Cluster { security_group: None, tag_list: None, ..made } })
    }

    /// The backup that a cluster is to be made from.
    fn source(
        &self,
        state: &State,
        region: &Region,
        source: &BackupArn,
    ) -> Result<(BackupId, Backup), Failure> {
        let (arn, id) = match source.as_str().rsplit_once('/') {
            Some((arn, id)) => (Some(arn), id),
            None => (None, source.as_str()),
        };
        let id = BackupId::parse(id).map_err(Failure::internal)?;
        let mut parts = arn.into_iter().flat_map(|arn| arn.split(':').skip(3));
        if let (Some(other), Some(account)) = (parts.next(), parts.next()) {
            if account != ACCOUNT {
                let reason =
                    format!("Backup {source} belongs to another account and is not shared with this one.");
                return Err(Failure::AccessDenied(reason));
            }
            if other != region.as_str() {
                let reason =
                    format!("Backup {source} is not in {region}: copy it there with CopyBackupToRegion.");
                return Err(Failure::InvalidRequest(reason));
            }
        }
        let backup = state.backup(region, &id)?;
        must_be_ready(&id, backup.state(self.moment()))?;
        Ok((id, backup.clone()))
    }

    /// Puts a backup where the cluster's first HSM will be made from, so that nothing depends on the backup's fate.
    async fn plant(&self, id: &ClusterId, backup: &BackupId, family: &ClusterId) -> Result<Origin, Failure> {
        let (folder, from, to) = (self.places.cluster(id), self.places.backup(backup), self.places.seed(id));
        let content = blocking(move || {
            private_folder(&folder).map_err(Failure::internal)?;
            let content = read_backup(&from)?;
            Copies::of(&from)?.write(&to)?;
            Ok(content)
        });
        let content = content.await?;
        let certificate = content.files.get(CERTIFICATE).and_then(|pem| String::from_utf8(pem.to_vec()).ok());
        let phase = if content.hsm.is_activated() { Phase::Active } else { Phase::Initialized };
        Ok(Origin { phase, certificate, family: family.clone() })
    }

    pub(super) fn cluster_output(&self, state: &State, id: &ClusterId) -> Result<ClusterOutput, Failure> {
        let cluster = state.clusters.get(id).ok_or_else(|| Failure::internal("the cluster is gone"))?;
        let mut moment = self.moment();
        // The answer shows the state in progress, as at AWS, however soon it is over.
        moment.now = cluster.step.1;
        Ok(ClusterOutput { cluster: self.describe_cluster(id, cluster, moment)? })
    }

    pub(super) async fn describe_clusters(
        self: &Arc<Self>,
        region: &Region,
        input: DescribeClusters,
    ) -> Result<DescribeClustersOutput, Failure> {
        self.notice_activations(region).await;
        // The moment comes first: every HSM that is due by then is started below.
        let moment = self.moment();
        self.start_due().await?;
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
        // Scripts take the first one for theirs, also after "delete, create again".
        let place = |id, cluster: &Cluster| {
            let is_deleted = cluster.phase == Phase::Deleted;
            if is_deleted {
                Place::at_the_end(cluster.created, id)
            } else {
                Place::oldest_first(cluster.created, id)
            }
        };
        let found = found.into_iter().map(|(id, cluster)| (place(id, cluster), (id, cluster)));
        let (shown, next_token) =
            page(found.collect(), input.next_token.as_ref(), input.max_results.map_or(25, UpTo::get))?;
        let clusters = shown.into_iter().map(|(id, cluster)| self.describe_cluster(id, cluster, moment));
        Ok(DescribeClustersOutput { clusters: clusters.collect::<Result<_, _>>()?, next_token })
    }

    /// A cluster becomes ACTIVE when the console has changed PRECO's password on one of its HSMs.
    pub(super) async fn notice_activations(&self, region: &Region) {
        let state = self.state();
        let waits = |cluster: &&Cluster| cluster.phase == Phase::Initialized && cluster.region == *region;
        let waiting = state.clusters.iter().filter(|(_, cluster)| waits(cluster));
        for (id, cluster) in waiting {
            for hsm in cluster.hsms.keys() {
                if self.units.snapshot(hsm).await.is_some_and(|hsm| hsm.is_activated()) {
                    self.activate(id).await;
                    break;
                }
            }
        }
    }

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
            // It is noticed again.
            Err(error) => tracing::warn!(cluster = %id, %error, "cannot store that the cluster is activated"),
        }
    }

    pub(super) async fn delete_cluster(
        self: Arc<Self>,
        region: Region,
        input: DeleteCluster,
    ) -> Result<ClusterOutput, Failure> {
        let (state, id, now) = (self.state(), input.cluster_id, self.now());
        let cluster = state.cluster(&region, &id)?;
        if !cluster.hsms.is_empty() {
            let reason = format!("Cluster {id} has HSMs: delete them with DeleteHsm first.");
            return Err(Failure::InvalidRequest(reason));
        }
        self.must_be_still(&id, cluster)?;
        let state = self
            .commit(|state| {
                if let Some(cluster) = state.clusters.get_mut(&id) {
                    (cluster.phase, cluster.step) = (Phase::Deleted, (Step::Delete, now));
                }
            })
            .await?;
        self.clean().await;
        self.cluster_output(&state, &id)
    }

    /// As at AWS, nothing changes a cluster while something is in progress there.
    pub(super) fn must_be_still(&self, id: &ClusterId, cluster: &Cluster) -> Result<(), Failure> {
        let name = name_of(&cluster.state(self.moment()));
        if name.ends_with("_IN_PROGRESS") {
            return Err(Failure::InvalidRequest(format!("Cluster {id} is in state {name}.")));
        }
        Ok(())
    }
}

/// The first state of a new cluster.
struct Origin {
    phase: Phase,
    certificate: Option<String>,
    family: ClusterId,
}

/// There are no real zones: a subnet is in the one that the service was told, or else in the first that is left. A subnet
/// that is given twice counts once.
fn subnets(
    region: &Region,
    ids: Vec<SubnetId>,
    told: &BTreeMap<SubnetId, AvailabilityZone>,
) -> Result<BTreeMap<AvailabilityZone, SubnetId>, Failure> {
    let mut subnets = BTreeMap::new();
    let mut seen = BTreeSet::new();
    let different = ids.into_iter().filter(|subnet| seen.insert(subnet.clone()));
    let (known, others): (Vec<_>, Vec<_>) = different.partition(|subnet| told.contains_key(subnet));
    for subnet in known {
        let Some(zone) = told.get(&subnet) else { continue };
        if !zone.as_str().starts_with(region.as_str()) {
            return Err(Failure::InvalidRequest(format!("Subnet {subnet} is in {zone}, not in {region}.")));
        }
        if let Some(other) = subnets.insert(zone.clone(), subnet.clone()) {
            let reason =
                format!("Subnets {other} and {subnet} are both in {zone}: specify one for each zone.");
            return Err(Failure::InvalidRequest(reason));
        }
    }
    let mut letters = 'a'..='z';
    for subnet in others {
        let zones = letters.by_ref().map(|letter| AvailabilityZone::parse(&format!("{region}{letter}")));
        let free = zones.flatten().find(|zone| !subnets.contains_key(zone));
        subnets.insert(free.ok_or_else(|| Failure::internal("no zone is left"))?, subnet);
    }
    Ok(subnets)
}

//! Converts stored clusters, HSMs and backups to their descriptions in API responses.

use std::path::Path;

use super::core::Core;
use super::state::{Backup, Cluster, Hsm, Phase, Step, Tags};
use crate::error::ApiError;
use crate::model::backup::{self, BackupState};
use crate::model::cluster::{
    self, BackupRetentionPolicy, BackupRetentionType, Certificates, ClusterState, NetworkType,
};
use crate::model::hsm::{self, HsmState};
use crate::model::names::{BackupId, BackupRetentionValue, ClusterId, HsmId, IpAddress, IpV6Address, Region};
use crate::model::tag::Tag;
use crate::model::timestamp::Timestamp;
use hsmd::storage::directory::{CSR, HARDWARE, HARDWARE_SIGNED};

/// The ID of the one emulated account.
pub(super) const ACCOUNT: &str = "000000000000";

/// The time at which a resource is described. The state that the API reports depends on it, because a resource is in an
/// `_IN_PROGRESS` state for a while after each transition, such as its creation.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    /// The time in microseconds since 1970.
    pub(super) now: u64,
    /// How long an `_IN_PROGRESS` state lasts, in microseconds. `--pace` sets this, and the default is 0.
    pub(super) pace: u64,
}

impl Moment {
    /// Returns whether the transition that started at `began` is still in progress.
    ///
    /// The response to the request that starts a transition is described with `now` set to `began`. It thus shows the
    /// in-progress state even if `pace` is 0.
    pub(super) fn is_in_progress(self, began: u64) -> bool {
        // The clock may go back to before `began`. Without `--pace`, the transition must still count as finished then.
        self.now == began || (self.pace > 0 && self.now < began.saturating_add(self.pace))
    }
}

impl Cluster {
    pub(super) fn state(&self, moment: Moment) -> ClusterState {
        let (step, began) = self.step;
        match (step, self.phase) {
            (Step::Create, _) if moment.is_in_progress(began) => ClusterState::CreateInProgress,
            (Step::Initialize, _) if moment.is_in_progress(began) => ClusterState::InitializeInProgress,
            (Step::Modify, _) if moment.is_in_progress(began) => ClusterState::ModifyInProgress,
            (Step::RollBack, _) if moment.is_in_progress(began) => ClusterState::RollbackInProgress,
            (Step::Delete, _) if moment.is_in_progress(began) => ClusterState::DeleteInProgress,
            (_, Phase::Uninitialized) => ClusterState::Uninitialized,
            (_, Phase::Initialized) => ClusterState::Initialized,
            (_, Phase::Active) => ClusterState::Active,
            (_, Phase::Deleted) => ClusterState::Deleted,
        }
    }
}

impl Core {
    pub(super) fn moment(&self) -> Moment {
        Moment { now: self.now(), pace: self.pace() }
    }

    pub(super) fn describe_cluster(
        &self,
        id: &ClusterId,
        cluster: &Cluster,
        moment: Moment,
    ) -> Result<cluster::Cluster, ApiError> {
        let state = cluster.state(moment);
        let hsms = cluster
            .hsms_in_creation_order()
            .into_iter()
            .map(|hsm| self.describe_hsm(id, cluster, hsm, moment));
        let hsms = hsms.collect::<Result<Vec<_>, _>>()?;
        let retention_days = cluster.retention_days.to_string();

        Ok(cluster::Cluster {
            backup_policy: "DEFAULT",
            backup_retention_policy: BackupRetentionPolicy {
                kind: Some(BackupRetentionType::Days),
                value: Some(BackupRetentionValue::parse(&retention_days).map_err(ApiError::internal)?),
            },
            cluster_id: id.clone(),
            create_timestamp: Timestamp(cluster.created),
            certificates: self.certificates(id, cluster, &hsms),
            hsms,
            hsm_type: cluster.hsm_type.clone(),
            hsm_type_rollback_expiration: cluster.rollback.as_ref().map(|rollback| Timestamp(rollback.until)),
            security_group: Some(cluster.security_group.clone()),
            source_backup_id: cluster.source.clone(),
            state,
            state_message: state_message(state).map(str::to_owned),
            subnet_mapping: cluster.subnets.clone(),
            vpc_id: vpc(&cluster.region),
            network_type: cluster.network_type,
            tag_list: Some(tags(&cluster.tags)),
            mode: Some(cluster.mode),
        })
    }

    /// Returns the certificates of the first active HSM, and its CSR while the cluster is uninitialized.
    fn certificates(&self, id: &ClusterId, cluster: &Cluster, hsms: &[hsm::Hsm]) -> Certificates {
        let cluster_certificate = cluster.certificate.clone();
        let active = hsms.iter().find(|hsm| hsm.state == HsmState::Active);
        let Some(hsm) = active else {
            return Certificates { cluster_certificate, ..Certificates::default() };
        };
        let directory = self.paths.hsm(id, &hsm.hsm_id);
        let hardware = read_pem(&directory.join(HARDWARE));
        Certificates {
            cluster_csr: (cluster.phase == Phase::Uninitialized)
                .then(|| read_pem(&directory.join(CSR)))
                .flatten(),
            hsm_certificate: read_pem(&directory.join(HARDWARE_SIGNED)),
            // An emulated HSM has only one hardware certificate, which stands for both AWS's and the manufacturer's.
            aws_hardware_certificate: hardware.clone(),
            manufacturer_hardware_certificate: hardware,
            cluster_certificate,
        }
    }

    pub(super) fn describe_hsm(
        &self,
        cluster_id: &ClusterId,
        cluster: &Cluster,
        (id, hsm): (&HsmId, &Hsm),
        moment: Moment,
    ) -> Result<hsm::Hsm, ApiError> {
        let down_reason = self.supervisor.down_reason(id);
        let (state, state_message) = match (hsm.deleted, down_reason) {
            (Some(_), _) => (HsmState::DeleteInProgress, None),
            (None, _) if moment.is_in_progress(hsm.created) => (HsmState::CreateInProgress, None),
            (None, None) => (HsmState::Active, Some("HSM created.".to_owned())),
            (None, Some(down_reason)) => (HsmState::Degraded, Some(down_reason)),
        };
        let eni_ip_v6 = match cluster.network_type {
            NetworkType::Ipv4 => None,
            // The loopback interface has no spare IPv6 addresses to give to HSMs. Report the IPv4-mapped address, such
            // as `::ffff:127.10.1.4`, which reaches the same socket.
            NetworkType::DualStack => Some(
                IpV6Address::parse(&hsm.address.to_ipv6_mapped().to_string()).map_err(ApiError::internal)?,
            ),
        };

        Ok(hsm::Hsm {
            availability_zone: hsm.zone.clone(),
            cluster_id: cluster_id.clone(),
            subnet_id: hsm.subnet.clone(),
            eni_id: hsm.interface.clone(),
            eni_ip: IpAddress::parse(&hsm.address.to_string()).map_err(ApiError::internal)?,
            eni_ip_v6,
            hsm_id: id.clone(),
            hsm_type: cluster.hsm_type.clone(),
            state,
            state_message,
        })
    }
}

impl Backup {
    pub(super) fn state(&self, moment: Moment) -> BackupState {
        match self.gone_at {
            Some(_) => BackupState::PendingDeletion,
            None if moment.is_in_progress(self.stored_at()) => BackupState::CreateInProgress,
            None => BackupState::Ready,
        }
    }

    pub(super) fn describe(&self, id: &BackupId, moment: Moment) -> backup::Backup {
        let copy = self.copy.as_ref();
        backup::Backup {
            backup_id: id.clone(),
            backup_arn: arn(&self.region, id),
            backup_state: self.state(moment),
            cluster_id: self.cluster.clone(),
            create_timestamp: Timestamp(self.created),
            copy_timestamp: copy.map(|copy| Timestamp(copy.at)),
            never_expires: self.never_expires,
            source_region: copy.map(|copy| copy.region.clone()),
            source_backup: copy.map(|copy| copy.backup.clone()),
            source_cluster: copy.map(|_| self.cluster.clone()),
            delete_timestamp: self.gone_at.map(Timestamp),
            tag_list: tags(&self.tags),
            hsm_type: self.hsm_type.clone(),
            mode: Some(self.mode),
        }
    }
}

pub(super) fn arn(region: &Region, id: &BackupId) -> String {
    format!("arn:{}:cloudhsm:{region}:{ACCOUNT}:backup/{id}", partition(region))
}

/// Returns the AWS partition of a region. Backups cannot be copied between partitions.
pub(super) fn partition(region: &Region) -> &'static str {
    if region.as_str().contains("-gov-") { "aws-us-gov" } else { "aws" }
}

/// Returns the made-up ID of a region's only VPC. The ID is derived from the FNV-1a hash of the region's name, so that
/// it is always the same without being stored.
pub(super) fn vpc(region: &Region) -> String {
    let hash = region.as_str().bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    format!("vpc-0{hash:016x}")
}

pub(super) fn tags(tags: &Tags) -> Vec<Tag> {
    tags.iter().map(|(key, value)| Tag { key: key.clone(), value: value.clone() }).collect()
}

/// Returns the `StateMessage` that AWS sends in a state, or `None` if AWS's wording for that state is not public.
fn state_message(state: ClusterState) -> Option<&'static str> {
    match state {
        ClusterState::InitializeInProgress => {
            Some("Cluster is initializing. State will change to INITIALIZED upon completion.")
        }
        ClusterState::DeleteInProgress => Some("The cluster is being deleted."),
        ClusterState::CreateInProgress
        | ClusterState::Uninitialized
        | ClusterState::Initialized
        | ClusterState::Active
        | ClusterState::UpdateInProgress
        | ClusterState::ModifyInProgress
        | ClusterState::RollbackInProgress
        | ClusterState::Deleted
        | ClusterState::Degraded => None,
    }
}

pub(super) fn read_pem(path: &Path) -> Option<String> {
    files::read_regular_text(path, files::limit::CONFIG).ok().map(String::from)
}

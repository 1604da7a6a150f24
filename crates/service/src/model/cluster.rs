//! The inputs and outputs of the cluster operations. A struct with an operation's name is that operation's input.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::bounds::{Filters, List, UpTo};
use super::hsm::Hsm;
use super::names::{
    AvailabilityZone, BackupArn, BackupId, BackupRetentionValue, Cert, ClusterId, HsmType, NextToken,
    SubnetId,
};
use super::tag::{Tag, TagList};
use super::timestamp::Timestamp;

/// The state of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[expect(missing_docs, reason = "named as in the service model")]
pub enum ClusterState {
    CreateInProgress,
    Uninitialized,
    InitializeInProgress,
    Initialized,
    Active,
    UpdateInProgress,
    ModifyInProgress,
    RollbackInProgress,
    DeleteInProgress,
    Deleted,
    Degraded,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[expect(missing_docs, reason = "named as in the service model")]
pub enum ClusterMode {
    Fips,
    NonFips,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "named as in the service model")]
pub enum NetworkType {
    #[default]
    #[serde(rename = "IPV4")]
    Ipv4,
    #[serde(rename = "DUALSTACK")]
    DualStack,
}

/// How long backups are kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct BackupRetentionPolicy {
    #[serde(rename = "Type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<BackupRetentionType>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<BackupRetentionValue>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[expect(missing_docs, reason = "named as in the service model")]
pub enum BackupRetentionType {
    Days,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct Cluster {
    /// Always `DEFAULT`.
    pub backup_policy: &'static str,
    pub backup_retention_policy: BackupRetentionPolicy,
    pub cluster_id: ClusterId,
    pub create_timestamp: Timestamp,
    pub hsms: Vec<Hsm>,
    pub hsm_type: HsmType,
    /// After a change of the HSM type, the time until which that change can be rolled back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hsm_type_rollback_expiration: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub security_group: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source_backup_id: Option<BackupId>,
    pub state: ClusterState,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_message: Option<String>,
    pub subnet_mapping: BTreeMap<AvailabilityZone, SubnetId>,
    pub vpc_id: String,
    pub network_type: NetworkType,
    pub certificates: Certificates,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tag_list: Option<Vec<Tag>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<ClusterMode>,
}

/// A cluster's certificates and CSR, in PEM.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct Certificates {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_csr: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hsm_certificate: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub aws_hardware_certificate: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub manufacturer_hardware_certificate: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_certificate: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct CreateCluster {
    pub backup_retention_policy: Option<BackupRetentionPolicy>,
    pub hsm_type: HsmType,
    pub source_backup_id: Option<BackupArn>,
    pub subnet_ids: List<SubnetId, 10>,
    pub network_type: Option<NetworkType>,
    pub tag_list: Option<TagList>,
    pub mode: Option<ClusterMode>,
}

/// The output of `CreateCluster`, `ModifyCluster` and `DeleteCluster`.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct ClusterOutput {
    pub cluster: Cluster,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct DescribeClusters {
    pub filters: Option<Filters>,
    pub next_token: Option<NextToken>,
    pub max_results: Option<UpTo<25>>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct DescribeClustersOutput {
    pub clusters: Vec<Cluster>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_token: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct InitializeCluster {
    pub cluster_id: ClusterId,
    pub signed_cert: Cert,
    pub trust_anchor: Cert,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct InitializeClusterOutput {
    pub state: ClusterState,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state_message: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct ModifyCluster {
    pub cluster_id: ClusterId,
    pub hsm_type: Option<HsmType>,
    pub backup_retention_policy: Option<BackupRetentionPolicy>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
#[expect(missing_docs, reason = "named as in the service model")]
pub struct DeleteCluster {
    pub cluster_id: ClusterId,
}

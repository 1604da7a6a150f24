//! Operations that describe an HSM and its cluster.

use serde::{Deserialize, Serialize};

use super::metadata::RequestMetadata;
use super::service::Service;

/// Requests the HSM's serial number, firmware and memory.
#[derive(Clone, Serialize, Deserialize)]
pub struct DescribeHsm;

impl RequestMetadata for DescribeHsm {}

/// An HSM's description of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HsmDescription {
    /// The serial number, such as `3.0A0101-ICM000001`.
    pub serial_number: String,
    /// The memory for token objects, in bytes.
    pub total_public_memory: u32,
    /// The free memory for token objects, in bytes.
    pub free_public_memory: u32,
    /// The firmware's major and minor version, which are those of `hsmd`.
    pub firmware: (u16, u16),
    /// The firmware's build number, which is the patch version of `hsmd`.
    pub build: u16,
}

/// Requests the list of the cluster's HSMs.
#[derive(Clone, Serialize, Deserialize)]
pub struct ListMembers;

impl RequestMetadata for ListMembers {}

/// One HSM of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The node ID, which counts from 0 and forms the high bits of the handles of keys generated there.
    pub node_id: u32,
    /// The host name or address that clients connect to.
    pub hostname: String,
    /// The port, 2225 by default.
    pub port: u16,
}

/// Requests the limits, policies and usage of the HSM's partition.
#[derive(Clone, Serialize, Deserialize)]
pub struct DescribePartition;

impl RequestMetadata for DescribePartition {}

/// The description of a partition, which is the part of an HSM that one customer uses. Here, an HSM has exactly one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionDescription {
    /// The HSM's ID.
    pub name: String,
    /// The node ID, which forms the high bits of the handles of keys generated here.
    pub node_id: u32,
    /// The maximum number of users.
    pub max_users: u32,
    /// The number of users that can still be created.
    pub available_users: u32,
    /// The maximum number of token and session keys together.
    pub max_keys: u32,
    /// The current number of token keys.
    pub token_keys: u32,
    /// The current number of session keys.
    pub session_keys: u32,
    /// The current number of logged-in sessions.
    pub sessions: u32,
    /// The maximum number of concurrent connections.
    pub max_connections: u32,
    /// The minimum and maximum length of a password, in characters.
    pub password_lengths: (u32, u32),
    /// Whether a user who owns keys cannot be deleted.
    pub block_delete_user_with_keys: bool,
    /// Whether the HSM authenticates itself with its owner's certificate.
    pub cert_auth: bool,
    /// Whether restoring a backup requires two people.
    pub two_key_backup: bool,
    /// The method of copying keys to other HSMs; 0 means masked objects, which are keys encrypted for the clones of
    /// a cluster.
    pub cloning_method: u8,
    /// The source of the key that encrypts backups; 0 means that the key belongs to the cluster and its clones.
    pub kek_method: u8,
    /// The number of COs with a registered quorum key: the N of M of N.
    pub approvers: u32,
    /// For each quorum service, such as user management, the number of approvals that it requires: the M of M of N. The
    /// value 1 means that it requires none.
    pub m_values: Vec<(Service, u8)>,
}

//! The rules for requests about the HSM itself and its cluster.

use super::{Accepted, Context, Decide, RuleResult};
use protocol::device::{
    DescribeHsm, DescribePartition, HsmDescription, ListMembers, Member, PartitionDescription,
};
use protocol::user::PASSWORD_LENGTHS;

/// The memory that AWS reports for token objects, in bytes.
const PUBLIC_MEMORY: u32 = 560_596;

/// The bytes of `PUBLIC_MEMORY` that each user takes.
const USER_MEMORY: u32 = 256;

impl Decide for DescribeHsm {
    fn decide(&self, context: &Context<'_>) -> RuleResult<HsmDescription> {
        let users = to_u32(context.hsm.users.len());
        Ok(Accepted::read(HsmDescription {
            serial_number: context.hsm.identity.serial_number.clone(),
            total_public_memory: PUBLIC_MEMORY,
            free_public_memory: PUBLIC_MEMORY.saturating_sub(users.saturating_mul(USER_MEMORY)),
            firmware: (
                parse_version_part(env!("CARGO_PKG_VERSION_MAJOR")),
                parse_version_part(env!("CARGO_PKG_VERSION_MINOR")),
            ),
            build: parse_version_part(env!("CARGO_PKG_VERSION_PATCH")),
        }))
    }
}

impl Decide for ListMembers {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Vec<Member>> {
        Ok(Accepted::read(context.env.members.to_vec()))
    }
}

impl Decide for DescribePartition {
    fn decide(&self, context: &Context<'_>) -> RuleResult<PartitionDescription> {
        let hsm = context.hsm;
        let (max_users, max_keys) = hsm.quotas();
        let token_keys = hsm.keys.tokens().count();
        Ok(Accepted::read(PartitionDescription {
            name: hsm.identity.hsm_id.clone(),
            node_id: hsm.identity.node_id,
            max_users: to_u32(max_users),
            available_users: to_u32(max_users.saturating_sub(hsm.users.len())),
            max_keys: to_u32(max_keys),
            token_keys: to_u32(token_keys),
            session_keys: to_u32(hsm.keys.len().saturating_sub(token_keys)),
            sessions: to_u32(hsm.sessions.len()),
            max_connections: context.env.max_connections,
            password_lengths: (to_u32(*PASSWORD_LENGTHS.start()), to_u32(*PASSWORD_LENGTHS.end())),
            block_delete_user_with_keys: true,
            cert_auth: context.env.certificates.owner.is_some(),
            two_key_backup: false,
            // These zeros mean that keys are copied as masked (encrypted) objects, and that the key which encrypts
            // backups belongs to the cluster and its clones.
            cloning_method: 0,
            kek_method: 0,
            approvers: to_u32(hsm.approvers()),
            m_values: hsm.quorum_values(),
        }))
    }
}

fn to_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

fn parse_version_part(part: &str) -> u16 {
    part.parse().unwrap_or_default()
}

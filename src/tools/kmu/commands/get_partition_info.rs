//! The `getPartitionInfo` command, which shows each HSM's policies, limits and usage.

use crate::tools::grammar::Permission;
use crate::tools::kmu::session::states;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Command, Intent, Session, Successor};
use crate::ui::sanitize::shown;
use protocol::device::{DescribePartition, PartitionDescription};

pub(super) static COMMAND: Command = Command {
    name: "getPartitionInfo",
    intent: Intent::Read,
    arguments: &[],
    summary: "Gets the Partition Information",
    description: "\
Shows each HSM's policies, and its current and maximum numbers of users, keys and sessions.",
    example: "getPartitionInfo",
    successor: Successor::NO_SINGLE_SERVER,
    permission: Some(Permission::of::<DescribePartition>()),
    build: |_| Ok(Box::new(run)),
};

fn run(session: &mut Session<'_>) -> CommandOutput {
    let responses = session.execute(&session.node_numbers(), DescribePartition);
    // Other programs' sessions are counted too, so record that the number after this label may differ between runs.
    session.result.record_measurement("SessionCount");
    let mut text = String::new();
    for (node, partition) in &responses {
        if let Ok(partition) = partition {
            text.push_str(&format!(
                "\n\t\t*** Node {node} Partition Info ***\n\n{}",
                format_partition(partition)
            ));
        }
    }
    session.build.finish_all(text, "GetPartitionInfo", &states(&responses))
}

fn format_partition(partition: &PartitionDescription) -> String {
    let (shortest, longest) = partition.password_lengths;
    let mut text: String = [
        ("Name", shown(&partition.name).into_owned()),
        ("Node ID", partition.node_id.to_string()),
        ("MaxUsers", partition.max_users.to_string()),
        ("AvailableUsers", partition.available_users.to_string()),
        ("MaxKeys", partition.max_keys.to_string()),
        ("OccupiedTokenKeys", partition.token_keys.to_string()),
        ("OccupiedSessionKeys", partition.session_keys.to_string()),
        ("TotalSSLCtxs", partition.max_connections.to_string()),
        ("SessionCount", partition.sessions.to_string()),
        ("MaxPswdLen", longest.to_string()),
        ("MinPswdLen", shortest.to_string()),
        ("CloningMethod", partition.cloning_method.to_string()),
        ("KekMethod", partition.kek_method.to_string()),
        ("CertAuth", u8::from(partition.cert_auth).to_string()),
        ("BlockDeleteUserWithKeys", u8::from(partition.block_delete_user_with_keys).to_string()),
        ("TwoKeyBackup", u8::from(partition.two_key_backup).to_string()),
        ("Nvalue", partition.approvers.to_string()),
    ]
    .iter()
    .map(|(label, value)| field(label, value))
    .collect();

    // A service is a class of operations, such as user management. Its M value is the number of users who must approve
    // one of those operations.
    for (service, m_value) in &partition.m_values {
        text.push_str(&field(&format!("MValue[{}]", service.number()), &m_value.to_string()));
    }
    text
}

fn field(label: &str, value: &str) -> String {
    format!("\t{label:<24}:{value}\n")
}

//! The `getHSMInfo` command, which shows each HSM's serial number, memory and firmware.

use crate::tools::grammar::Permission;
use crate::tools::kmu::session::states;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Command, Intent, Session, Successor};
use crate::tools::sdk3::hsm_info;
use protocol::device::DescribeHsm;

pub(super) static COMMAND: Command = Command {
    name: "getHSMInfo",
    intent: Intent::Read,
    arguments: &[],
    summary: "Gets the HSM Information",
    description: "Shows the serial number, memory and firmware of each HSM.",
    example: "getHSMInfo",
    successor: Successor::Is("cluster hsm-info"),
    permission: Some(Permission::of::<DescribeHsm>()),
    build: |_| Ok(Box::new(run)),
};

fn run(session: &mut Session<'_>) -> CommandOutput {
    let responses = session.execute(&session.node_numbers(), DescribeHsm);
    let mut text = String::new();
    for (node, hsm) in &responses {
        if let (Ok(hsm), Some(server)) = (hsm, session.cluster.servers().get(*node)) {
            text.push_str(&format!("\n{}", hsm_info(&format!("Node {node}"), hsm, server.cluster_type())));
        }
    }
    session.build.finish_all(text, "GetHSMInfo", &states(&responses))
}

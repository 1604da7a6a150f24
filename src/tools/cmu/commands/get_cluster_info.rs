//! The `getClusterInfo` command.

use crate::tools::cmu::fan_out::read::read_and_print;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Permission;
use crate::ui::sanitize::shown;
use client::cluster::Server;
use protocol::device::{ListMembers, Member};

pub(super) static COMMAND: Command = Command {
    name: "getClusterInfo",
    intent: Intent::Read,
    arguments: &[],
    summary: "Show which HSMs form the cluster, as each HSM sees it",
    description: "\
Shows the node ID, host name and port of every HSM in the cluster, as reported by each server. Compare them with the
configuration file, because changes do not reach a member that is not listed there.",
    example: "getClusterInfo",
    successor: Successor::NO_SINGLE_SERVER,
    permission: Some(Permission::of::<ListMembers>()),
    build: |_| Ok(Box::new(GetClusterInfo)),
};

struct GetClusterInfo;

impl Action for GetClusterInfo {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        read_and_print(session, COMMAND.name, ListMembers, |server, members| format_members(server, &members))
    }
}

fn format_members(server: &Server, members: &[Member]) -> String {
    let mut text = format!("Cluster info from {server}:\nNode Id\t\tHostname\t\tPort\n");
    for member in members {
        text.push_str(&format!("{}\t\t{}\t\t{}\n", member.node_id, shown(&member.hostname), member.port));
    }
    text
}

//! The `getHSMInfo` command.

use crate::tools::cmu::fan_out::read::read_and_print;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Permission;
use crate::tools::sdk3::hsm_info;
use protocol::device::DescribeHsm;

pub(super) static COMMAND: Command = Command {
    name: "getHSMInfo",
    intent: Intent::Read,
    arguments: &[],
    summary: "Show each HSM's serial number, memory and firmware",
    description: "\
Shows what each server reports about itself. The label, model and device numbers are those of AWS's hardware; the
serial number, memory and firmware are the HSM's own.",
    example: "getHSMInfo",
    successor: Successor::Is("cluster hsm-info"),
    permission: Some(Permission::of::<DescribeHsm>()),
    build: |_| Ok(Box::new(GetHsmInfo)),
};

struct GetHsmInfo;

impl Action for GetHsmInfo {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let is_global_mode = session.pinned.is_none();
        if is_global_mode {
            let nodes = session.scope().len();
            session.console.print(&format!("Getting HSM Info on {nodes} nodes\n"));
        }
        read_and_print(session, COMMAND.name, DescribeHsm, |server, hsm| {
            hsm_info(&format!("Server {}", server.number()), &hsm, server.cluster_type())
        })
    }
}

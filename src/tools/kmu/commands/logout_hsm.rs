//! The `logoutHSM` command, which logs out of every HSM of the cluster.

use crate::tools::grammar::Permission;
use crate::tools::kmu::session::{any_success, states};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Command, Intent, Session, Successor};
use client::login::log_out;
use protocol::session::Logout;

pub(super) static COMMAND: Command = Command {
    name: "logoutHSM",
    intent: Intent::LogOut,
    arguments: &[],
    summary: "Logout from the HSM",
    description: "Logs out of every HSM of the cluster.",
    example: "logoutHSM",
    successor: Successor::Is("logout"),
    permission: Some(Permission::of::<Logout>()),
    build: |_| Ok(Box::new(run)),
};

fn run(session: &mut Session<'_>) -> CommandOutput {
    let node_numbers = session.node_numbers();
    let responses = session.call_client(&node_numbers, log_out);
    let code = any_success(&responses);
    session.build.finish("LogoutHSM", code, &states(&responses))
}

//! The `loginStatus` command, which shows the type of the user who is logged in.

use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Command, Intent, Session, Successor};
use client::cluster::Server;

pub(super) static COMMAND: Command = Command {
    name: "loginStatus",
    intent: Intent::Read,
    arguments: &[],
    summary: "Gets the Login Information",
    description: "Shows the type of the user who is logged in on at least one HSM. No HSM is contacted.",
    example: "loginStatus",
    successor: Successor::Gone("with several clusters, the prompt shows the logged-in user"),
    permission: None,
    build: |_| Ok(Box::new(run)),
};

fn run(session: &mut Session<'_>) -> CommandOutput {
    // The record of a disconnected server still has the login of its lost connection, so only connected servers count.
    let mut connected = session.cluster.servers().iter().filter(|server| server.is_connected());
    let login = connected.find_map(Server::login);
    let user_type = login.map_or_else(|| "No user".to_owned(), |who| who.user_type.to_string());
    Ok(line(&format!("{user_type} has logged-in")))
}

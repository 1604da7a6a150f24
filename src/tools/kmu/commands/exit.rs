//! The `exit` command, which ends the session.

use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Command, Intent, Session, Successor};

pub(super) static COMMAND: Command = Command {
    name: "exit",
    intent: Intent::Quit,
    arguments: &[],
    summary: "Exits this application",
    description: "Ends the session, which also ends the login and deletes session keys.",
    example: "exit",
    successor: Successor::Is("quit"),
    permission: None,
    build: |_| Ok(Box::new(run)),
};

fn run(_: &mut Session<'_>) -> CommandOutput {
    Err(Stop::Quit)
}

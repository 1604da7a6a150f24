//! The `server` command.

use crate::tools::cmu::arguments::SERVER;
use crate::tools::cmu::{Action, Command, Intent, Mode, Session, Stop, Successor, SyntaxCheck};

pub(super) static COMMAND: Command = Command {
    name: "server",
    intent: Intent::SelectServer,
    arguments: &[SERVER],
    summary: "Send commands to one server only (server mode)",
    description: "\
Enters server mode: the prompt shows the server's number, and commands go only to that server until you run exit.
This applies even if the server is not connected. Each server keeps its login in both modes.

A change in server mode makes the HSMs differ, so use it only for repairs.",
    example: "server 0",
    successor: Successor::NO_SINGLE_SERVER,
    permission: None,
    build: |args| Ok(Box::new(EnterServerMode { number: args.number(&SERVER)? })),
};

struct EnterServerMode {
    number: usize,
}

impl Action for EnterServerMode {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        session.require_server(self.number)?;
        session.reconnect(&[self.number]);
        // Select the server even if it is not connected: the following commands are meant for it, and must not go to
        // all the others.
        session.pinned = Some(self.number);
        session.carry_over.note_selection(Some(self.number));
        let server = session.require_server(self.number)?;
        if !server.is_connected() {
            return Err(Stop::failed(format!("{server} is not connected")));
        }
        // A trusted server has proved that it belongs to the cluster. AWS's guide shows `E2` here, and not `E2E`, so
        // saved sessions expect that text.
        let mode = if server.is_trusted() { "E2" } else { "Unencrypted" };
        session.console.print(&format!("Server is in '{mode}' mode...\n"));
        Ok(())
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check.mode = Mode::Server;
        check.script.carry_over().note_selection(Some(self.number));
        Ok(())
    }
}

//! The `exit` command.

use crate::tools::Bearing;
use crate::tools::cmu::{Action, Command, Intent, Mode, Session, Stop, Successor, SyntaxCheck};

pub(super) static COMMAND: Command = Command {
    name: "exit",
    intent: Intent::SelectAll,
    arguments: &[],
    summary: "Leave server mode",
    description: "\
Leaves server mode, so that commands go to every server again. To end the program, use quit.",
    example: "exit",
    successor: Successor::NO_SINGLE_SERVER,
    permission: None,
    build: |_| Ok(Box::new(Exit)),
};

const NOT_IN_SERVER_MODE: &str = "not in server mode; quit ends the program";

struct Exit;

impl Action for Exit {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        session.result.bearing = Bearing::AllServers;
        let selected_server = session.pinned.take();
        session.carry_over.note_selection(None);
        if selected_server.is_some() {
            return Ok(());
        }
        Err(Stop::failed(NOT_IN_SERVER_MODE))
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        if check.mode == Mode::Global {
            return Err(Stop::failed(NOT_IN_SERVER_MODE));
        }
        check.mode = Mode::Global;
        check.script.carry_over().note_selection(None);
        Ok(())
    }
}

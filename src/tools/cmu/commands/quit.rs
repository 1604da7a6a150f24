//! The `quit` command.

use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};

pub(super) static COMMAND: Command = Command {
    name: "quit",
    intent: Intent::Quit,
    arguments: &[],
    summary: "Disconnect from the servers and end the program",
    description: "Ends the program, in global mode or server mode. Ctrl-D on an empty line does the same.",
    example: "quit",
    successor: Successor::Is("quit"),
    permission: None,
    build: |_| Ok(Box::new(Quit)),
};

struct Quit;

impl Action for Quit {
    fn run(self: Box<Self>, _session: &mut Session<'_>) -> Result<(), Stop> {
        Err(Stop::Quit)
    }

    fn check(&self, _check: &mut SyntaxCheck) -> Result<(), Stop> {
        Err(Stop::Quit)
    }
}

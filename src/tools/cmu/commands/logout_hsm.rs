//! The `logoutHSM` command.

use crate::tools::cmu::fan_out::read::{read_and_print, success_formatter};
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Permission;
use protocol::session::Logout;

pub(super) static COMMAND: Command = Command {
    name: "logoutHSM",
    intent: Intent::LogOut,
    arguments: &[],
    summary: "Log out of the HSMs",
    description: "\
Logs out of every server, or in server mode out of the selected one. The connections stay open.",
    example: "logoutHSM",
    successor: Successor::Is("logout"),
    permission: Some(Permission::of::<Logout>()),
    build: |_| Ok(Box::new(LogoutHsm)),
};

struct LogoutHsm;

impl Action for LogoutHsm {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        // Wipe the credentials that the console has kept, so that it cannot log in again by itself.
        for number in session.scope() {
            session.cluster.forget_login(number);
        }
        let success = success_formatter(session, COMMAND.name);
        read_and_print(session, COMMAND.name, Logout, |server, ()| success(server))
    }
}

//! The `syncUser` command.

use crate::cmu::arguments::user_ref::UserRef;
use crate::cmu::arguments::{SERVER, USER_ID};
use crate::cmu::fan_out::members::warn_of_missing_user;
use crate::cmu::transfer::route::{CopyPhase, CopyRoute, SyncCommand, copy_and_report};
use crate::cmu::{Action, Command, Session, Stop, SyntaxCheck};
use crate::command::Permission;
use crate::sanitize::shown;
use client::cluster::ServerError;
use client::copying::User;
use protocol::masked::InsertUser;
use protocol::user::{ListUsers, UserId};

pub(super) static COMMAND: Command = Command {
    name: "syncUser",
    arguments: &[USER_ID, SERVER],
    summary: "Copy a user to another server (server mode)",
    description: "\
Copies a user, given by ID or name, from the selected server to another one. The type, name and credentials are
transferred encrypted. The user's ID on the destination may differ. A CO must be logged in on both servers.

If the user already exists there with different credentials, the command prompts before replacing them, and the user
keeps their ID and keys. This fails while the user is logged in there.",
    example: "syncUser 3 1",
    permission: Some(Permission::of::<InsertUser>()),
    build: |args| {
        let user = UserRef::parse(args, &USER_ID)?;
        Ok(Box::new(SyncUser { user, destination: args.number(&SERVER)? }))
    },
};

struct SyncUser {
    user: UserRef,
    destination: usize,
}

impl Action for SyncUser {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let route = CopyRoute::new(session, self.destination)?;
        let id = self.user.id_on(session, route.source)?;
        let inserted = copy_and_report(session, route, &UserCopy { id })?;
        warn_of_missing_user(session, route, id, &inserted);
        Ok(())
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check.require_server_mode()
    }
}

/// A copy of the user who has this ID on the source.
struct UserCopy {
    id: UserId,
}

impl SyncCommand for UserCopy {
    type Kind = User;

    fn command(&self) -> &'static str {
        COMMAND.name
    }

    fn id(&self) -> UserId {
        self.id
    }

    fn repeat_line(&self, destination: usize) -> String {
        format!("syncUser {} {destination}", self.id)
    }

    fn verify_command(&self) -> &'static str {
        "listUsers"
    }

    /// Returns the user's type and name, because on the destination the ID may belong to someone else.
    fn name(&self, session: &mut Session<'_>, route: CopyRoute) -> String {
        let users = session.reply(route.source, ListUsers).unwrap_or_default();
        match users.iter().find(|user| user.id == self.id) {
            Some(user) => format!("User {}({})", shown(&user.name), user.user_type),
            None => format!("User {}", self.id),
        }
    }

    /// Prints the phase's result code as AWS's CMU does. Only a response from an HSM has one.
    fn print_phase(&self, session: &mut Session<'_>, phase: CopyPhase, failure: Option<&ServerError>) {
        let code = match failure {
            None => 0,
            Some(ServerError::Refused(refusal)) => refusal.code(),
            Some(
                ServerError::NotReached(_)
                | ServerError::Interrupted
                | ServerError::NoAnswer(_)
                | ServerError::Limited,
            ) => {
                return;
            }
        };
        let phase = match phase {
            CopyPhase::Extract => "ExtractMaskedObject",
            CopyPhase::Insert => "InsertMaskedObject",
        };
        session.console.print(&format!("{phase}: {code:#x} !\n"));
    }
}

//! The `syncUser` command.

use std::cell::Cell;

use crate::tools::cmu::arguments::USER_ID;
use crate::tools::cmu::arguments::destinations::{DESTINATIONS, Destinations};
use crate::tools::cmu::arguments::user_ref::UserRef;
use crate::tools::cmu::compare::{check_copied_user, warn_of_other_id};
use crate::tools::cmu::fan_out::left_behind::{UserChange, warn_after_user_change};
use crate::tools::cmu::transfer::route::{CopyPhase, CopyRoute, SyncCommand, copy_and_report, copy_to_each};
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Permission;
use crate::ui::sanitize::shown;
use client::cluster::ServerError;
use client::copying::User;
use protocol::masked::{InsertOutcome, InsertUser};
use protocol::user::{ListUsers, UserId, UserType};

pub(super) static COMMAND: Command = Command {
    name: "syncUser",
    intent: Intent::Change,
    arguments: &[USER_ID, DESTINATIONS],
    summary: "Copy a user to another server (server mode)",
    description: "\
Copies a user, given by ID or name, from the selected server to another one. The type, name and credentials are
transferred encrypted. The user's ID on the destination may differ. A CO must be logged in on both servers. HSMs
do not pass users on, so the destination can also be a list, such as 3-5 or 3,4, or all.

If the user already exists there with different credentials, the command prompts before replacing them, and the user
keeps their ID and keys. It says so if those credentials are the newer ones. This fails while the user is logged in
there. The exit code is 4 if the user stays locked out there, because an identical copy changes nothing.",
    example: "syncUser 3 1",
    successor: Successor::NO_MANUAL_COPY,
    permission: Some(Permission::of::<InsertUser>().in_server_mode()),
    build: |args| {
        let user = UserRef::parse(args, &USER_ID)?;
        Ok(Box::new(SyncUser { user, destinations: Destinations::parse(args)? }))
    },
};

struct SyncUser {
    user: UserRef,
    destinations: Destinations,
}

impl Action for SyncUser {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let (source, destinations) = self.destinations.resolve(session)?;
        session.reconnect(&[&[source], destinations.as_slice()].concat());
        let id = self.user.id_on(session, source)?;

        let mut changes = Vec::new();
        let result = copy_to_each(session, source, &destinations, |session, route| {
            let inserted = copy_and_report(
                session,
                route,
                &destinations,
                &UserCopy { id, shown_type: Cell::default() },
            )?;
            if *inserted.id() != id && session.wants_diagnostics() {
                // The remedy is to share keys by name, so the warning has the name even if the line has an ID.
                let users = session.reply_without_fault_count(source, ListUsers).unwrap_or_default();
                let named = UserRef::Id(id).find(&users).map(|row| UserRef::naming(row, &users));
                let user = named.as_ref().unwrap_or(&self.user);
                warn_of_other_id(session, user, id, (route.destination, *inserted.id()));
            }
            let is_replaced = matches!(inserted, InsertOutcome::Replaced(_));
            changes.push((route, if is_replaced { UserChange::NewCredentials } else { UserChange::Added }));
            check_copied_user(session, source, route.destination, id, &inserted)
        });
        for members in session.clusters() {
            if let Some((route, change)) =
                changes.iter().find(|(route, _)| members.contains(&route.destination))
            {
                warn_after_user_change(session, *route, &UserRef::Id(id), *change);
            }
        }
        result
    }
}

/// The task of copying one user.
struct UserCopy {
    /// The user's ID on the source.
    id: UserId,
    /// The user's type, as the method `name` has shown it to the operator. This is `None` until then.
    shown_type: Cell<Option<UserType>>,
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

    /// Returns the user's name and type, because on the destination the ID may belong to someone else. This also stores
    /// the type in `shown_type`, for `check_identity`.
    fn name(&self, session: &mut Session<'_>, route: CopyRoute) -> String {
        let users = session.reply(route.source, ListUsers).unwrap_or_default();
        let Some(user) = UserRef::Id(self.id).find(&users) else { return format!("User {}", self.id) };
        self.shown_type.set(Some(user.user_type));
        format!("User {}({})", shown(&user.name), user.user_type)
    }

    /// Fails if the ID has come to mean another user while the operator was being asked to confirm a replacement.
    ///
    /// An HSM never reuses an ID, so this can only happen to a PRECO. A new password makes the PRECO a CO, whom the
    /// destination regards as a different user. If the source does not list its users, the user counts as unchanged.
    fn check_identity(&self, session: &mut Session<'_>, route: CopyRoute) -> Result<(), Stop> {
        if self.shown_type.get() != Some(UserType::PreCo) {
            return Ok(());
        }

        let users = session.reply_without_fault_count(route.source, ListUsers).unwrap_or_default();
        if UserRef::Id(self.id).find(&users).is_some_and(|user| user.user_type != UserType::PreCo) {
            return Err(Stop::failed(format!(
                "user {} has become a CO meanwhile, so nothing was copied",
                self.id
            )));
        }
        Ok(())
    }

    /// A copy extracts the user from the source, and then inserts the user at the destination. This prints the result
    /// code of one of those phases, as AWS's CMU does. If no HSM has responded, there is no code to print.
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

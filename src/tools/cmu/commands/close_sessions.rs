//! The `closeSessions` command.

use crate::tools::Bearing;
use crate::tools::cmu::arguments::rules::check_known_type;
use crate::tools::cmu::arguments::{USER_NAME, USER_TYPE};
use crate::tools::cmu::fan_out::change::Change;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::Permission;
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::user::{EndSessions, ListUsers, UserType};

pub(super) static COMMAND: Command = Command {
    name: "closeSessions",
    intent: Intent::Change,
    arguments: &[USER_TYPE, USER_NAME],
    summary: "Log a user out everywhere",
    description: "\
Logs a user out of all sessions except your own, on every server, or in server mode on the selected one. The session
keys of those sessions are deleted.

changePswd and deleteUser fail while the user is logged in, so run this command first to lock out someone who has
stolen a password. AWS's CMU does not have this command.

An application that uses the OpenSSL engine or provider logs in again at its next operation. To change its password,
stop the application first, or send closeSessions and changePswd in one script.",
    example: "closeSessions CU alice",
    successor: Successor::Gone("the sessions of other users cannot be closed"),
    permission: Some(Permission::of::<EndSessions>()),
    build: |args| {
        let type_word = args.text(&USER_TYPE)?;
        let name = args.text(&USER_NAME)?;
        Ok(Box::new(CloseSessions { type_word, name }))
    },
};

struct CloseSessions {
    type_word: String,
    name: String,
}

impl Action for CloseSessions {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let Self { type_word, name } = *self;
        let repeat_line = format!("closeSessions {type_word} {name}");
        let operation = EndSessions { user_type: UserType::parse(&type_word), name: name.clone() };
        let verify_command = "listUsers";
        let result = Change::new(COMMAND.name, repeat_line, verify_command).run(session, operation);
        let no_such_user = ServerError::Refused(Refusal::NoSuchUser);
        let scope = session.scope();
        let is_absent =
            scope.iter().all(|number| session.tally.latest_failure(*number) == Some(&no_such_user));
        if is_absent && !has_user_of_any_type(session, &scope, &name) {
            session.result.bearing = Bearing::Nothing;
        }
        result
    }

    fn check(&self, _: &mut SyntaxCheck) -> Result<(), Stop> {
        check_known_type(&self.type_word)
    }
}

fn has_user_of_any_type(session: &mut Session<'_>, servers: &[usize], name: &str) -> bool {
    let lists = session.replies_without_fault_count(servers, ListUsers);
    lists.iter().flat_map(|(_, users)| users).any(|user| user.name.eq_ignore_ascii_case(name))
}

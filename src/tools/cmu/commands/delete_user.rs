//! The `deleteUser` command.

use crate::tools::cmu::arguments::rules::check_type;
use crate::tools::cmu::arguments::{ABANDON_KEYS, USER_NAME, USER_TYPE};
use crate::tools::cmu::compare::{Name, check_late_deletion};
use crate::tools::cmu::fan_out::change::{AlreadyDone, Change};
use crate::tools::cmu::prompt::RETRY_ROLL_BACK_IGNORE;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::Permission;
use protocol::Refusal;
use protocol::user::{self, UserType};

pub(super) static COMMAND: Command = Command {
    name: "deleteUser",
    intent: Intent::Delete,
    arguments: &[USER_TYPE, USER_NAME, ABANDON_KEYS],
    summary: "Delete a user",
    description: "\
Deletes a CO, a PRECO or a CU from every server, or in server mode from the selected one. A user who is logged in
cannot be deleted. The command does not prompt for confirmation, but deletes nothing unless every server accepts the
change. A CU's shares of keys end on every HSM of the cluster, even in server mode, and no copy of the user restores
them.

A CU who owns keys cannot be deleted. Nor can a CU without whom a key would have fewer users than its M value: the
key's owner must first share it with another CU. With -abandonKeys after the name, that CU is deleted anyway, and
nobody can ever approve an operation that needs that M value. After a refusal, a hint names all obstacles.",
    example: "deleteUser CU alice",
    successor: Successor::Is("user delete --username <user-name> --role <role>"),
    permission: Some(Permission::of::<user::DeleteUser>()),
    build: |args| {
        let type_word = args.text(&USER_TYPE)?;
        let name = args.text(&USER_NAME)?;
        Ok(Box::new(DeleteUser { type_word, name, abandons_keys: args.has(&ABANDON_KEYS) }))
    },
};

struct DeleteUser {
    type_word: String,
    name: String,
    abandons_keys: bool,
}

impl Action for DeleteUser {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let Self { type_word, name, abandons_keys } = *self;
        let user_type = UserType::parse(&type_word);
        check_type(session.console, user_type)?;
        check_late_deletion(session, &Name::new(user_type, &name))?;
        let option = if abandons_keys { " -abandonKeys" } else { "" };
        let repeat_line = format!("deleteUser {type_word} {name}{option}");
        let verify_command = "listUsers";
        let operation = user::DeleteUser { user_type, name: name.clone() };
        // According to AWS's guide, deleteUser has no confirmation banner, and uses a different prompt after a failure.
        let change = Change {
            heading: Some(format!("Deleting user {name}({type_word})")),
            prompt: &RETRY_ROLL_BACK_IGNORE,
            already_done: Some(AlreadyDone {
                by_other_command: Refusal::NoSuchUser,
                by_same_command: Refusal::DeletedAlready,
            }),
            ..Change::new(COMMAND.name, repeat_line, verify_command)
        };
        if abandons_keys {
            change.run(session, user::ForceDeleteUser(operation))
        } else {
            change.run(session, operation)
        }
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check_type(&check.script, UserType::parse(&self.type_word))
    }
}

//! The `createUser` command.

use crate::tools::Bearing;
use crate::tools::cmu::arguments::rules::{check_name, check_password, check_type};
use crate::tools::cmu::arguments::user_ref::UserRef;
use crate::tools::cmu::caution::confirm_with_banner;
use crate::tools::cmu::compare::{Name, Reuse};
use crate::tools::cmu::credentials::{self, Credentials};
use crate::tools::cmu::fan_out::change::{AlreadyDone, Change, NewUser};
use crate::tools::cmu::fan_out::left_behind::warn_in_server_mode;
use crate::tools::cmu::second_factor::AuthFile;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::Permission;
use crate::tools::outcome::Effect;
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::second_factor::{GetDigest, Purpose};
use protocol::user::{self, UserType};

pub(super) static COMMAND: Command = Command {
    name: "createUser",
    intent: Intent::Change,
    arguments: credentials::NEW_USER_ARGUMENTS,
    summary: "Create a user",
    description: "\
Creates a CO or a CU on every server, or in server mode on the selected one. Nothing is created unless every server
accepts the user. A PRECO (or preCO) becomes a CO when its password is changed; PCO is an old name for CO.
On a cluster that keeps its data, a deleted user's name is reused on all members or on none, except in server mode.

A name has up to 31 letters, digits and underscores. A password has 7 to 32 characters. -hpswd prompts for the
password twice, without showing it.

With -2fa, a new CO gets a second factor. The command writes digests to the file, and waits until you have signed
them and added the public key (cloudhsm_mgmt_util sign does both). Every later login needs such signatures, and the
key is also registered for quorum approvals.",
    example: "createUser CU alice -hpswd",
    successor: Successor::Is("user create --username <user-name> --role <role>"),
    permission: Some(Permission::of::<user::CreateUser>()),
    build: |args| Ok(Box::new(CreateUser(Credentials::parse(args)?))),
};

/// An expect script would take the word "password" for a prompt.
const RUN_AGAIN: &str =
    "To pass over users who exist, and leave their secrets as they are, add --on-refusal ignore";

const COMPLETE_DELETION: &str =
    "A server has missed its own cluster's deletion of this user; compareHSM shows which";

struct CreateUser(Credentials);

impl Action for CreateUser {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let Credentials { type_word, name, password, second_factor } = self.0;
        let user_type = UserType::parse(&type_word);
        // Check first, so that the operator does not type a password for a command that cannot succeed. But a program
        // that was written for AWS's CMU waits for the prompts, and expects the error only afterwards. If such a
        // program may be typing, the `check_` functions accept any input, and the HSMs reject what is invalid.
        check_type(session.console, user_type)?;
        check_name(session.console, &name)?;
        if let Some(file) = &second_factor {
            file.must_be_free()?;
        }

        let password = password.read_new(session, "Enter password: ", "Re-enter password: ")?;
        check_password(session.console, &password)?;
        confirm_with_banner(session)?;

        session.result.record_user_effect(Effect::UserCreated, user_type, &name, &password);
        let second_factor_suffix = second_factor.as_ref().map(AuthFile::words).unwrap_or_default();
        let operation = user::CreateUser { user_type, name: name.clone(), password, second_factor: None };
        let repeat_line = format!("createUser {type_word} {name} -hpswd{second_factor_suffix}");
        let verify_command = "listUsers";

        let change = Change {
            heading: Some(format!("Creating User {name}({type_word})")),
            context: |_, server| format!("creating user on {server} failed"),
            // Repeating the command would not help a server that already has the user.
            already_done: Some(AlreadyDone {
                by_other_command: Refusal::UserExists,
                by_same_command: match second_factor {
                    None => Refusal::CreatedAlready,
                    Some(_) => Refusal::CreatedWithSecondFactor,
                },
            }),
            new_user: Some(NewUser {
                shown: format!("{name}({type_word})"),
                change_password_line: format!("changePswd {type_word} {name} -hpswd{second_factor_suffix}"),
            }),
            reuses: Reuse::find(session, &Name::new(user_type, &name)),
            ..Change::new(COMMAND.name, repeat_line, verify_command)
        };

        let reusing_servers = Vec::from_iter(change.reuses.iter().flat_map(|reuse| reuse.members.clone()));
        let user = UserRef::exactly(user_type, &name);
        let digest_request = GetDigest { purpose: Purpose::CreateUser, user_type, name };
        let result = match second_factor {
            None => change.run(session, operation),
            Some(file) => file.run(session, change, operation, digest_request, |operation, new_factor| {
                operation.second_factor = Some(new_factor);
            }),
        };
        if result.is_ok() {
            warn_in_server_mode(session, &user);
        }
        if session.tally.has_failed_only_by(Refusal::UserExists, &session.scope()) {
            session.result.bearing = Bearing::Nothing;
        }
        let user_exists = ServerError::Refused(Refusal::UserExists);
        let has_user = |number| session.tally.latest_failure(number) == Some(&user_exists);
        if reusing_servers.into_iter().any(has_user) {
            session.result.hint_at_stop = Some(COMPLETE_DELETION);
        } else if session.scope().into_iter().any(has_user) {
            session.result.hint_at_stop = Some(RUN_AGAIN);
        }
        result
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check_type(&check.script, UserType::parse(&self.0.type_word))?;
        check_name(&check.script, &self.0.name)?;
        self.0.password.check_new(check)?;
        check.confirm()?;
        self.0.check_second_factor(check)
    }
}

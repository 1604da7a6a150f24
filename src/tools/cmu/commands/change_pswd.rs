//! The `changePswd` command.

use crate::tools::Bearing;
use crate::tools::cmu::advice::second_factors::note_second_factor;
use crate::tools::cmu::advice::steps::{is_user, suitable_user};
use crate::tools::cmu::arguments::rules::{check_password, check_type};
use crate::tools::cmu::caution::confirm_with_banner;
use crate::tools::cmu::credentials::{self, Credentials};
use crate::tools::cmu::fan_out::change::Change;
use crate::tools::cmu::second_factor::AuthFile;
use crate::tools::cmu::{Action, Command, Intent, Row, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::Permission;
use crate::tools::outcome::Effect;
use crate::ui::sanitize::shown;
use protocol::second_factor::{GetDigest, Purpose};
use protocol::user::{self, ListUsers, UserRow, UserType};

pub(super) static COMMAND: Command = Command {
    name: "changePswd",
    intent: Intent::Change,
    arguments: credentials::ARGUMENTS,
    summary: "Change a user's password",
    description: "\
Changes a user's password on every server, or in server mode on the selected one. This also resets the count of
failed logins, which unlocks the user; hsmd unlock does that and keeps the password. Users can change their own
password, and a CO can change anyone's. The user must not be logged in anywhere else.

A key that the user has registered for approvals still works afterwards. To take over the account of someone who has
left, use cloudhsm-cli user change-password --deregister-quorum true, which removes that key.

Changing the PRECO's password on a new HSM makes that user a CO, and activates the HSM.

With -2fa, a CO also gets a new second factor, as described for createUser. Without -2fa, any existing second factor
is removed, along with the key that is registered for approvals.",
    example: "changePswd PRECO admin -hpswd",
    successor: Successor::Is("user change-password --username <user-name> --role <role>"),
    permission: Some(Permission::of::<user::ChangePassword>()),
    build: |args| Ok(Box::new(ChangePswd(Credentials::parse(args)?))),
};

struct ChangePswd(Credentials);

impl Action for ChangePswd {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let preco = (UserType::parse(&self.0.type_word) == UserType::PreCo).then(|| self.0.name.clone());
        let result = self.change(session);
        if result.is_err() && preco.is_some_and(|name| is_activated(session, &name)) {
            session.result.bearing = Bearing::Nothing;
        }
        result
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check_type(&check.script, UserType::parse(&self.0.type_word))?;
        self.0.password.check_new(check)?;
        check.confirm()?;
        self.0.check_second_factor(check)
    }
}

impl ChangePswd {
    fn change(self, session: &mut Session<'_>) -> Result<(), Stop> {
        let Credentials { type_word, name, password, second_factor } = self.0;
        let user_type = UserType::parse(&type_word);
        // Check first, so that the operator does not type a password for a command that cannot succeed. But a program
        // that was written for AWS's CMU waits for the prompts, and expects the error only afterwards. If such a
        // program may be typing, the `check_` functions accept any input, and the HSMs reject what is invalid.
        check_type(session.console, user_type)?;
        if let Some(file) = &second_factor {
            file.must_be_free()?;
        }

        let password = password.read_new(session, "Enter new password: ", "Re-enter new password: ")?;
        check_password(session.console, &password)?;
        if second_factor.is_none() {
            advise_of_second_factor(session, user_type, &name);
        }
        confirm_with_banner(session)?;

        session.result.record_user_effect(Effect::PasswordChanged, user_type, &name, &password);
        let second_factor_suffix = second_factor.as_ref().map(AuthFile::words).unwrap_or_default();
        let operation = user::ChangePassword { user_type, name: name.clone(), password, second_factor: None };
        let repeat_line = format!("changePswd {type_word} {name} -hpswd{second_factor_suffix}");
        let logged_in = suitable_user(session, None);
        // This is `Some` if the logged-in user is changing their own password.
        let own_account = logged_in.as_ref().filter(|user| is_user(user, user_type, &name));

        let mut change = Change {
            is_own_password: own_account.is_some(),
            heading: Some(format!("Changing password for {name}({type_word})")),
            context: |_, server| {
                format!("Changing password on node {}({}) failed", server.number(), server.name())
            },
            ..Change::new(COMMAND.name, repeat_line, "listUsers")
        };
        // If the outcome on a server is unknown, `change.verification` tells the operator how to find it out. A PRECO
        // becomes a CO, which `listUsers` shows. For any other user, only `compareHSM` shows that a password differs.
        // Only a CO can compare users, and only outside server mode.
        if user_type != UserType::PreCo {
            let is_officer = logged_in.as_ref().is_some_and(|user| user.user_type == UserType::Co);
            let line = match session.pinned {
                None => "Use compareHSM to see what is there.\n",
                Some(_) => "Use exit, and then compareHSM, to see what is there.\n",
            };
            change.verification = is_officer.then(|| line.to_owned());
        }

        let digest_request = GetDigest { purpose: Purpose::ChangePassword, user_type, name };
        let result = match &second_factor {
            None => change.run(session, operation.clone()),
            Some(file) => {
                file.run(session, change, operation.clone(), digest_request, |operation, new_factor| {
                    operation.second_factor = Some(new_factor);
                })
            }
        };

        // The console keeps the login's password in order to log in again later. It also records which servers refuse
        // that password, in order to give advice. Update both for each server that has made the change.
        for number in session.scope() {
            if matches!(session.tally.row(number), Some(Row::Done(_))) {
                session.cluster.password_changed(number, &operation);
                if let Some(user) = own_account {
                    session.refused_logins.accept(number, user, &operation.password);
                }
            }
        }
        if let Some(user) = own_account {
            note_second_factor(session, user, second_factor.as_ref().map(AuthFile::words));
        }
        result
    }
}

/// If the user has a second factor on a server in scope, says that a change without `-2fa` removes it.
fn advise_of_second_factor(session: &mut Session<'_>, user_type: UserType, name: &str) {
    let lists = session.replies_without_fault_count(&session.scope(), ListUsers);
    let is_named = |user: &&UserRow| user.user_type == user_type && user.name.eq_ignore_ascii_case(name);
    if lists.iter().flat_map(|(_, users)| users).filter(is_named).any(|user| user.second_factor) {
        session.console.advise(&format!(
            "Without -2fa, this removes the second factor of {user_type} {}, and with it the key for approvals",
            shown(name)
        ));
    }
}

/// Returns whether the PRECO of this name has become a CO on every server that responds, as by an earlier run of the
/// script.
fn is_activated(session: &mut Session<'_>, name: &str) -> bool {
    let lists = session.replies_without_fault_count(&session.scope(), ListUsers);
    let is_officer = |user: &UserRow| user.user_type == UserType::Co;
    let is_preco = |user: &UserRow| user.user_type == UserType::PreCo && user.name.eq_ignore_ascii_case(name);
    !lists.is_empty()
        && lists.iter().all(|(_, users)| users.iter().any(is_officer) && !users.iter().any(is_preco))
}

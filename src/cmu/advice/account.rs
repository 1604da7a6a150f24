//! Advice about the user whom a command names.

use super::copying::copy_users;
use super::failed_command::FailedCommand;
use super::steps::{Steps, as_officer, current_user, on_each};
use crate::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::cmu::compare::format_servers;
use crate::cmu::{Command, Row, Session};
use crate::command::{Kind, PROMPTED, Permission};
use crate::common::did_you_mean;
use crate::sanitize::shown;
use protocol::user::{ChangePassword, DeleteUser, ListUsers, UserRow, UserType};

/// Returns advice if the command starts with a user type, and its first word is something else. The word is not repeated,
/// because it may be a password.
pub(in crate::cmu) fn missing_type(command: &Command, arguments: &str) -> Option<String> {
    command.arguments.first().filter(|first| first.kind == Kind::UserType)?;
    let word = arguments.split_ascii_whitespace().next()?;
    let name = command.name;
    (UserType::parse(&word.to_ascii_uppercase()) == UserType::Unknown)
        .then(|| format!("The user type is missing; it comes before the name, as in {name} CU or {name} CO"))
}

/// Returns advice for a user whom these servers do not have.
pub(super) fn for_missing_user(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    lacking: &[usize],
) -> String {
    let Some((user_type, name)) = failed.user else {
        // An ID may belong to a different user on another server, so only names can be followed up.
        let names: Vec<_> =
            failed.users.iter().filter(|user| matches!(user, UserRef::Name(..))).cloned().collect();
        return copy_users(session, failed, &names, lacking)
            .unwrap_or_else(|| "listUsers shows the IDs".to_owned());
    };

    let users =
        UserLists::read(session, lacking).0.into_iter().next().map(|(_, users)| users).unwrap_or_default();
    if let Some(first) = unactivated_user(&users) {
        return activation_advice(session, lacking, &first);
    }

    let is_deletion = failed.command.permission == Some(Permission::of::<DeleteUser>());
    let others: Vec<_> =
        session.scope().into_iter().filter(|number| is_deletion && !lacking.contains(number)).collect();
    let user = UserRef::exactly(user_type, name);
    let command = [failed.line_for_user(user_type, name)];
    let lists = UserLists::read(session, &others);
    let left = not_deleted_on(session, &user, &others, &lists);
    if !lists.0.is_empty() {
        if left.is_empty() {
            return "The deletion is complete: no server has the user".to_owned();
        }
        let steps = on_each(session, &left, &command);
        return format!("Only {} can have the user: {steps}", format_servers(&left));
    }

    // Once the right user is gone, another one with such a name must not be offered for deletion.
    let is_typo = !session.tally.is_repetition();
    if let Some(other) = users.iter().find(|user| user.name.eq_ignore_ascii_case(name)) {
        let name = shown(&other.name);
        let steps = on_each(session, lacking, &[failed.line_for_user(other.user_type, &name)]);
        return if is_typo {
            format!("There is a {} {name}: {steps}", other.user_type)
        } else {
            deleted_on(lacking)
        };
    }

    if !left.is_empty() {
        let steps = on_each(session, &left, &command);
        return format!(
            "No server that responds has the user. If the name is right, start {}; then: {steps}",
            format_servers(&left)
        );
    }

    let elsewhere = match is_deletion {
        true => still_elsewhere(session, &user, lacking),
        false => copy_users(session, failed, &[user], lacking),
    };
    elsewhere.unwrap_or_else(|| match is_typo {
        // A similar name is often that of another real user, who must not be deleted by mistake.
        true if is_deletion => "listUsers shows the users".to_owned(),
        true => format!(
            "{}listUsers shows the users",
            did_you_mean(&users, name).map(|text| text + " ").unwrap_or_default()
        ),
        false => deleted_on(lacking),
    })
}

fn activation_advice(session: &Session<'_>, servers: &[usize], name: &str) -> String {
    let (note, password) = match session.console.may_name_password() {
        true => ("", "password"),
        false => (" (see help loginHSM)", PROMPTED),
    };
    let lines = [format!("loginHSM PRECO {name} {password}"), format!("changePswd PRECO {name} -hpswd")];
    format!("The HSM is not activated yet{note}: {}", on_each(session, servers, &lines))
}

/// Returns the servers that may still have a user after a deletion. `lists` are from those that respond.
fn not_deleted_on(session: &Session<'_>, user: &UserRef, servers: &[usize], lists: &UserLists) -> Vec<usize> {
    let may_have = |number: &usize| match lists.0.iter().find(|(other, _)| other == number) {
        Some((_, users)) => user.find(users).is_some(),
        None => !matches!(session.tally.row(*number), Some(Row::Done(_) | Row::Excused(_))),
    };
    servers.iter().copied().filter(may_have).collect()
}

fn deleted_on(numbers: &[usize]) -> String {
    format!("The user has been deleted already on {}", format_servers(numbers))
}

/// Names the servers outside the scope of a deletion that have the user. They may be another cluster, whose users are
/// meant to differ, so no command is suggested.
fn still_elsewhere(session: &mut Session<'_>, user: &UserRef, lacking: &[usize]) -> Option<String> {
    let all_servers = session.cluster.server_numbers();
    let lists = UserLists::read(session, &all_servers).0;
    let holders: Vec<_> =
        lists.iter().filter(|(_, users)| user.find(users).is_some()).map(|(number, _)| *number).collect();
    (!holders.is_empty()).then(|| {
        format!(
            "There is nothing to delete on {}; {user} is only on {}",
            format_servers(lacking),
            format_servers(&holders)
        )
    })
}

/// Returns the PRECO's name if the HSM has not been activated.
fn unactivated_user(users: &[UserRow]) -> Option<String> {
    let first = |user_type| users.iter().find(|user| user.user_type == user_type);
    first(UserType::PreCo)
        .filter(|_| first(UserType::Co).is_none())
        .map(|user| shown(&user.name).into_owned())
}

/// Returns advice for a change that failed because the user is logged in on these servers.
pub(super) fn close_sessions(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    rejecting: &[usize],
) -> Option<String> {
    let (user_type, name) = match failed.user {
        Some((user_type, name)) => (user_type, name.to_owned()),
        None => {
            let users = session.reply(session.pinned?, ListUsers)?;
            let user = failed.users.first()?.find(&users)?;
            (user.user_type, shown(&user.name).into_owned())
        }
    };
    let own = current_user(session, *rejecting.first()?)?;
    let is_own = own.user_type == user_type && own.name.eq_ignore_ascii_case(&name);
    // Only a change of one's own password is allowed while one's own session is open.
    if is_own && failed.command.permission != Some(Permission::of::<ChangePassword>()) {
        let users = session.uncounted_reply(*rejecting.first()?, ListUsers)?;
        if users.iter().filter(|user| user.user_type == UserType::Co).count() < 2 {
            return Some("The only CO cannot be deleted or replaced".to_owned());
        }
        let steps = Steps::new(session).reaching(rejecting, "loginHSM CO <user-name> -hpswd");
        return Some(format!("Another CO has to do this: {}", steps.text()));
    }
    let steps =
        as_officer(session, rejecting).reaching(rejecting, format!("closeSessions {user_type} {name}"));
    Some(format!("Log the user out first: {}", steps.text()))
}

/// Returns the steps of the activation if all these servers have a PRECO and no CO, so that no other login can work.
pub(super) fn for_new_cluster(session: &mut Session<'_>, servers: &[usize]) -> Option<String> {
    let mut name = None;
    for number in servers {
        name = Some(unactivated_user(&session.uncounted_reply(*number, ListUsers)?)?);
    }

    // A server that is down must not be left out silently, or the HSMs would differ.
    let is_down = |number: usize| session.server(number).is_some_and(|server| !server.is_connected());
    let scope = session.scope();
    let is_all_new = scope.iter().all(|number| servers.contains(number) || is_down(*number));
    let is_in_scope = servers.iter().all(|number| scope.contains(number));
    Some(activation_advice(session, if is_all_new && is_in_scope { &scope } else { servers }, &name?))
}

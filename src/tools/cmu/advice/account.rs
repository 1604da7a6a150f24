//! Advice about the user whom a failed command names: the user's type is missing, the user does not exist, or the user
//! is logged in.
//!
//! This file also explains *activation*. A new HSM has a precrypto officer (PRECO) and no CO. Changing the PRECO's
//! password turns the PRECO into a CO, which activates the HSM.

use super::copying::copy_users;
use super::failed_command::FailedCommand;
use super::steps::{Steps, as_officer, current_user, on_each};
use crate::tools::Intent;
use crate::tools::advice::{NO_SETUP_HINT, did_you_mean};
use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::compare::format_servers;
use crate::tools::cmu::{Command, Row, Session};
use crate::tools::grammar::{Kind, PROMPTED, Permission};
use crate::ui::sanitize::shown;
use protocol::user::{ChangePassword, ListUsers, UserRow, UserType};

/// Returns advice if the command's first argument has to be a user type, but the operator has typed something else, as
/// in `loginHSM alice secret`. The advice does not repeat the typed word, because that may be a password.
pub(in crate::tools::cmu) fn missing_type(command: &Command, arguments: &str) -> Option<String> {
    if command.arguments.first()?.kind != Kind::UserType {
        return None;
    }
    let word = arguments.split_ascii_whitespace().next()?;
    let name = command.name;
    (UserType::parse(&word.to_ascii_uppercase()) == UserType::Unknown)
        .then(|| format!("Begin with the user type, as in {name} CU or {name} CO, and then give the name"))
}

/// Returns advice for a command that names a user whom the servers `lacking` do not have.
///
/// The possible causes are tried in this order: the HSM is not activated, a deletion has reached only some servers, the
/// user has another type, only other servers have the user, or the name is misspelled.
pub(super) fn for_missing_user(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    lacking: &[usize],
) -> String {
    let Some((user_type, name)) = failed.type_and_name else {
        return for_missing_reference(session, failed, lacking);
    };

    // The user list comes from the first server in `lacking` that responds.
    let users =
        UserLists::read(session, lacking).0.into_iter().next().map(|(_, users)| users).unwrap_or_default();
    if let Some(preco) = preco_if_unactivated(&users) {
        return activation_advice(session, lacking, &preco);
    }
    if user_type == UserType::PreCo && session.is_activated_by_exec {
        session.console.hint(NO_SETUP_HINT);
    }

    // The operator may be repeating a `deleteUser` that has reached only some servers. So find out which of the
    // command's other servers may still have the user. For any other command, `others` and `remaining` are empty.
    let is_deletion = failed.command.intent == Intent::Delete;
    let others: Vec<_> =
        session.scope().into_iter().filter(|number| is_deletion && !lacking.contains(number)).collect();
    let user = UserRef::exactly(user_type, name);
    let deletion = [failed.line_for_user(user_type, name)];
    let lists = UserLists::read(session, &others);
    let remaining = not_deleted_on(session, &user, &others, &lists);
    let has_other_responded = !lists.0.is_empty();
    if has_other_responded {
        if remaining.is_empty() {
            return "The deletion is complete: no server has the user".to_owned();
        }
        let steps = on_each(session, &remaining, &deletion);
        return format!("Only {} can have the user: {steps}", format_servers(&remaining));
    }

    // If a server reports that an identical command has deleted the user already, the name and type were right. A user
    // with the same name and another type must then not be offered for deletion.
    let may_be_typo = !session.tally.is_repetition();
    if let Some(other) = users.iter().find(|user| user.name.eq_ignore_ascii_case(name)) {
        let name = shown(&other.name);
        let steps = on_each(session, lacking, &[failed.line_for_user(other.user_type, &name)]);
        return if may_be_typo {
            format!("There is a {} {name}: {steps}", other.user_type)
        } else {
            deleted_on(lacking)
        };
    }

    // At this point, any servers in `remaining` have not responded.
    if !remaining.is_empty() {
        let steps = on_each(session, &remaining, &deletion);
        return format!(
            "No server that responds has the user. If the name is right, start {}; then: {steps}",
            format_servers(&remaining)
        );
    }

    let elsewhere = match is_deletion {
        true => still_elsewhere(session, &user, lacking),
        false => copy_users(session, failed, &[user], lacking),
    };
    elsewhere.unwrap_or_else(|| match may_be_typo {
        // A similar name is often that of another real user, who must not be deleted by mistake.
        true if is_deletion => "listUsers shows the users".to_owned(),
        true => {
            let suggestion = did_you_mean(&users, name).map(|text| text + " ").unwrap_or_default();
            format!("{suggestion}listUsers shows the users")
        }
        false => deleted_on(lacking),
    })
}

/// Returns the advice for a command that takes users by ID or by name alone, as `shareKey` does. An ID may belong to a
/// different user on another server, so only the names are looked for there.
fn for_missing_reference(session: &mut Session<'_>, failed: &FailedCommand<'_>, lacking: &[usize]) -> String {
    let names: Vec<_> =
        failed.user_refs.iter().filter(|user| matches!(user, UserRef::Name(..))).cloned().collect();
    copy_users(session, failed, &names, lacking).unwrap_or_else(|| "listUsers shows the IDs".to_owned())
}

/// Returns the steps that activate these servers. `name` is the PRECO's name.
fn activation_advice(session: &Session<'_>, servers: &[usize], name: &str) -> String {
    // The PRECO's initial password is the word "password". An expect script that drives the terminal may take that word
    // for a password prompt. Where that can happen, the advice has `-hpswd` instead.
    let (note, password) = match session.console.audience().may_name_password() {
        true => ("", "password"),
        false => (" (see help loginHSM)", PROMPTED),
    };
    let lines = [format!("loginHSM PRECO {name} {password}"), format!("changePswd PRECO {name} -hpswd")];
    format!("The HSM is not activated yet{note}: {}", on_each(session, servers, &lines))
}

/// Returns those of `servers` that may still have a user after `deleteUser`. `lists` has the users of the servers that
/// respond. A server that does not respond may still have the user, unless it has made the deletion (`Done`) or had
/// made it before (`Excused`).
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

/// After `deleteUser` has found the user on none of the servers that it went to, returns advice that names the other
/// servers that have the user. Those servers may belong to another cluster, whose users are meant to differ, so no
/// command is suggested.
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
fn preco_if_unactivated(users: &[UserRow]) -> Option<String> {
    let first = |user_type| users.iter().find(|user| user.user_type == user_type);
    let preco = first(UserType::PreCo)?;
    first(UserType::Co).is_none().then(|| shown(&preco.name).into_owned())
}

/// Returns advice for a change that failed because the user whom it affects is logged in on the servers `rejecting`.
pub(super) fn close_sessions(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    rejecting: &[usize],
) -> Option<String> {
    let (user_type, name) = match failed.type_and_name {
        Some((user_type, name)) => (user_type, name.to_owned()),
        // `syncUser` may give only an ID or a name. Look that up on the selected server, from which it copies.
        None => {
            let users = session.reply(session.pinned?, ListUsers)?;
            let user = failed.user_refs.first()?.find(&users)?;
            (user.user_type, shown(&user.name).into_owned())
        }
    };
    let operator = current_user(session, *rejecting.first()?)?;
    let is_own_account = operator.user_type == user_type && operator.name.eq_ignore_ascii_case(&name);
    // The operator's own session is no obstacle to a change of their own password. Any other change to their own
    // account has to be made by another CO.
    if is_own_account && failed.command.permission != Some(Permission::of::<ChangePassword>()) {
        let users = session.reply_without_fault_count(*rejecting.first()?, ListUsers)?;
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
    let mut preco_name = None;
    for number in servers {
        let users = session.reply_without_fault_count(*number, ListUsers)?;
        preco_name = Some(preco_if_unactivated(&users)?);
    }

    // Suppose that server 0 is not activated, and server 1 is down. Steps for server 0 alone would succeed, and leave
    // the HSMs different without a warning. So in that case the steps address all of the command's servers.
    let is_down = |number: usize| session.server(number).is_some_and(|server| !server.is_connected());
    let scope = session.scope();
    let are_all_new_or_down = scope.iter().all(|number| servers.contains(number) || is_down(*number));
    let is_in_scope = servers.iter().all(|number| scope.contains(number));
    let to_activate = if are_all_new_or_down && is_in_scope { &scope } else { servers };
    Some(activation_advice(session, to_activate, &preco_name?))
}

//! Advice about who has to log in, and where.

use super::account::for_new_cluster;
use super::copying::copy_users;
use super::failed_command::FailedCommand;
use super::refused_login::password_mismatch_note;
use super::steps::{Steps, current_user, has_login, login_line, on_each, suitable_user};
use crate::cmu::Session;
use crate::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::cmu::commands::help::permitted_users;
use crate::cmu::compare::format_servers;
use crate::command::Permission;
use crate::common;
use client::cluster::LoggedInUser;
use protocol::Access;
use protocol::session::Login;
use protocol::user::{ListUsers, UserType};

/// Returns advice for a command that needs a login on these servers.
pub(super) fn log_in(session: &mut Session<'_>, failed: &FailedCommand<'_>, rejecting: &[usize]) -> String {
    if let Some(advice) = for_new_cluster(session, rejecting) {
        return advice;
    }

    // A copy fails at the source first, so check the destination's login as well.
    let destination = failed.destination.filter(|number| current_user(session, *number).is_none());
    let mut needing: Vec<usize> = rejecting.iter().copied().chain(destination).collect();
    needing.sort_unstable();
    needing.dedup();
    let user = suitable_user(session, failed.user_type());
    if let Some(LoggedInUser { user_type: UserType::Cu, name }) = &user
        && let Some(advice) =
            for_missing_user(session, failed, &UserRef::exactly(UserType::Cu, name), &needing)
    {
        return advice;
    }
    let steps =
        Steps::new(session).reaching(&needing, login_line(session, user.as_ref(), failed.user_type())).text();
    if needing == session.scope() {
        format!("Log in first: {steps}")
    } else {
        format!("Nobody is logged in on {}: {steps}", format_servers(&needing))
    }
}

/// Returns advice if the user cannot log in on all of these servers, because some lack that user.
fn for_missing_user(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    user: &UserRef,
    needing: &[usize],
) -> Option<String> {
    copy_users(session, failed, std::slice::from_ref(user), needing).or_else(|| {
        let source = failed.source.filter(|source| needing.contains(source))?;
        let is_missing = user.find(&session.uncounted_reply(source, ListUsers)?).is_none();
        let steps = Steps::new(session).in_mode(None, login_line(session, None, Some(UserType::Co))).text();
        is_missing.then(|| format!("Server {source} has no {user}, so a CO has to do this: {steps}"))
    })
}

/// Returns advice for a command that the logged-in user may not run.
pub(super) fn log_in_as_another(
    session: &Session<'_>,
    failed: &FailedCommand<'_>,
    rejecting: &[usize],
) -> Option<String> {
    let name = failed.command.name;
    let first = *rejecting.first()?;
    let user = current_user(session, first)?;

    if user.user_type == UserType::PreCo {
        let steps = on_each(session, rejecting, &[format!("changePswd PRECO {} -hpswd", user.name)]);
        return Some(format!("Change the {} to make this user a CO: {steps}", session.secret_word()));
    }

    let is_for_officer =
        failed.command.permission.is_some_and(|permission| permission.access == Access::OfficerOrSelf);
    let wanted = failed.user_type().or(is_for_officer.then_some(UserType::Co));
    // The permission depends on the service, the attribute or the file.
    let Some(wanted) = wanted.filter(|wanted| *wanted != user.user_type) else {
        return Some(format!("help {name} shows who may do this"));
    };

    let mut needing = rejecting.to_vec();
    needing.extend(
        failed
            .destination
            .filter(|number| !rejecting.contains(number) && !has_login(session, *number, wanted)),
    );
    let other = suitable_user(session, Some(wanted));
    let steps =
        Steps::new(session).reaching(&needing, login_line(session, other.as_ref(), Some(wanted))).text();

    let location = if rejecting == session.scope() {
        String::new()
    } else {
        format!(" on {}", format_servers(rejecting))
    };
    let is_own_listing = name == "findAllKeys" && user.user_type == UserType::Cu;
    let alternative = if is_own_listing { "A CU can see their own keys with listKeys.\n" } else { "" };
    Some(format!(
        "{alternative}{name} is for {}, and {user} is logged in{location}: {steps}",
        permitted_users(failed.command.permission)
    ))
}

/// Returns advice for a rejected password or signature.
pub(super) fn after_login(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    servers: &[usize],
) -> Option<String> {
    if failed.command.permission != Some(Permission::of::<Login>()) {
        return Some("Sign the current file, with the registered key: cloudhsm_mgmt_util sign".to_owned());
    }
    let (user_type, name) = failed.user?;
    if user_type == UserType::Au {
        return Some(format!(
            "The AU has no {} and cannot log in; a CO has all of its permissions",
            session.secret_word()
        ));
    }
    let lists: Vec<_> = UserLists::read(session, servers).0.into_iter().map(|(_, users)| users).collect();
    let tries = common::after_login(&lists, user_type, name, "", session.secret_word())?;
    let user = LoggedInUser { user_type, name: name.to_owned() };
    Some(password_mismatch_note(session, &user, servers).map(|text| text + "\n").unwrap_or_default() + &tries)
}

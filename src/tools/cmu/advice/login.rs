//! Advice about who has to log in, and where.

use super::account::for_new_cluster;
use super::copying::copy_users;
use super::failed_command::FailedCommand;
use super::refused_login::password_mismatch_note;
use super::steps::{Steps, current_user, has_login, login_line, on_each, suitable_user};
use crate::tools::advice;
use crate::tools::cmu::Session;
use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::commands::help::permitted_users;
use crate::tools::cmu::compare::format_servers;
use crate::tools::grammar::Permission;
use client::cluster::LoggedInUser;
use protocol::Access;
use protocol::session::Login;
use protocol::user::{ListUsers, UserType};

/// Returns advice for a command that the servers `rejecting` have refused because nobody is logged in there.
pub(super) fn log_in(session: &mut Session<'_>, failed: &FailedCommand<'_>, rejecting: &[usize]) -> String {
    if let Some(advice) = for_new_cluster(session, rejecting) {
        return advice;
    }

    // A copy needs a login on both servers. If it has failed at the source, the destination was never asked, so check
    // the destination's login as well.
    let destinations = failed.destinations.iter().filter(|number| current_user(session, **number).is_none());
    let mut needing_login: Vec<usize> = rejecting.iter().chain(destinations).copied().collect();
    needing_login.sort_unstable();
    needing_login.dedup();

    // Suggest a user who is or was logged in on some server. A CU may have to be copied to the other servers first.
    let user = suitable_user(session, failed.required_user_type());
    if let Some(LoggedInUser { user_type: UserType::Cu, name }) = &user
        && let Some(advice) =
            for_missing_user(session, failed, &UserRef::exactly(UserType::Cu, name), &needing_login)
    {
        return advice;
    }
    let steps = Steps::new(session)
        .reaching(&needing_login, login_line(session, user.as_ref(), failed.required_user_type()))
        .text();
    if needing_login == session.scope() {
        format!("Log in first: {steps}")
    } else {
        format!("Nobody is logged in on {}: {steps}", format_servers(&needing_login))
    }
}

/// Returns advice if the user cannot log in on all of these servers, because some lack that user.
fn for_missing_user(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    user: &UserRef,
    needing_login: &[usize],
) -> Option<String> {
    copy_users(session, failed, std::slice::from_ref(user), needing_login).or_else(|| {
        // Advice must not change the command's source, so a user who is missing there is not copied to it.
        let source = failed.source.filter(|source| needing_login.contains(source))?;
        let is_missing = user.find(&session.reply_without_fault_count(source, ListUsers)?).is_none();
        let any_officer_login = login_line(session, None, Some(UserType::Co));
        let steps = Steps::new(session).in_global_mode(any_officer_login).text();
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

    // With `OfficerOrSelf`, users may run the command on their own account. For any other account, a CO is needed.
    let is_for_officer =
        failed.command.permission.is_some_and(|permission| permission.access == Access::OfficerOrSelf);
    let wanted = failed.required_user_type().or(is_for_officer.then_some(UserType::Co));
    // If the command is not tied to one type of user, or the user has that type already, then the permission depends
    // on the arguments, such as a quorum service, an attribute or a file.
    let Some(wanted) = wanted.filter(|wanted| *wanted != user.user_type) else {
        return Some(format!("help {name} shows who may do this"));
    };

    // A copy needs the same type of user on its destinations.
    let mut needing_login = rejecting.to_vec();
    needing_login.extend(
        failed
            .destinations
            .iter()
            .filter(|number| !rejecting.contains(number) && !has_login(session, **number, wanted)),
    );
    let other = suitable_user(session, Some(wanted));
    let steps = Steps::new(session)
        .reaching(&needing_login, login_line(session, other.as_ref(), Some(wanted)))
        .text();

    let location = if rejecting == session.scope() {
        String::new()
    } else {
        format!(" on {}", format_servers(rejecting))
    };
    let can_use_list_keys = name == "findAllKeys" && user.user_type == UserType::Cu;
    let alternative = if can_use_list_keys { "A CU can see their own keys with listKeys.\n" } else { "" };
    Some(format!(
        "{alternative}{name} is for {}, and {user} is logged in{location}: {steps}",
        permitted_users(failed.command.permission)
    ))
}

/// Returns advice for a rejected password or signature.
pub(super) fn for_rejected_credentials(
    session: &mut Session<'_>,
    failed: &FailedCommand<'_>,
    servers: &[usize],
) -> Option<String> {
    // If the command is not a login, the HSM has rejected a signature.
    if failed.command.permission != Some(Permission::of::<Login>()) {
        return Some("Sign the current file, with the registered key: cloudhsm_mgmt_util sign".to_owned());
    }
    let (user_type, name) = failed.type_and_name?;
    if user_type == UserType::Au {
        return Some(format!(
            "The AU has no {} and cannot log in; a CO has all of its permissions",
            session.secret_word()
        ));
    }
    let lists: Vec<_> = UserLists::read(session, servers).0.into_iter().map(|(_, users)| users).collect();
    // `after_login` also serves tools that cannot unlock a user, and takes the words that name the tool that can. This
    // console can do it itself, so those words are empty.
    let unlock_tool = "";
    let lockout_advice = advice::after_login(&lists, user_type, name, unlock_tool, session.secret_word())?;
    let user = LoggedInUser { user_type, name: name.to_owned() };
    let note = password_mismatch_note(session, &user, servers).map(|text| text + "\n").unwrap_or_default();
    Some(note + &lockout_advice)
}

//! Advice about the user whom a command names.

use super::copying::copy_users;
use super::failed_command::FailedCommand;
use crate::cmu::Session;
use crate::cmu::compare::servers;
use crate::cmu::steps::{Steps, as_officer, current_user, on_each};
use crate::cmu::user_ref::{UserLists, UserRef};
use crate::command::Permission;
use crate::sanitize::shown;
use protocol::user::{ChangePassword, DeleteUser, ListUsers, UserRow, UserType};

/// Returns advice for a user whom these servers do not have.
pub(super) fn missing(session: &mut Session<'_>, failed: &FailedCommand<'_>, lacking: &[usize]) -> String {
    let Some((user_type, name)) = failed.user else {
        // An ID may belong to a different user on another server, so only names can be followed up.
        let names: Vec<_> =
            failed.users.iter().filter(|user| matches!(user, UserRef::Name(..))).cloned().collect();
        return copy_users(session, &names, lacking).unwrap_or_else(|| "listUsers shows the IDs".to_owned());
    };
    let users =
        UserLists::read(session, lacking).0.into_iter().next().map(|(_, users)| users).unwrap_or_default();
    if let Some(first) = unactivated_user(&users) {
        let lines = [format!("loginHSM PRECO {first} password"), format!("changePswd PRECO {first} -hpswd")];
        return format!("The HSM is not activated yet: {}", on_each(session, lacking, &lines));
    }
    let is_deletion = failed.command.permission == Some(Permission::of::<DeleteUser>());
    let others: Vec<_> =
        session.scope().into_iter().filter(|number| is_deletion && !lacking.contains(number)).collect();
    let responding: Vec<_> =
        UserLists::read(session, &others).0.into_iter().map(|(number, _)| number).collect();
    let command = [failed.about(user_type, name)];
    if !responding.is_empty() {
        return format!(
            "Only {} can have the user: {}",
            servers(&others),
            on_each(session, &others, &command)
        );
    }
    if let Some(other) = users.iter().find(|user| user.name.eq_ignore_ascii_case(name)) {
        let name = shown(&other.name);
        let steps = on_each(session, lacking, &[failed.about(other.user_type, &name)]);
        return format!("There is a {} {name}: {steps}", other.user_type);
    }
    if !others.is_empty() {
        let steps = on_each(session, &others, &command);
        return format!(
            "No server that responds has the user. If the name is right, start {}; then: {steps}",
            servers(&others)
        );
    }
    copy_users(session, &[UserRef::exactly(user_type, name)], lacking)
        .unwrap_or_else(|| "listUsers shows the users".to_owned())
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
        let steps = Steps::new(session).reaching(rejecting, "loginHSM CO <user-name> -hpswd");
        return Some(format!("Another CO has to do this: {}", steps.text()));
    }
    let steps =
        as_officer(session, rejecting).reaching(rejecting, format!("closeSessions {user_type} {name}"));
    Some(format!("Log the user out first: {}", steps.text()))
}

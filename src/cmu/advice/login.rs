//! Advice about who has to log in, and where.

use super::asked::Asked;
use super::copying::copy_users;
use crate::cmu::Session;
use crate::cmu::commands::help::who;
use crate::cmu::compare::servers;
use crate::cmu::steps::{Steps, current_user, has_login, login_line, on_each, suitable_user};
use crate::cmu::user_ref::{UserLists, UserRef};
use crate::command::Permission;
use crate::common;
use client::cluster::LoggedIn;
use protocol::Access;
use protocol::session::Login;
use protocol::user::UserType;

/// After a command that needs a login on these servers.
pub(super) fn log_in(session: &mut Session<'_>, asked: &Asked<'_>, refusing: &[usize]) -> String {
    // A copy stops at the source, before the destination can refuse.
    let destination = asked.destination.filter(|number| current_user(session, *number).is_none());
    let mut needing: Vec<usize> = refusing.iter().copied().chain(destination).collect();
    needing.sort_unstable();
    needing.dedup();
    let user = suitable_user(session, asked.user_type());
    if let Some(LoggedIn { user_type: UserType::Cu, name }) = &user
        && let Some(advice) = copy_users(session, &[UserRef::exactly(UserType::Cu, name)], &needing)
    {
        return advice;
    }
    let steps = Steps::new(session).reaching(&needing, login_line(user.as_ref(), asked.user_type())).text();
    if needing == session.scope() {
        format!("Log in first: {steps}")
    } else {
        format!("Nobody is logged in on {}: {steps}", servers(&needing))
    }
}

/// After a command that the user who is logged in on these servers may not run.
pub(super) fn log_in_as_another(
    session: &Session<'_>,
    asked: &Asked<'_>,
    refusing: &[usize],
) -> Option<String> {
    let name = asked.command.name;
    let first = *refusing.first()?;
    let user = current_user(session, first)?;
    if user.user_type == UserType::PreCo {
        let steps = on_each(session, refusing, &[format!("changePswd PRECO {} -hpswd", user.name)]);
        return Some(format!("A new password makes a CO of this user: {steps}"));
    }
    let is_for_officer =
        asked.command.permission.is_some_and(|permission| permission.access == Access::OfficerOrSelf);
    let wanted = asked.user_type().or(is_for_officer.then_some(UserType::Co));
    // Which users may, the service, the attribute or the file decides.
    let Some(wanted) = wanted.filter(|wanted| *wanted != user.user_type) else {
        return Some(format!("help {name} says who may do this"));
    };
    let mut needing = refusing.to_vec();
    needing.extend(
        asked.destination.filter(|number| !refusing.contains(number) && !has_login(session, *number, wanted)),
    );
    let other = suitable_user(session, Some(wanted));
    let steps = Steps::new(session).reaching(&needing, login_line(other.as_ref(), Some(wanted))).text();
    let place =
        if refusing == session.scope() { String::new() } else { format!(" on {}", servers(refusing)) };
    Some(format!("{name} is for {}, and {user} is logged in{place}: {steps}", who(asked.command.permission)))
}

/// After a login, or another command that brings a signature.
pub(super) fn after_login(session: &mut Session<'_>, asked: &Asked<'_>, servers: &[usize]) -> Option<String> {
    if asked.command.permission != Some(Permission::of::<Login>()) {
        return Some(
            "Sign the file as it is now, with the registered key: cloudhsm_mgmt_util sign".to_owned(),
        );
    }
    let (user_type, name) = asked.user?;
    if user_type == UserType::Au {
        return Some(
            "Nobody can log in as the AU, which has no password; a CO may do all that it may".to_owned(),
        );
    }
    let lists: Vec<_> = UserLists::read(session, servers).0.into_iter().map(|(_, users)| users).collect();
    common::after_login(&lists, user_type, name, "")
}

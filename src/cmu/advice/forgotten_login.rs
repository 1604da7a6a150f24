//! The hint that comes before a failure, for a command that would prompt without the login that it needs.

use super::steps::current_user;
use crate::cmu::Session;
use protocol::Access;
use protocol::user::UserType;

/// With line editing, says before a command's first prompt that the answers would be in vain. This sends no request.
pub(in crate::cmu) fn hint_at_missing_login(session: &mut Session<'_>) {
    let Some(access) = session.running.as_mut().and_then(|running| running.unchecked_access.take()) else {
        return;
    };
    if matches!(access, Access::Public | Access::Anyone) || session.console.screen().is_none() {
        return;
    }

    let mut logins = Vec::new();
    for number in session.scope() {
        logins.extend(current_user(session, number).map(|user| user.user_type));
        logins.extend(session.cluster.kept_login(number).map(|user| user.user_type));
    }

    if logins.is_empty() {
        session.console.hint("This command needs a login, and nobody is logged in. Ctrl-C cancels it.");
    } else if let permitted @ [role, ..] = permitted_roles(access)
        && !permitted.iter().any(|role| logins.contains(role))
    {
        session
            .console
            .hint(&format!("This command needs a {role}, and none is logged in. Ctrl-C cancels it."));
    }
}

/// Returns the roles for a command that is for either COs or CUs whatever its arguments, and otherwise none.
fn permitted_roles(access: Access) -> &'static [UserType] {
    match access {
        Access::Officer => &[UserType::Co],
        Access::Overseer => &[UserType::Co, UserType::Au],
        Access::CryptoUser => &[UserType::Cu],
        Access::Public
        | Access::Anyone
        | Access::LoggedIn
        | Access::OfficerOrSelf
        | Access::Oneself
        | Access::User
        | Access::ByAttribute => &[],
    }
}

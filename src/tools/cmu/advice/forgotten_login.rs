//! Warns of a missing login before a command's first prompt.
//!
//! Some commands prompt for a password or a confirmation before they send a request. Without this hint, the operator
//! would answer the prompts, and only then learn that the command needs another login.

use super::steps::current_user;
use crate::tools::cmu::Session;
use protocol::Access;
use protocol::user::UserType;

/// Shows a hint if a person reads the output, and the running command lacks the login that it needs. Call this before
/// a prompt. It sends no request.
pub(in crate::tools::cmu) fn hint_at_missing_login(session: &mut Session<'_>) {
    // Taking the value ensures that only the command's first prompt gets the hint.
    let Some(access) = session.running.as_mut().and_then(|running| running.unchecked_access.take()) else {
        return;
    };
    if matches!(access, Access::Public | Access::Anyone) || session.console.audience().screen.is_none() {
        return;
    }

    let mut logins = Vec::new();
    for number in session.scope() {
        logins.extend(current_user(session, number).map(|user| user.user_type));
        // After a lost connection, the console can log in again with the credentials that it has kept. So their user
        // counts as logged in.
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

/// Returns the types of user who may run a command that is only for COs or only for CUs, whatever its arguments. Advice
/// names the first type. For any other command, the list is empty.
pub(super) fn permitted_roles(access: Access) -> &'static [UserType] {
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

//! Checks whether the caller may make a request, in one place for all requests. Each request declares who may make it
//! as an [`Access`].

use super::{Context, User};
use protocol::user::UserType;
use protocol::{Access, Refusal, Request};

impl Context<'_> {
    /// Rejects a request that the session's user may not make.
    pub(super) fn check_permission(&self, request: &Request) -> Result<(), Refusal> {
        let user = self.user().map(|(_, user)| user);
        let names_caller = user.is_ok_and(|user| names_user(request, user));
        let allowed: &[UserType] = match request.access() {
            Access::Public | Access::Anyone => return Ok(()),
            Access::OfficerOrSelf if names_caller => return Ok(()),
            Access::LoggedIn => &[UserType::Co, UserType::Cu, UserType::Au, UserType::PreCo],
            Access::Officer | Access::OfficerOrSelf => &[UserType::Co],
            Access::Oneself if names_caller => &[UserType::Co, UserType::Cu],
            Access::CryptoUser => &[UserType::Cu],
            Access::Overseer => &[UserType::Co, UserType::Au],
            Access::User => &[UserType::Co, UserType::Cu, UserType::Au],
            // A request with `Oneself` gets here only if it does not name the caller. `ByAttribute` is a placeholder
            // that `access` has already replaced, so it does not occur.
            Access::Oneself | Access::ByAttribute => &[],
        };
        if allowed.contains(&user?.user_type) { Ok(()) } else { Err(Refusal::NotAuthorized) }
    }
}

/// Returns whether the request names this user.
pub(super) fn names_user(request: &Request, user: &User) -> bool {
    request.subject().is_some_and(|(user_type, name)| user.has_name(user_type, name))
}

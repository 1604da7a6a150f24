//! Checks permissions, in one place for all requests, from each request's metadata.

use super::{Context, User};
use protocol::user::UserType;
use protocol::{Access, Refusal, Request};

impl Context<'_> {
    /// Rejects a request that the session's user may not make.
    pub(super) fn check_permission(&self, request: &Request) -> Result<(), Refusal> {
        let user = self.user().map(|(_, user)| user);
        let is_own = user.is_ok_and(|user| names_user(request, user));
        let allowed: &[UserType] = match request.access() {
            Access::Public | Access::Anyone => return Ok(()),
            Access::OfficerOrSelf if is_own => return Ok(()),
            Access::LoggedIn => &[UserType::Co, UserType::Cu, UserType::Au, UserType::PreCo],
            Access::Officer | Access::OfficerOrSelf => &[UserType::Co],
            Access::Oneself if is_own => &[UserType::Co, UserType::Cu],
            Access::CryptoUser => &[UserType::Cu],
            Access::Overseer => &[UserType::Co, UserType::Au],
            Access::User => &[UserType::Co, UserType::Cu, UserType::Au],
            // `Oneself` here names another user, and `ByAttribute` was resolved by the operation.
            Access::Oneself | Access::ByAttribute => &[],
        };
        if allowed.contains(&user?.user_type) { Ok(()) } else { Err(Refusal::NotAuthorized) }
    }
}

/// Returns whether the request names this user.
pub(super) fn names_user(request: &Request, user: &User) -> bool {
    request.subject().is_some_and(|(user_type, name)| user.has_name(user_type, name))
}

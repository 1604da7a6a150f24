//! The login of a connection, and how operations change it.
//!
//! An HSM does not report who is logged in, so the client tracks that itself.

use std::fmt;

use protocol::Request;
use protocol::session::ResumeLogin;
use protocol::user::{ResetCredentials, UserType};

/// The user who is logged in on a connection, as given at the login.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it all")]
pub struct LoggedInUser {
    pub user_type: UserType,
    pub name: String,
}

/// How a successful operation changes the connection's login.
#[derive(Clone)]
pub(super) enum LoginEffect {
    Unchanged,
    LoggedIn(LoggedInUser),
    /// The password of the PRECO, a new HSM's initial officer, was changed. That makes the PRECO a crypto officer (CO),
    /// who stays logged in.
    Activated,
    LoggedOut,
}

impl LoginEffect {
    pub(super) fn of(request: &Request) -> Self {
        if let Request::Login(login) | Request::ResumeLogin(ResumeLogin { login, .. }) = request {
            return Self::LoggedIn(LoggedInUser { user_type: login.user_type, name: login.name.clone() });
        }
        if let Request::JoinLogin(join) = request {
            return Self::LoggedIn(LoggedInUser { user_type: join.user_type, name: join.name.clone() });
        }
        if let Request::ChangePassword(op) | Request::ResetCredentials(ResetCredentials(op)) = request
            && op.user_type == UserType::PreCo
        {
            return Self::Activated;
        }
        if matches!(request, Request::Logout(_)) { Self::LoggedOut } else { Self::Unchanged }
    }

    pub(super) fn apply(&self, login: &mut Option<LoggedInUser>) {
        match self {
            Self::Unchanged => {}
            Self::LoggedIn(user) => *login = Some(user.clone()),
            // If another user has changed the PRECO's password, the type of that user stays the same.
            Self::Activated => {
                if let Some(user) = login.as_mut().filter(|user| user.user_type == UserType::PreCo) {
                    user.user_type = UserType::Co;
                }
            }
            Self::LoggedOut => *login = None,
        }
    }
}

impl fmt::Display for LoggedInUser {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}({})", self.name, self.user_type)
    }
}

#[cfg(test)]
mod tests {
    use super::{LoggedInUser, LoginEffect};
    use protocol::user::UserType::{Co, Cu, PreCo};
    use protocol::user::{ChangePassword, UserType};
    use protocol::{Request, Secret};

    #[test]
    fn a_preco_that_changes_its_password_and_nobody_else_becomes_a_co() {
        for (user, subject, expected) in
            [(PreCo, PreCo, Co), (Cu, PreCo, Cu), (PreCo, Cu, PreCo), (Cu, Cu, Cu)]
        {
            let mut login = Some(logged_in(user));
            LoginEffect::of(&change(subject)).apply(&mut login);
            assert_eq!(login, Some(logged_in(expected)), "{user} changes the password of a {subject}");
        }
    }

    fn logged_in(user_type: UserType) -> LoggedInUser {
        LoggedInUser { user_type, name: "alice".to_owned() }
    }

    fn change(user_type: UserType) -> Request {
        let name = "alice".to_owned();
        let password = Secret::new("password1".to_owned());
        Request::ChangePassword(ChangePassword { user_type, name, password, second_factor: None })
    }
}

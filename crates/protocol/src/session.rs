//! Logging in and out. A session is a connection: when it ends, its login ends.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::about::About;
use super::second_factor::SignedDigests;
use super::user::UserType;
use super::{Secret, SecretBytes};

/// Logs the connection in; whoever was logged in on it before no longer is.
#[derive(Clone, Serialize, Deserialize)]
pub struct Login {
    /// With the name, it says which user.
    pub user_type: UserType,
    /// Case does not count.
    pub name: String,
    /// Case counts.
    pub password: Secret,
    /// Needed for users who have one, ignored for others.
    pub second_factor: Option<SignedDigests>,
}

impl About for Login {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }

    fn password(&self) -> Option<&Secret> {
        Some(&self.password)
    }

    fn is_signed(&self) -> bool {
        self.second_factor.is_some()
    }
}

/// Repeats a login with a password that the client has kept. It is refused as [ended](super::Refusal::LoginEnded), without
/// counting a failure, if the user's sessions were closed since the original login.
#[derive(Clone, Serialize, Deserialize)]
pub struct ResumeLogin {
    /// The original login.
    pub login: Login,
    /// Milliseconds since then. A duration needs no common clock.
    pub age_ms: u64,
}

impl About for ResumeLogin {
    fn subject(&self) -> Option<(UserType, &str)> {
        self.login.subject()
    }

    fn password(&self) -> Option<&Secret> {
        self.login.password()
    }

    fn is_signed(&self) -> bool {
        self.login.is_signed()
    }
}

/// Ends the connection's login; the connection stays.
#[derive(Clone, Serialize, Deserialize)]
pub struct Logout;

impl About for Logout {}

/// Asks for a ticket, by which other connections of the same program [join](JoinLogin) the caller's login. An earlier
/// ticket of the connection becomes void.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GetTicket;

impl About for GetTicket {}

/// Proves a login on another connection, for as long as that lasts.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    /// The session that got it.
    pub session: u32,
    /// Random bytes. Since version 8 a stamp of the password's hash follows, by which any HSM of the cluster tells whether
    /// that password would still be accepted. Since version 10 the first 16 bytes tell the HSM that gave the ticket whether
    /// the user's sessions were closed since.
    pub proof: SecretBytes,
}

/// Without the proof.
impl fmt::Debug for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ticket").field("session", &self.session).finish_non_exhaustive()
    }
}

/// Logs the connection in as the user who got a ticket. No password is compared, which takes an HSM a tenth of a second.
#[derive(Clone, Serialize, Deserialize)]
pub struct JoinLogin {
    /// With the name, it says which user.
    pub user_type: UserType,
    /// Case does not count.
    pub name: String,
    /// Got by the same user, from the same HSM.
    pub ticket: Ticket,
}

impl About for JoinLogin {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }
}

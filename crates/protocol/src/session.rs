//! Logging in and out. A session is a connection: when it ends, its login ends.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::metadata::RequestMetadata;
use super::second_factor::SignedDigests;
use super::user::UserType;
use super::{Secret, SecretBytes};

/// Logs the connection in, replacing any previous login.
#[derive(Clone, Serialize, Deserialize)]
pub struct Login {
    /// The user's type.
    pub user_type: UserType,
    /// The user's name, which is case-insensitive.
    pub name: String,
    /// The password, which is case-sensitive.
    pub password: Secret,
    /// The HSM's challenge with its signature. Required for users with a second factor, and ignored for others.
    pub second_factor: Option<SignedDigests>,
}

impl RequestMetadata for Login {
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

/// Repeats a login with a password that the client has kept.
///
/// If an officer has closed the user's sessions since the original login, the request fails with
/// [`LoginEnded`](super::Refusal::LoginEnded). That does not count as a failed login.
#[derive(Clone, Serialize, Deserialize)]
pub struct ResumeLogin {
    /// The original login.
    pub login: Login,
    /// The milliseconds since the original login. This is a duration and not a time, so that the clocks of the client
    /// and the HSM need not agree.
    pub age_ms: u64,
}

impl RequestMetadata for ResumeLogin {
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

/// Ends the connection's login. The connection stays open.
#[derive(Clone, Serialize, Deserialize)]
pub struct Logout;

impl RequestMetadata for Logout {}

/// Requests a ticket with which the client's other connections can [join](JoinLogin) this login. Invalidates
/// the connection's previous ticket.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GetTicket;

impl RequestMetadata for GetTicket {}

/// Proof of a login on another connection, valid for as long as that login lasts.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    /// The session that requested the ticket.
    pub session: u32,
    /// The secret that proves the login. Besides random bytes, it has two parts that let an HSM say why it rejects the
    /// ticket:
    ///
    /// * The proof ends with hashes of the stored password hash. From these, any HSM of the cluster
    ///   can tell whether the password has changed.
    /// * The first 16 bytes tell the issuing HSM whether the user's sessions were closed after it
    ///   issued the ticket.
    pub proof: SecretBytes,
}

/// Omits the proof.
impl fmt::Debug for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ticket").field("session", &self.session).finish_non_exhaustive()
    }
}

/// Logs the connection in with a ticket. This avoids hashing the password, which takes an HSM a tenth of a
/// second.
#[derive(Clone, Serialize, Deserialize)]
pub struct JoinLogin {
    /// The user's type.
    pub user_type: UserType,
    /// The user's name, which is case-insensitive.
    pub name: String,
    /// A ticket that the same HSM issued to the same user.
    pub ticket: Ticket,
}

impl RequestMetadata for JoinLogin {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }
}

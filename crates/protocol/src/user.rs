//! Users, and the operations on them.
//!
//! A CO is a crypto officer, who manages users. A CU is a crypto user, who owns keys. A PRECO is an officer who still
//! has to change their initial password. See [`UserType`].

use std::borrow::Borrow;
use std::fmt;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::Secret;
use super::metadata::RequestMetadata;
use super::second_factor::NewSecondFactor;
pub use super::user_type::UserType;

/// The allowed lengths of a password, in characters.
pub const PASSWORD_LENGTHS: RangeInclusive<usize> = 7..=32;

/// The maximum length of a user name, in characters.
pub const MAX_NAME: usize = 31;

/// Returns whether a new user can have this name: 1 to 31 ASCII letters, digits and `_`.
#[must_use]
pub fn is_name(text: &str) -> bool {
    let is_word = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    is_word && (1..=MAX_NAME).contains(&text.len())
}

/// If a text that is given as a user's name is really a PIN, such as `alice:secret123`, returns the name before its
/// colon. The rest is a password, and must be neither shown nor stored.
#[must_use]
pub fn name_in_pin(text: &str) -> Option<&str> {
    text.split_once(':').map(|(name, _)| name)
}

/// The maximum number of users on an HSM.
pub const MAX_USERS: usize = 1024;

/// The default password of a new HSM's `admin`, which activation replaces.
pub const FIRST_PASSWORD: &str = "password";

/// The ID that an HSM assigns to a user. It counts from 1, and is never reused on that HSM.
///
/// The same user can have different IDs on different HSMs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct UserId(pub u32);

impl fmt::Display for UserId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The number of wrong passwords or second factors that lock a user out of the HSM that counted them.
pub const LOCKOUT: u32 = 5;

/// The audit opcode for creating a CO. AWS logs this as a different command than the creation of a CU.
const CREATE_CO_OPCODE: u16 = 0x04;

/// Creates a CO or CU.
#[derive(Clone, Serialize, Deserialize)]
pub struct CreateUser {
    /// The user's type: CO or CU.
    pub user_type: UserType,
    /// The name: 1 to 31 letters, digits and `_`.
    pub name: String,
    /// The new password, of 7 to 32 characters.
    pub password: Secret,
    /// A second factor, for a CO only. Its key is also registered for quorum approvals.
    pub second_factor: Option<NewSecondFactor>,
}

impl RequestMetadata for CreateUser {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }

    fn password(&self) -> Option<&Secret> {
        Some(&self.password)
    }

    fn is_signed(&self) -> bool {
        self.second_factor.is_some()
    }

    fn opcode(&self, listed: Option<u16>) -> Option<u16> {
        if self.user_type == UserType::Co { Some(CREATE_CO_OPCODE) } else { listed }
    }
}

/// Deletes a CO or CU, unless that has [obstacles](super::obstacles::Obstacles).
#[derive(Clone, Serialize, Deserialize)]
pub struct DeleteUser {
    /// The user's type: CO or CU.
    pub user_type: UserType,
    /// The user's name, which is case-insensitive.
    pub name: String,
}

impl RequestMetadata for DeleteUser {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }
}

/// Like [`DeleteUser`], but also deletes a user whom the quorum of a key needs. Nobody can approve the use or the
/// change of such a key afterwards.
#[derive(Clone, Serialize, Deserialize)]
pub struct ForceDeleteUser(pub DeleteUser);

impl RequestMetadata for ForceDeleteUser {
    fn subject(&self) -> Option<(UserType, &str)> {
        self.0.subject()
    }
}

/// Logs a user out of every session except the caller's.
///
/// An officer cannot change the password of a user who is logged in. Without this request, whoever has stolen a
/// password could therefore stay logged in forever.
#[derive(Clone, Serialize, Deserialize)]
pub struct EndSessions {
    /// The user's type.
    pub user_type: UserType,
    /// The user's name, which is case-insensitive.
    pub name: String,
}

impl RequestMetadata for EndSessions {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }
}

/// Replaces a user's password, and resets the user's count of failed logins. If the user is a PRECO, they become a CO.
#[derive(Clone, Serialize, Deserialize)]
pub struct ChangePassword {
    /// The user's type: CO, CU or PRECO.
    pub user_type: UserType,
    /// The user's name, which is case-insensitive.
    pub name: String,
    /// The new password, of 7 to 32 characters.
    pub password: Secret,
    /// The new second factor. `None` removes an existing one, and with it the key for quorum approvals.
    pub second_factor: Option<NewSecondFactor>,
}

impl RequestMetadata for ChangePassword {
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

/// Like [`ChangePassword`], but also removes the user's key for quorum approvals, so that nothing which the account's
/// earlier holder has kept still works.
#[derive(Clone, Serialize, Deserialize)]
pub struct ResetCredentials(pub ChangePassword);

impl RequestMetadata for ResetCredentials {
    fn subject(&self) -> Option<(UserType, &str)> {
        self.0.subject()
    }

    fn password(&self) -> Option<&Secret> {
        self.0.password()
    }

    fn is_signed(&self) -> bool {
        self.0.is_signed()
    }
}

impl Borrow<ChangePassword> for ResetCredentials {
    fn borrow(&self) -> &ChangePassword {
        &self.0
    }
}

/// Lists all users, ordered by ID.
#[derive(Clone, Serialize, Deserialize)]
pub struct ListUsers;

impl RequestMetadata for ListUsers {}

/// One user as [`ListUsers`] shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserRow {
    /// The user's ID on the responding HSM.
    pub id: UserId,
    /// The user's type, which is never [`UserType::Unknown`].
    pub user_type: UserType,
    /// The name, as it was typed when the user was created.
    pub name: String,
    /// Whether a public key for quorum approvals is registered.
    pub quorum_key: bool,
    /// The number of wrong passwords and second factors since the last login. [`LOCKOUT`] of them lock the
    /// user out.
    pub login_failures: u32,
    /// Whether a second factor is needed to log in.
    pub second_factor: bool,
}

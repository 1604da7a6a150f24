//! Two-factor authentication: the user signs a digest that the HSM issues.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::metadata::RequestMetadata;
use super::user_type::UserType;

/// A challenge that an HSM issues for signing: the SHA-256 of bytes that the HSM keeps secret. A digest is valid for
/// one use in one session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Digest(pub [u8; 32]);

/// Requests a digest, which invalidates the session's previous one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GetDigest {
    /// The purpose of the signature.
    pub purpose: Purpose,
    /// The type of the user who will sign.
    pub user_type: UserType,
    /// The name of the user who will sign.
    pub name: String,
}

impl RequestMetadata for GetDigest {
    fn subject(&self) -> Option<(UserType, &str)> {
        Some((self.user_type, &self.name))
    }
}

/// The operation that a digest is requested for. The digest's signature is valid for no other operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Purpose {
    /// Creating a user with this second factor.
    CreateUser,
    /// Changing a password and setting this second factor.
    ChangePassword,
    /// Logging in.
    Login,
}

/// The digests of several HSMs, each with its signature. Each HSM looks for the digest that it has issued.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedDigests(pub Vec<(Digest, Vec<u8>)>);

/// A second factor to be set.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewSecondFactor {
    /// A 2048-bit RSA key, as SubjectPublicKeyInfo in DER.
    pub public_key: Vec<u8>,
    /// The HSMs' digests, signed with the new key to prove possession of its private part.
    pub signed: SignedDigests,
}

// A signature is a login credential, so it must not reach a log.
impl fmt::Debug for SignedDigests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SignedDigests({})", self.0.len())
    }
}

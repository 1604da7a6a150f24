//! The metadata of a request. Permissions, approvals and the audit record are derived from this and from the
//! table of operations, so that no rule can forget them.

use super::Secret;
use super::key_handle::KeyHandle;
use super::service::Service;
use super::user_type::UserType;

/// The metadata of one operation. By default an operation names no user or key, and uses the values of its
/// row in the table.
pub trait RequestMetadata {
    /// Returns the user that the operation applies to.
    fn subject(&self) -> Option<(UserType, &str)> {
        None
    }

    /// Returns the key that the operation uses or changes.
    fn key(&self) -> Option<KeyHandle> {
        None
    }

    /// Returns a second key that the operation uses, which needs its own approvals.
    fn other_key(&self) -> Option<KeyHandle> {
        None
    }

    /// Returns the password in the request: one to log in with, or a new one.
    fn password(&self) -> Option<&Secret> {
        None
    }

    /// Returns whether the request carries second-factor signatures.
    fn is_signed(&self) -> bool {
        false
    }

    /// Returns who may send the request. `listed` is the value in the table.
    fn access(&self, listed: Access) -> Access {
        listed
    }

    /// Returns the opcode for the audit log, or `None` if the request is not audited.
    fn opcode(&self, listed: Option<u16>) -> Option<u16> {
        listed
    }

    /// Returns the quorum service whose approvals the request may need.
    fn service(&self, listed: Option<Service>) -> Option<Service> {
        listed
    }
}

/// The users who may request an operation. An HSM checks this before anything else.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Anyone, even on a connection whose HSM is not authenticated.
    Public,
    /// Anyone, once the HSM has proved that it belongs to the cluster: the request holds a secret, or the
    /// response is used for a login.
    Anyone,
    /// Any logged-in user.
    LoggedIn,
    /// A CO.
    Officer,
    /// A CO, or any user for themselves.
    OfficerOrSelf,
    /// A CO or a CU, for themselves.
    Oneself,
    /// A CU.
    CryptoUser,
    /// A CO or the AU, who keep HSMs synchronized.
    Overseer,
    /// A CU, a CO or the AU.
    User,
    /// Depends on the attribute that is set: see [`RequestMetadata::access`].
    ByAttribute,
}
